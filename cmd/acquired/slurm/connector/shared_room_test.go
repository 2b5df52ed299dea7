package connector

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
)

// modelFunds are the funds that all projects of a model share. Like the costs of its jobs, they are in minutes.
const modelFunds = 100

// fundsModel runs a round each minute, with Slurm's rule for starting a job. A job that starts ends at once
// and is refunded, so the funds never change.
type fundsModel struct {
	t        *testing.T
	now      time.Time
	ahead    int64
	projects []*modelProject
	jobs     []*modelJob
	// connector is a running one, or one for each round as with --once.
	connector *connector
	// ofCap makes the funds a member's cap.
	ofCap bool
}

type modelProject struct {
	name   string
	held   int64
	shares []share
}

type modelJob struct {
	job
	project *modelProject
	gate    int
	// canStart means that it needs only money, whatever its reason says.
	canStart bool
	// realCost is what Slurm takes it to cost, if that is more than squeue says.
	realCost int64
}

func newFundsModel(t *testing.T, random *rand.Rand, projects, gates int) *fundsModel {
	m := &fundsModel{t: t, now: time.Unix(1_800_000_000+random.Int64N(1e6), 0)}
	m.restart(random.IntN(2) == 0)
	for i := range projects {
		m.projects = append(m.projects, &modelProject{name: strconv.Itoa(i), shares: make([]share, gates)})
	}
	return m
}

func (m *fundsModel) restart(once bool) {
	c, err := newConnector(Config{Once: once}, nil, nil)
	if err != nil {
		m.t.Fatal(err)
	}
	m.connector = c
}

func (m *fundsModel) cancel(j *modelJob) {
	m.jobs = slices.DeleteFunc(m.jobs, func(other *modelJob) bool { return other == j })
}

func (m *fundsModel) submit(project, gate int, reason string, cost int64, canStart bool) *modelJob {
	queued := job{state: "PENDING", reason: reason, cost: 60 * cost, submit: m.now.Unix()}
	j := &modelJob{job: queued, project: m.projects[project], gate: gate, canStart: canStart}
	m.jobs = append(m.jobs, j)
	return j
}

func (m *fundsModel) unreserved() int64 {
	left := int64(60 * modelFunds)
	for _, p := range m.projects {
		left -= p.held
	}
	return left
}

func (m *fundsModel) stateOf(p *modelProject) *pb.AllowanceState {
	return &pb.AllowanceState{Held: uint64(p.held), Usable: uint64(p.held), Funds: uint64(p.held + m.unreserved())}
}

func (m *fundsModel) size(p *modelProject, current turn) *sizing {
	d := &demand{turn: current}
	for i, sh := range p.shares {
		a := &association{key: associationKey{account: p.name, user: strconv.Itoa(i)}, billing: sh.limit}
		r := &round{connector: m.connector, snapshot: &snapshot{shares: map[associationKey]share{a.key: sh}}}
		d.gates = append(d.gates, r.newGate(a, m.ofCap))
	}
	for _, j := range m.jobs {
		if j.project == p {
			d.addJob(&pendingJob{job: &j.job, gate: d.gates[j.gate], wanted: 1, elsewhere: maxQuantity})
		}
	}
	return newSizing(p.name, d, m.stateOf(p), m.ahead)
}

