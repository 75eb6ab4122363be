package verify

import (
	"fmt"

	"github.com/quorate/quorate/internal/base/counttext"
)

// Finding is a problem or note about one file or directory.
type Finding struct {
	// File is a path relative to the data directory.
	File string `json:"file"`
	// Offset is the position in the file in bytes. It is -1 if the finding is about the
	// whole file, or if What has the position.
	Offset int64 `json:"offset"`
	// What describes the finding, Remedy what to do about it.
	What   string `json:"what"`
	Remedy string `json:"remedy,omitempty"`
}

// String returns the finding on one line.
func (f Finding) String() string {
	text := f.File
	if f.Offset >= 0 {
		text += fmt.Sprintf(" at offset %d", f.Offset)
	}
	text += ": " + f.What
	if f.Remedy != "" {
		text += " -- " + f.Remedy
	}
	return text
}

// The states of a replica.
const (
	// StateMetadata is the replica of the metadata group.
	StateMetadata = "metadata"
	// StateOpen is a replica with a log.
	StateOpen = "open"
	// StateSealed is a replica that is served from its canonical file.
	StateSealed = "sealed"
	// StateUnformed is a directory in which no replica was ever formed.
	StateUnformed = "unformed"
	// StateQuarantined is a replica with a quarantined log. There may be another one
	// with the same set and number, which replaced it.
	StateQuarantined = "quarantined"
)

// Replica is one replica of a ReplicaSet in the directory.
type Replica struct {
	Set     uint64 `json:"set"`
	Replica uint64 `json:"replica"`
	State   string `json:"state"`
	// Index is the manifest's log index. The log has the entries from FirstEntry to
	// LastEntry, of which Entries were checked.
	Index      uint64 `json:"index"`
	FirstEntry uint64 `json:"first_entry"`
	LastEntry  uint64 `json:"last_entry"`
	Entries    uint64 `json:"entries"`
	// Unflushed is the number of commands in the log that are not yet in a block.
	Unflushed uint64 `json:"unflushed"`
	// Files is the number of blocks of samples; Series, Samples and Bytes are their
	// contents and size.
	Files   int    `json:"files"`
	Series  uint64 `json:"series"`
	Samples uint64 `json:"samples"`
	Bytes   uint64 `json:"bytes"`
	// Problems is the number of problems in the replica's files.
	Problems int `json:"problems"`
}

// String returns the replica on one line.
func (r Replica) String() string {
	return fmt.Sprintf("set=%d replica=%d state=%s index=%d log=%d-%d entries=%d files=%d series=%d samples=%d bytes=%d problems=%d",
		r.Set, r.Replica, r.State, r.Index, r.FirstEntry, r.LastEntry, r.Entries, r.Files, r.Series, r.Samples, r.Bytes, r.Problems)
}

// Report is the result of a check.
type Report struct {
	Dir string `json:"dir"`
	// Cluster and Node identify the owner of the directory.
	Cluster string `json:"cluster"`
	Node    string `json:"node"`
	// Replicas are the replicas found, in ascending order of set.
	Replicas []Replica `json:"replicas"`
	// Problems are findings that a start of the server does not resolve, Notes those
	// that it does.
	Problems []Finding `json:"problems"`
	Notes    []Finding `json:"notes"`
	// Series, Samples and Bytes are the totals of all blocks. A series counts once in
	// each set that has it. Data that is only in logs is not counted.
	Series  uint64 `json:"series"`
	Samples uint64 `json:"samples"`
	Bytes   uint64 `json:"bytes"`
	// LogEntries is the number of commands in the logs of open replicas that are not
	// yet in blocks. The totals do not include their data.
	LogEntries uint64 `json:"log_entries"`
	// BytesPerSample is Bytes divided by Samples, or 0 without samples.
	BytesPerSample float64 `json:"bytes_per_sample"`
}

// Summary returns the report's last line: the totals of the blocks.
func (r *Report) Summary() string {
	return fmt.Sprintf("series=%d samples=%d bytes=%d bytes_per_sample=%.3f", r.Series, r.Samples, r.Bytes, r.BytesPerSample)
}

// InLogs describes the data that the summary does not include; it is empty if there is
// none.
func (r *Report) InLogs() string {
	logs := 0
	for _, one := range r.Replicas {
		if one.inLog() > 0 {
			logs++
		}
	}
	if logs == 0 {
		return ""
	}
	return fmt.Sprintf("%s in the logs of %s: not in blocks yet, and not included in the counts below",
		counttext.Of(r.LogEntries, "entry", "entries"), counttext.Of(logs, "replica", "replicas"))
}

// inLog returns the number of commands that an open replica has only in its log.
func (r *Replica) inLog() uint64 {
	if r.State != StateOpen {
		return 0
	}
	return r.Unflushed
}

// sum computes the totals of all replicas.
func (r *Report) sum() {
	for _, one := range r.Replicas {
		r.Series += one.Series
		r.Samples += one.Samples
		r.Bytes += one.Bytes
		r.LogEntries += one.inLog()
	}
	if r.Samples > 0 {
		r.BytesPerSample = float64(r.Bytes) / float64(r.Samples)
	}
}
