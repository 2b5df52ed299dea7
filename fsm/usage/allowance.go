package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	"acquired/proto/fault"
)

// An allowance is money that a paying project reserves for one resource, so that an external
// scheduler can start jobs without asking. It never expires, because the scheduler's limit does not.
// Bills of the resource are paid from it first.

const (
	// maxAllowed caps the quantities of an allowance.
	maxAllowed = 1 << 53
	// maxWaiting is how many waiting jobs an allowance lists.
	maxWaiting = 20
	// maxAliases is how many names a project can have in a scheduler.
	maxAliases = 8
)

type allowance struct {
	key allowanceKey
	schema.Paths
	asset       string
	scale       uint8
	reservation Reservation
	// running, waitingJobs, waiting and jobs are as the connector last reported them.
	running, waitingJobs, waiting uint64
	jobs                          []waitingJob
}

func (a *allowance) fields(f kv.Fields) kv.Fields {
	f = f.With(a.key.fields).Path(&a.ProjectPath, &a.ResourcePath).Text(&a.asset).Uint8(&a.scale).With(a.reservation.Fields)
	f = kv.List(f.Uint(&a.running, &a.waitingJobs, &a.waiting), &a.jobs, maxWaiting, (*waitingJob).fields)
	if f.End(!a.reservation.HasShares()) {
		return f
	}
	return f.With(a.reservation.ShareFields)
}

type waitingJob struct {
	id, user string
	project  tree.Ref
	quantity uint64
}

func (j *waitingJob) fields(f kv.Fields) kv.Fields {
	return f.Text(&j.id, &j.user).With(j.project.Fields).Uint(&j.quantity)
}

type allowanceKey struct{ project, resource uint64 }

func (k *allowanceKey) fields(f kv.Fields) kv.Fields { return f.Uint(&k.project, &k.resource) }

// AppendKey implements kv.Key.
func (k allowanceKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(b, k.project), k.resource)
}

// connector is the process that manages the allowances of a resource.
type connector struct {
	resource            uint64
	name, plan, measure string
	// seen is the log time of its last call. The others are its position.
	seen, since, until, rescanned int64
}

func (c *connector) fields(f kv.Fields) kv.Fields {
	return f.Uint(&c.resource).Text(&c.name, &c.plan, &c.measure).Int(&c.seen, &c.since, &c.until, &c.rescanned)
}

// aliases are the names of a project in the scheduler of a resource.
type aliases struct {
	key   allowanceKey
	names []string
}

func (a *aliases) fields(f kv.Fields) kv.Fields {
	return f.With(a.key.fields).Texts(&a.names, maxAliases)
}

var (
	allowances = kv.NewTable(&Schema, "usage/allowance", (*allowance).fields, func(a allowance) allowanceKey { return a.key }, 0)

	allowancesByResource = kv.NewIndex(&Schema, allowances, "usage/allowance_by_resource",
		func(a allowance, add func(schema.NodeID)) { add(schema.NodeID(a.key.resource)) })

	connectors = kv.NewTable(&Schema, "usage/connector", (*connector).fields, func(c connector) schema.NodeID { return schema.NodeID(c.resource) }, 0)

	allAliases = kv.NewTable(&Schema, "usage/aliases", (*aliases).fields, func(a aliases) allowanceKey { return a.key }, 0)
)

// funding is an allowance with the funds behind it, at one time.
type funding struct {
	allowance
	// stored is false for an allowance that does not exist yet, and pays for a project whose usage
	// others pay, or nobody.
	stored, pays bool
	funds        Funds
	// price is that of one unit of the measure, in minor units of the asset. It is nil if there is none.
	price *big.Rat
	// due is what the project's bills lack, and paid what it paid for the resource in this month.
	due, paid money.Amount
	// unpaid are the resource's bills with something due.
	unpaid []schema.BillKey
	now    int64
}

func fundingOf(r kv.Reader, of, resource *tree.Node, planName, measure string, now int64) *funding {
	f := &funding{now: now}
	key := allowanceKey{of.Born, resource.Born}
	f.allowance, f.stored = allowances.Get(r, key)
	if !f.stored {
		f.allowance = allowance{key: key, Paths: schema.Paths{ProjectPath: of.Path, ResourcePath: resource.Path}}
	}
	if funds, ok := FundsOf(r, of.Path, resource.Path, planName, now); ok && funds.Of == of.Path {
		f.funds, f.pays = funds, true
		if f.reservation.Held().IsZero() {
			f.asset, f.scale = funds.Asset, funds.Scale
		}
	}
	f.price = highestPrice(plan.VersionsOf(r, resource.Born, planName), measure, f.asset, now, classesBelow(r, of.Path, now))
	f.addUpBills(r)
	return f
}

