package connector

import (
	"context"
	"errors"

	"acquired/proto/fault"
)

// isLowDisk reports whether the cluster refused a write because a node is low on disk space.
func isLowDisk(err error) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Details["low_disk"] != ""
}

// blockLeavers is the round of a cluster that is low on disk space, and so accepts no charges or
// reservations. It only takes access away. It leaves the position, so a later round charges every job.
func (r *round) blockLeavers(ctx context.Context) error {
	r.blocksOnly = true
	if _, err := r.read(ctx); err != nil {
		return err
	}
	if r.layout.observing {
		return nil
	}
	c := &changes{}
	r.forgetDeleted()
	r.planBlocks(c)
	r.keepEnds()
	r.noteHeld(c)
	r.logProblems(ctx)
	return r.apply(ctx, c)
}
