package usage

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The commands that create and change allocations.
var (
	GrantAllocation  = command.Since(3, command.Audited(command.Define(&Commands, "allocation.grant", mayGrant, grant), noteGrant))
	ChangeAllocation = command.Since(3, command.Audited(command.Define(&Commands, "allocation.change", mayChangeAllocation, changeAllocation), noteChange))
	CancelAllocation = command.Since(3, command.Audited(command.Essential(command.Define(&Commands, "allocation.cancel", mayCancelAllocation, cancelAllocation)), noteCancel))
)

// What happens to the remainder of an allocation.
const (
	atEndReturn    = "return"
	atEndCarryOver = "carry-over"
)

// latestEnd, in the year 2243, leaves room to add lateWindow.
const latestEnd = 100_000 * calendar.Day

func checkAllocationTerms(start, end int64, atEnd string) error {
	switch {
	case start < 0 || end < 0 || end > latestEnd:
		return fault.Invalid.New("the period of an allocation must be between 1970 and %s", schema.DayName(latestEnd))
	case atEnd != "" && atEnd != atEndReturn && atEnd != atEndCarryOver:
		return fault.Invalid.New("at end %s: it must be %q or %q", fault.Quote(atEnd), atEndReturn, atEndCarryOver)
	}
	return nil
}

func mayGrant(_ kv.Reader, req *pb.GrantAllocationRequest) ([]command.Need, error) {
	to, err := schema.ParseProject(req.Project)
	if err != nil {
		return nil, err
	}
	source, err := path.ParseBelow(ledger.Accounts, "source account", req.Source)
	switch {
	case err != nil:
		return nil, err
	case req.EndUnixNanos == 0:
		return nil, fault.Invalid.New("an allocation needs an end")
	case len(req.Resources) > project.MaxPaidFor:
		return nil, fault.Invalid.New("%d resources: an allocation has at most %d", len(req.Resources), project.MaxPaidFor)
	}
	if _, err := monthsOfRenewal(req.Renew); err != nil {
		return nil, err
	}
	needs := []command.Need{{Operation: command.Admin, Path: to}, {Operation: command.Spend, Path: source}}
	for _, name := range req.Resources {
		p, err := path.Parse(name)
		if err != nil || !tree.Resources.Covers(p) {
			return nil, fault.Invalid.New("resource %s is not a path below %s", fault.Quote(name), tree.Resources)
		}
		needs = append(needs, command.Need{Operation: command.View, Path: p})
	}
	return needs, cmp.Or(money.Check(req.Amount), schema.CheckLabel("description", req.Description, 0), checkAllocationTerms(req.StartUnixNanos, req.EndUnixNanos, req.AtEnd))
}

func noteGrant(req *pb.GrantAllocationRequest) *command.Note {
	amount := req.Amount
	if req.Renew != "" {
		amount += " each " + req.Renew
	}
	return schema.NoteAbout("allocate "+amount+" from "+req.Source+" to "+req.Project+" until "+calendar.Format(req.EndUnixNanos), req.Project, req.Source)
}

func grant(tx *command.Tx, req *pb.GrantAllocationRequest) (*pb.AllocationResponse, error) {
	month, _ := calendar.Month(tx.Time)
	a := &allocation{
		description: req.Description, created: tx.Time, start: cmp.Or(req.StartUnixNanos, month), end: req.EndUnixNanos,
		carryOver: req.AtEnd == atEndCarryOver, older: usageSample{at: month}, newer: usageSample{at: month},
	}
	if tx.Format >= 4 { // backdated usage fills the samples
		a.audited, a.older.at, a.newer.at = true, tx.Time-2*rateWindow, tx.Time
	}
	if err := cmp.Or(a.checkPeriod(tx.Time), a.setScope(tx, req), a.startRenewals(req.Renew, tx.Time)); err != nil {
		return nil, err
	}
	if err := a.openAccount(tx, req.Source); err != nil {
		return nil, err
	}
	if err := a.add(tx, req.Amount); err != nil {
		return nil, err
	}
	if req.Renew != "" {
		a.renewal.amount = a.granted
	}
	return a.commit(tx), nil
}

