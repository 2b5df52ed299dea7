package usage

import (
	"iter"
	"slices"
	"strconv"

	"acquired/fsm/audit"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
)

// An allocation is an account with a period. The ledger holds its money, and the record only tracks
// what moved between it, its source and other allocations. What is missing otherwise was used.
//
// The remainder leaves as soon as the allocation ends. Usage that is reported late takes back what
// it needs, up to the amount that left.

const (
	// maxAllocations is how many allocations a project can have, including ended ones.
	maxAllocations = 1000
	// lateWindow is for how long an ended allocation pays for late usage, or waits for a successor.
	lateWindow = 90 * calendar.Day
	// maxEnded is of how many projects one log entry ends the allocations. The others follow with the next.
	maxEnded = 20
)

type allocation struct {
	id              uint64
	project         tree.Ref
	account, source project.Paying
	asset           string
	scale           uint8
	// resources is empty for all resources.
	resources           []tree.Ref
	description         string
	created, start, end int64
	carryOver           bool
	cancelled           bool

	granted, carriedIn, carriedOut, returned money.Amount
	// successor receives the remainder. Only an ended allocation has one, and chooses one that has
	// not ended, so there are no cycles.
	successor uint64
	// transfers numbers the ledger steps.
	transfers uint64
	// due is when update runs next, or 0.
	due int64
	// warnedPercent and warnedEnd are the subjects of the last notifications.
	warnedPercent uint8
	warnedEnd     int64
	older, newer  usageSample

	// audited says that it was granted in format 4, so that all its payments are on record.
	audited bool
	// waitsUntil extends the time for which its remainder waits for a successor, after that was cancelled.
	waitsUntil int64
	renewal    renewal
	// missing is what its source lacked when it was renewed.
	missing money.Amount
	// keepsRemainder is set only during a cancellation.
	keepsRemainder bool
	// gaveBack is what its cancellation returned to each predecessor.
	gaveBack []carriedBack
}

type carriedBack struct {
	to     uint64
	amount money.Amount
}

func (a *allocation) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&a.id).With(a.project.Fields, a.account.Fields, a.source.Fields).Text(&a.asset).Uint8(&a.scale)
	f = kv.List(f, &a.resources, project.MaxPaidFor, (*tree.Ref).Fields).Text(&a.description)
	f = f.Int(&a.created, &a.start, &a.end).Bool(&a.carryOver).Bool(&a.cancelled)
	f = f.Amount(&a.granted, &a.carriedIn, &a.carriedOut, &a.returned).Uint(&a.successor, &a.transfers)
	f = f.Int(&a.due).Uint8(&a.warnedPercent).Int(&a.warnedEnd).With(a.older.fields, a.newer.fields)
	if f.End(!a.audited && a.waitsUntil == 0 && !a.keepsRemainder && len(a.gaveBack) == 0) {
		return f
	}
	f = f.Bool(&a.audited).Int(&a.waitsUntil).With(a.renewal.fields).Amount(&a.missing).Bool(&a.keepsRemainder)
	return kv.List(f, &a.gaveBack, maxAllocations, func(c *carriedBack, f kv.Fields) kv.Fields { return f.Uint(&c.to).Amount(&c.amount) })
}

type allocationDue struct {
	when int64
	id   uint64
}

func (d *allocationDue) fields(f kv.Fields) kv.Fields { return f.Int(&d.when).Uint(&d.id) }

// AppendKey implements kv.Key.
func (d allocationDue) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(b, uint64(d.when)), d.id)
}

var (
	// allocations has the allocations of all projects, newest first.
	allocations = kv.NewTable(&Schema, "usage/allocation", (*allocation).fields, func(a allocation) kv.Uint64Key { return allocationKey(a.id) }, 0)

	allocationsByProject = kv.NewIndex(&Schema, allocations, "usage/allocation_by_project",
		func(a allocation, add func(schema.NodeID)) { add(schema.NodeID(a.project.Born)) })

	allocationsByAccount = kv.NewUnique(&Schema, allocations, "usage/allocation_by_account", func(a allocation) command.ID { return a.account.ID })

	allocationDues = kv.NewTable(&Schema, "usage/allocation_due", (*allocationDue).fields, func(d allocationDue) allocationDue { return d }, 0)
)

// allocationByID returns the stored allocation, or nil. The caller must not change it.
func allocationByID(r kv.Reader, id uint64) *allocation { return allocations.Ref(r, allocationKey(id)) }

// findAllocation returns a copy of an allocation, which the caller may change.
func findAllocation(r kv.Reader, id uint64) (allocation, bool) {
	return allocations.Get(r, allocationKey(id))
}

