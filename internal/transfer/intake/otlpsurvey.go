package intake

import (
	"bytes"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/quorate/quorate"
)

const (
	// maxMessages is the maximum number of messages in an OTLP request: data points,
	// attributes and their parents. A message of 2 bytes takes a hundred in memory.
	maxMessages = 2 << 20
	// maxNesting is the maximum depth of messages in messages. The decoders are recursive,
	// and an attribute's value may have values.
	maxNesting = 100
)

var (
	errMessages = quorate.Errorf(quorate.TooLarge, "body has more than %d messages; send fewer data points in a request", maxMessages)
	errNesting  = quorate.Errorf(quorate.Invalid, "body has messages in more than %d others", maxNesting)
)

// messageType has the types of a protobuf message's fields that are messages, too, by their
// numbers.
type messageType [13]*messageType

// otlpTypes returns the type of ExportMetricsServiceRequest, with the numbers of
// opentelemetry/proto/metrics/v1/metrics.proto and common/v1/common.proto.
func otlpTypes() *messageType {
	leaf := new(messageType)
	anyValue := new(messageType)
	keyValue := &messageType{2: anyValue}
	*anyValue = messageType{5: {1: anyValue}, 6: {1: keyValue}}
	exemplar := &messageType{7: keyValue}
	numbers := &messageType{1: {7: keyValue, 5: exemplar}}
	metric := &messageType{
		5:  numbers,                                            // gauge
		7:  numbers,                                            // sum
		9:  {1: {9: keyValue, 8: exemplar}},                    // histogram
		10: {1: {1: keyValue, 8: leaf, 9: leaf, 11: exemplar}}, // exponential histogram
		11: {1: {7: keyValue, 6: leaf}},                        // summary
		12: keyValue,
	}
	resource := &messageType{1: keyValue, 3: {3: leaf, 4: leaf}} // the IDs of entities are strings
	return &messageType{1: {1: resource, 2: {1: {3: keyValue}, 2: metric}}}
}

// surveyProtobuf counts the messages in an export request before it is decoded.
func surveyProtobuf(body []byte) (messages int, err error) {
	err = surveyMessage(otlpTypes(), body, &messages, 0)
	return messages, err
}

func surveyMessage(t *messageType, message []byte, messages *int, depth int) error {
	if depth > maxNesting {
		return errNesting
	}
	if *messages++; *messages > maxMessages {
		return errMessages
	}
	for len(message) > 0 {
		number, wire, n := protowire.ConsumeTag(message)
		if n < 0 {
			return errProtobuf
		}
		message = message[n:]
		var inner *messageType
		if wire == protowire.BytesType && int(number) < len(t) {
			inner = t[number]
		}
		if inner == nil {
			if n = protowire.ConsumeFieldValue(number, wire, message); n < 0 {
				return errProtobuf
			}
			message = message[n:]
			continue
		}
		field, n := protowire.ConsumeBytes(message)
		if n < 0 {
			return errProtobuf
		}
		message = message[n:]
		if err := surveyMessage(inner, field, messages, depth+1); err != nil {
			return err
		}
	}
	return nil
}

var errProtobuf = quorate.Errorf(quorate.Invalid, "body is no valid ExportMetricsServiceRequest: malformed protobuf")

// surveyJSON counts the objects and arrays in an export request before it is decoded. It
// returns an error if something follows the first value, which the decoder would ignore.
func surveyJSON(body []byte) (messages int, err error) {
	depth := 0
	for i := 0; i < len(body); i++ {
		switch body[i] {
		case '"':
			if i = endOfString(body, i+1); i == len(body) {
				return messages, errJSONEnd
			}
		case '{', '[':
			if depth++; depth > 2*maxNesting { // a message in a list
				return messages, errNesting
			}
			if messages++; messages > maxMessages {
				return messages, errMessages
			}
		case '}', ']':
			if depth--; depth <= 0 {
				if rest := bytes.TrimSpace(body[i+1:]); len(rest) > 0 {
					return messages, quorate.Errorf(quorate.Invalid, "body goes on after the end of its JSON object at byte %d; send each object in a request of its own", i+1)
				}
				return messages, nil
			}
		}
	}
	return messages, errJSONEnd
}

var errJSONEnd = quorate.Errorf(quorate.Invalid, "body is no complete JSON object")

// endOfString returns the position of the quotation mark that ends a string, or the length
// of the body.
func endOfString(body []byte, i int) int {
	for ; i < len(body) && body[i] != '"'; i++ {
		if body[i] == '\\' {
			i++
		}
	}
	return min(i, len(body))
}
