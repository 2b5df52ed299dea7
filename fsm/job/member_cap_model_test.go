package job_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The model keeps every charge in a list, and adds them up whenever it is asked. Amounts are cents.

const noCap = -1

type student struct {
	path, unixName  string
	member, manager bool
	// exception is nil if the default applies. running is what the connector last reported.
	exception *int
	running   int
}

// modelCharge is a run of a job, or a record of the connector.
type modelCharge struct {
	source, id string
	// of is nil for a record whose consumer named nobody, until a cap counts it for the name's first holder.
	of *student
	// wasUnused says that nobody had ever held the name when the record was sent.
	wasUnused  bool
	consumer   string
	step, cost int
	voided     bool
}

type capJob struct {
	id         string
	of         *student
	cores      int
	runs       []*modelCharge
	unfinished bool
}

type capModel struct {
	*centre
	t        *rapid.T
	students []*student
	jobs     []*capJob
	charges  []*modelCharge
	// firstHolders has the Unix names that students were given during the test.
	firstHolders map[string]*student
	// stepTimes has the time at which each step began. The caps count from the step start on.
	stepTimes       []int64
	capped          bool
	standard, start int
}

func cents(n int) string {
	if n == noCap {
		return "unlimited"
	}
	return fmt.Sprintf("%d.%02d", n/100, n%100)
}

func (m *capModel) draw(what string, least, most int) int {
	return rapid.IntRange(least, most).Draw(m.t, what)
}

func (m *capModel) step() int { return len(m.stepTimes) - 1 }

func (m *capModel) capOf(s *student) int {
	switch {
	case m.capped && s.exception != nil:
		return *s.exception
	case m.capped && !s.manager:
		return m.standard
	}
	return noCap
}

func (m *capModel) used(s *student) (sum int) {
	for _, c := range m.charges {
		if c.of == s && c.step >= m.start && !c.voided {
			sum += c.cost
		}
	}
	return max(sum, 0)
}

func (m *capModel) unfinished(s *student) (sum int) {
	for _, j := range m.jobs {
		if j.of == s && j.unfinished {
			sum += 400 * j.cores
		}
	}
	return sum
}

// holder returns the student who has a path or a Unix name now, or nil.
func (m *capModel) holder(name string) *student {
	for _, s := range m.students {
		if name == s.path || strings.EqualFold(name, s.unixName) {
			return s
		}
	}
	return nil
}

// recount counts the records from before a name was first assigned for its first holder.
func (m *capModel) recount() {
	for _, c := range m.charges {
		if c.step >= m.start && c.of == nil && c.wasUnused {
			c.of = m.firstHolders[c.consumer]
		}
	}
}

// admits compares the answer to a request for a run with the model's.
func (m *capModel) admits(s *student, cores int, err error) bool {
	limit := m.capOf(s)
	fits := limit == noCap || m.used(s)+m.unfinished(s)+s.running+400*cores <= limit
	if fits != (err == nil) || !fits && !errors.Is(err, fault.Insufficient) {
		m.t.Fatalf("a job of %d cores for %s gives %v; in the model it fits: %v", cores, s.path, err, fits)
	}
	return fits
}

func (m *capModel) submitJob(s *student) {
	if !s.member {
		return
	}
	cores := m.draw("cores", 1, 2)
	ids, err := submit(m.Principal(path.Path(s.path)), labJob(uint64(cores)))
	if m.admits(s, cores, err) {
		m.jobs = append(m.jobs, &capJob{id: ids[0], of: s, cores: cores, unfinished: true})
	}
}

func (m *capModel) runJob(*student) {
	for _, taken := range m.one.take(1) {
		j := m.jobs[slices.IndexFunc(m.jobs, func(j *capJob) bool { return j.id == taken.Id })]
		seconds := m.draw("seconds", 9, 3600)
		m.Wait(int64(seconds) * second)
		m.one.mustComplete(taken, uint64(seconds)*1000, 0)
		run := &modelCharge{source: "job", id: fmt.Sprint(j.id, "/", len(j.runs)+1), of: j.of, step: m.step(), cost: 400 * j.cores * seconds / 3600}
		j.unfinished, j.runs, m.charges = false, append(j.runs, run), append(m.charges, run)
	}
}

