package peer

import (
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
)

// newHealth registers the standard health service. The server as a whole ("") and
// the service of nodes are healthy while the node accepts Raft's messages, from
// HandleMessages until Close. The health service requires no handshake, so that any
// tool can use it.
func newHealth(s *grpc.Server) *health.Server {
	h := health.NewServer()
	setHealth(h, grpc_health_v1.HealthCheckResponse_NOT_SERVING)
	grpc_health_v1.RegisterHealthServer(s, h)
	return h
}

func setHealth(h *health.Server, status grpc_health_v1.HealthCheckResponse_ServingStatus) {
	h.SetServingStatus("", status)
	h.SetServingStatus(serviceName, status)
}
