package peer

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
)

// These are the fields of nodeproto.Request and nodeproto.Response. This file
// encodes and decodes both, because generated code would copy the body.
const (
	requestMethod = 1
	requestBody   = 2

	responseBody  = 1
	responseError = 2
)

// envelopeBytes is more than the size of an envelope without its body, or of an
// error.
const envelopeBytes = 64 << 10

// requestHead returns the bytes before the body of a request.
func requestHead(method string, body int) []byte {
	return nodeproto.AppendLength(nodeproto.AppendBytes(nil, requestMethod, method), requestBody, body)
}

// decodeRequest decodes a request. The body aliases b.
func decodeRequest(b []byte) (method string, body []byte, err error) {
	r := nodeproto.NewReader(b)
	for r.Next() {
		switch r.Field() {
		case requestMethod:
			method = string(r.Bytes())
		case requestBody:
			body = r.Bytes()
		}
	}
	return method, body, r.Err("request")
}

// responseHead returns the bytes before the body of a response.
func responseHead(body int) []byte { return nodeproto.AppendLength(nil, responseBody, body) }

// errorResponse returns the response for an error: its kind, its RetryAfter and its
// text.
func errorResponse(err error, starting bool) *nodeproto.Response {
	m := nodeproto.OfError(withKind(err))
	m.Starting = starting
	return &nodeproto.Response{Error: m}
}

// RemoteError is an error that a handler on another node returned. Its chain has
// the same kind and RetryAfter as there.
type RemoteError struct {
	// Node is the name of the node that answered.
	Node string
	// Text is the text of the error.
	Text string
}

// Error returns the node's name and the text.
func (e *RemoteError) Error() string { return "node " + e.Node + ": " + e.Text }

// decodeResponse decodes a response. It returns the body, which aliases b, or the
// error in the response.
func decodeResponse(b []byte, node string) (body []byte, err error) {
	r := nodeproto.NewReader(b)
	var failed *nodeproto.Error
	for r.Next() {
		switch r.Field() {
		case responseBody:
			body = r.Bytes()
		case responseError:
			failed = new(nodeproto.Error)
			if proto.Unmarshal(r.Bytes(), failed) != nil {
				r.Fail()
			}
		}
	}
	if err := r.Err("response"); err != nil {
		return nil, quorate.Errorf(quorate.Unavailable, "node %s: %w", node, err)
	}
	if failed == nil {
		return body, nil
	}
	err = &quorate.Error{Kind: failed.ErrorKind(), Err: &RemoteError{Node: node, Text: failed.GetText()}, RetryAfter: failed.RetryAfter()}
	if failed.GetStarting() {
		return nil, noHandler{notDone{fmt.Errorf("%w: %w", ErrStarting, err)}}
	}
	return nil, err
}
