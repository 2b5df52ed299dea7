package permission

import (
	"context"
	"errors"
	"slices"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/fsm/core/calendar"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// checkNoEndRemoved refuses to repeat a temporary grant without an end, which would make it permanent.
func checkNoEndRemoved(ctx context.Context, c *client.Client, t target) error {
	for _, to := range t.to {
		for page, err := range client.Pages(ctx, c.Permission.List, &pb.ListPermissionsRequest{Path: t.path, To: to, Inherited: true}) {
			if errors.Is(err, fault.Unavailable) {
				return err
			}
			if err != nil {
				return nil // the grant is refused likewise, or becomes a request for approval
			}
			for _, existing := range page.Permissions {
				isRepeated := existing.Path == t.path && slices.Contains(t.operations, existing.Operation)
				if isRepeated && existing.EndUnixNanos != 0 {
					return errTemporaryGrant(existing, to)
				}
			}
		}
	}
	return nil
}

func errTemporaryGrant(existing *pb.PermissionEntry, to string) error {
	end := calendar.Format(existing.EndUnixNanos)
	refusal := fault.Conflict.New("%s has %s on %s only until %s", to, existing.Operation, existing.Path, end)
	return cli.WithHint(refusal, "keep that end with --end %s, or remove it with --end never", end)
}
