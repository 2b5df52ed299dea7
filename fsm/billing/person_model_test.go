package billing_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/path"
	"acquired/fsm/erasure/erasuretest"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

// human is a person of the model. Its runs point to her, so it needs no history of names.
type human struct {
	id        uint64
	path      path.Path
	unixName  string
	isRemoved bool
}

// humanRun is a run that has ended. It may be reported much later.
type humanRun struct {
	*pb.UsageRecord
	by                     *human
	job, cost              int
	project                string
	isReported, isRefunded bool
}

type peopleModel struct {
	*estate
	random *rand.Rand
	people []*human
	runs   []*humanRun
}

var reusedLogins = []string{"marzipan", "nougat", "praline", "truffle"}

func (e *estate) rename(p path.Path, name string) {
	e.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: string(p), Name: name}}})
}

func (e *estate) setUnixName(p path.Path, name string) {
	fsmtest.Must(e.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: string(p), Name: name, Clear: name == ""})
}

// lookUp returns whom a reader finds under a path or a Unix name today, or nil.
func (m *peopleModel) lookUp(name string) *human {
	for _, h := range m.people {
		if !h.isRemoved && (string(h.path) == name || h.unixName == name) {
			return h
		}
	}
	return nil
}

func (m *peopleModel) changeNames() {
	login, unixName := randomOf(m.random, reusedLogins...), randomOf(m.random, reusedLogins...)
	h := m.lookUp("/user/" + login)
	switch way := m.random.IntN(5); {
	case h == nil && m.lookUp(unixName) == nil:
		h = &human{path: path.Path("/user/" + login), unixName: unixName}
		m.join(physics, h.path)
		m.setUnixName(h.path, unixName)
		h.id = erasuretest.IDOf(m.Machine, h.path)
		m.people = append(m.people, h)
	case h == nil:
	case way == 0:
		m.Remove(h.path)
		h.isRemoved = true
	case way <= 2 && m.lookUp("/user/"+unixName) == nil:
		m.rename(h.path, unixName)
		h.path = path.Path("/user/" + unixName)
	case m.lookUp(unixName) == nil:
		m.setUnixName(h.path, unixName)
		h.unixName = unixName
	}
}

func (m *peopleModel) runJob() {
	h := m.lookUp(randomOf(m.random, reusedLogins...))
	if h == nil {
		return
	}
	run := &humanRun{by: h, job: len(m.runs) + 1, cost: 1 + m.random.IntN(9), project: physics}
	m.wait(1)
	run.UsageRecord = m.run(run.job, h.unixName, physics, run.cost)
	if m.random.IntN(4) == 0 {
		run.Source, run.Consumer = "cloud", string(h.path)
	}
	m.runs = append(m.runs, run)
}

// handleRun reports a run, perhaps again, or refunds or moves it.
func (m *peopleModel) handleRun() {
	run := randomOf(m.random, m.runs...)
	switch way := m.random.IntN(6); {
	case way > 1 || !run.isReported || run.isRefunded || run.Source == "cloud":
		m.connect(run.UsageRecord)
		run.isReported = true
	case way == 0:
		fsmtest.Must(m.Operator, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: []string{run.Id}, Reason: "a hang"})
		run.isRefunded = true
	default:
		run.project = map[string]string{physics: chemistry, chemistry: physics}[run.project]
		m.move(run.Id, run.project)
	}
}

// chargesByPath adds up amounts by the path of whom their names lead to, or under "".
type chargesByPath map[path.Path]int

func (c chargesByPath) add(h *human, amount string) {
	n, _ := strconv.Atoi(strings.TrimSuffix(amount, ".00"))
	switch {
	case n == 0:
	case h == nil || h.isRemoved:
		c[""] += n
	default:
		c[h.path] += n
	}
}

func (m *peopleModel) compareCharges() {
	m.t.Helper()
	want, stated, reported, capped := chargesByPath{}, chargesByPath{}, chargesByPath{}, chargesByPath{}
	for _, run := range m.runs {
		if run.isReported && !run.isRefunded && run.project == physics {
			want.add(run.by, fmt.Sprint(run.cost))
		}
	}
	for _, asset := range ask(m.estate, m.Operator, billing.Statement, &pb.UsageStatementRequest{Project: physics}).Assets {
		for _, share := range asset.ByPerson {
			stated.add(m.lookUp(share.Name), share.Amount)
		}
	}
	for _, row := range ask(m.estate, m.Operator, billing.Report, &pb.UsageReportRequest{Project: physics, By: []string{"person"}}).Rows {
		reported.add(m.lookUp(row.Consumer), row.Quantity)
	}
	for _, member := range ask(m.estate, m.Operator, billing.MemberCaps, &pb.MemberCapsRequest{Project: physics}).Members {
		capped.add(m.lookUp(member.Member), member.Used)
	}
	capped.add(nil, fmt.Sprint(want[""])) // those who have left have no cap
	for what, got := range map[string]chargesByPath{"statement": stated, "report": reported, "caps": capped} {
		if diff := cmp.Diff(want, got); diff != "" {
			m.t.Fatalf("the %s (-want +got):\n%s", what, diff)
		}
	}
}

func (m *peopleModel) compareOwnJobs(h *human) {
	m.t.Helper()
	var want, got []string
	for _, run := range slices.Backward(m.runs) {
		if run.by == h && run.isReported && run.Source != "cloud" && run.project == physics {
			want = append(want, run.Id)
		}
	}
	for _, j := range m.slurmJobsOf(m.Principal(h.path), &pb.SlurmJobsRequest{}) {
		got = append(got, j.Run)
		if j.UserNow != string(h.path) && (j.UserNow != "" || j.User != h.unixName) {
			m.t.Fatalf("a job of %s is shown as that of %s, now %q", h.path, j.User, j.UserNow)
		}
	}
	if !slices.Equal(got, want) {
		m.t.Fatalf("the jobs of %s: got %v, want %v", h.path, got, want)
	}
}

func (e *estate) slurmJobsOf(c *fsmtest.Client, req *pb.SlurmJobsRequest) []*pb.SlurmJob {
	return ask(e, c, billing.SlurmJobs(func(uint64) *billing.Queue { return nil }), req).Jobs
}

func newPeopleModel(t *testing.T, seed uint64) *peopleModel {
	m := &peopleModel{estate: withSlurm(newEstate(t)), random: rand.New(rand.NewPCG(seed, 62))}
	m.restartCaps()
	return m
}

func (m *peopleModel) restartCaps() {
	start := midnight("03-01") + m.random.Int64N(5)*hour
	fsmtest.Must(m.Operator, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: physics, Amount: "900", StartUnixNanos: start})
}

func (m *peopleModel) step() {
	switch way := m.random.IntN(20); {
	case way == 0:
		m.restartCaps()
	case way < 8:
		m.changeNames()
	case way < 13 || len(m.runs) == 0:
		m.runJob()
	default:
		m.handleRun()
	}
	m.compareCharges()
	if h := m.lookUp(randomOf(m.random, reusedLogins...)); h != nil {
		m.compareOwnJobs(h)
	}
}

func TestChargesStayWithThePerson(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newPeopleModel(t, seed)
			for range 300 {
				m.step()
			}
			m.verify()
		})
	}
}
