package usage

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/notify"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file has what the unfinished jobs of a member can still cost: our own, and those of schedulers.

// maxRunningClusters bounds what a damaged record can make a node do.
const maxRunningClusters = 1 << 20

// unfinishedCost is the most that a principal's own jobs in a project can still cost, in parts. It is
// kept for projects without caps too, so that a new cap counts the jobs that already wait.
type unfinishedCost struct {
	key  unfinishedKey
	cost *big.Int
}

func (u *unfinishedCost) fields(f kv.Fields) kv.Fields {
	return schema.BigField(&u.cost, f.With(u.key.of.fields).Text(&u.key.asset))
}

type unfinishedKey struct {
	of    memberKey
	asset string
}

// AppendKey implements kv.Key.
func (k unfinishedKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.asset).AppendKey(k.of.AppendKey(b))
}

// unfinishedCosts follows from the jobs as an index does, so the state hash leaves it out too.
var unfinishedCosts = kv.NewTable(&Schema, "usage/unfinished_cost", (*unfinishedCost).fields,
	func(u unfinishedCost) unfinishedKey { return u.key }, kv.Bookkeeping)

func unfinishedCostOf(r kv.Reader, of memberKey, asset string) unfinishedCost {
	key := unfinishedKey{of, asset}
	if u, ok := unfinishedCosts.Get(r, key); ok {
		return u
	}
	return unfinishedCost{key, new(big.Int)}
}

// AddUnfinished changes the most that the unfinished jobs of the purchase can cost, in parts of the
// asset. The changes of a purchase must add up to 0 when its last job has ended.
func (p *Purchase) AddUnfinished(tx *kv.Tx, asset string, change *big.Int) {
	of := memberKey{p.Purpose.Project.Born, p.Purpose.Person.Born}
	if of.project == 0 || of.member == 0 || change.Sign() == 0 {
		return
	}
	u := unfinishedCostOf(tx, of, asset)
	u.cost = schema.Add(u.cost, change)
	if u.cost.Sign() == 0 {
		unfinishedCosts.Delete(tx, u.key)
		return
	}
	unfinishedCosts.Put(tx, u)
}

// schedulerRunning is the most that a member's running jobs on a resource can cost, as its connector
// last reported it.
type schedulerRunning struct {
	resource, quantity uint64
	cost               money.Amount
}

func (s *schedulerRunning) fields(f kv.Fields) kv.Fields {
	return f.Uint(&s.resource, &s.quantity).Amount(&s.cost)
}

// runningJobs has an element for each resource on which a member has any.
type runningJobs []schedulerRunning

func (all runningJobs) on(resource uint64) schedulerRunning {
	for _, running := range all {
		if running.resource == resource {
			return running
		}
	}
	return schedulerRunning{resource: resource}
}

func (u *memberUse) setRunning(tx *command.Tx, running schedulerRunning) {
	if u.running.on(running.resource) == running {
		return
	}
	u.running = slices.DeleteFunc(slices.Clone(u.running), func(old schedulerRunning) bool { return old.resource == running.resource })
	if running.quantity > 0 {
		u.running = append(u.running, running)
	}
	memberUses.Put(tx.Tx, *u)
}

// rate converts between the money of the caps and a connector's measure. It has no price if the plan has none in their asset.
func (caps *projectCaps) rate(r kv.Reader, of path.Path, resource uint64, planName, measure string, now int64) *funding {
	class := classAt(r, of, now)
	return &funding{pays: true, price: highestPrice(plan.VersionsOf(r, resource, planName), measure, caps.asset, now, []string{class})}
}

func checkMembersRunning(members []*pb.MemberRunning) error {
	if len(members) > schema.MaxRecords {
		return fault.Invalid.New("%d members: a call has at most %d", len(members), schema.MaxRecords)
	}
	for _, m := range members {
		_, badProject := schema.ParseProject(m.GetProject())
		_, badPrincipal := identity.ParsePrincipal(m.GetPrincipal())
		if err := cmp.Or(badProject, badPrincipal); err != nil {
			return err
		}
		if m.Quantity > maxAllowed {
			return fault.Invalid.New("the running jobs of %s have the quantity %d: at most 2^53 is allowed", m.Principal, m.Quantity)
		}
	}
	return nil
}

// setMembersRunning stores a connector's report. Members that it does not name keep their last one.
// readable returns the node of a project that the caller may Read, or nil.
func setMembersRunning(tx *command.Tx, resource *tree.Node, req *pb.AllowRequest, readable func(project string) *tree.Node) {
	rates := make(map[uint64]*funding)
	for _, m := range req.Members {
		p, _ := identity.ParsePrincipal(m.Principal)
		of, member := readable(m.Project), tree.Find(tx, p)
		if of == nil || !identity.IsPrincipal(member) {
			continue
		}
		caps := allCaps.Ref(tx, schema.NodeID(of.Born))
		if caps == nil || m.Quantity > 0 && !isMemberOf(tx, p, of.Path) {
			continue
		}
		if rates[of.Born] == nil {
			rates[of.Born] = caps.rate(tx, of.Path, resource.Born, req.Plan, req.Measure, tx.Time)
		}
		u := memberUseAt(tx, memberKey{of.Born, member.Born})
		u.setRunning(tx, schedulerRunning{resource.Born, m.Quantity, rates[of.Born].cost(m.Quantity)})
	}
}

// forgetRunning drops what the connector of a resource has reported of a project and those below it, or of all for "".
func forgetRunning(tx *command.Tx, resource uint64, top path.Path) {
	if tx.Format < 4 {
		return
	}
	below := map[uint64]bool{}
	if top != "" {
		below[tree.RefTo(tx, top).Born] = true
		for n := range tree.Descendants(tx, top, "") {
			below[n.Born] = true
		}
	}
	for _, u := range slices.Collect(memberUsesByNode.Scan(tx, schema.NodeID(resource), nil, false)) {
		if top == "" || below[u.key.project] {
			u.setRunning(tx, schedulerRunning{resource: resource})
		}
	}
}

// memberDetails describes those of a project's members who have a Unix name, a cap or running jobs that count against one.
func memberDetails(v *command.Reading, of, resource *tree.Node, req *pb.RosterRequest, members []string) (details []*pb.RosterMember) {
	caps := allCaps.Ref(v, schema.NodeID(of.Born))
	var rate *funding
	var managers []path.Path
	if caps != nil {
		rate, managers = caps.rate(v, of.Path, resource.Born, req.Plan, req.Measure, v.Time), notify.Manager(v, of.Path)
	}
	for _, name := range members {
		m := &pb.RosterMember{Principal: name, UnixName: identity.UnixName(v, path.Path(name))}
		if caps != nil {
			s := caps.standingOf(v, tree.Find(v, path.Path(name)), managers)
			m.Running = s.running.on(resource.Born).quantity
			if s.limit.limited && rate.price != nil && v.Time >= caps.start {
				m.CapLeft = new(rate.quantity(s.left(resource.Born)))
			}
		}
		if m.UnixName != "" || m.CapLeft != nil || m.Running > 0 {
			details = append(details, m)
		}
	}
	return details
}
