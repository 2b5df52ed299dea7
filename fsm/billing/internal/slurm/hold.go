package slurm

import (
	"fmt"
	"iter"
	"math"
	"slices"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/pause"
	pb "acquired/proto/acquired/v1"
)

// A restore drops the memberships that were created since the backup. The connector, which configures Slurm, then
// blocks those users, and would normally cancel their waiting jobs. A block can be undone, but a cancellation cannot.
// So this file holds the cancellations until an administrator confirms them or resumes the restored cluster. The hold
// is stored in the saved association, the record of a user's settings in a Slurm account.

const (
	heldKind = "slurm"
	// heldJobs is the value of SavedAssociation.held that blocks a user, but cancels nothing.
	heldJobs = "jobs"
	// blockSetting is saved with every block.
	blockSetting = "MaxSubmitJobs"
	// allHeld is the only key of heldUntilResume.
	allHeld = kv.Uint64Key(0)
)

var heldUntilResume = kv.NewIndex(&schema.Tables, savedAssociations, "usage/association_until_resume", func(s savedAssociation, add func(kv.Uint64Key)) {
	if s.untilResume {
		add(allHeld)
	}
})

func init() {
	pause.Define(pause.Effect{
		Kind: heldKind, What: "cancellations of the waiting Slurm jobs of users who are not members in the backup", Action: "cancel the jobs",
		Hold: holdCancellations, Waiting: describeCancellations, Release: releaseCancellations,
	})
}

func (s *savedAssociation) hasBlock() bool {
	return slices.ContainsFunc(s.settings, func(one savedSetting) bool { return one.name == blockSetting })
}

// holdCancellations runs during a restore. It holds the cancellations for the blocks in the backup, because those
// blocks may have been lifted since. Cancellations for new blocks are held when the connector saves them.
func holdCancellations(tx *command.Tx, r *command.Restore) bool {
	if pause.KnowsSince(r) { // the restore has kept the cluster's blocks
		return true
	}
	for _, s := range slices.Collect(savedAssociations.All(tx)) {
		if s.hasBlock() && s.held == "" {
			s.held, s.untilResume = heldJobs, true
			s.store(tx)
		}
	}
	return true
}

// holdUntilResume marks the association as held until the cluster resumes. If the cluster already resumed while the
// connector was syncing, it clears the hold instead.
func (s *savedAssociation) holdUntilResume(r kv.Reader) {
	_, s.untilResume = pause.Holding(r, heldKind)
	if !s.untilResume {
		s.held = ""
	}
}

// holdJobsBefore returns RosterResponse.HoldJobsBeforeUnixNanos for a connector that has charged jobs up to
// chargedUntil. It returns nil if cancellations are not being held.
func holdJobsBefore(r kv.Reader, chargedUntil int64) *int64 {
	paused, holds := pause.Holding(r, heldKind)
	switch {
	case !holds:
		return nil
	case chargedUntil < paused.Time:
		// Dropped members can submit jobs until the connector's first sync after the restore, so hold all jobs.
		return new(int64(math.MaxInt64))
	}
	return new(paused.CaughtUp())
}

// HoldNewBlocks protects against a connector that does not hold cancellations after a restore. It returns a request
// that marks the new blocks in req as held, or nil if req is safe as it is.
func HoldNewBlocks(r kv.Reader, req *pb.SaveAssociationsRequest) *pb.SaveAssociationsRequest {
	_, holds := pause.Holding(r, heldKind)
	if !holds || req.HoldsJobs {
		return nil
	}
	resource, err := schema.FindResource(r, req.Resource)
	if err != nil {
		return nil
	}
	safe := &pb.SaveAssociationsRequest{Resource: req.Resource, Connector: req.Connector, HoldsJobs: true}
	for _, a := range req.Associations {
		was, _ := savedAssociations.Get(r, associationKey{resource.NodeID, a.Account, a.User, a.Partition})
		blocks := slices.ContainsFunc(a.Settings, func(s *pb.SavedSetting) bool { return s.Name == blockSetting })
		if blocks && a.Held == "" && !was.hasBlock() {
			safe.Associations = append(safe.Associations, &pb.SavedAssociation{
				Account: a.Account, User: a.User, Partition: a.Partition, Settings: a.Settings, Held: heldJobs, UntilResume: new(true),
			})
		}
	}
	if len(safe.Associations) == 0 {
		return nil
	}
	return safe
}

func describeCancellations(r kv.Reader) iter.Seq[string] {
	return func(yield func(string) bool) {
		p, _ := pause.Holding(r, heldKind)
		for c := range funds.Connectors.All(r) {
			if c.Name == "" || c.Seen >= p.Time {
				continue
			}
			resource := connectedResource(r, c.Resource)
			if !yield(fmt.Sprintf("%s: unknown until its connector runs; see acquired slurm plan %[1]s", resource)) {
				return
			}
		}
		for s := range heldUntilResume.Scan(r, allHeld, nil, false) {
			resource := connectedResource(r, s.key.resource)
			if !yield(fmt.Sprintf("%s: the jobs of %s in the account %s", resource, s.key.user, s.key.account)) {
				return
			}
		}
	}
}

// connectedResource returns the path of the resource with a node id, or a placeholder if its connector has never named
// its Slurm cluster.
func connectedResource(r kv.Reader, nodeID uint64) path.Path {
	bound, ok := boundClusters.Get(r, schema.NodeID(nodeID))
	if !ok {
		return "RESOURCE"
	}
	return bound.resource.Current(r)
}

func releaseCancellations(tx *command.Tx, _ bool) (done bool) {
	page := pause.Take(heldUntilResume.Scan(tx, allHeld, nil, false), pause.Step)
	for _, s := range page {
		s.held, s.untilResume = "", false
		s.store(tx)
	}
	return len(page) < pause.Step
}
