package paying

import (
	"slices"
	"strconv"

	"acquired/fsm/project"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// deposit adds money to an account.
type deposit struct {
	Account string
	Amount  cents
}

func (s deposit) predict(m *model) {
	m.account(s.Account).balance += s.Amount
	m.settle(true)
}

func (s deposit) apply(c *centre, m *model) error {
	c.deposit(s.Account, m.account(s.Account).asset, s.Amount)
	return nil
}

// setPayer begins a period. Start and End may be 0.
type setPayer struct {
	Project    string
	Accounts   []string
	Shares     []cents
	Resources  scope
	Budget     cents
	Start, End day
}

func (s setPayer) predict(m *model) {
	p := m.project(s.Project)
	next := &payer{period: period{s.Start, s.End}, owner: p, resources: s.Resources, shares: s.Shares, budget: s.Budget, sequence: m.next()}
	for _, name := range s.Accounts {
		next.accounts = append(next.accounts, m.account(name))
	}
	if s.Start == 0 {
		next.start = m.today.month()
		for _, one := range p.payers {
			if one.start <= m.today {
				next.start = max(next.start, min(one.end, m.today))
			}
		}
	}
	if s.End == 0 {
		next.end = never
	}
	m.refused = next.end <= next.start
	if last := len(p.payers) - 1; last >= 0 && s.Start == 0 && p.payers[last].overlaps(m.today, m.today) {
		if old := p.payers[last]; old.isLike(next) && old.end == next.end && slices.Equal(old.resources, next.resources) {
			next.start = old.start // a new budget begins no new period
		}
	}
	// A payer that is replaced entirely still shows that its resources have had funds.
	replaced := filter(p.payers, func(old *payer) bool {
		return next.start <= old.start && old.start <= m.today && !next.resources.coversAll(old.resources)
	})
	p.endPayers(next.start, m.today)
	for _, old := range replaced {
		empty := *old
		empty.period = period{next.start, next.start}
		p.payers = append(p.payers, &empty)
	}
	p.payers = append(p.payers, next)
	p.budgets = append(p.budgets, next)
	m.settle(true)
}

func (s setPayer) apply(c *centre, _ *model) error {
	req := &pb.SetPayerRequest{Project: s.Project, Resources: s.Resources, StartUnixNanos: s.Start.nanos(), EndUnixNanos: s.End.nanos()}
	if len(s.Resources) == 0 {
		req.Resources = []string{"/resource"}
	}
	if s.Budget != unlimited {
		req.Most = s.Budget.String()
	}
	for _, name := range s.Accounts {
		req.Accounts = append(req.Accounts, accountPath(name))
	}
	for _, share := range s.Shares {
		req.Shares = append(req.Shares, strconv.Itoa(int(share)))
	}
	return do(c, project.SetPayer, req)
}

// endPayer leaves a project without a payer, some days from now.
type endPayer struct {
	Project string
	Days    int
}

func (s endPayer) predict(m *model) {
	p, end := m.project(s.Project), m.today+day(s.Days)
	m.refused = !slices.ContainsFunc(p.payers, func(one *payer) bool { return one.end > end })
	replaced := filter(p.payers, func(one *payer) bool { return one.start == end && one.end == end })
	p.endPayers(end, m.today)
	p.payers = append(p.payers, replaced...)
	m.settle(true)
}

func (s endPayer) apply(c *centre, m *model) error {
	return do(c, project.SetPayer, &pb.SetPayerRequest{Project: s.Project, EndUnixNanos: (m.today + day(s.Days)).nanos()})
}

// grant creates an allocation. Start may be 0.
type grant struct {
	ID, Project, Asset string
	Amount             cents
	Resources          scope
	Start, End         day
	CarryOver, Renew   bool
}

func (s grant) predict(m *model) {
	a := allocation{period: period{s.Start, s.End}, grant: s.ID, owner: m.project(s.Project), resources: s.Resources, amount: s.Amount, carryOver: s.CarryOver}
	if s.Start == 0 {
		a.start = m.today.month()
	}
	if s.Renew {
		a.end, a.renewsUntil = min(s.End, a.start.plusMonth()), s.End
	}
	if s.Renew && (a.end <= m.today || a.start.time().Day() > 28) {
		m.leaveOpen("the first period of a renewal is over, or not every month has its day")
	}
	m.refused = s.End <= max(m.today, a.start)
	m.open(a, s.Asset)
	m.settle(false)
}

func (s grant) apply(c *centre, _ *model) error {
	req := &pb.GrantAllocationRequest{
		Project: s.Project, Amount: s.Amount.String(), Source: accountPath(poolIn(s.Asset)), Resources: s.Resources,
		StartUnixNanos: s.Start.nanos(), EndUnixNanos: s.End.nanos(), Description: s.ID,
	}
	if s.CarryOver {
		req.AtEnd = "carry-over"
	}
	if s.Renew {
		req.Renew = "month"
	}
	return do(c, usage.GrantAllocation, req)
}

// unended returns an allocation that has not ended. If there is none of that name, the step is left out.
func (m *model) unended(name string) *allocation {
	a := find(m.allocations, func(a *allocation) bool { return a.account.name == name && a.end > m.today })
	if a == nil {
		m.leaveOpen(nothingToDo)
	}
	return a
}

// enlarge adds to an allocation, and moves its start back by some days.
type enlarge struct {
	Allocation string
	Amount     cents
	Days       int
}

func (s enlarge) predict(m *model) {
	a := m.unended(s.Allocation)
	if a == nil || a.renewsUntil != 0 {
		m.leaveOpen(nothingToDo)
		return
	}
	move(m.poolOf(a), a.account, s.Amount)
	if s.Days > 0 {
		a.start, a.sequence = a.start-day(s.Days), m.next()
	}
	m.settle(false)
}

func (s enlarge) apply(c *centre, m *model) error {
	id, start := c.allocations()[s.Allocation].GetId(), m.unended(s.Allocation).start
	return do(c, usage.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: id, Add: s.Amount.String(), StartUnixNanos: start.nanos()})
}

