package identity

import (
	"context"
	"fmt"

	"acquired/client"
	"acquired/fsm/source"
	pb "acquired/proto/acquired/v1"
)

// describeIdleLimit returns a further line of output if a put has left a provider with the default of
// --disable-after. That takes effect only months later, so the admin should hear of it now.
func describeIdleLimit(ctx context.Context, c *client.Client, given *pb.SourceConfig) string {
	if given.Kind == source.LDAP || given.DisableAfterSeconds != 0 {
		return ""
	}
	const secondsPerDay = 24 * 60 * 60
	listed, _ := c.Source.List(ctx, &pb.SourcesRequest{}) // the put has succeeded, with or without this line
	for _, stored := range listed.GetSources() {
		if stored.Source.Name == given.Name && stored.Source.DisableAfterSeconds == source.DefaultDisableAfterSeconds {
			return fmt.Sprintf("\nUsers who are in no LDAP source are disabled after %d days without a login through a provider (--disable-after)",
				source.DefaultDisableAfterSeconds/secondsPerDay)
		}
	}
	return ""
}
