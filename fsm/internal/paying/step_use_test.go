package paying

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/claim"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// wait lets some days pass. It stops early at the end of a month, an allocation or a prepaid term,
// as the cluster's own timer does.
type wait struct{ Days int }

func (s wait) predict(m *model) {
	until := min(m.today+day(s.Days), m.today.nextMonth())
	stopAt := func(when day) {
		if when > m.today {
			until = min(until, when)
		}
	}
	for _, a := range m.allocations {
		stopAt(a.end)
		if a.account.free() > 0 {
			stopAt(a.waitsUntil())
		}
	}
	for _, r := range m.running(storage) {
		stopAt(r.term.end)
	}
	for ; m.today < until; m.today++ {
		for _, p := range m.projects {
			if p.level > 0 {
				m.count("", p, machine, m.today, m.today, p.level)
			}
		}
	}
	m.renew()
	if m.contrary {
		m.settle(false)
	}
	for _, r := range m.running(storage) {
		if m.today == r.term.end || m.today == m.today.month() {
			m.payTerm(r)
		}
		if m.today == r.term.end {
			r.end()
		}
	}
	m.settle(false)
}

func (s wait) apply(c *centre, m *model) error {
	c.goTo(m.today)
	for _, r := range m.reservations {
		if r.resource == storage && r.term == (period{m.today, m.today}) { // or else it would be billed from now on
			fsmtest.Must(c.Operator, drive.Remove, &pb.RemoveDriveRequest{Path: drivePath(r.project.path, r.id)})
		}
	}
	return nil
}

func newRecord(id, project, resource string, first, last day, quantity int64) *pb.UsageRecord {
	return &pb.UsageRecord{
		Source: "meter", Id: id, Project: project, Resource: resource, Plan: "basic", Instance: "one",
		StartUnixNanos: first.nanos(), EndUnixNanos: last.nanos(),
		Measures: []*pb.UsageMeasure{{Name: "amount", Quantity: strconv.FormatInt(quantity, 10)}},
	}
}

// submit sends a record in the way of its resource. One of a closed month is counted as a correction.
func (c *centre) submit(r *pb.UsageRecord) error {
	var state, reason string
	if r.Resource == slurm {
		req := allowRequest()
		req.Records = append(req.Records, r)
		result := fsmtest.Must(c.Operator, usage.Allow, req).Results[0]
		state, reason = result.State, result.Reason
	} else {
		result := fsmtest.Must(c.Operator, usage.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{r}}).Results[0]
		state, reason = result.State, result.Reason
	}
	if reason == "late" {
		result := fsmtest.Must(c.Operator, usage.Retry, &pb.RetryUsageRequest{Resource: r.Resource, IntoOpen: true}).Results[0]
		state, reason = result.State, result.Reason
	}
	if state != "counted" {
		return fmt.Errorf("record %s is %s: %s", r.Id, state, reason)
	}
	return nil
}

func allowRequest() *pb.AllowRequest {
	return &pb.AllowRequest{Resource: slurm, Plan: "basic", Measure: "amount", Connector: "connector"}
}

// use reports a sum. It ended some days ago, after it had lasted some days.
type use struct {
	ID, Project, Resource string
	Ago, Lasted           int
	Quantity              int64
}

func (s use) days(m *model) (first, last day) {
	last = m.today - day(s.Ago)
	return last - day(s.Lasted), last
}

func (s use) predict(m *model) {
	p := m.project(s.Project)
	first, last := s.days(m)
	if first < max(p.since, firstDay.month()) {
		m.leaveOpen(nothingToDo)
	}
	if m.isClosed(last.month()) && !m.isClosed((m.today.month() - 1).month()) {
		m.leaveOpen("a late record arrives while two months are open")
	}
	m.count(s.ID, p, s.Resource, first, last, s.Quantity)
	m.settle(true)
}

func (s use) apply(c *centre, m *model) error {
	first, last := s.days(m)
	return c.submit(newRecord(s.ID, s.Project, s.Resource, first, last, s.Quantity))
}

// setLevel reports the size of a project's machine. Only a stop, or the first start of a month, is reported late.
type setLevel struct {
	ID, Project string
	Ago         int
	Level       int64
}

func (s setLevel) predict(m *model) {
	p, from := m.project(s.Project), m.today-day(s.Ago)
	ranThisMonth := p.level > 0 || p.levelSince >= m.today.month() || len(m.chargesOf(p, machine, m.today.month())) > 0
	switch isFirst := !ranThisMonth && from >= m.today.month(); {
	case from <= p.levelSince || from < p.since || s.Level == p.level || m.isClosed(from.month()):
		m.leaveOpen(nothingToDo)
	case s.Ago == 0:
	case s.Level == 0:
		m.stopLate(p, from)
	case isFirst:
		for when := from; when < m.today; when++ {
			m.count("", p, machine, when, when, s.Level)
		}
	default:
		m.leaveOpen(nothingToDo)
	}
	p.level, p.levelSince = s.Level, from
	m.settle(s.Ago == 0)
}

// stopLate takes back the days of a gauge from one on. That is the same as to cancel debts and then the
// latest payments, unless the days were paid out of order.
func (m *model) stopLate(p *group, from day) {
	days := filter(m.charges, func(c *charge) bool { return c.project == p && c.resource == machine && c.quantity > 0 })
	for _, c := range filter(days, func(c *charge) bool { return c.first >= from }) {
		if c.writtenOff > 0 && total(m.billOf(c), (*charge).due) > 0 {
			m.leaveOpen("a late stop could cancel a debt or a write-off")
		}
		for _, kept := range days {
			if kept.first < from && kept.month == c.month && kept.funds.equal(c.funds) && c.isPaidBefore(kept) {
				m.leaveOpen("a gauge is stopped late, and its days were paid out of order")
			}
		}
		m.undo(c)
	}
}

