package funds

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/notify"
	"acquired/fsm/project"
	"acquired/fsm/project/admission"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A cap limits how much of a project's money one member can use. It reserves nothing: a job needs both the project's
// funds and room under the cap. Rows are keyed by NodeID, the unique id of a project or a principal, and are kept for
// former members too, so that neither a rename nor leaving the project resets the usage. Costs are counted in parts. A
// part is 10^-9 of a minor unit, such as a cent.

// CapLimit is an amount in minor units, or none.
type CapLimit struct {
	Limited bool
	Amount  money.Amount
}

func (l *CapLimit) fields(f kv.Fields) kv.Fields { return f.Bool(&l.Limited).Amount(&l.Amount) }

// Format returns the amount, or "unlimited".
func (l CapLimit) Format(scale uint8) string {
	if !l.Limited {
		return ledger.Unlimited
	}
	return l.Amount.Format(scale)
}

// ProjectCaps is what the caps of a project have in common.
type ProjectCaps struct {
	Project uint64
	Asset   string
	Scale   uint8
	// Usage counts if it ends at Start or later.
	Start int64
	// Period changes with Start. Charges that were counted in another period no longer count.
	Period command.ID
	// Standard applies to all members but the manager, unless they have an exception.
	Standard CapLimit
}

func (c *ProjectCaps) fields(f kv.Fields) kv.Fields {
	return f.Uint(&c.Project).Text(&c.Asset).Uint8(&c.Scale).Int(&c.Start).With(c.Period.Fields, c.Standard.fields)
}

// appliesTo reports whether the caps, which may be nil, limit a purchase in an asset at a time.
func (c *ProjectCaps) appliesTo(asset string, now int64) bool {
	return c != nil && c.Asset == asset && now >= c.Start
}

// MemberKey has the NodeID of a project and of a principal.
type MemberKey struct{ Project, Member uint64 }

// Fields implements [kv.Layout].
func (k *MemberKey) Fields(f kv.Fields) kv.Fields { return f.Uint(&k.Project, &k.Member) }

// AppendKey implements kv.Key.
func (k MemberKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(b, k.Project), k.Member)
}

// MemberUse is a principal's usage in a project that has caps. Exception is the principal's individual cap, if any.
type MemberUse struct {
	Key          MemberKey
	HasException bool
	Exception    CapLimit
	// Used is in parts, as priceplan.Version.Cost returns them. Corrections can make it negative.
	Used    *big.Int
	Running RunningJobs
}

func (u *MemberUse) fields(f kv.Fields) kv.Fields {
	f = schema.BigField(&u.Used, f.With(u.Key.Fields).Bool(&u.HasException).With(u.Exception.fields))
	return kv.List(f, (*[]schedulerRunning)(&u.Running), maxRunningClusters, (*schedulerRunning).fields)
}

var (
	// Caps has a row for each project that caps its members.
	Caps = kv.NewTable(&schema.Tables, "usage/member_caps", (*ProjectCaps).fields,
		func(c ProjectCaps) schema.NodeID { return schema.NodeID(c.Project) }, kv.Resident)

	// MemberUses has what each principal has used of a project with caps.
	MemberUses = kv.NewTable(&schema.Tables, "usage/member_use", (*MemberUse).fields, func(u MemberUse) MemberKey { return u.Key }, 0)

	// memberUsesByNode finds the rows that refer to a principal, or to a resource on which jobs run.
	memberUsesByNode = kv.NewIndex(&schema.Tables, MemberUses, "usage/member_use_by_node", func(u MemberUse, add func(schema.NodeID)) {
		add(schema.NodeID(u.Key.Member))
		for _, running := range u.Running {
			add(schema.NodeID(running.resource))
		}
	})
)

// MemberUseAt returns the stored row, or an empty one.
func MemberUseAt(r kv.Reader, key MemberKey) MemberUse {
	if u, ok := MemberUses.Get(r, key); ok {
		return u
	}
	return MemberUse{Key: key, Used: new(big.Int)}
}