// changeJob cancels a job that waits, and retries or refunds one that has ended.
func (m *capModel) changeJob(*student) {
	if len(m.jobs) == 0 {
		return
	}
	switch j := m.jobs[m.draw("job", 0, len(m.jobs)-1)]; {
	case j.unfinished:
		manager := m.Principal(path.Path(m.students[2].path)) // he may have been renamed
		fsmtest.Must(manager, job.Cancel, &pb.CancelJobsRequest{Ids: []string{j.id}})
		j.unfinished = false
	case j.of.member && m.draw("retry", 0, 1) == 1:
		_, err := fsmtest.Do(m.Operator, job.Retry, &pb.RetryJobsRequest{Ids: []string{j.id}})
		j.unfinished = m.admits(j.of, j.cores, err)
	case len(j.runs) > 0:
		if last := j.runs[len(j.runs)-1]; !last.voided && last.cost > 0 {
			amount := m.draw("refund", 1, last.cost)
			fsmtest.Must(m.Operator, job.Refund, &pb.RefundJobRequest{Id: j.id, Amount: cents(amount), Reason: "outage"})
			last.cost -= amount
		}
	}
}

func (m *capModel) sendRecord(s *student) {
	consumer := rapid.SampledFrom([]string{s.path, s.unixName, strings.ToUpper(s.unixName), "a", "nobody"}).Draw(m.t, "consumer")
	c := &modelCharge{source: "slurm/hpc", id: fmt.Sprint(m.step()), consumer: consumer, step: m.step(), cost: m.draw("cost", 1, 500)}
	if m.draw("a correction", 0, 9) == 9 {
		c.cost = -c.cost
	}
	for range m.draw("times sent", 1, 2) {
		m.allow(&pb.AllowRequest{Records: []*pb.UsageRecord{slurmRecord(c.id, consumer, m.stepTimes[c.step]+millisecond, c.cost)}})
	}
	c.of = m.holder(consumer)
	c.wasUnused = m.firstHolders[consumer] == nil
	m.charges = append(m.charges, c)
}

func (m *capModel) voidCharge(*student) {
	if len(m.charges) == 0 {
		return
	}
	c := m.charges[m.draw("charge", 0, len(m.charges)-1)]
	resource := map[string]string{"job": cluster, "slurm/hpc": hpc}[c.source]
	fsmtest.Must(m.Operator, billing.Void, &pb.VoidUsageRequest{Resource: resource, Source: c.source, Ids: []string{c.id}, Reason: "wrong"})
	c.voided = true
}

func (m *capModel) reportRunning(s *student) {
	quantity := 200 * m.draw("running", 0, 2)
	m.allow(&pb.AllowRequest{Members: []*pb.MemberRunning{{Project: lab, Principal: s.path, Quantity: uint64(quantity)}}})
	if m.capped && (s.member || quantity == 0) {
		s.running = quantity
	}
}

func (m *capModel) setCap(s *student) {
	amount := rapid.SampledFrom([]int{1200, 800, 2000, 0, noCap}).Draw(m.t, "cap")
	req := &pb.SetMemberCapRequest{Project: lab, Amount: cents(amount)}
	before := m.start
	if !m.capped {
		m.capped, m.standard, m.start, before = true, noCap, m.step(), -1
	}
	if m.draw("with a start", 0, 2) == 0 {
		m.start = m.draw("start", 0, m.step())
		req.StartUnixNanos = m.stepTimes[m.start]
	}
	if s.member && m.draw("an exception", 0, 2) == 2 {
		req.Member, s.exception = s.path, &amount
	} else {
		m.standard = amount
	}
	fsmtest.Must(m.Operator, billing.SetMemberCap, req)
	if m.start != before {
		m.recount()
	}
}

