package backup

import (
	"context"
	"encoding/json"

	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
)

// onLeader has the metadata leader serve a request. That node answers the method with asJSON(serve).
func onLeader[Request proto.Message, Result any](ctx context.Context, s *Service, method string, r Request, serve func(context.Context, Request) (Result, error)) (result Result, err error) {
	leader := s.cfg.Leader()
	switch leader {
	case quorate.NodeID{}:
		return result, quorate.Errorf(quorate.Unavailable, "nobody is known to lead the metadata group")
	case s.cfg.Self:
		return serve(ctx, r)
	}
	var answer nodeproto.AdminResponse
	if err := nodeproto.Call(r, &answer, func(b []byte) ([]byte, error) { return s.cfg.Peers.Call(ctx, leader, method, b) }); err != nil {
		return result, err
	}
	err = json.Unmarshal(answer.GetJson(), &result)
	return result, err
}

func asJSON[Request, Result any](serve func(context.Context, Request) (Result, error)) func(context.Context, quorate.NodeID, Request) (*nodeproto.AdminResponse, error) {
	return func(ctx context.Context, _ quorate.NodeID, r Request) (*nodeproto.AdminResponse, error) {
		result, err := serve(ctx, r)
		if err != nil {
			return nil, err
		}
		b, err := json.Marshal(result)
		return &nodeproto.AdminResponse{Json: b}, err
	}
}