// MemberUsesIn returns the rows of a project.
func MemberUsesIn(r kv.Reader, project uint64) []MemberUse {
	return slices.Collect(MemberUses.Between(r, MemberKey{Project: project}, MemberKey{Project: project + 1}))
}

// IsMemberOf reports whether a principal is a member of a project.
func IsMemberOf(r kv.Reader, principal, projectPath path.Path) bool {
	return slices.Contains(project.ProjectsOf(r, principal), projectPath)
}

// Where a member's cap comes from.
const (
	byDefault   = "default"
	byException = "exception"
	asManager   = "manager"
)

// capStanding is a member's cap with what counts against it, in minor units.
type capStanding struct {
	limit CapLimit
	rule  string
	// used is the cost of finished work. unfinished is the most that the member's open sales and jobs in our own queues can
	// still cost, and running is the same for the jobs in external schedulers.
	used, unfinished money.Amount
	running          RunningJobs
}

// standingOf returns a member's cap and usage. The principal must be a member, and managers are those of the project.
func (c *ProjectCaps) standingOf(r kv.Reader, member *tree.Node, managers []path.Path) capStanding {
	u := MemberUseAt(r, MemberKey{c.Project, member.NodeID})
	s := capStanding{limit: c.Standard, rule: byDefault, running: u.Running}
	s.used = schema.ClampToAmount(PartsToMinorUnits(u.Used, priceplan.Down))
	s.unfinished = schema.ClampToAmount(PartsToMinorUnits(unfinishedCostOf(r, u.Key, c.Asset).cost, priceplan.Up))
	switch {
	case u.HasException:
		s.limit, s.rule = u.Exception, byException
	case slices.Contains(managers, member.Path):
		s.limit, s.rule = CapLimit{}, asManager
	}
	return s
}

// PartsToMinorUnits rounds a cost in parts, as priceplan.Version.Cost returns it, to minor units.
func PartsToMinorUnits(parts *big.Int, rounding priceplan.Rounding) *big.Int {
	return priceplan.Round(new(big.Rat).SetFrac(parts, schema.Pow10(9)), rounding)
}

// reserved returns the most that the member's unfinished jobs can cost. It omits the jobs in the scheduler of the
// resource except. Pass 0 to omit none.
func (s *capStanding) reserved(except uint64) money.Amount {
	sum := s.unfinished
	for _, running := range s.running {
		if running.resource != except {
			sum = schema.MinAmount(schema.AddAmounts(sum, running.cost), money.Max)
		}
	}
	return sum
}

// left returns what remains of a limited cap. except has the same meaning as for reserved.
func (s *capStanding) left(except uint64) money.Amount {
	return schema.SubOrZero(s.limit.Amount, schema.AddAmounts(s.used, s.reserved(except)))
}

// CheckMemberCap returns an error if the purchase's jobs can cost more than is left of the person's cap. most is their
// maximum cost, in parts of the asset. counted means that this cost was already passed to AddUnfinished.
func (p *Purchase) CheckMemberCap(r kv.Reader, now int64, asset string, most money.Amount, counted bool) error {
	if counted {
		return p.checkCap(r, now, asset, most, countedAsUnfinished)
	}
	return p.checkCap(r, now, asset, most, notCounted)
}

// countedAs says which of a member's totals already includes the cost that is being checked.
type countedAs int

const (
	notCounted countedAs = iota
	countedAsUnfinished
	countedAsUsed
)