// highestPrice returns what one unit of a measure can cost any of the classes from now on, in minor units. It returns nil
// if a version of the plan has no price in the asset, or charges for anything else.
func highestPrice(versions plan.Versions, measure, asset string, now int64, classes []string) *big.Rat {
	var highest *big.Rat
	for i := range versions {
		if i+1 < len(versions) && versions[i+1].From <= now {
			continue
		}
		version := &versions[i]
		if !version.HasPrice(asset) || version.RevenueIn(asset) < 0 || !version.ChargesOnlyFor(measure) {
			return nil
		}
		for _, class := range classes {
			if price := version.ForClass(class).PriceOfOne(measure, asset); highest == nil || price.Cmp(highest) > 0 {
				highest = price
			}
		}
	}
	return highest
}

// cost returns the price of a quantity, rounded up.
func (f *funding) cost(quantity uint64) money.Amount {
	if f.price == nil {
		return money.Amount{}
	}
	return schema.ClampToAmount(plan.Round(new(big.Rat).Mul(f.price, new(big.Rat).SetUint64(quantity)), plan.Up))
}

// quantity returns how much an amount buys, rounded down.
func (f *funding) quantity(amount money.Amount) uint64 {
	switch {
	case f.price == nil || !f.pays && amount.IsZero():
		return 0
	case f.price.Sign() == 0:
		return maxAllowed
	}
	return schema.Min(plan.Round(new(big.Rat).Quo(new(big.Rat).SetInt(amount.Big()), f.price), plan.Down), big.NewInt(maxAllowed)).Uint64()
}

// isCurrent reports whether new jobs may rely on a hold.
func (f *funding) isCurrent(r kv.Reader, p *reservedPart) bool {
	return slices.Contains(f.funds.accounts(), p.account) && !ledger.IsFrozen(r, p.account.Path)
}

// usable returns the current holds, less what exceeds a lowered budget.
func (f *funding) usable(r kv.Reader) money.Amount {
	var allocated, budgeted money.Amount
	month, _ := calendar.Month(f.now)
	used := budgetAt(f.ProjectPath, month, f.asset).used(r)
	for _, p := range f.reservation.holds {
		switch {
		case !f.isCurrent(r, &p):
		case p.budget.payer == "":
			allocated = schema.AddAmounts(allocated, p.amount)
		default:
			budgeted = schema.AddAmounts(budgeted, p.amount)
			if p.budget.month != month {
				used = schema.AddAmounts(used, p.amount)
			}
		}
	}
	return schema.AddAmounts(allocated, schema.SubOrZero(budgeted, schema.SubOrZero(used, f.funds.payer.Most)))
}

// available returns how much more could be reserved, if nothing were due.
func (f *funding) available(r kv.Reader) money.Amount {
	if f.funds.Asset != f.asset || !f.payeeIsOpen(r) {
		return money.Amount{}
	}
	funds := f.funds
	for _, p := range f.reservation.holds {
		if f.isFromEarlierMonth(r, &p) {
			funds.payer.Most = schema.SubOrZero(funds.payer.Most, p.amount)
		}
	}
	return funds.Available(r, f.now)
}

func (f *funding) payeeIsOpen(r kv.Reader) bool {
	_, _, _, err := ledger.AccountAt(r, f.funds.Payee)
	return err == nil && !ledger.IsFrozen(r, f.funds.Payee)
}

// total returns what the project's jobs can use, the running ones included.
func (f *funding) total(r kv.Reader) money.Amount {
	return schema.SubOrZero(schema.AddAmounts(f.usable(r), f.available(r)), f.due)
}

// left returns what further jobs can use, as people see it. Like an allocation's, it falls when a bill is paid.
func (f *funding) left(r kv.Reader) money.Amount {
	if system.CurrentFormat(r) < 4 {
		return schema.SubOrZero(f.total(r), f.cost(f.running))
	}
	return schema.SubOrZero(schema.AddAmounts(f.usable(r), f.available(r)), f.cost(f.running))
}