func (a *allocation) checkPeriod(now int64) error {
	switch {
	case a.end <= now:
		return fault.Invalid.New("the end, %s, has passed: an allocation must end in the future, or be cancelled", calendar.Format(a.end))
	case a.end <= a.start:
		return fault.Invalid.New("the end, %s, must be after the start, %s", calendar.Format(a.end), calendar.Format(a.start))
	}
	return nil
}

// setScope sets the project and the resources.
func (a *allocation) setScope(r kv.Reader, req *pb.GrantAllocationRequest) error {
	names := slices.Compact(slices.Sorted(slices.Values(req.Resources)))
	for i, name := range append([]string{req.Project}, names...) {
		p, _ := path.Parse(name)
		switch ref := tree.RefTo(r, p); {
		case ref.Born == 0:
			return command.NotFound(p)
		case i == 0:
			a.project = ref
		default:
			a.resources = append(a.resources, ref)
		}
	}
	return a.checkRoom(r)
}

func (a *allocation) checkRoom(r kv.Reader) error {
	if len(slices.Collect(allocationsByProject.Scan(r, schema.NodeID(a.project.Born), nil, false))) >= maxAllocations {
		return fault.Exhausted.New("%s has reached the limit of %d allocations: increase or extend one of them", a.project.Path, maxAllocations)
	}
	return nil
}

// openAccount numbers the allocation, and opens its account below the source. The source's access
// rules therefore keep applying to the money.
func (a *allocation) openAccount(tx *command.Tx, source string) (err error) {
	a.source.Path, _ = path.Parse(source)
	if a.source.ID, a.asset, a.scale, err = ledger.AccountAt(tx, a.source.Path); err != nil {
		return err
	}
	if other, ok := allocationOfAccount(tx, a.source.ID); ok {
		return fault.Conflict.New("%s belongs to allocation %s: reduce that one, and grant the amount from its source", source, other.name())
	}
	a.id = lastAllocation(tx)
	for a.account.Path == "" || tree.Find(tx, a.account.Path) != nil {
		a.id++
		if a.account.Path, err = path.Parse(string(a.source.Path) + "/allocation-" + a.name()); err != nil {
			return err
		}
	}
	a.account.ID, err = ledger.OpenFor(tx, a.account.Path, a.asset)
	return err
}

// skippedAllocations is the highest id that a restore has skipped.
type skippedAllocations struct{ last uint64 }

func (s *skippedAllocations) fields(f kv.Fields) kv.Fields { return f.Uint(&s.last) }

var allocationSkips = kv.NewTable(&Schema, "usage/allocation_skipped", (*skippedAllocations).fields, func(skippedAllocations) schema.NodeID { return 0 }, 0)

var _ = kv.NewCounter(&Schema, kv.Counter{
	Name: "allocations", PerSecond: 10,
	Last:  lastAllocation,
	Raise: func(tx *kv.Tx, last uint64) { allocationSkips.Put(tx, skippedAllocations{last}) },
})

// lastAllocation returns the highest id that was used or skipped, or 0.
func lastAllocation(r kv.Reader) uint64 {
	skipped, _ := allocationSkips.Get(r, 0)
	for a := range allocations.All(r) {
		return max(a.id, skipped.last)
	}
	return skipped.last
}

// transferAll moves exactly an amount, or refuses the command.
func (a *allocation) transferAll(tx *command.Tx, what string, from, to project.Paying, amount money.Amount) error {
	if moved := a.transfer(tx, what, from, to, amount); moved != amount {
		return fault.Insufficient.New("%s must move from %s to %s, but only %s can: check their balances, and that neither is frozen or closed",
			a.format(amount), from.Path, to.Path, a.format(moved)).With("path", string(from.Path))
	}
	return nil
}

func (a *allocation) parseAmount(text string) (money.Amount, error) {
	amount, err := money.Parse(text, a.scale)
	if err == nil && amount.IsZero() {
		err = fault.Invalid.New("the amount must be more than 0")
	}
	return amount, err
}

func (a *allocation) add(tx *command.Tx, text string) error {
	amount, err := a.parseAmount(text)
	if err != nil {
		return err
	}
	a.granted = schema.AddAmounts(a.granted, amount)
	return a.transferAll(tx, "Grant to", a.source, a.account, amount)
}

