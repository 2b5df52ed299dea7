package server

import (
	"context"
	"net/http"
	"slices"

	"google.golang.org/grpc/metadata"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
	"acquired/server/rest"
)

// MonitoringRole lets its holders read the metrics of a node with Config.AuthenticateMonitoring.
const MonitoringRole = api.MonitoringRole

// guardHealth wraps a health check so that it requires a valid credential, if AuthenticateMonitoring is set.
func (n *Node) guardHealth(next http.HandlerFunc) http.HandlerFunc {
	if !n.config.AuthenticateMonitoring {
		return next
	}
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := pb.NewIdentityClient(n.apiAs(r)).Whoami(allowStaleReads(r), &pb.WhoamiRequest{}); err != nil {
			rest.Refuse(w, r, err)
			return
		}
		next(w, r)
	}
}

// guardedMetrics serves the metrics to callers who may read them.
func (n *Node) guardedMetrics(w http.ResponseWriter, r *http.Request) {
	if err := n.mayReadMetrics(r); err != nil {
		rest.Refuse(w, r, err)
		return
	}
	n.metricsHandler().ServeHTTP(w, r)
}

// mayReadMetrics returns an error unless the sender of r has Read on /. With AuthenticateMonitoring, holding
// MonitoringRole is also enough.
func (n *Node) mayReadMetrics(r *http.Request) error {
	api, needed := n.apiAs(r), "Read on /"
	if n.config.AuthenticateMonitoring {
		caller, err := pb.NewIdentityClient(api).Whoami(allowStaleReads(r), &pb.WhoamiRequest{})
		if err != nil {
			return err
		}
		if slices.ContainsFunc(caller.Roles, func(role *pb.RoleName) bool { return role.Path == MonitoringRole }) {
			return nil
		}
		needed += ", or the role " + MonitoringRole + " and View on it"
	}
	check, err := pb.NewAclClient(api).Check(allowStaleReads(r), &pb.CheckRequest{Operation: command.Read.String(), Path: "/"})
	if err == nil && !check.Allowed {
		err = fault.Denied.New("reading metrics requires %s", needed)
	}
	return err
}

// allowStaleReads returns a context whose API calls read this node's local state, even if its permissions are out of
// date. Monitoring must work without a quorum.
func allowStaleReads(r *http.Request) context.Context {
	return metadata.AppendToOutgoingContext(r.Context(), "acquired-read", "any")
}

// apiAs returns an API client that makes calls with the credential of the sender of r.
func (n *Node) apiAs(r *http.Request) *rest.Caller {
	return n.rpc.REST().As(r, r.Header.Get("Authorization"))
}
