// Package aclapi serves the streams of the access tree: watches and streamed checks. It also audits
// the questions about its history.
package aclapi

import (
	"io"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/server/rpc"
)

// API implements the calls that need more than a command or a query.
type API struct {
	pb.UnimplementedAclServer
	server *rpc.Server
}

// New returns the service of the access tree.
func New(server *rpc.Server) rpc.Service {
	a := &API{server: server}
	guards := a.historyGuards()
	guards["people.export"] = a.recordExport
	guards[acl.Export.Name] = refuseIncompleteDump
	guards[acl.Grant.Name] = a.refuseRemovedEnd
	guards[acl.Deny.Name] = refuseSelfLockout
	return rpc.Service{
		Register:    func(to grpc.ServiceRegistrar) { pb.RegisterAclServer(to, a) },
		Validate:    refusePlaceholders,
		Guards:      guards,
		StepGuards:  []string{acl.Grant.Name, acl.Deny.Name},
		Annotations: map[string]func(proto.Message){acl.Export.Name: a.noteFormat},
		InsideCalls: []string{pb.Acl_CheckStream_FullMethodName, pb.Acl_Watch_FullMethodName},
	}
}

// noteFormat adds the cluster's format to a page of the exported tree.
func (a *API) noteFormat(page proto.Message) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	page.(*pb.ExportResponse).Format = system.CurrentFormat(v)
}

// CheckStream answers batches of permission checks in order. It verifies the caller's credential again for each
// batch.
func (a *API) CheckStream(stream grpc.BidiStreamingServer[pb.CheckManyRequest, pb.CheckManyResponse]) error {
	ctx, cancel := a.server.StreamContext(stream.Context())
	defer cancel()
	wantsProgress, err := rpc.WantsProgress(ctx)
	if err != nil {
		return err
	}
	for {
		req, err := a.nextChecks(stream, wantsProgress)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := a.server.CheckAccessStream(ctx); err != nil {
			return err
		}
		res, err := rpc.Read(ctx, a.server, acl.CheckMany, req)
		if err != nil {
			return err
		}
		if err := stream.Send(res); err != nil {
			return err
		}
	}
}

// nextChecks waits for the next request. Only a client that has asked for progress gets any meanwhile, because others
// would match it with their next request.
func (a *API) nextChecks(stream grpc.BidiStreamingServer[pb.CheckManyRequest, pb.CheckManyResponse], wantsProgress bool) (*pb.CheckManyRequest, error) {
	if wantsProgress {
		stop := a.server.SendProgress(stream, &pb.CheckManyResponse{})
		defer stop()
	}
	return stream.Recv()
}
