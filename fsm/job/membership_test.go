package job_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/project"
	"acquired/fsm/request"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func askFor(by *fsmtest.Client, wanted proto.Message) (id string) {
	packed, _ := anypb.New(wanted)
	return fsmtest.Must(by, request.Make, &pb.MakeRequestRequest{Command: packed, Reason: "for the thesis"}).Id
}

func (c *centre) requestState(id string) string {
	shown, _ := fsmtest.Ask(c.Operator, request.Describe, &pb.DescribeRequestRequest{Id: id})
	return shown.GetState()
}

func instituteJob(queue, array string) *pb.JobSpec {
	return &pb.JobSpec{Queue: queue, Project: institute, Command: []string{"true"}, Array: array}
}

func TestRunningJobsOfAFormerMemberFinishOnce(t *testing.T) {
	t.Parallel()
	d := newDeparture(t, false)
	failing := d.one.run(d.submit(d.people[leaver], instituteJob(short, "")))
	array := d.submit(d.people[leaver], instituteJob(short, "1-200"))
	task := d.one.take(1)[0]
	d.remove(d.people[director])
	d.silence(15*minute, d.one.beat(failing.Token, task.Token))
	if got := d.one.mustComplete(task, 15*60_000, 0); got != "ended succeeded" {
		t.Errorf("the running task is %q, want it to succeed", got)
	}
	d.one.mustComplete(failing, 15*60_000, 1)
	d.tick(hour)
	d.expect(array, "ended cancelled membership")
	d.expect(failing.Id, "ended cancelled membership")
	d.expectMoney(physics+"/allocation-1", "9998.00 available, 0.00 held")

	retry := &pb.RetryJobsRequest{Ids: []string{failing.Id}}
	_, err := fsmtest.Do(d.people[leaver], job.Retry, retry)
	expectRefusal(t, err, fault.Denied, "not a member")
	fsmtest.Must(d.Operator, project.AddMember, &pb.AddMemberRequest{Project: institute, Principal: leaver})
	fsmtest.Must(d.people[leaver], job.Retry, retry)
	d.one.run(failing.Id)
	d.check()
}

func TestDemotionCancelsOnlyJobsOnTheLeadersAccount(t *testing.T) {
	t.Parallel()
	d := newDeparture(t, false)
	d.Principal(leaver, "/role/physics")
	d.Clause(physics, command.Spend, "/role/in/inst/+manager")
	asLeader, asMember := d.submit(d.people[leaver], spec(short)), d.submit(d.people[leaver], instituteJob(short, ""))
	fsmtest.Must(d.Operator, identity.Disable, &pb.DisableRequest{Principal: leaver}) // which only makes jobs wait
	waysToEnd["demotion"](d)
	d.tick(second)
	d.expect(asLeader, "ended cancelled membership")
	d.expect(asMember, "ready")
}

func TestAMemberWithMuchPendingWorkCanBeRemoved(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("submits thousands of jobs")
	}
	d := newDeparture(t, false)
	oldest := d.submit(d.people[leaver], instituteJob(free, ""))
	for range 8 {
		fsmtest.Must(d.people[leaver], job.Submit, &pb.SubmitJobsRequest{Jobs: slices.Repeat([]*pb.JobSpec{instituteJob(free, "")}, job.MaxSubmitted)})
	}
	for i := range request.MaxOpen {
		for _, below := range []string{"", "/below"} {
			fsmtest.Must(d.people[leaver], project.Create, &pb.CreateProjectRequest{Path: institute + "/" + strconv.Itoa(i) + below, Manager: leaver})
		}
		askFor(d.people[leaver], &pb.ChangeProjectRequest{Path: institute, Description: new(strings.Repeat("x", project.MaxDescription))})
	}
	if effects := d.remove(d.people[director]); !effects.MoreJobs || len(effects.LeftSubprojects) != 2*request.MaxOpen {
		t.Errorf("got the effects %v, want more jobs than were counted, and all subprojects", effects)
	}
	for range 20 {
		// It is unavailable while memberships expire.
		res, _ := fsmtest.Do(d.one.Client, job.Take, &pb.TakeJobsRequest{Worker: d.one.number, Free: &pb.JobSize{CoreThousandths: 8000}})
		if len(res.GetJobs()) > 0 {
			t.Fatalf("job %s starts before it is cancelled", res.Jobs[0].Id)
		}
	}
	d.View(func(v *command.ReadView) {
		if kept := project.ProjectsOf(v, leaver); len(kept) > 0 {
			t.Errorf("she stays in %v", kept)
		}
	})
	d.expect(oldest, "ended cancelled membership")
	d.check()
}

