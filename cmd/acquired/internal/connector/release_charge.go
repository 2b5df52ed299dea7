package connector

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"
)

// recordingWait is how long a release waits for jobs that have ended to reach Slurm's database.
const recordingWait = 30 * time.Second

// chargeLastJobs charges what the connector's next round and rescan would have. A failure is only a warning,
// because the site must be able to get its settings back, and the jobs can still be charged afterwards.
func (c *connector) chargeLastJobs(ctx context.Context) {
	config := c.Config
	config.Observe = true
	config.Interval = math.MaxInt64 // no later round would continue the rescan
	observer, err := newConnector(config, c.client, c.log)
	if err == nil {
		err = observer.chargeEnded(ctx)
	}
	if err != nil {
		remedy := "once they have ended, run acquired slurm run " + c.Resource + " --observe --once, with the connector's host and flags"
		c.log.WarnContext(ctx, "jobs may be left to charge: "+remedy, "reason", err)
	}
}

// chargeEnded returns an error if it leaves any job uncharged that has started.
func (c *connector) chargeEnded(ctx context.Context) error {
	if err := c.checkRights(ctx); err != nil {
		return err
	}
	r := c.newRound()
	r.releasing = true
	if _, err := r.read(ctx); err != nil {
		return err
	}
	if err := r.chargeOnceRecorded(ctx); err != nil {
		return err
	}
	if err := r.rescan(ctx); err != nil {
		return err
	}
	if r.charged > 0 {
		r.log.InfoContext(ctx, "charged jobs", "count", r.charged)
	}
	var reasons []error
	if running, ended := r.countUncharged(); running+ended > 0 {
		reasons = append(reasons, fmt.Errorf("still running or not yet in sacct, and so not charged: %s", count(running+ended, "job")))
	}
	if r.backlog {
		reasons = append(reasons, errors.New("slurmdbd is behind slurmctld"))
	}
	if r.skippedNoBilling {
		reasons = append(reasons, errors.New("the cost of jobs without billing depends on --missing-billing"))
	}
	return errors.Join(reasons...)
}

// chargeOnceRecorded repeats chargeRecent until sacct has had all jobs that the snapshot shows as ended.
func (r *round) chargeOnceRecorded(ctx context.Context) (err error) {
	deadline := time.Now().Add(recordingWait)
	for {
		if err := r.chargeRecent(ctx); err != nil {
			return err
		}
		_, ended := r.countUncharged()
		if ended == 0 && !r.backlog || time.Now().After(deadline) {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
		if r.backlog {
			if _, r.backlog, err = readBacklog(ctx); err != nil {
				return err
			}
		}
	}
}

// countUncharged counts the jobs of projects that have started, and that the round has not found in sacct.
func (r *round) countUncharged() (running, ended int) {
	for i := range r.jobs {
		j := &r.jobs[i]
		switch {
		case !r.isUncharged(j) || r.layout.chargedFor(j.key.account) == nil:
		case j.ended() || j.state == "COMPLETING":
			ended++
		default:
			running++
		}
	}
	return running, ended
}
