package interchange

import (
	"fmt"
	"io"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/storage/remote"
	"github.com/prometheus/prometheus/tsdb/chunks"
)

// maxSampledBytes is the maximum size of a response of the sampled type, which has all
// samples of the range in one message.
const maxSampledBytes = 512 << 20

// readSampled passes the series of a response of the sampled type.
func readSampled(body io.Reader, each func(lset labels.Labels, chks []chunks.Meta) error) error {
	packed, err := io.ReadAll(io.LimitReader(body, maxSampledBytes+1))
	if err != nil {
		return fmt.Errorf("the response was interrupted: %w", err)
	}
	size, err := s2.DecodedLen(packed)
	if err != nil {
		return fmt.Errorf("%w: the response is not compressed with snappy: %w", errPermanent, err)
	}
	if max(size, len(packed)) > maxSampledBytes {
		return fmt.Errorf("%w: the server does not stream its response, which has more than %d MiB: select fewer series at a time with --match", errPermanent, maxSampledBytes>>20)
	}
	message, err := s2.Decode(nil, packed)
	if err != nil {
		return fmt.Errorf("%w: decompress the response: %w", errPermanent, err)
	}
	var response prompb.ReadResponse
	if err := response.Unmarshal(message); err != nil {
		return fmt.Errorf("%w: decode the response: %w", errPermanent, err)
	}
	for _, result := range response.Results {
		set := remote.FromQueryResult(true, result)
		for set.Next() {
			all, err := storage.ExpandChunks(storage.NewSeriesToChunkEncoder(set.At()).Iterator(nil))
			if err != nil {
				return fmt.Errorf("%w: series %s: %w", errPermanent, set.At().Labels(), err)
			}
			if err := each(set.At().Labels(), all); err != nil {
				return err
			}
		}
		if err := set.Err(); err != nil {
			return fmt.Errorf("%w: %w", errPermanent, err)
		}
	}
	return nil
}