func (a *allocation) reduce(tx *command.Tx, text string) error {
	amount, err := a.parseAmount(text)
	if err != nil {
		return err
	}
	if free := amountsOf(tx, a.account, tx.Time).Free; amount.Cmp(free) > 0 {
		return fault.Insufficient.New("allocation %s cannot be reduced by %s: only %s is neither used nor reserved (by jobs, or by a Slurm allowance); you can cancel it and grant a new one", a.name(), a.format(amount), a.format(free))
	}
	// Beyond the grant itself, the money was carried over.
	a.granted, a.returned = schema.SubOrZero(a.granted, amount), schema.AddAmounts(a.returned, schema.SubOrZero(amount, a.granted))
	return a.transferAll(tx, "Reduction of", a.account, a.source, amount)
}

// commit stores the allocation, lets it pay what is due, and returns the result.
func (a *allocation) commit(tx *command.Tx) *pb.AllocationResponse {
	a.update(tx)
	updateAllocations(tx, a.project)
	shown := allocationByID(tx, a.id).describe(tx, acl.NamesFor(tx, &tx.Caller, tx.Time), tx.Time)
	return &pb.AllocationResponse{Allocation: shown, Index: tx.Index}
}

func parseAllocationID(text string) (uint64, error) {
	id, err := strconv.ParseUint(text, 10, 63)
	if err != nil || id == 0 {
		return 0, fault.Invalid.New("%s is not the id of an allocation, which is a number such as 12", fault.Quote(text))
	}
	return id, nil
}

func noAllocation(id string) error {
	return fault.NotFound.New("there is no allocation %s", id).With("allocation", id)
}

// findToChange returns an allocation whose source the caller may Spend from.
func findToChange(tx *command.Tx, name, of string) (*allocation, error) {
	id, _ := parseAllocationID(name)
	a, ok := findAllocation(tx, id)
	if !ok || a.project.Find(tx) == nil {
		return nil, noAllocation(name)
	}
	// An account that later takes the source's path gives no control over the allocation.
	control := command.Need{Operation: command.Spend, Path: a.source.Path}
	if !isOpen(tx, a.source) {
		control = command.Need{Operation: command.Admin, Path: ledger.Accounts}
	}
	switch err := acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.View, Path: a.project.Path}, control}); {
	case errors.Is(err, fault.NotFound):
		return nil, noAllocation(name)
	case err != nil:
		return nil, err
	case of != "" && of != string(a.project.Path):
		return nil, fault.Conflict.New("allocation %s belongs to %s, not to %s", name, a.project.Path, fault.Quote(of))
	}
	return &a, nil
}

