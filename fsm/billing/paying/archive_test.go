package paying

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/notify"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/project"
	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func try[Req, Res proto.Message](by *fsmtest.Client, of command.Command[Req, Res], req Req) error {
	_, err := fsmtest.Do(by, of, req)
	return err
}

func (c *course) setArchived(path string, archived bool) {
	fsmtest.Must(c.Operator, project.Change, &pb.ChangeProjectRequest{Path: path, Archived: &archived})
}

func grantTo(path, renew string, end hours) *pb.GrantAllocationRequest {
	return &pb.GrantAllocationRequest{Project: path, Source: accountPath(poolIn("USD")), Amount: "500", Renew: renew, EndUnixNanos: end.nanos()}
}

func uploadTo(path string) *pb.BeginUploadsRequest {
	return &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{{Path: path, Size: 1, Sha256: strings.Repeat("a", 64)}}}
}

func TestArchivedProjectStartsNothing(t *testing.T) {
	c := newCourse(t)
	guest := c.Principal("/user/guest")
	c.Principal("/user/new")
	data := drivePath(team, "1")
	invite := &pb.AddMembersRequest{Project: team, Members: []*pb.NewMember{{Address: "guest@example.org"}}}
	fsmtest.Must(c.Operator, project.AddMembers, invite)
	invitation := ask(c.centre, project.OwnInvitation, &pb.InvitationLinkRequest{Project: team, Address: "guest@example.org"})
	id := fsmtest.Must(c.Operator, billing.GrantAllocation, grantTo(team, "", april)).Allocation.Id
	portsOf := func(n uint64) []*pb.ClaimItem { return []*pb.ClaimItem{{Resource: ports, Amount: n}} }
	fsmtest.Must(c.Operator, claim.Place, &pb.PlaceClaimsRequest{Ids: []string{"old"}, Project: team, Items: portsOf(2)})
	more := &pb.ChangeAllocationRequest{Allocation: id, Add: "1"}
	askedFor, _ := anypb.New(more)
	foreignJob := &pb.JobSpec{Queue: queue, Project: solo, Command: []string{"true"}, TimeLimitSeconds: 60, Output: data}
	fsmtest.Must(c.Operator, billing.GrantAllocation, grantTo(solo, "", april))

	startAll := func() map[string]error {
		return map[string]error{
			"subproject":   try(c.ada, project.Create, &pb.CreateProjectRequest{Path: team + "/sub", Manager: manager}),
			"member":       try(c.ada, project.AddMember, &pb.AddMemberRequest{Project: team, Principal: "/user/new"}),
			"acceptance":   try(guest, project.RecordAcceptance, invitation),
			"invitation":   try(c.ada, project.AddMembers, invite),
			"request":      try(c.ada, request.Make, &pb.MakeRequestRequest{Command: askedFor, Reason: "more"}),
			"increase":     try(c.Operator, billing.ChangeAllocation, more),
			"extension":    try(c.Operator, billing.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: id, EndUnixNanos: may.nanos()}),
			"renewal":      try(c.Operator, billing.RenewAllocation, &pb.RenewAllocationRequest{Allocation: id}),
			"allocation":   try(c.Operator, billing.GrantAllocation, grantTo(team, "", may)),
			"free claim":   try(c.Operator, claim.Place, &pb.PlaceClaimsRequest{Ids: []string{"new"}, Project: team, Items: portsOf(1)}),
			"larger claim": try(c.Operator, claim.Change, &pb.ChangeClaimRequest{Id: "old", Items: portsOf(3)}),
			"drive":        try(c.ada, drive.Create, &pb.CreateDriveRequest{Path: drivePath(team, "3")}),
			"larger drive": try(c.Operator, drive.Change, &pb.ChangeDriveRequest{Path: data, Settings: &pb.DriveSettings{SizeBytes: new(uint64(2 * gibibyte))}}),
			"upload":       try(c.Operator, drive.Begin, uploadTo(data+"/file")),
			"folder":       try(c.Operator, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Mkdir{Mkdir: data + "/folder"}}}}),
			"foreign job":  try(c.Operator, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{foreignJob}}),
		}
	}
	c.setArchived(lab, true)
	for name, err := range startAll() {
		refusal, _ := errors.AsType[*fault.Fault](err)
		if refusal == nil || refusal.Details["reason"] != "archived" {
			t.Errorf("%s: got %v, want the reason archived", name, err)
		}
	}
	fsmtest.Must(c.Operator, claim.Change, &pb.ChangeClaimRequest{Id: "old", Items: portsOf(1)})
	fsmtest.Must(c.Operator, drive.Remove, &pb.RemoveDriveRequest{Path: drivePath(team, "2")})
	c.setArchived(lab, false)
	for name, err := range startAll() {
		if err != nil {
			t.Errorf("%s after unarchiving: %v", name, err)
		}
	}
}

