package rpc

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
	"acquired/server/internal/call"
	"acquired/server/internal/limit"
)

// method is what a node knows of an RPC.
type method struct {
	// open needs no proof of who calls.
	open bool
	// peer is for nodes only.
	peer bool
	// foreign: it asks the state nothing, so not whether its caller's proof counts.
	foreign bool
	// forward: it has side effects, so the leader serves it.
	forward bool
	// unhurried: it may take long, and may change the leader.
	unhurried bool
	// readOnly: a read-only access token may call it.
	readOnly bool
	// outside: it may act outside the cluster, so a drill refuses it.
	outside bool
	// reconciles: it only reads the cluster, so a superseded node serves it to operators.
	reconciles bool
	// rebuilds: it is one of rebuildCalls.
	rebuilds bool
	// diagnoses: it reports the node's generation, whichever the client has seen.
	diagnoses bool
	// reads: it is an authenticated call of the API without side effects.
	reads bool
	// ofCluster: it belongs to the Cluster service, which operators need most when there is no leader.
	ofCluster bool
}

// harmlessReads are the reads with a handler of their own that a read-only token may call. Others,
// such as Identity.Delegate and Drive.SignUpload, return credentials.
var harmlessReads = []string{
	pb.Batch_Read_FullMethodName, pb.Acl_CheckStream_FullMethodName, pb.Acl_Watch_FullMethodName,
	pb.Job_Wait_FullMethodName, pb.Drive_Sign_FullMethodName, pb.Bucket_Objects_FullMethodName, pb.Usage_SlurmJobs_FullMethodName,
}

// methodsOf reads the methods of what the server registered. What is not
// registered cannot be called; what is not one of ours needs a caller and is
// served here.
func methodsOf(server *grpc.Server, authenticateHealth bool, inside []string) map[string]method {
	methods := make(map[string]method)
	for service, info := range server.GetServiceInfo() {
		for _, m := range info.Methods {
			full := "/" + service + "/" + m.Name
			methods[full] = describe(service, m, authenticateHealth, inside)
		}
	}
	return methods
}

func describe(service string, m grpc.MethodInfo, authenticateHealth bool, inside []string) method {
	c, ours := api.Find("/" + service + "/" + m.Name)
	d := method{
		open:    c.Open || service == grpc_health_v1.Health_ServiceDesc.ServiceName && !authenticateHealth,
		peer:    service == statev1.Peer_ServiceDesc.ServiceName,
		forward: ours && !c.Read && !c.Open && !m.IsClientStream && !m.IsServerStream,
	}
	d.foreign, d.unhurried = !ours && !d.peer, c.Unhurried
	d.readOnly = d.foreign || c.Read && !c.Alone || slices.Contains(harmlessReads, c.Name)
	d.outside = c.Alone && !slices.Contains(inside, c.Name)
	d.reconciles = c.Read && !d.outside
	d.rebuilds = slices.Contains(rebuildCalls, c.Name)
	d.diagnoses = c.Name == pb.Cluster_Doctor_FullMethodName
	d.reads = c.Read && !c.Open
	d.ofCluster = service == pb.Cluster_ServiceDesc.ServiceName
	return d
}

// intercept is every call's way in: admitted, authenticated, and only then
// received; served, logged.
func (s *Server) intercept(service any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) (err error) {
	begin := time.Now()
	m := s.methods[info.FullMethod]
	var c *call.Info
	defer func() {
		if c == nil || c.Node == "" { // a node would pass the mark on as if it were about itself
			err = s.store.MarkIfCutOff(err)
		}
		err = s.finishCall(stream.Context(), info.FullMethod, c, begin, err)
	}()
	ctx, leave, err := s.admit(stream.Context(), m, info)
	if err != nil {
		return err
	}
	defer leave()
	ctx, c, err = s.enter(ctx, m, begin)
	if err != nil {
		// A replaced cluster knows none of its successor's credentials. Their holders must try another node.
		return cmp.Or(s.checkGeneration(ctx, m, nil), err)
	}
	if err := s.checkGeneration(ctx, m, c); err != nil {
		return err
	}
	if info.IsServerStream && s.store.CheckCurrent() == nil {
		var release func()
		ctx, release = s.endWhenSuperseded(ctx)
		defer release()
	}
	authenticated := &authenticatedStream{ServerStream: stream, ctx: ctx, info: info, limit: call.MaxMessage}
	defer authenticated.releaseRequest()
	if c != nil && !m.peer {
		leaveShare, err := s.principals.take(&c.Caller)
		if err != nil {
			return err
		}
		defer leaveShare()
		c.IsWaiting = func() bool { return stream.Context().Err() == nil }
		s.tellMembers(ctx, c)
		authenticated.memory, authenticated.principal = s.requestMemory, string(c.Caller.Principal)
	}
	if m.outside {
		if err := s.RefuseInDrill(ctx, strings.TrimPrefix(info.FullMethod, "/acquired.v1.")); err != nil {
			return err
		}
	}
	if m.open {
		authenticated.limit = maxOpenMessage
	}
	if info.IsClientStream && info.IsServerStream {
		authenticated.stopping = s.serving.Done()
	}
	err = handle(service, s.withOwnWrites(authenticated, m, c))
	if c != nil && c.Forwarded {
		call.SetApplied(ctx, s.store.Position().Index)
	}
	if m.foreign {
		err = fault.FromGRPC(err) // the health and reflection services return plain statuses
	}
	if err != nil && c != nil && !m.peer && s.Stopping() {
		s.tellMembersAtStop(ctx, c)
	}
	return err
}

