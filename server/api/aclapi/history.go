package aclapi

import (
	"cmp"
	"context"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

const recordReadCommand = "history.record_read"

// historyGuards returns a guard (a hook that runs before a call) for each History call that has a period field. The
// guard audits the call.
func (a *API) historyGuards() map[string]rpc.Guard {
	guards := make(map[string]rpc.Guard)
	service := pb.File_acquired_v1_history_proto.Services().ByName("History")
	for i := range service.Methods().Len() {
		method := service.Methods().Get(i)
		if method.Input().Fields().ByName("period") == nil {
			continue
		}
		c, _ := api.Find("/" + string(service.FullName()) + "/" + string(method.Name()))
		guards[c.Command] = func(ctx context.Context, req proto.Message) error { return a.recordRead(ctx, c.Command, req) }
	}
	return guards
}

// recordRead audits a history query before it is answered. The audit entry also advances the log time, so the state
// that answers the query covers everything up to now.
func (a *API) recordRead(ctx context.Context, query string, req proto.Message) error {
	message := req.ProtoReflect()
	text := func(name string) string {
		if field := message.Descriptor().Fields().ByTextName(name); field != nil {
			return message.Get(field).String()
		}
		return ""
	}
	period := req.(interface{ GetPeriod() *pb.HistoryPeriod }).GetPeriod()
	record := &statev1.RecordHistoryReadRequest{
		Query: query, Path: cmp.Or(text("path"), text("project")), Principal: text("principal"), Operation: text("operation"),
		FromUnixNanos: period.GetFromUnixNanos(), UntilUnixNanos: period.GetUntilUnixNanos(),
	}
	own := *call.Of(ctx) // SubmitAnywhere sets its request id
	if _, aboutPrincipal := req.(*pb.PastRolesRequest); aboutPrincipal {
		record.Path, record.Principal = cmp.Or(record.Principal, string(own.Caller.Principal)), ""
	}

	v := a.server.View(command.Caller{})
	definition := v.Commands[recordReadCommand]
	v.Close()
	if err := a.server.SubmitAnywhere(call.With(ctx, &own), definition, record); err != nil {
		return err
	}
	latest, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return err
	}
	latest.Close()
	return nil
}
