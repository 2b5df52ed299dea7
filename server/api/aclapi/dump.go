package aclapi

import (
	"context"
	"strconv"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// denialFormat is the first format whose clients know grants and denials.
const denialFormat = 7

// refuseIncompleteDump refuses to export the tree to a client that does not know denials. Its dump would succeed
// without them, and loading that dump would let the denied users back in.
func refuseIncompleteDump(ctx context.Context, _ proto.Message) error {
	for _, stated := range metadata.ValueFromIncomingContext(ctx, call.HeaderFormat) {
		if format, err := strconv.Atoi(stated); err == nil && format < denialFormat {
			return fault.Invalid.New("a client of format %d cannot export the access tree, because it would omit grants and denials: upgrade it", format)
		}
	}
	return nil
}
