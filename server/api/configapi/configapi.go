// Package configapi compares the cluster with a settings file, and writes such files. It only reads: a plan consists of
// ordinary requests, which the caller sends with its own permissions. See docs/adr/0073-apply.md.
//
// state.go reads the cluster into the types of package configfile, and serves both export.go and plan.go. Each
// plan_*.go compares some sections of a node, and transactions.go divides the resulting steps.
package configapi

import (
	"context"

	"google.golang.org/grpc"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/server/rpc"
)

// The queries belong to no domain, because they parse YAML and use the node's rules for units. Their work is bounded
// by the size of a file. They check the caller's permissions for each node that they read.
var (
	// Export writes a settings file.
	Export = command.Exhaustive(command.DefineQuery(&command.Set{}, "config.export", mayExport, export))
	// Plan compares a settings file with the cluster.
	Plan = command.Exhaustive(command.DefineQuery(&command.Set{}, "config.plan", mayPlan, plan))
)

// API implements the service Config.
type API struct {
	pb.UnimplementedConfigServer
	server *rpc.Server
}

// New returns the service.
func New(server *rpc.Server) rpc.Service {
	return rpc.Service{
		Register:    func(to grpc.ServiceRegistrar) { pb.RegisterConfigServer(to, &API{server: server}) },
		InsideCalls: []string{pb.Config_Export_FullMethodName, pb.Config_Plan_FullMethodName},
	}
}

// Export runs the query Export.
func (a *API) Export(ctx context.Context, req *pb.ExportConfigRequest) (*pb.ExportConfigResponse, error) {
	return rpc.Read(ctx, a.server, Export, req)
}

// Plan runs the query Plan.
func (a *API) Plan(ctx context.Context, req *pb.PlanConfigRequest) (*pb.PlanConfigResponse, error) {
	return rpc.Read(ctx, a.server, Plan, req)
}