func TestArchivedProjectFinishesAndPaysForItsWork(t *testing.T) {
	c := newCourse(t)
	spec := &pb.JobSpec{Queue: queue, Project: team, Command: []string{"true"}, TimeLimitSeconds: 3600, Output: drivePath(team, "1")}
	fsmtest.Must(c.Operator, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec, spec}})
	take := &pb.TakeJobsRequest{Worker: c.workerNumber, Free: &pb.JobSize{CoreThousandths: 1000}, Max: 1}
	taken := proto.CloneOf(fsmtest.Must(c.worker, job.Take, take))
	c.View(func(v *command.ReadView) { job.Fill(v, taken) })
	run := taken.Jobs[0]

	c.setArchived(lab, true)
	fsmtest.Must(c.worker, drive.Begin, uploadTo(run.Results.Share+"/result"))
	fsmtest.Must(c.worker, job.Complete, &pb.CompleteJobRequest{Id: run.Id, Token: run.Token})
	if started := fsmtest.Must(c.worker, job.Take, take).Jobs; len(started) != 0 {
		t.Errorf("a worker took %v", started)
	}
	before := c.parse(c.available())
	late := c.record(student, "10")
	late.Resource = slurm
	round := allowRequest()
	round.Records, round.Sizes = []*pb.UsageRecord{late}, []*pb.AllowanceSize{{Project: lab, Want: 20}}
	allowed := fsmtest.Must(c.Operator, billing.Allow, round).Allowances[0]
	if paid := before - c.parse(c.available()); paid != 1003 || allowed.Funds != 0 {
		t.Errorf("Slurm took %s and got %v, want 10.03 and no funds", paid, allowed)
	}
	for _, p := range ask(c.centre, billing.Roster, &pb.RosterRequest{Resource: slurm, Plan: "basic", Measure: "amount"}).Projects {
		want := p.Path != solo
		if p.Archived != want || (p.Barred != "") != want || (len(p.Members) == 0) != want {
			t.Errorf("the roster has %v, want barred and without members: %t", p, want)
		}
	}

	c.setArchived(lab, false)
	if started := fsmtest.Must(c.worker, job.Take, take).Jobs; len(started) != 1 {
		t.Errorf("after unarchiving, a worker took %v, want the waiting job", started)
	}
}

func TestRenewalsWaitWhileArchived(t *testing.T) {
	june := may.nextMonth()
	for name, test := range map[string]struct {
		reopened hours
		wantEnds []int64
	}{
		"same period":    {firstDay + day, []int64{april.nanos()}},
		"next period":    {april, []int64{april.nanos(), may.nanos()}},
		"a period later": {may + 5*day, []int64{april.nanos(), june.nanos()}},
		"after the last": {june, []int64{april.nanos()}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCourse(t)
			ends := func() (all []int64) {
				for _, a := range ask(c.centre, billing.Allocations, &pb.ListAllocationsRequest{Project: team}).Allocations {
					all = append(all, a.EndUnixNanos)
					if a.Granted != "500.00" {
						t.Errorf("allocation %s got %s, want 500.00", a.Id, a.Granted)
					}
				}
				return all
			}
			fsmtest.Must(c.Operator, billing.GrantAllocation, grantTo(team, "month", june))
			c.setArchived(lab, true)
			c.goTo(test.reopened)
			if got := ends(); len(got) != 1 {
				t.Errorf("the archived project has %d periods, want 1", len(got))
			}
			c.setArchived(lab, false)
			if got := ends(); !slices.Equal(got, test.wantEnds) {
				t.Errorf("the periods end at %v, want %v", got, test.wantEnds)
			}
		})
	}
}

func TestArchivedProjectCannotExtendOnePeriod(t *testing.T) {
	c := newCourse(t)
	june := may.nextMonth()
	id := fsmtest.Must(c.Operator, billing.GrantAllocation, grantTo(team, "month", june.nextMonth())).Allocation.Id
	setEnd := func(end hours, renew string) error {
		return try(c.Operator, billing.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: id, EndUnixNanos: end.nanos(), Renew: renew})
	}
	c.setArchived(lab, true)
	if err := setEnd(june, ""); err != nil {
		t.Errorf("ending the renewals earlier: %v", err)
	}
	if err := setEnd(may, "none"); !errors.Is(err, fault.Conflict) {
		t.Errorf("a longer period without renewals: got %v, want a conflict", err)
	}
	c.goTo(april + day)
	if err := setEnd(may, ""); !errors.Is(err, fault.Conflict) {
		t.Errorf("reviving the period that has ended: got %v, want a conflict", err)
	}
}

