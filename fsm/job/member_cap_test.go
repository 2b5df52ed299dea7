package job_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	paul, marie, nils = "/user/physics/paul", "/user/physics/marie", "/user/physics/nils"
	// hpc is a Slurm cluster on which a unit costs a cent.
	hpc         = "/resource/hpc"
	millisecond = 1_000_000
)

// newCourse has a project that Paul manages, with the students Marie and Nils and plenty of money.
func newCourse(t fsmtest.T) *centre {
	c := newCentre(t).withLab("10000.00")
	c.Clause("/user", command.View)
	c.Principal(nils, "/role/people")
	fsmtest.Must(c.Operator, project.AddMember, &pb.AddMemberRequest{Project: lab, Principal: nils})
	fsmtest.Must(c.Operator, project.Change, &pb.ChangeProjectRequest{Path: lab, Manager: paul})
	fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: hpc})
	fsmtest.Must(c.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: hpc, Name: "basic", WithoutPrice: "fail", Revenue: []string{income},
		Metrics: []*pb.UsageMetric{{Name: "billing", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.01"}}}},
	}})
	fsmtest.Must(c.Operator, project.SetPayer, &pb.SetPayerRequest{Project: lab, Accounts: []string{grantA}, Resources: []string{"/resource"}})
	fsmtest.Must(c.Operator, billing.PinUnixNames, &pb.PinUnixNamesRequest{Resource: hpc, Principals: []string{paul, marie, nils}})
	return c
}

func slurmRecord(id, consumer string, end int64, units int) *pb.UsageRecord {
	return &pb.UsageRecord{
		Source: "slurm/hpc", Id: id, Project: lab, Resource: hpc, Plan: "basic", Instance: "main", Consumer: consumer,
		EndUnixNanos: end, Measures: []*pb.UsageMeasure{{Name: "billing", Quantity: fmt.Sprint(units)}},
	}
}

func (c *centre) allow(req *pb.AllowRequest) {
	c.t.Helper()
	req.Resource, req.Plan, req.Measure, req.Connector = hpc, "basic", "billing", "a"
	for _, result := range fsmtest.Must(c.Operator, billing.Allow, req).Results {
		if result.State != "counted" && result.State != "duplicate" {
			c.t.Fatalf("a record is %s: %s", result.State, result.Reason)
		}
	}
}

func (c *centre) setCap(member, amount string) {
	c.t.Helper()
	fsmtest.Must(c.Operator, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: lab, Member: member, Amount: amount})
}

// expectCaps compares lines of the form "MEMBER CAP USED RESERVED LEFT".
func (c *centre) expectCaps(reader *fsmtest.Client, want ...string) {
	c.t.Helper()
	var got []string
	for req := (&pb.MemberCapsRequest{Project: lab, Limit: 2}); ; {
		res, err := fsmtest.Ask(reader, billing.MemberCaps, req)
		if err != nil {
			c.t.Fatalf("list the caps: %v", err)
		}
		for _, m := range res.Members {
			got = append(got, strings.Join([]string{m.Member, m.Cap, m.Used, m.Reserved, m.Left}, " "))
		}
		if req.Cursor = res.Cursor; res.Cursor == "" {
			break
		}
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("the caps are %q, want %q", got, want)
	}
}

// expectRoster compares lines of the form "MEMBER UNIX-NAME CAP-LEFT RUNNING".
func (c *centre) expectRoster(want ...string) {
	c.t.Helper()
	res, err := fsmtest.Ask(c.Operator, billing.Roster, &pb.RosterRequest{Resource: hpc, Plan: "basic", Measure: "billing"})
	if err != nil {
		c.t.Fatalf("read the roster: %v", err)
	}
	var got []string
	for _, m := range res.Projects[0].Details {
		left := "none"
		if m.CapLeft != nil {
			left = fmt.Sprint(*m.CapLeft)
		}
		got = append(got, fmt.Sprint(m.Principal, " ", m.UnixName, " ", left, " ", m.Running))
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("the roster has %q, want %q", got, want)
	}
}

func TestASubmissionBeyondTheCapSaysWhy(t *testing.T) {
	t.Parallel()
	c := newCourse(t)
	c.setCap("", "10")
	c.submit(c.marie, labJob(1))
	c.runAll(1_800_000, 0)
	c.submit(c.marie, labJob(1))
	_, err := submit(c.marie, labJob(1), labJob(1))
	expectRefusal(t, err, fault.Insufficient,
		"the cap of /user/physics/marie in /project/lab is 10.00 USD, with 2.00 used and 4.00 reserved by unfinished jobs: the job needs 8.00, but only 4.00 is left")
	_, err = submit(c.marie, labJob(1, func(s *pb.JobSpec) { s.Array = "1-2" }))
	expectRefusal(t, err, fault.Insufficient, "the job needs 8.00")
	c.expectCaps(c.marie, marie+" 10.00 2.00 4.00 4.00")
	c.expectCaps(c.paul, marie+" 10.00 2.00 4.00 4.00", nils+" 10.00 0.00 0.00 10.00", paul+" unlimited 0.00 0.00 unlimited")
}

