package bill

import (
	"slices"
	"strings"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Settle pays what is due of the bills of a project now. The cluster does so every hour.
var Settle = command.Since(2, command.Routine(command.Define(&schema.Commands, "usage.settle", maySettle, settleNow)))

const (
	// MaxSettled is how many bills a command settles.
	MaxSettled = 250
	// MaxSettledPerEntry is how many bills an entry settles by itself. Nobody waits for the next, and
	// others wait while one is applied.
	MaxSettledPerEntry = 80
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
	settled, due, err := SettleAll(tx, n)
	return &pb.SettleUsageResponse{Index: tx.Index, Settled: settled, Due: due}, err
}

// SettleAll settles the bills of a project, and says of how many something is still due.
func SettleAll(tx *command.Tx, of *tree.Node) (settled, due uint64, err error) {
	if tx.Format < 3 {
		return settleAllFormat2(tx, of)
	}
	var keys []schema.BillKey
	for b := range Table.From(tx, schema.FirstBillKey(of.Born, 0)) {
		if b.Key.Project != of.Born {
			break
		}
		if b.Next != 0 || b.wasOverlooked(tx) {
			keys = append(keys, b.Key)
		}
	}
	for i := 0; i < len(keys) && len(keys) <= MaxSettled; i++ {
		b, _ := Table.Get(tx, keys[i])
		if !schema.IsSameNode(tx, b.ResourcePath, b.Key.Resource) {
			continue
		}
		if next, opened := b.openNext(tx, plan.VersionsOf(tx, b.Key.Resource, b.Key.Plan)); opened {
			keys = append(keys, next)
		}
	}
	if len(keys) > MaxSettled {
		return 0, 0, fault.Exhausted.New("%s has %d bills to settle, and a call settles at most %d: the cluster does so every hour",
			of.Path, len(keys), MaxSettled)
	}
	unpaid := SettleEach(tx, keys)
	if len(keys) > 1 { // a refund of a later bill may have freed money
		unpaid = SettleEach(tx, unpaid)
	}
	return uint64(len(keys)), uint64(len(unpaid)), nil
}

// SettleEach settles bills, and returns those that are not paid in full.
func SettleEach(tx *command.Tx, keys []schema.BillKey) (unpaid []schema.BillKey) {
	for _, key := range keys {
		b, _ := Table.Get(tx, key)
		if b.Settle(tx) {
			unpaid = append(unpaid, key)
		}
	}
	return unpaid
}

// wasOverlooked reports whether a bill from before format 4 needs a settlement that is not scheduled.
func (b *Bill) wasOverlooked(tx *command.Tx) bool {
	if tx.Format >= 4 && Breakdowns.Ref(tx, b.Key) != nil {
		return false
	}
	return b.hasOldCredit(tx) || !b.HasPayer() && tx.Time <= schema.ClosesAt(tx, b.Key.Month)
}

// Settle pays what is due, as far as the funds have it, and gives back what was paid too much. It
// reports whether something is still due.
func (b *Bill) Settle(tx *command.Tx) (unpaid bool) {
	if tx.Format < 4 {
		return !b.SettleFormat3(tx).IsZero()
	}
	if !schema.IsSameNode(tx, b.ResourcePath, b.Key.Resource) {
		b.Schedule(tx, 0) // nobody is left to be told that something stopped
		return false
	}
	if b.Next == 0 && tx.Time <= schema.ClosesAt(tx, b.Key.Month) {
		b.Schedule(tx, tx.Time) // only a scheduled bill begins to be charged: see chargeOnceFunded
	}
	st := b.Evaluate(tx, plan.VersionsOf(tx, b.Key.Resource, b.Key.Plan), tx.Time)
	st.Reconcile(tx)
	st.Finish(tx)
	return len(st.Debts()) > 0
}

// Finish stores the bill with the time of its next settlement, and opens the next month's if that is needed.
func (st *State) Finish(tx *command.Tx) {
	st.Store(tx)
	if !schema.IsSameNode(tx, st.ProjectPath, st.Bill.Key.Project) { // only a refund is worth another try
		var next int64
		if len(st.Refunds) > 0 {
			next = tx.Time + calendar.Day
		}
		st.Schedule(tx, next)
		return
	}
	var due []string
	for _, d := range st.Debts() {
		due = append(due, d.String())
	}
	st.warnIfUnpaid(tx, strings.Join(due, " and "))
	st.Schedule(tx, st.nextSettlement())
	st.openNext(tx, st.Versions)
}

// nextSettlement returns 0 if the bill needs none until more is counted.
func (st *State) nextSettlement() int64 {
	start, end := st.month()
	switch closes := schema.ClosesAt(st.R, start); {
	case !st.isEven() && st.Now < end+schema.ClosingPolicyOf(st.R, start).Slack:
		return st.Now + schema.Hour
	case !st.isEven():
		return st.Now + calendar.Day
	case st.Now < end && (st.HasUncharged() || st.runs(st.R, st.Versions, true)):
		return min(st.Now+calendar.Day, end)
	case st.Now < closes && st.HasUncharged():
		return min(st.Now+calendar.Day, closes)
	}
	return 0
}

// openNext creates the bill of the following month if a gauge ran into it, and returns its key.
func (b *Bill) openNext(tx *command.Tx, versions plan.Versions) (key schema.BillKey, opened bool) {
	_, over := calendar.Month(b.Key.Month)
	next := Bill{Key: schema.BillKey{Month: over, ProjectPlanKey: b.Key.ProjectPlanKey}, Paths: b.Paths}
	if tx.Time < over || Table.Ref(tx, next.Key) != nil {
		return key, false
	}
	accrued := func(s LineUsage) bool { return s.Quantity.Sign() != 0 }
	if !b.runs(tx, versions, false) && (tx.Format < 3 || !slices.ContainsFunc(next.LineUsages(tx, versions, tx.Time), accrued)) {
		return key, false
	}
	next.Schedule(tx, tx.Time+schema.Hour)
	return next.Key, true
}