func TestJobsOfAMemberWhoLeftBeforeTheUpgradeWait(t *testing.T) {
	t.Parallel()
	c := newCentreAt(t, 5)
	const tomas = "/user/biology/tomas"
	fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: institute, Manager: "/user/eve", Members: []string{tomas}})
	before, after := c.submit(c.tomas, instituteJob(free, "")), c.submit(c.tomas, instituteJob(free, ""))
	fsmtest.Must(c.Operator, project.RemoveMember, &pb.RemoveMemberRequest{Project: institute, Principal: tomas})
	c.one.run(before)
	fsmtest.Must(c.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: system.Format})
	if taken := c.one.take(1); len(taken) > 0 {
		t.Errorf("job %s starts", taken[0].Id)
	}
	c.expectWhy(after, "membership")
}

func TestARequestToStepDownIsApprovedAndNotRevoked(t *testing.T) {
	t.Parallel()
	d := newDeparture(t, false)
	subproject := askFor(d.people[leaver], &pb.CreateProjectRequest{Path: institute + "/new", Manager: leaver})
	stepDown := askFor(d.people[leaver], &pb.ChangeMemberRequest{Project: institute, Principal: leaver, Deputy: new(false)})
	fsmtest.Must(d.people[director], request.Approve, &pb.ApproveRequestRequest{Id: stepDown})
	if got := d.requestState(stepDown) + " " + d.requestState(subproject); got != "approved revoked" {
		t.Errorf("the requests are %s, want approved revoked", got)
	}
	d.tick(100 * day)
}

func TestADeputySeesTheOpenRequestsOfHerProject(t *testing.T) {
	t.Parallel()
	d := newDeparture(t, false)
	fsmtest.Must(d.Operator, project.Create, &pb.CreateProjectRequest{Path: institute + "2", Manager: director, Members: []string{leaver}})
	askFor(d.people[director], d.grantTo(institute+"2"))
	id := askFor(d.people[director], d.grantTo(institute))
	deputy := d.people[leaver]
	listed, _ := fsmtest.Ask(deputy, request.Requests, &pb.RequestsRequest{})
	if all := listed.GetRequests(); len(all) != 1 || all[0].Id != id || !all[0].ReadOnly {
		t.Errorf("she lists %v, want only request %s, read-only", all, id)
	}
	if _, err := fsmtest.Ask(deputy, request.Describe, &pb.DescribeRequestRequest{Id: id}); err != nil {
		t.Error(err)
	}
	if _, err := fsmtest.Do(deputy, request.Deny, &pb.DenyRequestRequest{Id: id}); err == nil {
		t.Error("she can deny it")
	}
	waysToEnd["demotion"](d)
	_, err := fsmtest.Ask(deputy, request.Describe, &pb.DescribeRequestRequest{Id: id})
	expectRefusal(t, err, fault.NotFound, "no request")
}

func TestAMemberWhoPromotedHerselfLosesOnlyTheLead(t *testing.T) {
	t.Parallel()
	const sub = institute + "/a"
	for way, end := range waysToEnd {
		for _, asManager := range []bool{false, true} {
			d := newDeparture(t, way == "directory")
			fsmtest.Must(d.Operator, project.Create, &pb.CreateProjectRequest{Path: sub, Manager: director, Members: []string{leaver}})
			fsmtest.Must(d.people[leaver], project.ChangeMember, &pb.ChangeMemberRequest{Project: sub, Principal: leaver, Deputy: new(true)})
			if asManager {
				fsmtest.Must(d.people[leaver], project.Change, &pb.ChangeProjectRequest{Path: sub, Manager: leaver})
			}
			end(d)
			d.tick(2 * second)
			if got := d.state(); got[sub+" "+leaver] != "member" || got[sub] != director {
				t.Errorf("%s, as manager %t: got %v, want her an ordinary member of %s", way, asManager, got, sub)
			}
		}
	}
}

func TestRemovalLeavesTheJobsOfAnUnrelatedProject(t *testing.T) {
	t.Parallel()
	d := newDeparture(t, false)
	d.Principal(leaver, "/role/physics")
	unrelated := spec(short)
	unrelated.Project = institute + "2"
	fsmtest.Must(d.Operator, project.Create, &pb.CreateProjectRequest{Path: unrelated.Project, Manager: leaver})
	kept, lost := d.submit(d.people[leaver], unrelated), d.submit(d.people[leaver], instituteJob(short, ""))
	d.Clause(physics, command.Spend, "/role/nobody")
	d.remove(d.people[director])
	d.tick(second)
	d.expect(kept, "ready")
	d.expect(lost, "ended cancelled membership")
}