// allocationOfAccount returns the allocation that owns an account.
func allocationOfAccount(r kv.Reader, account command.ID) (allocation, bool) {
	return allocationsByAccount.Find(r, account)
}

// allocationsOfProject returns the allocations of the project with a Born, oldest first.
func allocationsOfProject(r kv.Reader, project uint64) iter.Seq[allocation] {
	return allocationsByProject.Scan(r, schema.NodeID(project), nil, true)
}

// allocationsAfterID returns the allocations of all projects that have a higher id, oldest first.
func allocationsAfterID(r kv.Reader, id uint64) iter.Seq[allocation] {
	return allocations.Before(r, allocationKey(id))
}

// allocationKey returns the complement of an id, so that the first row has the highest id.
func allocationKey(id uint64) kv.Uint64Key { return kv.Uint64Key(^id) }

// store writes the allocation in the middle of a change, so that a settlement sees it.
func (a *allocation) store(tx *command.Tx) { allocations.Put(tx.Tx, *a) }

func (a *allocation) name() string { return strconv.FormatUint(a.id, 10) }

func (a *allocation) format(amount money.Amount) string {
	return amount.Format(a.scale) + " " + a.asset
}

func (a *allocation) isActive(now int64) bool { return a.start <= now && now < a.end }

// canPay is false for a cancelled allocation, once the jobs that reserved from it have ended.
func (a *allocation) canPay(r kv.Reader, at int64) bool {
	return !a.cancelled || !amountsOf(r, a.account, at).Reserved.IsZero()
}

func (a *allocation) covers(r kv.Reader, resource path.Path) bool {
	return len(a.resources) == 0 || slices.ContainsFunc(a.resources, func(ref tree.Ref) bool {
		n := ref.Find(r)
		return n != nil && n.Path.Covers(resource)
	})
}

func amountsOf(r kv.Reader, account project.Paying, now int64) ledger.Amounts {
	return ledger.AmountsOf(r, account.Path, account.ID, now)
}

// balance returns the amounts in the allocation's account, and how much it has paid.
func (a *allocation) balance(r kv.Reader, now int64) (in ledger.Amounts, used money.Amount) {
	in = amountsOf(r, a.account, now)
	return in, schema.SubOrZero(schema.AddAmounts(a.granted, a.carriedIn), schema.AddAmounts(in.Free, in.Reserved, a.returned, a.carriedOut))
}

// transfer moves up to an amount between two accounts, and returns how much moved.
func (a *allocation) transfer(tx *command.Tx, what string, from, to project.Paying, amount money.Amount) money.Amount {
	if amount.IsZero() || !isOpen(tx, from) || !isOpen(tx, to) {
		return money.Amount{}
	}
	a.transfers++
	step := "allocation#" + a.name() + "/" + strconv.FormatUint(a.transfers, 10)
	moved, _ := ledger.PayFor(tx, step, what+" allocation "+a.name()+" of "+string(a.project.Path), []path.Path{from.Path}, to.Path, amount)
	return moved
}

// update passes on the remainder of an ended allocation, sends the notifications of an active one,
// and stores it. Every change to an allocation or its account ends with it.
func (a *allocation) update(tx *command.Tx) {
	next := a.end
	if tx.Time >= a.end {
		if a.renews() && a.project.Find(tx) != nil {
			a.renew(tx)
		}
		next = a.passRemainder(tx)
	} else {
		a.fetchMissing(tx)
		in, used := a.balance(tx, tx.Time)
		if tx.Time-a.newer.at >= rateWindow {
			a.older, a.newer = a.newer, usageSample{tx.Time, used}
		}
		if a.warn(tx, in, used); a.warnedEnd != a.end {
			next = a.warnEndAt()
		}
		if !a.missing.IsZero() {
			next = min(next, tx.Time+schema.Hour)
		}
	}
	if a.due != 0 && a.due != next {
		allocationDues.Delete(tx.Tx, allocationDue{a.due, a.id})
	}
	if next != 0 && a.due != next {
		allocationDues.Put(tx.Tx, allocationDue{next, a.id})
	}
	a.due = next
	a.store(tx)
}

// updateAllocationOf updates the allocation that owns an account, if there is one.
func updateAllocationOf(tx *command.Tx, account project.Paying) {
	if a, ok := allocationOfAccount(tx, account.ID); ok {
		a.update(tx)
	}
}

