package rpc

import (
	"context"
	"time"

	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"acquired/proto/fault"
)

// leaderService is the name under which only a healthy leader is serving. A stock gRPC client that checks
// it sends all its calls to the leader, which saves forwarding them.
const leaderService = "leader"

// healthService is gRPC's health service, with watches that end when the node drains its calls. A client
// keeps a watch open for as long as its connection, so a stopping node must not wait for it.
type healthService struct {
	*health.Server
	node *Server
}

func newHealthService(node *Server) *healthService {
	return &healthService{Server: health.NewServer(), node: node}
}

// Watch implements healthpb.HealthServer.
func (h *healthService) Watch(req *healthpb.HealthCheckRequest, stream healthpb.Health_WatchServer) error {
	if err := h.authenticateWatch(stream.Context(), req.Service); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	stop := context.AfterFunc(h.node.draining, cancel)
	defer stop()

	watch := &healthWatch{Health_WatchServer: stream, ctx: ctx}
	err := h.Server.Watch(req, watch)
	if h.node.draining.Err() == nil {
		return err
	}
	if watch.lastSent == healthpb.HealthCheckResponse_SERVING {
		// The watch was cancelled before it could report NOT_SERVING, so report that here. Sending fails only if
		// the client has gone.
		_ = stream.Send(&healthpb.HealthCheckResponse{Status: healthpb.HealthCheckResponse_NOT_SERVING})
	}
	return fault.Unserved(fault.Definite, "the node is stopping")
}

// authenticateWatch enforces Config.AuthenticateHealth for a watch, which intercept cannot do before it knows the
// request. A watch of leaderService stays open: a gRPC library makes it on its own, without its program's credential,
// and would never find a node to call.
func (h *healthService) authenticateWatch(ctx context.Context, service string) error {
	if !h.node.config.AuthenticateHealth || service == leaderService {
		return nil
	}
	_, _, err := h.node.authenticate(ctx, h.node.methods[healthpb.Health_Check_FullMethodName], time.Now())
	return err
}

// healthWatch is a stream with its own context, which remembers the status that its client knows.
type healthWatch struct {
	healthpb.Health_WatchServer
	ctx      context.Context
	lastSent healthpb.HealthCheckResponse_ServingStatus
}

// Context implements grpc.ServerStream.
func (w *healthWatch) Context() context.Context { return w.ctx }

// Send implements healthpb.Health_WatchServer.
func (w *healthWatch) Send(res *healthpb.HealthCheckResponse) error {
	w.lastSent = res.Status
	return w.Health_WatchServer.Send(res)
}

// SetHealth sets the answers to gRPC health checks: for the node, and for the service "leader".
func (s *Server) SetHealth(isHealthy, isLeading bool) {
	s.health.SetServingStatus("", servingStatus(isHealthy))
	s.health.SetServingStatus(leaderService, servingStatus(isHealthy && isLeading))
}

// FailHealthChecks reports all services as not serving, and ignores later calls of SetHealth.
func (s *Server) FailHealthChecks() { s.health.Shutdown() }

func servingStatus(isServing bool) healthpb.HealthCheckResponse_ServingStatus {
	if isServing {
		return healthpb.HealthCheckResponse_SERVING
	}
	return healthpb.HealthCheckResponse_NOT_SERVING
}