// mayChangeAllocation leaves the permissions to the body, because they depend on the allocation.
func mayChangeAllocation(_ kv.Reader, req *pb.ChangeAllocationRequest) ([]command.Need, error) {
	_, err := parseAllocationID(req.Allocation)
	switch amount := cmp.Or(req.Add, req.Reduce); {
	case err != nil:
		return nil, err
	case req.Add != "" && req.Reduce != "":
		return nil, fault.Invalid.New("add to an allocation or reduce it, not both")
	case req.Renew != "" && req.Renew != renewNone:
		return nil, fault.Invalid.New("renew %s: a change can only stop the renewals, with %q", fault.Quote(req.Renew), renewNone)
	case amount != "":
		err = money.Check(amount)
	case req.StartUnixNanos == 0 && req.EndUnixNanos == 0 && req.AtEnd == "" && req.Renew == "":
		return nil, fault.Invalid.New("nothing to change: name an amount, a start, an end, or what happens at the end")
	}
	if err := cmp.Or(err, checkAllocationTerms(req.StartUnixNanos, req.EndUnixNanos, req.AtEnd)); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

func noteChange(req *pb.ChangeAllocationRequest) *command.Note {
	what := "change allocation " + req.Allocation
	if req.StartUnixNanos != 0 {
		what += ", start " + calendar.Format(req.StartUnixNanos)
	}
	if req.EndUnixNanos != 0 {
		what += ", end " + calendar.Format(req.EndUnixNanos)
	}
	if req.AtEnd != "" {
		what += ", at end " + req.AtEnd
	}
	if req.Renew != "" {
		what += ", renew " + req.Renew
	}
	return &command.Note{What: what}
}

// noteOwners shows the command's audit line to the readers of the project and the source.
func (a *allocation) noteOwners(tx *command.Tx) {
	tx.Note(&command.Note{What: "of " + string(a.project.Path), Accounts: []path.Path{a.project.Path, a.source.Path}})
}

func changeAllocation(tx *command.Tx, req *pb.ChangeAllocationRequest) (*pb.AllocationResponse, error) {
	a, err := findToChange(tx, req.Allocation, req.Project)
	if err != nil {
		return nil, err
	}
	a.noteOwners(tx)
	if tx.Format >= 4 && (req.StartUnixNanos != 0 || req.EndUnixNanos != 0) { // what has run so far keeps its funds
		updateAllocations(tx, a.project)
		*a, _ = findAllocation(tx, a.id)
	}
	if req.Renew == renewNone {
		a.renewal = renewal{}
	}
	in, used := a.balance(tx, tx.Time)
	switch {
	case a.cancelled:
		return nil, fault.Conflict.New("allocation %s was cancelled: grant a new one", a.name())
	case req.OnlyExtend && req.EndUnixNanos <= a.lastEnd():
		return nil, fault.Conflict.New("allocation %s already lasts until %s: an extension needs a later day", a.name(), schema.DayName(a.lastEnd()-1)).With("field", "end")
	case req.StartUnixNanos > a.start && !schema.AddAmounts(used, in.Reserved).IsZero():
		return nil, fault.Conflict.New("allocation %s is already in use, so it cannot start later than %s", a.name(), calendar.Format(a.start))
	}
	a.start = cmp.Or(req.StartUnixNanos, a.start)
	if req.EndUnixNanos != 0 {
		err = a.setEnd(tx, req.EndUnixNanos)
	} else if req.StartUnixNanos != 0 {
		err = a.checkPeriod(0)
	}
	switch {
	case err != nil:
	case req.Add != "":
		err = a.add(tx, req.Add)
	case req.Reduce != "":
		err = a.reduce(tx, req.Reduce)
	}
	if err != nil {
		return nil, err
	}
	if req.AtEnd != "" {
		a.carryOver = req.AtEnd == atEndCarryOver
	}
	if tx.Time >= a.end { // an increase pays the debts of the period before the rest returns
		a.store(tx)
		updateAllocations(tx, a.project)
		*a, _ = findAllocation(tx, a.id)
	}
	return a.commit(tx), nil
}

// lastEnd returns the end of the allocation or, if it renews, of its last period.
func (a *allocation) lastEnd() int64 {
	if a.renews() {
		return a.renewal.until
	}
	return a.end
}

// setEnd moves the end. An allocation that had ended gets back what it returned to its source, and
// what it carried over as far as its successor still has that.
func (a *allocation) setEnd(tx *command.Tx, end int64) error {
	if a.renewal.months != 0 && tx.Time < a.end {
		a.renewal.until = end
		end = a.renewal.periodEnd()
	}
	hadEnded := tx.Time >= a.end
	a.end = end
	if err := a.checkPeriod(tx.Time); err != nil || !hadEnded {
		return err
	}
	if next, ok := findAllocation(tx, a.successor); ok {
		free := amountsOf(tx, next.account, tx.Time).Free
		moved := a.transfer(tx, "Extension of", next.account, a.account, schema.MinAmount(a.carriedOut, next.carriedIn, free))
		a.carriedOut, next.carriedIn = schema.SubOrZero(a.carriedOut, moved), schema.SubOrZero(next.carriedIn, moved)
		next.update(tx)
	}
	returned := a.returned
	a.returned, a.successor = money.Amount{}, 0
	return a.transferAll(tx, "Extension of", a.source, a.account, returned)
}

func mayCancelAllocation(_ kv.Reader, req *pb.CancelAllocationRequest) ([]command.Need, error) {
	if _, err := parseAllocationID(req.Allocation); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

func noteCancel(req *pb.CancelAllocationRequest) *command.Note {
	return &command.Note{What: "cancel allocation " + req.Allocation}
}

func cancelAllocation(tx *command.Tx, req *pb.CancelAllocationRequest) (*pb.AllocationResponse, error) {
	a, err := findToChange(tx, req.Allocation, req.Project)
	if err != nil {
		return nil, err
	}
	a.noteOwners(tx)
	if tx.Format < 4 {
		a.cancel(tx)
	} else {
		a.cancelAfterPaying(tx)
	}
	return a.commit(tx), nil
}