// cancel cancels an allocation.
type cancel struct{ Allocation string }

func (s cancel) predict(m *model) {
	if a := m.unended(s.Allocation); a != nil {
		m.cancel(a)
		m.settle(false)
	}
}

func (s cancel) apply(c *centre, _ *model) error {
	return do(c, usage.CancelAllocation, &pb.CancelAllocationRequest{Allocation: c.allocations()[s.Allocation].GetId()})
}

// setClass changes a project's class of customer. The first applies to the whole month.
type setClass struct{ Project, Class string }

func (s setClass) predict(m *model) {
	p, from := m.project(s.Project), m.today
	if len(p.classes) == 0 {
		from = from.month()
	}
	p.classes = append(p.classes, classPeriod{from, s.Class})
	m.noteGauges()
}

func (s setClass) apply(c *centre, _ *model) error {
	return do(c, usage.SetClass, &pb.SetClassRequest{Project: s.Project, Class: s.Class})
}

// recreate removes a project without subprojects, and creates another at its path.
type recreate struct{ Project string }

func (s recreate) predict(m *model) {
	p := m.project(s.Project)
	owes := slices.ContainsFunc(m.charges, func(c *charge) bool { return c.project == p && c.due() > 0 })
	isBusy := slices.ContainsFunc(m.reservations, func(r *reservation) bool { return r.project == p && r.resource != slurm && !r.ended })
	if m.refused = owes || isBusy || p.level > 0; m.refused {
		return
	}
	if allowance := m.allowanceOf(p); allowance != nil {
		allowance.end()
	}
	p.removed = true
	for _, a := range m.allocations {
		if a.owner == p && a.end > m.today {
			m.cancel(a)
		}
	}
	m.createProject(s.Project).since = m.today
	m.settle(true)
}

func (s recreate) apply(c *centre, _ *model) error {
	if err := do(c, project.Remove, &pb.RemoveProjectRequest{Path: s.Project}); err != nil {
		return err
	}
	return do(c, project.Create, &pb.CreateProjectRequest{Path: s.Project, Manager: manager})
}
