package promql

import (
	"encoding/json"

	jsoniter "github.com/json-iterator/go"
	apiv1 "github.com/prometheus/prometheus/web/api/v1"
)

// codec is Prometheus' JSON codec, but knows the approximate length of a response in advance.
type codec struct{ apiv1.JSONCodec }

// responseJSON is Prometheus' configuration, except that it does not parse the JSON that a handler has just encoded.
var responseJSON = jsoniter.Config{EscapeHTML: true, SortMapKeys: true}.Froze()

// Encode encodes a response.
func (codec) Encode(response *apiv1.Response) ([]byte, error) { return encode(response) }

// encode encodes as Prometheus' codec does, but without growing its buffer step by step
// and copying it at the end, which takes a third of the time.
func encode(response *apiv1.Response) ([]byte, error) {
	stream := jsoniter.NewStream(responseJSON, nil, sizeOf(response.Data))
	stream.WriteVal(response)
	return stream.Buffer(), stream.Error
}

// sizeOf returns the approximate encoded length of data.
func sizeOf(data any) int {
	const envelope = 512
	switch list := data.(type) {
	case []string:
		return envelope + sizeOfList(list)
	case []json.RawMessage:
		return envelope + sizeOfList(list)
	}
	return envelope
}

func sizeOfList[T ~string | ~[]byte](list []T) (size int) {
	for _, text := range list {
		size += len(text) + len(`"",`)
	}
	return size
}
