package promql

import (
	jsoniter "github.com/json-iterator/go"
	apiv1 "github.com/prometheus/prometheus/web/api/v1"
)

// codec is Prometheus' JSON codec, but knows the approximate length of a response in advance.
type codec struct{ apiv1.JSONCodec }

// Encode encodes a response.
func (codec) Encode(response *apiv1.Response) ([]byte, error) { return encode(response) }

// encode encodes as Prometheus' codec does, but without growing its buffer step by step
// and copying it at the end, which takes a third of the time.
func encode(response *apiv1.Response) ([]byte, error) {
	stream := jsoniter.NewStream(jsoniter.ConfigCompatibleWithStandardLibrary, nil, sizeOf(response.Data))
	stream.WriteVal(response)
	return stream.Buffer(), stream.Error
}

// sizeOf returns the approximate encoded length of data.
func sizeOf(data any) int {
	const envelope = 512
	size := envelope
	list, _ := data.([]string)
	for _, text := range list {
		size += len(text) + len(`"",`)
	}
	return size
}
