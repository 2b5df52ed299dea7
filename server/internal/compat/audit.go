package compat

import (
	"context"
	"slices"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"acquired/fsm/audit"
	pb "acquired/proto/acquired/v1"
)

// AuditFormat is the first cluster format that drops lines which ExportAudit has changed.
const AuditFormat = 5

// ExportAudit changes a batch so that the command line of format 3 or 4 can archive it, if that is the caller.
func ExportAudit(ctx context.Context, batch *pb.ExportAuditResponse) {
	header, _ := metadata.FromIncomingContext(ctx)
	if slices.Equal(header[headerFormat], []string{"4"}) {
		audit.Rechain(batch, 4)
		return
	}
	isGoClient := slices.Contains(header["user-agent"], releasedUserAgent) && len(header["acquired-read"]) > 0
	from, ok := peer.FromContext(ctx)
	if !ok || !isGoClient || len(header[headerFormat]) > 0 {
		return
	}
	conn, ok := from.LocalAddr.(*openingAddr)
	if ok && conn.hasSettings.Load() {
		audit.Rechain(batch, 3)
	}
}
