package nodeproto

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate"
)

// MethodGreet is the method by which processes admit each other. Any process of a node
// may call it.
const MethodGreet = "node.greet"

// Call has send carry an encoded request to another node, and reads the answer into
// response. The error is that of send, or of kind Unavailable: the other node may have
// done what was asked.
func Call(request, response proto.Message, send func(request []byte) ([]byte, error)) error {
	b, err := proto.Marshal(request)
	if err != nil {
		return quorate.Errorf(quorate.Invalid, "%s cannot be sent: %w", request.ProtoReflect().Descriptor().Name(), err)
	}
	answer, err := send(b)
	if err != nil {
		return err
	}
	if err := proto.Unmarshal(answer, response); err != nil {
		return quorate.Errorf(quorate.Unavailable, "%w: %w", ErrMalformed, err)
	}
	return nil
}

// Answer makes a handler of encoded requests of one that takes and returns messages. A
// request that cannot be read is refused with the kind Invalid.
func Answer[T any, Request interface {
	*T
	proto.Message
}, Response proto.Message](answer func(ctx context.Context, from quorate.NodeID, request Request) (Response, error)) func(context.Context, quorate.NodeID, []byte) ([]byte, error) {
	return func(ctx context.Context, from quorate.NodeID, b []byte) ([]byte, error) {
		request := Request(new(T))
		if err := Read(b, request); err != nil {
			return nil, err
		}
		response, err := answer(ctx, from, request)
		if err != nil {
			return nil, err
		}
		return proto.Marshal(response)
	}
}

// Read reads a request. The error is of kind Invalid.
func Read(b []byte, request proto.Message) error {
	if err := proto.Unmarshal(b, request); err != nil {
		return quorate.Errorf(quorate.Invalid, "%w: %w", ErrMalformed, err)
	}
	return nil
}
