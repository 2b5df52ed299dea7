package connector

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/slurm/sacct"
	pb "acquired/proto/acquired/v1"
)

// This file helps "slurm import" to avoid counting a job twice. An account's balance is its billing limit less the
// usage that Slurm has counted, but the connector will charge some of that usage again: running jobs, and jobs that
// ended recently. The import therefore adds this uncharged usage back to the balance.

// AddUncharged sets the Uncharged of accounts that ListAccounts has just returned. With it, the balances include
// only jobs that ended before asOf, and none of the failed usage that ReadFailedUsage has returned.
func AddUncharged(ctx context.Context, accounts []Account, asOf time.Time, failed map[string]int64) error {
	config, err := readConfig(ctx)
	if err != nil {
		return err
	}
	u := &unchargedUsage{asOf: asOf, byAccount: make(map[string]unchargedSums), seen: make(map[string]bool)}
	u.countsEvery, _ = sacct.Seconds(config["PriorityCalcPeriod"])
	if u.qos, err = readQOS(ctx); err != nil {
		return err
	}
	if err := u.addQueue(ctx); err != nil {
		return err
	}
	addRun := func(run EndedRun) { u.add(run.Account, unchargedSums{ended: run.Seconds}) }
	if err := u.visitEnded(ctx, addRun); err != nil {
		return err
	}
	for account, seconds := range failed {
		u.add(account, unchargedSums{ended: seconds})
	}
	for i, a := range slices.Backward(accounts) {
		sums := u.byAccount[a.Name]
		accounts[i].Uncharged = sums.countedIn(a.share)
		u.add(a.Parent, sums)
	}
	return nil
}

// unchargedSums has billing seconds.
type unchargedSums struct {
	ended int64
	// These are three costs of the running jobs: atLeast up to the earliest time at which Slurm can have last counted
	// them, soFar up to now, and atLimit at their time limits.
	atLeast, soFar, atLimit int64
}

// countedIn returns how much of these jobs' cost Slurm has counted in an account's usage. Slurm counts running jobs
// every few minutes, and shows the rest of their time limits as account.running, so the counted part is atLimit less
// that rest. The result is clamped for jobs that have no time limit, or have just started or ended.
func (s unchargedSums) countedIn(account share) int64 {
	running := s.atLimit - 60*account.running
	running = min(max(running, s.atLeast), s.soFar, 60*account.used)
	return add(s.ended, running)
}

type unchargedUsage struct {
	asOf time.Time
	qos  map[string]qos
	// countsEvery is Slurm's PriorityCalcPeriod, in seconds.
	countsEvery int64
	byAccount   map[string]unchargedSums
	// seen has the ids of the runs that were added.
	seen map[string]bool
}

func (u *unchargedUsage) add(account string, more unchargedSums) {
	s := u.byAccount[account]
	u.byAccount[account] = unchargedSums{add(s.ended, more.ended), add(s.atLeast, more.atLeast), add(s.soFar, more.soFar), add(s.atLimit, more.atLimit)}
}

func (u *unchargedUsage) costOf(billing, seconds int64, qos string) int64 {
	if billing <= 0 || seconds <= 0 {
		return 0
	}
	return maxCost(billing, seconds, u.qos[qos].usageFactor)
}

// addQueue adds the jobs that slurmctld has, because sacct learns of starts and ends late.
func (u *unchargedUsage) addQueue(ctx context.Context) error {
	fields := []string{"JobID", "SubmitTime", "EndTime", "Account", "State", "QOS", "TimeUsed", "TimeLimit", "tres-alloc"}
	rows, err := readTable(ctx, len(fields)+1, "squeue", "--all", "--local", "--noheader", "--states=all", "--Format="+strings.Join(fields, ":|,")+":|")
	for _, row := range rows {
		field := func(name string) string { return row[slices.Index(fields, name)] }
		costFor := func(seconds int64) int64 { return u.costOf(billingIn(field("tres-alloc")), seconds, field("QOS")) }
		submit, badSubmit := queueTime(field("SubmitTime"))
		end, badEnd := queueTime(field("EndTime"))
		if err := errors.Join(badSubmit, badEnd); err != nil {
			return err
		}
		elapsed, _ := sacct.Seconds(field("TimeUsed"))
		limit, _ := sacct.Seconds(field("TimeLimit")) // 0 if UNLIMITED
		j := job{state: field("State")}
		switch {
		case j.pending():
			continue
		case !j.ended() && j.state != "COMPLETING":
			u.add(field("Account"), unchargedSums{atLeast: costFor(elapsed - u.countsEvery), soFar: costFor(elapsed), atLimit: costFor(limit)})
		case end >= u.asOf.Unix():
			u.add(field("Account"), unchargedSums{ended: costFor(elapsed)})
		}
		u.seen[sacct.ID(field("JobID"), submit)] = true
	}
	return err
}

// An EndedRun has its cost in billing seconds.
type EndedRun struct {
	ID, Account string
	End         time.Time
	Seconds     int64
}

// VisitEnded calls visit for each run of this host's cluster that has ended since a time.
func VisitEnded(ctx context.Context, since time.Time, visit func(EndedRun)) (err error) {
	u := &unchargedUsage{asOf: since.Truncate(time.Second), seen: make(map[string]bool)}
	if u.qos, err = readQOS(ctx); err != nil {
		return err
	}
	return u.visitEnded(ctx, visit)
}

// visitEnded leaves out the runs that were seen before.
func (u *unchargedUsage) visitEnded(ctx context.Context, visit func(EndedRun)) error {
	for from := u.asOf; from.Before(time.Now()); from = from.Add(window) {
		rows, err := readRuns(ctx, from, from.Add(window))
		if err != nil {
			return err
		}
		for _, row := range rows {
			run, err := parseRun(row)
			if err == nil && !u.seen[run.ID] && !run.End.Before(u.asOf) { // an unreadable row is not charged
				u.seen[run.ID] = true
				visit(EndedRun{run.ID, run.Account, run.End, u.costOf(run.Billing, run.Elapsed, run.QOS)})
			}
		}
	}
	return nil
}

// ReadFailedUsage returns, by account, the billing seconds of the runs that ended before a time and had no project.
// A rescan charges them once the account has one.
func ReadFailedUsage(ctx context.Context, c *client.Client, resource string, until time.Time) (map[string]int64, error) {
	usage := make(map[string]int64)
	for page, err := range client.Pages(ctx, c.Usage.Failed, &pb.FailedUsageRequest{Resource: resource, Limit: 1000}) {
		if err != nil {
			return usage, err
		}
		for _, failed := range page.Failed {
			record := failed.Record
			end := time.Unix(0, record.EndUnixNanos)
			if record.Project != unknownAccounts || !end.Before(until) || time.Since(end) > rescanDepth {
				continue
			}
			seconds, err := billingSecondsOf(record)
			if err != nil {
				return usage, err
			}
			usage[record.Space] = add(usage[record.Space], seconds)
		}
	}
	return usage, nil
}

// billingSecondsOf returns a record's billing seconds, rounded up and capped. The connector reports whole
// seconds, but other clients may submit any decimal number.
func billingSecondsOf(record *pb.UsageRecord) (int64, error) {
	var total int64
	for _, measure := range record.Measures {
		if measure.Name != Measure {
			continue
		}
		seconds, err := strconv.ParseFloat(measure.Quantity, 64)
		if err != nil {
			return 0, fmt.Errorf("usage record %q has an invalid quantity of %s: %w", record.Id, Measure, err)
		}
		capped := min(max(seconds, -maxQuantity), maxQuantity)
		total = add(total, int64(math.Ceil(capped)))
	}
	return total, nil
}
