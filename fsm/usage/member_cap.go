package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/notify"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	"acquired/proto/fault"
)

// A cap limits what one member can use of a project's money. It reserves nothing: jobs need both the
// project's funds and room under the cap. Everything is kept by Born, and for every principal whether
// or not it is a member now, so that neither a rename nor leaving resets it.

// capLimit is an amount in minor units, or none.
type capLimit struct {
	limited bool
	amount  money.Amount
}

func (l *capLimit) fields(f kv.Fields) kv.Fields { return f.Bool(&l.limited).Amount(&l.amount) }

func (l capLimit) format(scale uint8) string {
	if !l.limited {
		return ledger.Unlimited
	}
	return l.amount.Format(scale)
}

// projectCaps is what the caps of a project have in common.
type projectCaps struct {
	project uint64
	asset   string
	scale   uint8
	// Usage counts if it ends at start or later.
	start int64
	// period changes with start. Charges that were counted in another period no longer count.
	period command.ID
	// standard applies to all members but the manager, unless they have an exception.
	standard capLimit
}

func (c *projectCaps) fields(f kv.Fields) kv.Fields {
	return f.Uint(&c.project).Text(&c.asset).Uint8(&c.scale).Int(&c.start).With(c.period.Fields, c.standard.fields)
}

type memberKey struct{ project, member uint64 }

func (k *memberKey) fields(f kv.Fields) kv.Fields { return f.Uint(&k.project, &k.member) }

// AppendKey implements kv.Key.
func (k memberKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(b, k.project), k.member)
}

// memberUse is a principal's standing in a project that has caps.
type memberUse struct {
	key          memberKey
	hasException bool
	exception    capLimit
	// used is in parts, as Plan.Cost returns them. Corrections can make it negative.
	used    *big.Int
	running runningJobs
}

func (u *memberUse) fields(f kv.Fields) kv.Fields {
	f = schema.BigField(&u.used, f.With(u.key.fields).Bool(&u.hasException).With(u.exception.fields))
	return kv.List(f, (*[]schedulerRunning)(&u.running), maxRunningClusters, (*schedulerRunning).fields)
}

var (
	allCaps = kv.NewTable(&Schema, "usage/member_caps", (*projectCaps).fields, func(c projectCaps) schema.NodeID { return schema.NodeID(c.project) }, kv.Resident)

	memberUses = kv.NewTable(&Schema, "usage/member_use", (*memberUse).fields, func(u memberUse) memberKey { return u.key }, 0)

	// memberUsesByNode finds the rows that refer to a principal, or to a resource on which jobs run.
	memberUsesByNode = kv.NewIndex(&Schema, memberUses, "usage/member_use_by_node", func(u memberUse, add func(schema.NodeID)) {
		add(schema.NodeID(u.key.member))
		for _, running := range u.running {
			add(schema.NodeID(running.resource))
		}
	})
)

func memberUseAt(r kv.Reader, key memberKey) memberUse {
	if u, ok := memberUses.Get(r, key); ok {
		return u
	}
	return memberUse{key: key, used: new(big.Int)}
}

func memberUsesIn(r kv.Reader, project uint64) []memberUse {
	return slices.Collect(memberUses.Between(r, memberKey{project: project}, memberKey{project: project + 1}))
}

func isMemberOf(r kv.Reader, principal, of path.Path) bool {
	return slices.Contains(project.ProjectsOf(r, principal), of)
}

// Where a member's cap comes from.
const (
	byDefault   = "default"
	byException = "exception"
	asManager   = "manager"
)

// capStanding is a member's cap with what counts against it, in minor units.
type capStanding struct {
	limit capLimit
	rule  string
	// used is the cost of what has ended, and unfinished the most that our own jobs can still cost.
	used, unfinished money.Amount
	running          runningJobs
}

// standingOf requires the principal to be a member. managers are those of the project.
func (c *projectCaps) standingOf(r kv.Reader, member *tree.Node, managers []path.Path) capStanding {
	u := memberUseAt(r, memberKey{c.project, member.Born})
	s := capStanding{limit: c.standard, rule: byDefault, running: u.running}
	s.used = schema.ClampToAmount(inMinorUnits(u.used, plan.Down))
	s.unfinished = schema.ClampToAmount(inMinorUnits(unfinishedCostOf(r, u.key, c.asset).cost, plan.Up))
	switch {
	case u.hasException:
		s.limit, s.rule = u.exception, byException
	case slices.Contains(managers, member.Path):
		s.limit, s.rule = capLimit{}, asManager
	}
	return s
}