func (m *fundsModel) round() {
	var queue []job
	for _, j := range m.jobs {
		queue = append(queue, j.job)
	}
	if m.connector.Once {
		m.restart(true)
	}
	current := m.connector.turnAt(m.now, queue)
	if m.ofCap {
		current = current.forCap()
	}
	sizings := make(map[*modelProject]*sizing)
	for _, p := range m.projects {
		sizings[p] = m.size(p, current)
	}
	projects := slices.Clone(m.projects)
	varyOrder(current, projects, func(p *modelProject) string { return p.name })
	for _, p := range projects {
		s := sizings[p]
		p.held = max(min(int64(s.size.Want), p.held+m.unreserved()), min(p.held, int64(s.size.Keep)))
		ranges := s.limits(m.stateOf(p))
		var widest int64
		for i, g := range s.gates {
			if !ranges[g.key].accepts(g.share.limit) {
				p.shares[i].limit = ranges[g.key].best
			}
			widest += max(g.share.headroom(), p.shares[i].headroom())
		}
		if widest > p.held {
			m.t.Fatalf("jobs can start that cost %d, and %d is held", widest, p.held)
		}
	}
	m.jobs = slices.DeleteFunc(m.jobs, func(j *modelJob) bool {
		fits := max(j.cost, j.realCost, 60) <= j.project.shares[j.gate].headroom()
		if j.realCost > 0 {
			j.reason = limitReason
			if fits {
				j.reason = "Resources"
			}
		}
		return j.canStart && fits
	})
	m.now = m.now.Add(time.Minute)
}

func (m *fundsModel) run(rounds int) {
	for range rounds {
		m.round()
	}
}

func (m *fundsModel) wantStart(j *modelJob, rounds int) {
	m.t.Helper()
	for range rounds {
		if m.round(); !slices.Contains(m.jobs, j) {
			return
		}
	}
	m.t.Fatalf("a job of %d with the reason %s still waits after %d minutes", j.cost/60, j.reason, rounds)
}

