package connector

import (
	"context"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

const (
	// importerName holds the lease while an import stores a position.
	importerName = "import"
	// silentFor is how long after its last round a connector counts as stopped.
	silentFor = time.Minute
)

// Progress says how far the connector of a resource has charged.
type Progress struct {
	Resource, Plan string

	roster *pb.RosterResponse
}

// Read fetches the connector's progress from the cluster. It requires Meter on the resource.
func (p *Progress) Read(ctx context.Context, c *client.Client) (err error) {
	p.roster, err = c.Usage.Roster(ctx, &pb.RosterRequest{Resource: p.Resource, Plan: p.Plan, Measure: Measure, Limit: 1})
	return err
}

// HasRun reports whether a connector has begun a round (one pass over Slurm's jobs). It checks the lease and the time
// of the last rescan, because StartAt never stores that time.
func (p *Progress) HasRun() bool {
	hasLease := p.roster.GetConnector() != "" && p.roster.GetConnector() != importerName
	return hasLease || p.roster.GetPosition().GetRescannedUnixNanos() != 0
}

// Position returns the time of the last round, or else the one given to StartAt, or else zero.
func (p *Progress) Position() time.Time {
	if p.roster.GetPosition().GetSinceUnixNanos() == 0 {
		return time.Time{}
	}
	return time.Unix(0, p.roster.Position.UntilUnixNanos)
}

// ChargedUntil returns the time before which no job remains to be charged, or zero without a position.
func (p *Progress) ChargedUntil() time.Time {
	if p.Position().IsZero() {
		return time.Time{}
	}
	return later(time.Unix(0, p.roster.Position.SinceUnixNanos), p.Position().Add(-incompleteFor))
}

// CanStart reports whether StartAt is possible: Read has succeeded, and no round has run.
func (p *Progress) CanStart() bool { return p.roster != nil && !p.HasRun() }

// StartAt makes the connector's first round charge the jobs that end at or after since. It does nothing if that round
// has begun meanwhile. cluster is Slurm's ClusterName, or empty if it is unknown.
func (p *Progress) StartAt(ctx context.Context, c *client.Client, cluster string, since time.Time) error {
	if err := p.Read(ctx, c); err != nil || !p.CanStart() {
		return err
	}
	_, err := c.Usage.Allow(ctx, &pb.AllowRequest{
		Resource: p.Resource, Plan: p.Plan, Measure: Measure, Connector: importerName, Cluster: cluster, Restored: p.roster.Restored,
		Position: &pb.ConnectorPosition{SinceUnixNanos: since.UnixNano(), UntilUnixNanos: since.UnixNano()},
	})
	if err != nil {
		return err
	}
	_, err = c.Usage.SaveAssociations(ctx, &pb.SaveAssociationsRequest{Resource: p.Resource, Connector: importerName, Disconnect: true})
	return err
}

// AwaitRound returns once the connector has reached a time, or seems to have stopped.
func (p *Progress) AwaitRound(ctx context.Context, c *client.Client, at time.Time) error {
	for p.HasRun() && p.Position().Before(at) && time.Since(p.Position()) < silentFor {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
		if err := p.Read(ctx, c); err != nil {
			return err
		}
	}
	return nil
}
