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

// blockLeavers runs a reduced round that only blocks users who have lost their access. It is used when acquired is low
// on disk space, and so accepts no charges or reservations. It does not advance the time up to which jobs are charged,
// so a later round still charges every job.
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
