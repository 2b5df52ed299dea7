package connector

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"
)

// database is what a round reads of Slurm's settings.
type database struct {
	accounts accounts
	// defaults has the default account of each user, by the name in lower case.
	defaults    map[string]string
	qos         map[string]qos
	partitions  []partition
	billingRule billingRule
}

func readDatabase(ctx context.Context, config slurmConfig) (*database, error) {
	d := &database{billingRule: config.billingRule()}
	cluster := config.cluster()
	var reads errgroup.Group
	reads.Go(func() (err error) { d.accounts, err = readAccounts(ctx, cluster); return err })
	reads.Go(func() (err error) { d.defaults, err = readDefaults(ctx, cluster); return err })
	reads.Go(func() (err error) { d.qos, err = readQOS(ctx); return err })
	reads.Go(func() (err error) { d.partitions, err = readPartitions(ctx); return err })
	return d, reads.Wait()
}

// dropPlanned removes the accounts and users that an earlier layout only planned to add, and that Slurm does not have.
func (d *database) dropPlanned() {
	for name, a := range d.accounts {
		if a.planned {
			delete(d.accounts, name)
		}
		for user, associations := range a.users {
			if associations[0].planned {
				delete(a.users, user)
			}
		}
	}
}

// snapshot is the state of slurmctld at the start of a round.
type snapshot struct {
	// at is slurmctld's time just before shares were read.
	at     time.Time
	shares map[associationKey]share
	jobs   []job
	// backlog means that sacct may lack jobs that have ended.
	backlog bool
}

// readSnapshot reads the usage (shares), then the job queue, and then whether slurmdbd is behind (backlog). In this
// order, a job that starts between the reads is counted twice instead of not at all. And if there is no backlog, every
// job that has left the queue is in sacct.
func readSnapshot(ctx context.Context, d *database, withUsers []string) (s *snapshot, err error) {
	s = &snapshot{}
	if s.at, _, err = readBacklog(ctx); err != nil {
		return nil, err
	}
	if s.shares, err = readShares(ctx, withUsers); err != nil {
		return nil, err
	}
	if s.jobs, err = readQueue(ctx, d); err != nil {
		return nil, err
	}
	// A busy cluster often has a few messages under way. One moment without any is enough.
	for range 10 {
		if _, s.backlog, err = readBacklog(ctx); err != nil || !s.backlog {
			break
		}
		time.Sleep(200 * time.Millisecond)
	}
	return s, err
}