func inMinorUnits(parts *big.Int, to plan.Rounding) *big.Int {
	return plan.Round(new(big.Rat).SetFrac(parts, schema.Pow10(9)), to)
}

// reserved returns the most that unfinished jobs can cost, without those in the scheduler of a resource, or of none for 0.
func (s *capStanding) reserved(except uint64) money.Amount {
	sum := s.unfinished
	for _, running := range s.running {
		if running.resource != except {
			sum = schema.MinAmount(schema.AddAmounts(sum, running.cost), money.Max)
		}
	}
	return sum
}

// left returns what remains of a limited cap, leaving out what reserved does.
func (s *capStanding) left(except uint64) money.Amount {
	return schema.SubOrZero(s.limit.amount, schema.AddAmounts(s.used, s.reserved(except)))
}

// CheckMemberCap refuses jobs of the purchase that can cost more than its person's cap has left. most is
// their maximum cost, in parts of the asset. counted says that AddUnfinished has been told of it already.
func (p *Purchase) CheckMemberCap(r kv.Reader, now int64, asset string, most money.Amount, counted bool) error {
	of := p.Purpose.Project
	if of.Born == 0 {
		return nil
	}
	c := allCaps.Ref(r, schema.NodeID(of.Born))
	if c == nil || c.asset != asset || now < c.start {
		return nil
	}
	member := p.Purpose.Person.Find(r)
	if member == nil || !isMemberOf(r, member.Path, of.Path) {
		return nil
	}
	s := c.standingOf(r, member, notify.Manager(r, of.Path))
	// The parts are added up before they are rounded, so that many small jobs fit as well as one large job.
	others := unfinishedCostOf(r, memberKey{of.Born, member.Born}, asset).cost
	if counted {
		others = schema.Sub(others, most.Big())
	}
	s.unfinished = schema.ClampToAmount(inMinorUnits(others, plan.Up))
	needs := schema.SubOrZero(schema.ClampToAmount(inMinorUnits(schema.Add(others, most.Big()), plan.Up)), s.unfinished)
	if !s.limit.limited || schema.AddAmounts(s.used, s.reserved(0), needs).Cmp(s.limit.amount) <= 0 {
		return nil
	}
	return fault.Insufficient.New("the cap of %s in %s is %s %s, of which %s is used and %s reserved by unfinished jobs: the job needs %s, and %s is left; the project's manager can raise the cap",
		member.Path, of.Path, s.limit.format(c.scale), c.asset, s.used.Format(c.scale), s.reserved(0).Format(c.scale),
		schema.ClampToAmount(inMinorUnits(most.Big(), plan.Up)).Format(c.scale), s.left(0).Format(c.scale)).
		With("path", string(of.Path)).With("project", string(of.Path)).With("member", string(member.Path)).With("cap", s.limit.format(c.scale))
}

// removeCaps forgets what refers to a project, a principal or a resource that is being removed.
func removeCaps(tx *command.Tx, p path.Path) {
	if tx.Format < 4 {
		return
	}
	switch {
	case tree.IsProject(p):
		dropCaps(tx, tree.RefTo(tx, p).Born)
	case tree.IsResource(p):
		forgetRunning(tx, tree.RefTo(tx, p).Born, "")
	case identity.IsPrincipalPath(p):
		for _, u := range slices.Collect(memberUsesByNode.Scan(tx, schema.NodeID(tree.RefTo(tx, p).Born), nil, false)) {
			memberUses.Delete(tx.Tx, u.key)
		}
	}
}

func dropCaps(tx *command.Tx, project uint64) {
	if allCaps.Ref(tx, schema.NodeID(project)) == nil {
		return
	}
	allCaps.Delete(tx.Tx, schema.NodeID(project))
	for _, u := range memberUsesIn(tx, project) {
		memberUses.Delete(tx.Tx, u.key)
	}
}