func (m *capModel) removeCap(s *student) {
	switch {
	case s.exception != nil:
		fsmtest.Must(m.Operator, billing.RemoveMemberCap, &pb.RemoveMemberCapRequest{Project: lab, Member: s.path})
		s.exception = nil
	case m.capped && m.draw("all", 0, 1) == 1:
		fsmtest.Must(m.Operator, billing.RemoveMemberCap, &pb.RemoveMemberCapRequest{Project: lab})
		m.capped = false
		for _, s := range m.students {
			s.exception, s.running = nil, 0
		}
	}
}

// changeStudent renames a student, changes her Unix name, or has her leave or join.
func (m *capModel) changeStudent(s *student) {
	switch change := m.draw("change", 0, 2); {
	case change == 0:
		name := fmt.Sprint("s", m.step())
		m.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: s.path, Name: name}}})
		s.path = "/user/physics/" + name
	case change == 1:
		name := rapid.SampledFrom([]string{"a", "b", "c", "d"}).Draw(m.t, "name")
		if _, err := fsmtest.Do(m.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: s.path, Name: name}); err == nil {
			s.unixName = name
			if m.firstHolders[name] == nil {
				m.firstHolders[name] = s
			}
		}
	case !s.member:
		fsmtest.Must(m.Operator, project.AddMember, &pb.AddMemberRequest{Project: lab, Principal: s.path})
		s.member = true
	case !s.manager:
		fsmtest.Must(m.Operator, project.RemoveMember, &pb.RemoveMemberRequest{Project: lab, Principal: s.path})
		s.member = false
		// Leaving cancels her waiting jobs, and no job runs between two steps.
		for _, j := range m.jobs {
			if j.of == s {
				j.unfinished = false
			}
		}
	}
}

// compare checks what people and the connector are told.
func (m *capModel) compare() {
	var shown, roster []string
	for _, s := range m.students {
		if !s.member {
			continue
		}
		limit, used, unfinished := m.capOf(s), m.used(s), m.unfinished(s)
		left, forConnector := noCap, "none"
		if limit != noCap {
			left, forConnector = max(limit-used-unfinished-s.running, 0), fmt.Sprint(max(limit-used-unfinished, 0))
		}
		if m.capped {
			shown = append(shown, strings.Join([]string{s.path, cents(limit), cents(used), cents(unfinished + s.running), cents(left)}, " "))
		}
		roster = append(roster, fmt.Sprint(s.path, " ", s.unixName, " ", forConnector, " ", s.running))
	}
	slices.Sort(shown)
	slices.Sort(roster)
	m.expectCaps(m.Operator, shown...)
	m.expectRoster(roster...)
}

func TestMemberCapsAgainstModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		m := &capModel{centre: newCourse(t), t: t, firstHolders: map[string]*student{}, students: []*student{
			{path: marie, unixName: "marie", member: true},
			{path: nils, unixName: "nils", member: true},
			{path: paul, unixName: "paul", member: true, manager: true},
		}}
		actions := []func(*student){
			m.submitJob, m.submitJob, m.submitJob, m.runJob, m.runJob, m.changeJob, m.changeJob, m.sendRecord, m.sendRecord,
			m.voidCharge, m.reportRunning, m.setCap, m.setCap, m.removeCap, m.changeStudent, m.changeStudent,
		}
		for range m.draw("steps", 30, 60) {
			// Records have whole milliseconds, and no step shares one with another.
			m.tick(second)
			m.stepTimes = append(m.stepTimes, m.Position().Time/millisecond*millisecond)
			m.Wait(second)
			// rapid favours small numbers, and all actions should be equally likely.
			action := actions[(m.draw("action", 0, len(actions)-1)+7*m.step())%len(actions)]
			action(m.students[m.draw("student", 0, 2)])
			m.compare()
		}
	})
}
