package usage

import (
	"slices"
	"strings"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Settle pays what is due of the bills of a project now. The cluster does so every hour.
var Settle = command.Since(2, command.Routine(command.Define(&Commands, "usage.settle", maySettle, settleNow)))

const (
	// maxSettled is how many bills a command settles.
	maxSettled = 250
	// maxLate is how many bills an entry settles by itself. Nobody waits for the next, and
	// others wait while one is applied.
	maxLate = 80
)

func maySettle(_ kv.Reader, req *pb.SettleUsageRequest) ([]command.Need, error) {
	p, err := schema.ParseProject(req.Project)
	return []command.Need{{Operation: command.Admin, Path: p}}, err
}

func settleNow(tx *command.Tx, req *pb.SettleUsageRequest) (*pb.SettleUsageResponse, error) {
	p, _ := schema.ParseProject(req.Project)
	n := tree.Find(tx, p)
	if n == nil {
		return nil, command.NotFound(p)
	}
	settled, due, err := settleAll(tx, n)
	return &pb.SettleUsageResponse{Index: tx.Index, Settled: settled, Due: due}, err
}

// settleAll settles the bills of a project, and says of how many something is still due.
func settleAll(tx *command.Tx, of *tree.Node) (settled, due uint64, err error) {
	if tx.Format < 3 {
		return settleAllFormat2(tx, of)
	}
	var keys []schema.BillKey
	for b := range bills.From(tx, schema.BillKey{ProjectPlanKey: schema.ProjectPlanKey{Project: of.Born}}) {
		if b.key.Project != of.Born {
			break
		}
		if b.next != 0 || b.wasOverlooked(tx) {
			keys = append(keys, b.key)
		}
	}
	for i := 0; i < len(keys) && len(keys) <= maxSettled; i++ {
		b, _ := bills.Get(tx, keys[i])
		if !schema.IsSameNode(tx, b.ResourcePath, b.key.Resource) {
			continue
		}
		if next, opened := b.openNext(tx, plan.VersionsOf(tx, b.key.Resource, b.key.Plan)); opened {
			keys = append(keys, next)
		}
	}
	if len(keys) > maxSettled {
		return 0, 0, fault.Exhausted.New("%s has %d bills to settle, and a call settles at most %d: the cluster does so every hour", of.Path, len(keys), maxSettled)
	}
	unpaid := settleEach(tx, keys)
	if len(keys) > 1 { // a refund of a later bill may have freed money
		unpaid = settleEach(tx, unpaid)
	}
	return uint64(len(keys)), uint64(len(unpaid)), nil
}

// settleEach settles bills, and returns those that are not paid in full.
func settleEach(tx *command.Tx, keys []schema.BillKey) (unpaid []schema.BillKey) {
	for _, key := range keys {
		b, _ := bills.Get(tx, key)
		if b.settle(tx) {
			unpaid = append(unpaid, key)
		}
	}
	return unpaid
}

// wasOverlooked reports whether a bill from before format 4 needs a settlement that is not scheduled.
func (b *bill) wasOverlooked(tx *command.Tx) bool {
	if tx.Format >= 4 && sheets.Ref(tx, b.key) != nil {
		return false
	}
	return b.hasOldCredit(tx) || !b.hasPayer() && tx.Time <= schema.ClosesAt(tx, b.key.Month)
}

// payLast refuses to remove a project that owes something.
func payLast(tx *command.Tx, p path.Path) error {
	_, due, err := settleAll(tx, tree.Find(tx, p))
	if err == nil && due > 0 {
		err = fault.Conflict.New("%s has %d bills that are not paid in full: see acquired usage bills", p, due).With("path", string(p))
	}
	return err
}

// Due gives the log time at which Expire next has work.
func Due(r kv.Reader, now int64) (nanos int64, ok bool) {
	for range repricings.All(r) {
		return now + 1, true
	}
	for d := range dues.All(r) {
		nanos, ok = d.when, true
		break
	}
	if d, found := funds.FirstAllocationDue(r); found && (!ok || d.When < nanos) {
		nanos, ok = d.When, true
	}
	for _, table := range recordTables {
		for old := range table.All(r) {
			if until := recordKeptUntil(r, old.seen.resource, old.key.end); !ok || until < nanos {
				nanos, ok = until, true
			}
			break
		}
	}
	return nanos, ok
}

// Expire settles bills, ends allocations, continues a price correction and deletes old records.
// Callers need not wait for that, so all is true:
// what is more than an entry bears is done with the next.
func Expire(tx *command.Tx) (all bool) {
	if tx.Format >= 4 { // a renewal must be there before a bill looks for its funds
		expireAllocations(tx)
	}
	var late []due
	for d := range dues.All(tx) {
		if d.when > tx.Time || len(late) == maxLate {
			break
		}
		late = append(late, d)
	}
	if len(late) > 0 {
		tx.Caller, tx.Command, tx.RequestID = command.Caller{Principal: command.System}, "usage.settle", ""
	}
	for _, d := range late {
		if tx.StepDone() {
			break
		}
		b, _ := bills.Get(tx, d.bill)
		b.settle(tx)
	}
	if tx.Format < 4 {
		expireAllocations(tx)
	}
	continueRepricing(tx)
	forget(tx)
	return true
}

// schedule writes the bill, and when it is settled next.
func (b *bill) schedule(tx *command.Tx, next int64) {
	if b.next != next {
		if b.next != 0 {
			dues.Delete(tx.Tx, due{b.next, b.key})
		}
		if next != 0 {
			dues.Put(tx.Tx, due{next, b.key})
		}
	}
	b.next = next
	bills.Put(tx.Tx, *b)
}

// settle pays what is due, as far as the funds have it, and gives back what was paid too much. It
// reports whether something is still due.
func (b *bill) settle(tx *command.Tx) (unpaid bool) {
	if tx.Format < 4 {
		return !b.settleFormat3(tx).IsZero()
	}
	if !schema.IsSameNode(tx, b.ResourcePath, b.key.Resource) {
		b.schedule(tx, 0) // nobody is left to be told that something stopped
		return false
	}
	if b.next == 0 && tx.Time <= schema.ClosesAt(tx, b.key.Month) {
		b.schedule(tx, tx.Time) // only a scheduled bill begins to be charged: see chargeOnceFunded
	}
	st := b.evaluate(tx, plan.VersionsOf(tx, b.key.Resource, b.key.Plan), tx.Time)
	st.reconcile(tx)
	st.finish(tx)
	return len(st.debts()) > 0
}

// finish stores the bill with the time of its next settlement, and opens the next month's if that is needed.
func (st *billState) finish(tx *command.Tx) {
	st.store(tx)
	if !schema.IsSameNode(tx, st.ProjectPath, st.bill.key.Project) { // only a refund is worth another try
		var next int64
		if len(st.refunds) > 0 {
			next = tx.Time + calendar.Day
		}
		st.schedule(tx, next)
		return
	}
	var due []string
	for _, d := range st.debts() {
		due = append(due, d.String())
	}
	st.warnIfUnpaid(tx, strings.Join(due, " and "))
	st.schedule(tx, st.nextSettlement())
	st.openNext(tx, st.all)
}

// nextSettlement returns 0 if the bill needs none until more is counted.
func (st *billState) nextSettlement() int64 {
	start, end := st.month()
	switch closes := schema.ClosesAt(st.r, start); {
	case !st.isEven() && st.now < end+schema.ClosingPolicyOf(st.r, start).Slack:
		return st.now + schema.Hour
	case !st.isEven():
		return st.now + calendar.Day
	case st.now < end && (st.hasUncharged() || st.runs(st.r, st.all, true)):
		return min(st.now+calendar.Day, end)
	case st.now < closes && st.hasUncharged():
		return min(st.now+calendar.Day, closes)
	}
	return 0
}

// openNext creates the bill of the following month if a gauge ran into it, and returns its key.
func (b *bill) openNext(tx *command.Tx, versions plan.Versions) (key schema.BillKey, opened bool) {
	_, over := calendar.Month(b.key.Month)
	next := bill{key: schema.BillKey{Month: over, ProjectPlanKey: b.key.ProjectPlanKey}, Paths: b.Paths}
	if tx.Time < over || bills.Ref(tx, next.key) != nil {
		return key, false
	}
	accrued := func(s share) bool { return s.n.Sign() != 0 }
	if !b.runs(tx, versions, false) && (tx.Format < 3 || !slices.ContainsFunc(next.shares(tx, versions, tx.Time), accrued)) {
		return key, false
	}
	next.schedule(tx, tx.Time+schema.Hour)
	return next.key, true
}