// passRemainder returns or carries over what is not reserved, and returns when to try again, or 0.
func (a *allocation) passRemainder(tx *command.Tx) (retry int64) {
	rest := amountsOf(tx, a.account, tx.Time).Free
	if rest.IsZero() || a.keepsRemainder {
		return 0
	}
	var moved money.Amount
	waitsUntil := max(a.end+lateWindow, a.waitsUntil)
	if a.carryOver && !a.cancelled && tx.Time < waitsUntil && a.project.Find(tx) != nil {
		next, ok := a.findSuccessor(tx)
		if !ok {
			return waitsUntil
		}
		moved = a.transfer(tx, "Carried over from", a.account, next.account, rest)
		a.successor, a.carriedOut, next.carriedIn = next.id, schema.AddAmounts(a.carriedOut, moved), schema.AddAmounts(next.carriedIn, moved)
		next.update(tx)
	} else {
		moved = a.transfer(tx, "Remainder of", a.account, a.source, rest)
		a.returned = schema.AddAmounts(a.returned, moved)
	}
	if moved != rest && isOpen(tx, a.source) { // an account is frozen, or has a ceiling
		return tx.Time + schema.Hour
	}
	return 0
}

// findSuccessor returns the successor, or the allocation with the same source and resources that ends next.
func (a *allocation) findSuccessor(tx *command.Tx) (next allocation, ok bool) {
	if a.successor != 0 {
		return findAllocation(tx, a.successor)
	}
	for other := range allocationsOfProject(tx, a.project.Born) {
		if other.id != a.id && other.end > tx.Time && other.source == a.source && slices.Equal(other.resources, a.resources) && (!ok || other.end < next.end) {
			next, ok = other, true
		}
	}
	return next, ok
}

// hasMoney reports whether the allocation has something to pay with, or could reclaim it.
func (a *allocation) hasMoney(tx *command.Tx) bool {
	in := amountsOf(tx, a.account, tx.Time)
	mayReclaim := a.end <= tx.Time && tx.Time < a.end+lateWindow && (len(a.gaveBack) > 0 || !schema.AddAmounts(a.returned, a.carriedOut).IsZero())
	return mayReclaim || !schema.AddAmounts(in.Free, in.Reserved).IsZero()
}

// reclaim takes back as much of the remainder as is needed to have an amount in the account. The
// caller must call update.
func (a *allocation) reclaim(tx *command.Tx, amount money.Amount) {
	if a.cancelled && tx.Format < 4 || tx.Time < a.end || tx.Time >= max(a.end+lateWindow, a.waitsUntil) {
		return
	}
	need := schema.SubOrZero(amount, amountsOf(tx, a.account, tx.Time).Free)
	moved := a.transfer(tx, "Late usage of", a.source, a.account, schema.MinAmount(need, a.returned))
	a.returned, need = schema.SubOrZero(a.returned, moved), schema.SubOrZero(need, moved)
	need = a.reclaimFromPredecessors(tx, need)
	next, _ := findAllocation(tx, a.successor)
	need = schema.MinAmount(need, a.carriedOut, next.carriedIn)
	if need.IsZero() {
		return
	}
	next.reclaim(tx, need)
	moved = a.transfer(tx, "Late usage of", next.account, a.account, need)
	a.carriedOut, next.carriedIn = schema.SubOrZero(a.carriedOut, moved), schema.SubOrZero(next.carriedIn, moved)
	next.update(tx)
}

// updateAllocations updates a project's allocations that have something scheduled. It first settles
// the project's bills, so that debts are paid before any remainder leaves.
func updateAllocations(tx *command.Tx, of tree.Ref) {
	if tx.Format >= 4 {
		renewAllocations(tx, of)
	}
	if n := of.Find(tx); n != nil {
		_, _, _ = settleAll(tx, n) // if there are too many, they are settled within an hour
	}
	for _, old := range slices.Collect(allocationsOfProject(tx, of.Born)) {
		if old.due != 0 {
			updateAllocationOf(tx, old.account)
		}
	}
}

// expireAllocations updates the allocations that are due.
func expireAllocations(tx *command.Tx) {
	for ended := range maxEnded {
		d, ok := firstAllocationDue(tx)
		if !ok || d.when > tx.Time || ended > 0 && tx.StepDone() {
			return
		}
		tx.Caller, tx.Command, tx.RequestID = command.Caller{Principal: command.System}, "usage.settle", ""
		updateAllocations(tx, allocationByID(tx, d.id).project)
		if tx.Format >= 4 { // each project has a line of its own
			audit.EndExpiry(tx)
		}
	}
}

func firstAllocationDue(r kv.Reader) (d allocationDue, ok bool) {
	for d := range allocationDues.All(r) {
		return d, true
	}
	return d, false
}
