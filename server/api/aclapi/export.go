package aclapi

import (
	"context"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/server/transport/call"
)

// recordExport audits the export of a person's data before it is answered.
func (a *API) recordExport(ctx context.Context, req proto.Message) error {
	v := a.server.View(command.Caller{})
	definition := v.Commands["people.record_export"]
	v.Close()
	own := *call.Of(ctx) // SubmitAnywhere sets its request id
	return a.server.SubmitAnywhere(call.With(ctx, &own), definition, req)
}