// isPaidBefore reports whether some of the charge was paid while some of another was not.
func (c *charge) isPaidBefore(other *charge) bool {
	return slices.ContainsFunc(c.payments, func(p *payment) bool {
		isLater := func(later *payment) bool { return later.sequence > p.sequence }
		return p.amount > 0 && (other.due() > 0 || slices.ContainsFunc(other.payments, isLater))
	})
}

func (s setLevel) apply(c *centre, m *model) error {
	from := m.today - day(s.Ago)
	err := c.submit(newRecord(s.ID, s.Project, machine, from, from, s.Level))
	c.settle(s.Project) // a refund may pay the debts of another project
	return err
}

// claimPorts places a claim, which is refused unless its fee is paid at once.
type claimPorts struct {
	ID, Project string
	Ports       int64
}

func (s claimPorts) predict(m *model) {
	p := m.project(s.Project)
	fee := m.count("", p, ports, m.today, m.today, s.Ports)
	m.settle(true)
	m.refused = fee.funds.asset == "" || fee.due() > 0
	if !m.refused && total(m.chargesOf(p, ports, fee.month), (*charge).due) > 0 {
		m.leaveOpen("a fee can be paid, and an earlier one of its bill cannot")
	}
}

func (s claimPorts) apply(c *centre, _ *model) error {
	items := []*pb.ClaimItem{{Resource: ports, Amount: uint64(s.Ports)}}
	if err := do(c, claim.Place, &pb.PlaceClaimsRequest{Project: s.Project, Ids: []string{s.ID}, Items: items, Plan: "basic"}); err != nil {
		return err
	}
	return do(c, claim.Release, &pb.ReleaseClaimsRequest{Ids: []string{s.ID}})
}

// allow resizes a project's allowance.
type allow struct {
	Project string
	Want    int64
}

func (s allow) predict(m *model) {
	p := m.project(s.Project)
	if m.allowanceOf(p) == nil {
		m.reservations = append(m.reservations, &reservation{project: p, resource: slurm})
	}
	m.resize(m.allowanceOf(p), s.Want)
	m.settle(true)
}

func (s allow) apply(c *centre, _ *model) error {
	req := allowRequest()
	req.Sizes = []*pb.AllowanceSize{{Project: s.Project, Want: uint64(s.Want)}}
	return do(c, usage.Allow, req)
}

// startJob submits a job of one core, which a worker takes.
type startJob struct {
	ID, Project string
	Hours       int64
}

func (s startJob) predict(m *model) {
	m.reserveAll(&reservation{id: s.ID, project: m.project(s.Project), resource: cluster, hours: s.Hours, term: period{start: m.today}}, s.Hours)
}

func (s startJob) apply(c *centre, _ *model) error {
	spec := &pb.JobSpec{Queue: queue, Project: s.Project, Command: []string{"true"}, TimeLimitSeconds: uint64(s.Hours) * 3600}
	if _, err := fsmtest.Do(c.ada, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}); err != nil {
		return err
	}
	take := &pb.TakeJobsRequest{Worker: c.workerNumber, Free: &pb.JobSize{CoreThousandths: 1000}, Max: 1}
	taken := fsmtest.Must(c.worker, job.Take, take).Jobs
	if len(taken) != 1 {
		c.t.Fatalf("the worker took %d jobs, want 1", len(taken))
	}
	c.jobs[s.ID] = taken[0]
	return nil
}

// endJob completes a job that was started on an earlier day.
type endJob struct {
	ID    string
	Hours int64
}

func (s endJob) predict(m *model) {
	r := m.reservation(s.ID)
	if r == nil || r.ended || r.term.start == m.today {
		m.leaveOpen(nothingToDo)
		return
	}
	m.capture(r, min(s.Hours, r.hours))
	r.end()
	m.settle(true)
}

func (s endJob) apply(c *centre, m *model) error {
	taken := c.jobs[s.ID]
	fsmtest.Must(c.worker, job.Complete, &pb.CompleteJobRequest{Id: taken.Id, Token: taken.Token, Milliseconds: uint64(s.Hours) * 3_600_000})
	c.compareReceipt(taken.Id, find(m.charges, func(one *charge) bool { return one.id == s.ID }).paid())
	return nil
}

func drivePath(project, id string) string {
	return "/drive" + strings.TrimPrefix(project, "/project") + "/" + id
}

// prepay creates a drive of one GiB, and prepays it from the project's funds.
type prepay struct {
	ID, Project string
	Days        int
}

func (s prepay) predict(m *model) {
	term := period{m.today, m.today + day(s.Days)}
	m.reserveAll(&reservation{id: s.ID, project: m.project(s.Project), resource: storage, term: term}, int64(s.Days))
}

func (s prepay) apply(c *centre, m *model) error {
	settings := &pb.DriveSettings{SizeBytes: new(uint64(gibibyte)), PaidUntilUnixNanos: (m.today + day(s.Days)).nanos()}
	return do(c, drive.Create, &pb.CreateDriveRequest{Path: drivePath(s.Project, s.ID), Settings: settings})
}

// removeDrive ends a prepaid term early.
type removeDrive struct{ ID string }

func (s removeDrive) predict(m *model) {
	r := m.reservation(s.ID)
	if !slices.Contains(m.running(storage), r) {
		m.leaveOpen(nothingToDo)
		return
	}
	m.payTerm(r)
	r.end()
	m.settle(true)
}

func (s removeDrive) apply(c *centre, m *model) error {
	return do(c, drive.Remove, &pb.RemoveDriveRequest{Path: drivePath(m.reservation(s.ID).project.path, s.ID)})
}