// checkCap returns an error if a cost, in parts, exceeds the remainder of the person's cap. It returns nil if no cap applies.
func (p *Purchase) checkCap(r kv.Reader, now int64, asset string, maxCost money.Amount, counted countedAs) error {
	projectRef := p.Purpose.Project
	if projectRef.NodeID == 0 {
		return nil
	}
	caps := Caps.Ref(r, schema.NodeID(projectRef.NodeID))
	if !caps.appliesTo(asset, now) {
		return nil
	}
	member := p.Purpose.Person.Find(r)
	if member == nil || !IsMemberOf(r, member.Path, projectRef.Path) {
		return nil
	}
	s := caps.standingOf(r, member, notify.Manager(r, projectRef.Path))
	// The parts are added up before they are rounded, so that many small jobs fit as well as one large job.
	others := unfinishedCostOf(r, MemberKey{projectRef.NodeID, member.NodeID}, asset).cost
	// If the cost is already included in one of the member's totals, take it out so that it is not counted twice.
	switch counted {
	case countedAsUnfinished:
		others = schema.Sub(others, maxCost.Big())
	case countedAsUsed:
		before := schema.Sub(MemberUseAt(r, MemberKey{projectRef.NodeID, member.NodeID}).Used, maxCost.Big())
		s.used = schema.ClampToAmount(PartsToMinorUnits(before, priceplan.Down))
	}
	s.unfinished = schema.ClampToAmount(PartsToMinorUnits(others, priceplan.Up))
	withPurchase := schema.ClampToAmount(PartsToMinorUnits(schema.Add(others, maxCost.Big()), priceplan.Up))
	needs := schema.SubOrZero(withPurchase, s.unfinished)
	if !s.limit.Limited || schema.AddAmounts(s.used, s.reserved(0), needs).Cmp(s.limit.Amount) <= 0 {
		return nil
	}
	subject := ": this purchase"
	if p.Purpose.Kind == "jobs" {
		subject = " by unfinished jobs: the job"
	}
	refusal := fault.Insufficient.New("member cap exceeded: the cap of %s in %s is %s %s, with %s used and %s reserved%s needs %s, but only %s is left; the project's manager can raise the cap",
		member.Path, projectRef.Path, s.limit.Format(caps.Scale), caps.Asset, s.used.Format(caps.Scale), s.reserved(0).Format(caps.Scale), subject,
		schema.ClampToAmount(PartsToMinorUnits(maxCost.Big(), priceplan.Up)).Format(caps.Scale), s.left(0).Format(caps.Scale)).
		With("path", string(projectRef.Path)).With("project", string(projectRef.Path)).
		With("member", string(member.Path)).With("cap", s.limit.Format(caps.Scale))
	return admission.Cap.Refuse(r, projectRef.Path, refusal)
}

// RemoveCaps forgets what refers to a project, a principal or a resource that is being removed.
func RemoveCaps(tx *command.Tx, p path.Path) {
	if tx.Format < 4 {
		return
	}
	switch {
	case tree.IsProject(p):
		DropCaps(tx, tree.RefTo(tx, p).NodeID)
	case tree.IsResource(p):
		ForgetRunning(tx, tree.RefTo(tx, p).NodeID, "")
	case identity.IsPrincipalPath(p):
		for _, u := range slices.Collect(memberUsesByNode.Scan(tx, schema.NodeID(tree.RefTo(tx, p).NodeID), nil, false)) {
			MemberUses.Delete(tx.Tx, u.Key)
		}
	}
}

// DropCaps deletes a project's caps, and what its members have used of them.
func DropCaps(tx *command.Tx, project uint64) {
	if Caps.Ref(tx, schema.NodeID(project)) == nil {
		return
	}
	Caps.Delete(tx.Tx, schema.NodeID(project))
	for _, u := range MemberUsesIn(tx, project) {
		MemberUses.Delete(tx.Tx, u.Key)
	}
}

// Describe returns a member's cap as the API shows it.
func (caps *ProjectCaps) Describe(r kv.Reader, member path.Path, managers []path.Path) *pb.MemberCap {
	s := caps.standingOf(r, tree.Find(r, member), managers)
	left := CapLimit{s.limit.Limited, s.left(0)}
	return &pb.MemberCap{
		Member: string(member), Cap: s.limit.Format(caps.Scale),
		Used: s.used.Format(caps.Scale), Reserved: s.reserved(0).Format(caps.Scale),
		Left: left.Format(caps.Scale), Asset: caps.Asset, Rule: s.rule,
	}
}