// forwardOrServe is where a call with one request goes once that is received.
func (s *Server) forwardOrServe(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	if m := s.methods[info.FullMethod]; m.forward && !s.store.IsLeader() {
		return s.forward(ctx, info.FullMethod, req.(proto.Message))
	}
	if accessReads[info.FullMethod] {
		if err := s.checkMayVouch(ctx); err != nil {
			return nil, err
		}
	}
	return handle(ctx, req)
}

// acquireSlot reserves a slot for the call. Unauthenticated calls and calls between nodes have separate
// slots, so that neither kind can crowd out the others.
func (s *Server) acquireSlot(ctx context.Context, m method) (leave func(), err error) {
	places := s.calls
	switch {
	case m.open:
		var source string
		if from, ok := peer.FromContext(ctx); ok {
			source = limit.Source(from.Addr.String())
		}
		leave, ok := s.openCalls.TryAcquire(source)
		if !ok {
			return nil, call.Busy("too many unauthenticated calls are in progress: the limit is %d, and %d from one address", maxOpenCalls, maxOpenCallsPerSource)
		}
		return leave, nil
	case m.peer:
		places = s.peerCalls
	}
	select {
	case places <- struct{}{}:
		return func() { <-places }, nil
	default:
		return nil, call.Busy("%d calls are in progress", cap(places))
	}
}

// admit takes a place for the call, and bounds its time unless it is a stream of
// messages.
func (s *Server) admit(ctx context.Context, m method, info *grpc.StreamServerInfo) (context.Context, func(), error) {
	if ctx.Err() != nil {
		return ctx, nil, fault.Unserved(fault.Definite, "the deadline had passed when the call arrived")
	}
	leave, err := s.acquireSlot(ctx, m)
	if err != nil || info.IsClientStream || info.IsServerStream {
		return ctx, leave, err
	}
	timeout := call.MaxTimeout
	if _, ok := ctx.Deadline(); !ok {
		timeout = call.DefaultTimeout
	}
	if m.open {
		timeout = maxOpenTime
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	return ctx, func() { cancel(); leave() }, nil
}

// enter authenticates the call, unless it is open to all.
func (s *Server) enter(ctx context.Context, m method, now time.Time) (context.Context, *call.Info, error) {
	if m.open {
		return ctx, nil, nil
	}
	c, err := s.authn.Authenticate(ctx, now)
	if err != nil {
		return ctx, nil, err
	}
	if c.Node == "" {
		if err := s.authn.ExpireWith(ctx, &c.Caller, now); err != nil {
			return ctx, c, err
		}
	}
	fromNode := c.Node != "" && !c.Forwarded
	switch {
	case m.peer && !fromNode:
		return ctx, c, fault.Denied.New("only nodes of the cluster may call this")
	case !m.peer && fromNode:
		return ctx, c, fault.Denied.New("a node may call this only on behalf of a caller")
	case c.Caller.ReadOnly && !m.readOnly:
		return ctx, c, fault.Denied.New("the access token is read-only: this call requires the scope acquired")
	case m.foreign:
		if err := s.authn.CheckStanding(ctx, c.Caller); err != nil {
			return ctx, c, err
		}
	case m.forward && c.RequestID == "":
		// Nobody can ask again under an id that nobody knows, but every command
		// has one.
		c.RequestID = rand.Text()
	}
	return call.With(ctx, c), c, nil
}

// finishCall counts and logs a call, and makes sure that what leaves is a fault:
// anything else is logged in full and leaves as an internal error.
func (s *Server) finishCall(ctx context.Context, name string, c *call.Info, begin time.Time, err error) error {
	took := time.Since(begin)
	kind := "ok"
	if err != nil {
		if _, ok := errors.AsType[*fault.Fault](err); !ok {
			id := rand.Text()
			s.Log.LogAttrs(ctx, slog.LevelError, "internal error", slog.String("method", name), slog.String("id", id), slog.Any("error", err))
			err = fault.Unserved(fault.Unknown, "internal error %s", id)
			err.(*fault.Fault).Kind = fault.Internal
		}
		kind = string(fault.KindOf(err))
	}
	s.callSeconds.WithLabelValues(name, kind).Observe(took.Seconds())
	if !s.Log.Enabled(ctx, slog.LevelDebug) {
		return err
	}
	attrs := []slog.Attr{slog.String("method", name), slog.String("kind", kind), slog.Duration("duration", took)}
	if c != nil {
		attrs = append(attrs, slog.String("caller", string(c.Caller.Principal)), slog.String("request_id", c.RequestID))
		if c.Node != "" {
			attrs = append(attrs, slog.String("node", c.Node))
		}
	}
	if err != nil {
		attrs = append(attrs, slog.String("error", err.Error()))
	}
	s.Log.LogAttrs(ctx, slog.LevelDebug, "call", attrs...)
	return err
}

const (
	// maxOpenCalls are the calls in progress of which nobody had to prove who makes
	// them. A request of one is at most maxOpenMessage bytes, and the call ends
	// after maxOpenTime, whether its request came or not.
	maxOpenCalls          = 1024
	maxOpenCallsPerSource = 256
	maxOpenMessage        = 64 << 10
	maxOpenTime           = 10 * time.Second
	// maxPeerCalls are those in progress that are for nodes only.
	maxPeerCalls = 1024
)