func TestRetriedTasksShareTheCap(t *testing.T) {
	t.Parallel()
	c := newCourse(t)
	c.setCap("", "12")
	array := c.submit(c.marie, labJob(1, func(s *pb.JobSpec) { s.Array = "1-3" }))
	c.runAll(900_000, 0)
	c.expectCaps(c.marie, marie+" 12.00 3.00 0.00 9.00")
	_, err := fsmtest.Do(c.marie, job.Retry, &pb.RetryJobsRequest{Ids: []string{array + ":1", array + ":2", array + ":3"}})
	expectRefusal(t, err, fault.Insufficient, "the job needs 4.00, but only 1.00 is left")
	c.expectCaps(c.marie, marie+" 12.00 3.00 0.00 9.00")
}

func TestAnotherRunWaitsForTheCap(t *testing.T) {
	t.Parallel()
	c := newCourse(t)
	c.setCap("", "5")
	id := c.submit(c.marie, labJob(1))
	run := c.one.run(id)
	c.Wait(30 * minute)
	fsmtest.Must(c.one.Client, job.Complete, &pb.CompleteJobRequest{Id: id, Token: run.Token, Milliseconds: 1_800_000, Exit: 75, Again: true})
	c.tick(hour)
	c.expectWhy(id, "cap")
	c.expectCaps(c.marie, marie+" 5.00 2.00 0.00 3.00")
	c.setCap(marie, "6")
	c.tick(hour)
	c.expectCaps(c.marie, marie+" 6.00 2.00 4.00 0.00")
	c.runAll(900_000, 0)
	c.expectCaps(c.marie, marie+" 6.00 3.00 0.00 3.00")
}

func TestCapsApplyFromTheirStart(t *testing.T) {
	t.Parallel()
	c := newCourse(t)
	fsmtest.Must(c.paul, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: lab, Amount: "1", StartUnixNanos: c.Position().Time + day})
	c.submit(c.marie, labJob(1))
	c.runAll(1_800_000, 0)
	c.expectRoster(marie+" marie none 0", nils+" nils none 0", paul+" paul none 0")
	c.tick(day)
	c.expectRoster(marie+" marie 100 0", nils+" nils 100 0", paul+" paul none 0")
}

func TestReleaseForgetsRunningSlurmJobs(t *testing.T) {
	t.Parallel()
	c := newCourse(t)
	c.setCap("", "5")
	c.allow(&pb.AllowRequest{Members: []*pb.MemberRunning{{Project: lab, Principal: marie, Quantity: 300}}})
	c.expectCaps(c.marie, marie+" 5.00 0.00 3.00 2.00")
	fsmtest.Must(c.Operator, billing.DropAllowances, &pb.DropAllowancesRequest{Resource: hpc})
	c.expectCaps(c.marie, marie+" 5.00 0.00 0.00 5.00")
}

func TestANamesakeInheritsNoCap(t *testing.T) {
	t.Parallel()
	c := newCourse(t)
	began := c.Position().Time
	c.setCap(nils, "5")
	c.tick(second)
	c.allow(&pb.AllowRequest{Records: []*pb.UsageRecord{slurmRecord("1", "nils", c.Position().Time/millisecond*millisecond, 300)}})
	c.Remove(nils)
	namesake := c.Principal(nils)
	fsmtest.Must(c.Operator, project.AddMember, &pb.AddMemberRequest{Project: lab, Principal: nils})
	fsmtest.Must(c.Operator, billing.PinUnixNames, &pb.PinUnixNamesRequest{Resource: hpc, Principals: []string{nils}})
	fsmtest.Must(c.paul, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: lab, Amount: "9", StartUnixNanos: began - hour})
	c.expectCaps(namesake, nils+" 9.00 0.00 0.00 9.00")
}

func TestCapsLeaveOutJobsOfANamedAccount(t *testing.T) {
	t.Parallel()
	c := newCourse(t)
	began := c.Position().Time
	c.setCap("", "1")
	paidBy := func(account string) *pb.JobSpec {
		s := labJob(1)
		s.Payer = account
		return s
	}
	_, err := submit(c.marie, paidBy(grantA))
	expectRefusal(t, err, fault.Denied, "Spend")
	id := c.submit(c.marie, paidBy(physics))
	c.expectCaps(c.marie, marie+" 1.00 0.00 0.00 1.00")
	run := c.one.run(id)
	c.Wait(30 * minute)
	fsmtest.Must(c.one.Client, job.Complete, &pb.CompleteJobRequest{Id: id, Token: run.Token, Milliseconds: 1_800_000, Exit: 75, Again: true})
	c.tick(hour)
	c.one.mustComplete(c.one.run(id), 0, 0)
	c.expectCaps(c.marie, marie+" 1.00 0.00 0.00 1.00")
	fsmtest.Must(c.paul, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: lab, Amount: "1", StartUnixNanos: began - hour})
	c.expectCaps(c.marie, marie+" 1.00 0.00 0.00 1.00")
}