func forEachSeed(t *testing.T, test func(*testing.T, *rand.Rand)) {
	for seed := range uint64(100) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) { test(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

func TestAJobWithAHiddenReasonStarts(t *testing.T) {
	forEachSeed(t, func(t *testing.T, random *rand.Rand) {
		m := newFundsModel(t, random, 1, 1)
		m.ahead = 10 * random.Int64N(2)
		for range random.IntN(20) {
			m.submit(0, 0, "Dependency", 1+random.Int64N(2*modelFunds), false)
		}
		m.wantStart(m.submit(0, 0, "PartitionConfig", 1+random.Int64N(modelFunds/2), true), 1)
		m.wantStart(m.submit(0, 0, "PartitionConfig", 0, true), 1)
		m.run(random.IntN(120))
		m.wantStart(m.submit(0, 0, "PartitionConfig", 1+random.Int64N(modelFunds), true), 51)
	})
}

// The waiting time has a few rounds more than 50 minutes, because money moves between gates in steps.
func TestStuckJobsDelayAnotherProjectByLessThanAnHour(t *testing.T) {
	forEachSeed(t, func(t *testing.T, random *rand.Rand) {
		gates := 1 + random.IntN(3)
		m := newFundsModel(t, random, 4, gates)
		m.submit(1, random.IntN(gates), "PartitionDown", 5, false) // sizing.widen could keep the room of its gate
		for range 1 + random.IntN(10) {
			cost := random.Int64N(modelFunds+1) * min(1, random.Int64N(4)) // some are free
			stuck := m.submit(1+random.IntN(3), random.IntN(gates), "PartitionTimeLimit", cost, false)
			m.run(random.IntN(30))
			if random.IntN(2) == 0 {
				m.cancel(stuck)
			}
			if random.IntN(4) == 0 {
				m.restart(m.connector.Once)
			}
		}
		m.wantStart(m.submit(0, random.IntN(gates), "None", 1+random.Int64N(modelFunds-5), true), 54)
	})
}

func TestTheRoomOfACancelledJobIsReleased(t *testing.T) {
	forEachSeed(t, func(t *testing.T, random *rand.Rand) {
		m := newFundsModel(t, random, 1, 1)
		m.ahead = 10
		m.submit(0, 0, "Priority", 5, false)
		sharing := m.submit(0, 0, "Dependency", 45, false)
		m.run(1 + random.IntN(120))
		m.cancel(sharing)
		hasForgotten := m.connector.Once || random.IntN(2) == 0
		if hasForgotten {
			m.restart(m.connector.Once)
		}
		m.run(2)
		for i := 0; hasForgotten && i < 50 && m.projects[0].held > 60*15; i++ {
			m.round()
		}
		if held := m.projects[0].held; held > 60*15 {
			t.Errorf("%d minutes are held, want the other job's 5 and a tenth of the rest", held/60)
		}
	})
}

func TestAWidenedJobKeepsItsRoom(t *testing.T) {
	forEachSeed(t, func(t *testing.T, random *rand.Rand) {
		m := newFundsModel(t, random, 1, 1)
		m.ahead = 10 * random.Int64N(2)
		wide := m.submit(0, 0, limitReason, 5, false)
		wide.realCost = 60 * (20 + random.Int64N(60))
		m.run(6)
		m.submit(0, 0, "Dependency", 1+random.Int64N(modelFunds), false)
		minutes := 180
		if m.connector.Once || random.IntN(2) == 0 {
			m.restart(m.connector.Once)
			minutes = 44 // until the release
		}
		for minute := range minutes {
			if m.round(); wide.reason != "Resources" {
				t.Fatalf("after %d minutes, a job of %d has the limit %d", minute, wide.realCost/60, m.projects[0].shares[0].limit)
			}
		}
	})
}

func TestAStuckJobDoesNotFillAMembersCapForGood(t *testing.T) {
	forEachSeed(t, func(t *testing.T, random *rand.Rand) {
		m := newFundsModel(t, random, 1, 2)
		m.ofCap, m.ahead = true, 100
		m.submit(0, 0, "PartitionTimeLimit", 80, false)
		m.run(random.IntN(120))
		wide := m.submit(0, 1, limitReason, 5, true)
		wide.realCost = 60 * (21 + random.Int64N(70))
		m.wantStart(wide, 60)
	})
}

func TestTurnsAdvanceOnABusyCluster(t *testing.T) {
	forEachSeed(t, func(t *testing.T, random *rand.Rand) {
		m := newFundsModel(t, random, 2, 1)
		m.restart(false)
		sharing := m.submit(0, 0, "Dependency", 45, false)
		m.round()
		waiting := m.submit(1, 0, "None", 70, true)
		for range 51 { // the oldest sharing job never gets older
			m.cancel(sharing)
			sharing = m.submit(0, 0, "Dependency", 45, false)
			m.round()
		}
		m.wantStart(waiting, 1)
	})
}

func TestAFreeSharingJobOpensNoLimitWithoutFunds(t *testing.T) {
	for _, percent := range []int64{cappedTurn, uncappedTurn, releaseTurn} {
		g := &gate{share: share{used: 10_000_000}}
		d := &demand{gates: []*gate{g}, turn: turn{percent: percent}}
		d.addJob(&pendingJob{job: &job{state: "PENDING", reason: "PartitionTimeLimit"}, gate: g, wanted: 1})
		state := &pb.AllowanceState{}
		if got := newSizing("", d, state, 10).limits(state)[g.key]; got != (limitRange{}) {
			t.Errorf("%d%%: got %+v, want the limit 0", percent, got)
		}
	}
}

func TestTurnsStartAgainOnceNoJobTakesThem(t *testing.T) {
	c, start := &connector{}, time.Unix(1_800_000_123, 0)
	c.turnAt(start, []job{{state: "PENDING", reason: "Dependency", submit: start.Unix()}})
	c.turnAt(start.Add(time.Minute), nil)
	later := start.Add(55 * time.Minute)
	got := c.turnAt(later, []job{{state: "PENDING", reason: "Dependency", submit: later.Unix()}})
	if want := (turn{cappedTurn, later.Unix()}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestProjectsAndGatesTakeTurnsWithExpensiveJobs(t *testing.T) {
	forEachSeed(t, func(t *testing.T, random *rand.Rand) {
		expensive := func() int64 { return modelFunds/2 + 1 + random.Int64N(modelFunds/2) }
		m := newFundsModel(t, random, 2, 2)
		m.submit(0, 0, "PartitionTimeLimit", expensive(), false)
		rival := random.IntN(2) // another project, or another gate of the same
		m.wantStart(m.submit(rival, 1-rival, "PartitionConfig", expensive(), true), 24*60)
	})
}

func TestTenThousandJobsShareRoomForOneTask(t *testing.T) {
	for percent, want := range map[int64]uint64{cappedTurn: 50, uncappedTurn: 100, releaseTurn: 0} {
		g := &gate{}
		d := &demand{gates: []*gate{g}, turn: turn{percent: percent}}
		d.addJob(&pendingJob{job: &job{state: "PENDING", reason: "Priority", cost: 60 * 20}, gate: g, wanted: 1})
		for i := range int64(10_000) {
			array := &job{state: "PENDING", reason: "Dependency", cost: 60 * (1 + i%200)}
			d.addJob(&pendingJob{job: array, gate: g, wanted: 1000})
		}
		size := newSizing("", d, &pb.AllowanceState{Funds: 60 * 120}, 0).size
		if size.Want != 60*(20+want) || size.WaitingJobs != 0 {
			t.Errorf("%d%%: got %v, want %d minutes beside the eligible job's 20, and no waiting job", percent, size, want)
		}
		for _, j := range d.sharing {
			if fits := j.cost <= 60*int64(want); (j.funded > 0) != fits {
				t.Fatalf("%d%%: a job of %d has %d funded tasks", percent, j.cost/60, j.funded)
			}
		}
	}
}

func TestTurnsCountFromTheOldestJob(t *testing.T) {
	const submitted = 1_800_000_123
	for _, reason := range []string{"AssocMaxWallDurationPerJobLimit", limitReason} { // one job can alternate between these
		jobs := []job{
			{state: "RUNNING", reason: "None", submit: submitted - 1000},
			{state: "PENDING", reason: "Priority", submit: submitted - 1000},
			{state: "PENDING", reason: "BeginTime", submit: submitted - 1000},
			{state: "PENDING", reason: "Dependency", submit: submitted + 1000},
			{state: "PENDING", reason: reason, submit: submitted},
		}
		for age, want := range map[int64]int64{-5: 50, 0: 50, 2399: 50, 2400: 100, 2999: 100, 3000: 0, 3599: 0, 3600: 50, 86400 + 2400: 100} {
			if got := new(connector).turnAt(time.Unix(submitted+age, 0), jobs); got.percent != want {
				t.Errorf("%s, after %d s: got %d%%, want %d%%", reason, age, got.percent, want)
			}
		}
	}
}

func TestWhichJobsShareRoom(t *testing.T) {
	both := associationKey{partition: "main,owners"}
	for want, jobs := range map[string][]job{
		"own": {
			{reason: "Priority"},
			{reason: "PartitionConfig", key: both, start: 1},
			{reason: "QOSNotAllowed", qos: "low,high", start: 1},
		},
		"shared": {
			{reason: "Dependency"}, {reason: "Reservation"}, {reason: "JobArrayTaskLimit"},
			{reason: "PartitionConfig", key: both},
			{reason: "QOSMaxCpuPerJobLimit", start: 1},
			{reason: "QOSGrpCpuLimit", key: both, exceedsLimit: true},
		},
		"none": {
			{reason: "launch failed requeued held", held: true, key: both, start: 1},
			{reason: "BeginTime", key: both, start: 1},
			{reason: "Dependency", key: both, start: 1},
			{reason: "DependencyNeverSatisfied"},
			{reason: "AssocGrpCpuLimit", exceedsLimit: true},
		},
	} {
		for _, j := range jobs {
			j.state = "PENDING"
			if j.eligible() != (want == "own") || j.sharesRoom() != (want == "shared") {
				t.Errorf("%+v: eligible is %t and sharesRoom %t, want %s", j, j.eligible(), j.sharesRoom(), want)
			}
		}
	}
}
