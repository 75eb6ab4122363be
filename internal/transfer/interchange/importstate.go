package interchange

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"github.com/oklog/ulid/v2"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate/internal/base/durable"
)

const importStateVersion = 1

// importState is the content of the state file: the progress of each import.
type importState struct {
	Version int             `json:"version"`
	Imports []*importRecord `json:"imports"`
}

// importRecord is one import: one selection of samples for one tenant of one server.
type importRecord struct {
	URL    string   `json:"url"`
	Tenant string   `json:"tenant,omitempty"`
	From   int64    `json:"from,omitempty"`
	To     int64    `json:"to,omitempty"`
	Match  []string `json:"match,omitempty"`
	// Replace reports that the series of the blocks are deleted before they are
	// written.
	Replace bool `json:"replace,omitempty"`
	// Blocks are the started blocks by ULID.
	Blocks map[string]blockState `json:"blocks"`
}

// blockState is the progress of one block. All slices before Slice are finished, and in
// Slice all series up to the reference Series.
type blockState struct {
	Done bool `json:"done,omitempty"`
	// Cleared reports that the series were deleted in a replacing import. Samples
	// written since then belong to the block.
	Cleared bool `json:"cleared,omitempty"`
	// Labels are the external labels added to the block's series.
	Labels string `json:"labels,omitempty"`
	// Slice is the start (ms) of the current slice.
	Slice int64 `json:"slice,omitempty"`
	// Series is the reference of the last series whose samples in the slice were all
	// acknowledged; 0 before the first.
	Series uint64 `json:"series,omitempty"`
	// Samples is the number of the block's samples that were acknowledged or refused.
	Samples uint64 `json:"samples"`
}

// readImportState reads a state file. A missing file is an empty state.
func readImportState(path string) (*importState, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return &importState{Version: importStateVersion}, nil
	}
	if err != nil {
		return nil, err
	}
	s, err := decodeImportState(data)
	if err != nil {
		return nil, fmt.Errorf("state file %s: %w; without it the import starts from the beginning, which is safe", path, err)
	}
	return s, nil
}

func decodeImportState(data []byte) (*importState, error) {
	var s importState
	if err := json.Unmarshal(data, &s); err != nil {
		return nil, err
	}
	if s.Version != importStateVersion {
		return nil, fmt.Errorf("unsupported version %d (this binary supports %d)", s.Version, importStateVersion)
	}
	for i, r := range s.Imports {
		if r == nil {
			return nil, fmt.Errorf("import %d is null", i)
		}
		for id, b := range r.Blocks {
			if _, err := ulid.ParseStrict(id); err != nil {
				return nil, fmt.Errorf("import %d: block %q: %w", i, id, err)
			}
			if b.Slice%sliceSpan != 0 {
				return nil, fmt.Errorf("import %d: block %s: no slice starts at %d", i, id, b.Slice)
			}
		}
	}
	return &s, nil
}

// record returns the record of an import. It adds a new one if necessary.
func (s *importState) record(e *Endpoint, sel *Selection, replace bool) *importRecord {
	r := &importRecord{URL: e.name(), Tenant: e.Tenant, From: sel.From, To: sel.To, Match: sel.Match, Replace: replace}
	for _, known := range s.Imports {
		if known.isTo(r) && known.From == r.From && known.To == r.To && known.Replace == r.Replace && slices.Equal(known.Match, r.Match) {
			r = known
			break
		}
	}
	if r.Blocks == nil {
		r.Blocks = make(map[string]blockState)
	}
	if !slices.Contains(s.Imports, r) {
		s.Imports = append(s.Imports, r)
	}
	return r
}

// isTo reports whether two imports write samples of the same tenant.
func (r *importRecord) isTo(other *importRecord) bool {
	return r.URL == other.URL && r.Tenant == other.Tenant
}

// forgetOthers removes the progress of all other blocks with the same destination,
// because a deletion may remove their samples.
func (s *importState) forgetOthers(r *importRecord, blocks []BlockReport) {
	s.Imports = slices.DeleteFunc(s.Imports, func(other *importRecord) bool { return other != r && other.isTo(r) })
	maps.DeleteFunc(r.Blocks, func(id string, _ blockState) bool {
		return !slices.ContainsFunc(blocks, func(b BlockReport) bool { return b.ID == id })
	})
}

// externalText returns the form in which a block's external labels are recorded.
func externalText(external labels.Labels) string {
	if external.IsEmpty() {
		return ""
	}
	return external.String()
}

func (s *importState) encode() ([]byte, error) {
	data, err := json.MarshalIndent(s, "", "  ")
	return append(data, '\n'), err
}

// publishState writes a state file. With an empty path it does nothing.
func publishState(path string, data []byte) error {
	if path == "" {
		return nil
	}
	return durable.WriteFile(path, data)
}