func TestCapsFollowThePersonAcrossMovesAndUndoneImports(t *testing.T) {
	t.Parallel()
	const other = "/project/other"
	c := newCourse(t)
	c.project(other, paul)
	fsmtest.Must(c.Operator, project.SetPayer, &pb.SetPayerRequest{Project: other, Accounts: []string{grantB}, Resources: []string{"/resource"}})
	c.setCap("", "5")
	c.tick(second)
	now := c.Position().Time / millisecond * millisecond
	records := []*pb.UsageRecord{slurmRecord("1", "marie", now, 300), slurmRecord("2", "marie", now, 100)}
	fsmtest.Must(c.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: records, Label: &pb.ImportLabel{Name: "a"}})
	expect := func(usedToLeft string) {
		t.Helper()
		c.expectCaps(c.paul, marie+" 5.00 "+usedToLeft, nils+" 5.00 0.00 0.00 5.00", paul+" unlimited 0.00 0.00 unlimited")
	}
	expect("4.00 0.00 1.00")
	fsmtest.Must(c.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: marie, Name: "curie"})
	fsmtest.Must(c.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: nils, Name: "marie"})
	fsmtest.Must(c.Operator, billing.MoveSlurmJobs, &pb.MoveSlurmJobsRequest{Jobs: []string{"1"}, To: other})
	expect("1.00 0.00 4.00")
	fsmtest.Must(c.Operator, billing.MoveSlurmJobs, &pb.MoveSlurmJobsRequest{Jobs: []string{"1"}, To: lab})
	expect("4.00 0.00 1.00")
	fsmtest.Must(c.Operator, billing.UndoImport, &pb.UndoImportRequest{Resource: hpc, Name: "a", Reason: "a wrong file"})
	expect("3.00 0.00 2.00")
}

func TestBadCapsAreRefused(t *testing.T) {
	t.Parallel()
	c := newCourse(t)
	for says, req := range map[string]*pb.SetMemberCapRequest{
		"-1":              {Amount: "-1"},
		"0.001":           {Amount: "0.001"},
		"no funds in":     {Amount: "1", Asset: "SU"},
		"is not a member": {Amount: "1", Member: "/user/eve"},
		"no longer kept":  {Amount: "1", StartUnixNanos: day},
	} {
		req.Project = lab
		if _, err := fsmtest.Do(c.paul, billing.SetMemberCap, req); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v gives %v, want an error with %q", req, err, says)
		}
	}
	c.expectCaps(c.paul)
	c.setCap("", "5")
	_, err := fsmtest.Do(c.marie, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: lab, Member: marie, Amount: "unlimited"})
	expectRefusal(t, err, fault.Denied, "Admin")
	_, err = fsmtest.Do(c.marie, billing.RemoveMemberCap, &pb.RemoveMemberCapRequest{Project: lab})
	expectRefusal(t, err, fault.Denied, "Admin")
	_, err = fsmtest.Ask(c.marie, billing.MemberCaps, &pb.MemberCapsRequest{Project: lab, Member: nils})
	expectRefusal(t, err, fault.Denied, "caps of other members")
}

func TestABackdatedCapFindsJobsAmongManySlurmJobs(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	t.Parallel()
	c := newCourse(t)
	began := c.Position().Time
	var id string
	for day := range 6 {
		id = c.submit(c.marie, labJob(1))
		run := c.one.run(id)
		c.Wait(30 * minute)
		c.one.mustComplete(run, 1_800_000, 0)
		req := &pb.AllowRequest{}
		for i := range 900 {
			req.Records = append(req.Records, slurmRecord(fmt.Sprint(1000*day+i), "nils", c.Position().Time, 1))
		}
		c.allow(req)
		c.tick(24 * hour)
	}
	fsmtest.Must(c.Operator, job.Refund, &pb.RefundJobRequest{Id: id, Amount: "0.50", Reason: "outage"})
	fsmtest.Must(c.paul, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: lab, Amount: "100", StartUnixNanos: began - 24*hour})
	c.expectCaps(c.paul, marie+" 100.00 11.50 0.00 88.50", nils+" 100.00 54.00 0.00 46.00", paul+" unlimited 0.00 0.00 unlimited")
}