func TestReminderWaitsWhileArchived(t *testing.T) {
	c := newCourse(t)
	notifytest.Record(c.Machine)
	reminded := func() bool {
		return slices.ContainsFunc(notifytest.Events(c.Machine), func(e notify.Event) bool { return e.Type == notify.AllocationEnding })
	}
	fsmtest.Must(c.Operator, billing.GrantAllocation, grantTo(solo, "", april))
	c.setArchived(solo, true)
	c.goTo(april - day)
	if reminded() {
		t.Error("an archived project was reminded to renew")
	}
	c.setArchived(solo, false)
	if !reminded() {
		t.Error("no reminder after unarchiving")
	}
}

// stateWithoutLogs returns all stored records, except the audit log, the log position and the stored answers.
func (c *course) stateWithoutLogs() map[string]string {
	state := make(map[string]string)
	c.View(func(v *command.ReadView) {
		for key, value := range v.Dump() {
			table, _, _ := strings.Cut(string(key), "\x00")
			// The counts of activity and the index of the feed also record that somebody has written.
			isLog := strings.Contains(table, "audit") || table == "user_limit/activity" || strings.HasPrefix(table, "feed/")
			if !isLog && !strings.HasPrefix(table, "machine/") {
				state[string(key)] = string(value)
			}
		}
	})
	return state
}

// The model has, for each archived project, the highest rank of those who archived it.
func TestArchivingAndUndoingChangesNothing(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := newCourse(t)
		byRank := []*fsmtest.Client{c.student, c.Principal("/user/lead"), c.ada, c.Principal("/user/office", "/role/cloudadmin")}
		lowestRank := map[string]int{team: 1, lab: 2, solo: 2}
		fsmtest.Must(c.Operator, project.Change, &pb.ChangeProjectRequest{Path: team, Manager: "/user/lead"})
		for range 2 {
			renew := []string{"", "month"}[random.IntN(2)]
			fsmtest.Must(c.Operator, billing.GrantAllocation, grantTo(projectPaths[random.IntN(3)], renew, may))
		}
		c.wantReason("", func() error { return waysToPrepay[random.IntN(len(waysToPrepay))].buy(c) })
		if random.IntN(2) == 0 {
			c.freeze("usd-a")
		}
		c.goTo(firstDay + hours(random.IntN(50))*day)
		before := c.stateWithoutLogs()

		model := make(map[string]int)
		for step := range 40 {
			path, rank, archive := projectPaths[random.IntN(3)], random.IntN(len(byRank)), random.IntN(2) == 0
			mayUndo := rank >= model[path] && (path != team || model[lab] == 0)
			want := rank >= lowestRank[path] && (archive || mayUndo)
			err := try(byRank[rank], project.Change, &pb.ChangeProjectRequest{Path: path, Archived: &archive})
			switch {
			case (err == nil) != want:
				t.Fatalf("seed %d, step %d: rank %d sets %s to %t in %v: got %v, want success %t", seed, step, rank, path, archive, model, err, want)
			case want && archive:
				model[path] = max(model[path], rank)
			case want:
				delete(model, path)
			}
			for _, p := range ask(c.centre, claim.ExportProjects, &pb.ExportProjectsRequest{}).Projects {
				if p.Archived != (model[p.Path] > 0 || p.Path == team && model[lab] > 0) {
					t.Fatalf("seed %d, step %d: got %v, and the model has %v", seed, step, p, model)
				}
			}
		}
		for _, path := range projectPaths {
			c.setArchived(path, false)
		}
		if diff := cmp.Diff(before, c.stateWithoutLogs()); diff != "" {
			t.Fatalf("seed %d: the state changed (-before +after):\n%s", seed, diff)
		}
	}
}

func TestRemovingAnArchivedProject(t *testing.T) {
	c := newCourse(t)
	c.setArchived(solo, true)
	if err := try(c.ada, project.Remove, &pb.RemoveProjectRequest{Path: solo}); !errors.Is(err, fault.Denied) {
		t.Errorf("the manager removes what the office has archived: got %v, want denied", err)
	}
	fsmtest.Must(c.Operator, project.Remove, &pb.RemoveProjectRequest{Path: solo})
	fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: solo, Manager: manager})
	if p := ask(c.centre, project.Describe, &pb.DescribeProjectRequest{Path: solo}); p.ArchivedUnixNanos != 0 {
		t.Errorf("a new project with the same path is archived: %v", p)
	}
}