// isFromEarlierMonth reports whether a current hold still counts against an earlier budget.
func (f *funding) isFromEarlierMonth(r kv.Reader, p *reservedPart) bool {
	return f.isCurrent(r, p) && p.budget != f.funds.budgetOf(p.account, f.now)
}

// resize reserves want as far as the funds go, and releases what exceeds both want and keep.
func (f *funding) resize(tx *command.Tx, want, keep uint64) {
	if f.price == nil && keep > 0 {
		return // without a price, nobody can tell what keep is worth
	}
	res := &f.reservation
	res.holds = slices.Clone(res.holds)
	for i := range res.holds {
		if p := &res.holds[i]; f.isFromEarlierMonth(tx, p) {
			p.moveTo(tx, f.funds.budgetOf(p.account, f.now))
		}
	}
	if more := schema.MinAmount(schema.SubOrZero(f.cost(want), f.usable(tx)), schema.SubOrZero(f.available(tx), f.due)); !more.IsZero() {
		res.Grow(tx, &f.funds, more, "Allowance of "+string(f.ProjectPath)+" for "+string(f.ResourcePath))
	}
	needed := schema.MinAmount(f.cost(want), f.usable(tx))
	excess := func() money.Amount {
		return schema.MinAmount(schema.SubOrZero(res.Held(), needed), schema.SubOrZero(res.Held(), f.cost(keep)))
	}
	res.releaseWhere(tx, excess(), func(p *reservedPart) bool { return !f.isCurrent(tx, p) })
	res.Shrink(tx, excess())
}

// reason says what limits the funds, other than their size, or returns "".
func (f *funding) reason(r kv.Reader) string {
	canPay := len(f.funds.accounts()) > 0
	switch {
	case system.CurrentFormat(r) < 4:
		return f.reasonFormat3(r)
	case canPay && f.price == nil:
		return "the plan does not price these jobs in " + f.asset
	case canPay && !f.due.IsZero() && f.payeeIsOpen(r) && !f.funds.hasFrozenAccount(r):
		return "its bills have " + f.due.Format(f.scale) + " " + f.asset + " due"
	}
	return f.funds.shortage(r, money.Amount{}, f.now)
}

// allowancesAt returns the allowances of a project or of a resource.
func allowancesAt(r kv.Reader, p path.Path) []allowance {
	born := tree.RefTo(r, p).Born
	switch {
	case tree.IsProject(p):
		return slices.Collect(allowances.Between(r, allowanceKey{project: born}, allowanceKey{project: born + 1}))
	case tree.IsResource(p):
		return slices.Collect(allowancesByResource.Scan(r, schema.NodeID(born), nil, true))
	}
	return nil
}

// copyHolds returns a copy of the reserved amounts, which the caller may change and pass to setHolds.
func (a *allowance) copyHolds() []reservedPart { return slices.Clone(a.reservation.holds) }

// setHolds replaces the reserved amounts, and drops those that are used up. The caller stores the allowance.
func (a *allowance) setHolds(holds []reservedPart) {
	a.reservation.holds = holds
	a.reservation.dropEmpty()
}

func (a *allowance) drop(tx *command.Tx) {
	allowances.Delete(tx.Tx, a.key)
	a.reservation.Release(tx)
}

// checkNoJobsRun refuses to remove a project or resource while a scheduler runs jobs on its allowance.
func checkNoJobsRun(tx *command.Tx, p path.Path) error {
	for _, a := range allowancesAt(tx, p) {
		if a.running > 0 {
			return fault.Conflict.New("%s has running jobs on %s: wait for them, or see acquired slurm release", a.ProjectPath, a.ResourcePath).With("path", string(p))
		}
	}
	return nil
}

// removeAllowances releases the allowances of a project or resource that is being removed.
func removeAllowances(tx *command.Tx, p path.Path) {
	for _, a := range allowancesAt(tx, p) {
		a.drop(tx)
	}
	born := tree.RefTo(tx, p).Born
	var names []aliases
	if tree.IsProject(p) {
		names = slices.Collect(allAliases.Between(tx, allowanceKey{project: born}, allowanceKey{project: born + 1}))
	} else if connectors.Ref(tx, schema.NodeID(born)) != nil {
		connectors.Delete(tx.Tx, schema.NodeID(born))
		names = slices.DeleteFunc(slices.Collect(allAliases.All(tx)), func(a aliases) bool { return a.key.resource != born })
	}
	for _, a := range names {
		allAliases.Delete(tx.Tx, a.key)
	}
}
