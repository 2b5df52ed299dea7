package job_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	unrelated = "/project/other"
	// namesake begins like the institute's path, and is no subproject of it.
	namesake = institute + "2"
)

// startRunFor is startLeaversRun for a job of any project, of which the leaver stays a member.
func startRunFor(t *testing.T, of, array string) *leaversRun {
	d := newDeparture(t, false)
	if of != "" && of != institute {
		fsmtest.Must(d.Operator, project.Create, &pb.CreateProjectRequest{Path: of, Manager: colleague, Members: []string{leaver}})
	}
	spec := instituteJob(free, array)
	spec.Project = of
	return startLeaversRun(t, d, spec)
}

func (r *leaversRun) cancelRun() {
	fsmtest.Must(r.Operator, job.Cancel, &pb.CancelJobsRequest{Ids: []string{r.run.Id}})
}

// upload sends a file's content, and reports its version to the job, as a worker does before it puts the file.
func (r *leaversRun) upload(name, content string) (put *pb.FileStep, err error) {
	upload := &pb.NewUpload{Path: r.output + "/" + name, Size: uint64(len(content)), Sha256: fmt.Sprintf("%x", sha256.Sum256([]byte(content)))}
	begun, err := fsmtest.Do(r.worker, drive.Begin, &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{upload}})
	if err != nil {
		return nil, err
	}
	version := begun.Uploads[0].Id
	fsmtest.Must(r.Cluster, drive.Arrived, &statev1.UploadsArrivedRequest{Uploads: []*statev1.ArrivedUpload{{Upload: version}}})
	id, _ := command.ParseID(version)
	put = &pb.FileStep{Step: &pb.FileStep_Put{Put: &pb.PutFile{Upload: version}}}
	return put, r.one.store(r.run, "", &pb.VersionRange{Index: id.Index, First: id.Counter, Last: id.Counter})
}

func (r *leaversRun) mustUpload(name, content string) (put *pb.FileStep) {
	r.t.Helper()
	put, err := r.upload(name, content)
	if err != nil {
		r.t.Fatalf("uploading %s: %v", name, err)
	}
	return put
}

func (r *leaversRun) storeResult(name, content string) error {
	put, err := r.upload(name, content)
	if err != nil {
		return err
	}
	return doStep(r.worker, put)
}

// expectProtected checks a refusal's details, which the worker reads. An empty cause expects success.
func (r *leaversRun) expectProtected(what string, err error, name, cause string) {
	r.t.Helper()
	if cause == "" && err == nil {
		return
	}
	refusal, ok := errors.AsType[*fault.Fault](err)
	if !ok || refusal.Kind != fault.Exists || refusal.Details["own_files_only"] != cause || refusal.Details["path"] != r.output+"/"+name {
		r.t.Fatalf("%s: storing %s got %v, want a refusal with the cause %q, or none if that is empty", what, name, err, cause)
	}
}

func TestWhichRunsReplaceTheFilesOfOthers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		project            string
		hasLeft, cancelled bool
		cause              string
	}{
		{institute, true, false, ""},
		{institute + "/sub", true, false, ""},
		{institute, true, true, "cancelled"},
		{institute + "/sub", true, true, "cancelled"},
		{unrelated, true, false, "other_project"},
		{unrelated, true, true, "other_project"},
		{namesake, true, false, "other_project"},
		{"", true, false, "other_project"},
		{institute, false, true, ""},
		{unrelated, false, true, ""},
	} {
		what := fmt.Sprintf("%+v", c)
		r := startRunFor(t, c.project, "")
		if c.hasLeft {
			r.remove(r.people[director])
		}
		if c.cancelled {
			r.cancelRun()
		}
		_, err := r.upload("answer", "42")
		r.expectProtected(what, err, "answer", c.cause)
		r.expectProtected(what+", a new file", r.storeResult("new", "1"), "new", "")
		r.expectProtected(what+", its own file", r.storeResult("new", "2"), "new", "")
	}
}

func TestARevokedSubmittersRunOnlyAddsFiles(t *testing.T) {
	t.Parallel()
	for _, hasLeft := range []bool{false, true} {
		r := startRunFor(t, institute, "")
		if hasLeft {
			r.remove(r.people[director])
		}
		fsmtest.Must(r.Operator, identity.Revoke, &pb.RevokeRequest{Principal: leaver})
		r.tick(2 * second)

		_, err := r.upload("answer", "42")
		r.expectProtected("the file of another", err, "answer", "revoked")
		r.expectProtected("a new file", r.storeResult("new", "1"), "new", "")
		r.expectProtected("its own file", r.storeResult("new", "2"), "new", "")

		remove := &pb.FileStep{Step: &pb.FileStep_Remove{Remove: r.output + "/answer"}}
		expectRefusal(t, doStep(r.worker, remove), fault.Denied, "can only store")
		expectRefusal(t, refusalOf(fsmtest.Ask(r.worker, drive.List, &pb.ListFilesRequest{Path: r.output})), fault.Denied, "can only store")
		if _, err := fsmtest.Ask(r.worker, drive.Stat, &pb.StatFileRequest{Path: r.input}); fault.KindOf(err) != fault.NotFound {
			t.Errorf("reading the input got %v, want it not to be found", err)
		}
		if got := r.one.mustComplete(r.run, 1000, 0); got != "ended succeeded" {
			t.Errorf("the job is %q, want it to succeed", got)
		}
	}
}

func TestAnUploadIsCheckedAgainWhenItBecomesAFile(t *testing.T) {
	t.Parallel()
	r := startRunFor(t, institute, "")
	r.remove(r.people[director])
	answer, late, renamed := r.mustUpload("answer", "42"), r.mustUpload("late", "42"), r.mustUpload("free", "42")
	r.cancelRun()
	r.expectProtected("after the cancellation", doStep(r.worker, answer), "answer", "cancelled")

	if _, err := storeFile(r.centre, r.people[director], resultsFolder+"/late", "hers"); err != nil {
		t.Fatal(err)
	}
	r.expectProtected("after the manager took the name", doStep(r.worker, late), "late", "cancelled")

	renamed.GetPut().Path = r.output + "/answer"
	r.expectProtected("under another name", doStep(r.worker, renamed), "answer", "cancelled")
}

func TestAJobOwnsTheFilesOfAllItsRuns(t *testing.T) {
	t.Parallel()
	r := startRunFor(t, unrelated, "")
	for _, name := range []string{"checkpoint", "corrected"} {
		r.expectProtected("the first run", r.storeResult(name, "1"), name, "")
	}
	r.one.mustComplete(r.run, 1000, 1)
	if _, err := storeFile(r.centre, r.people[director], resultsFolder+"/corrected", "hers"); err != nil {
		t.Fatal(err)
	}
	r.tick(hour)
	r.one = r.join(r.two.Client, 8)
	r.run = takeWithFiles(r.centre)
	r.worker, r.output = r.one.Client, r.run.Results.Share
	r.remove(r.people[director])
	r.expectProtected("on another worker", r.storeResult("checkpoint", "2"), "checkpoint", "")
	r.expectProtected("after the manager's change", r.storeResult("corrected", "2"), "corrected", "other_project")

	fsmtest.Must(r.Operator, project.AddMember, &pb.AddMemberRequest{Project: institute, Principal: leaver})
	r.expectProtected("after her return", r.storeResult("corrected", "2"), "corrected", "")
}

func TestAJobDoesNotOwnWhatItsWorkerStoredForAnother(t *testing.T) {
	t.Parallel()
	r := startRunFor(t, unrelated, "")
	spec := instituteJob(free, "")
	spec.Output = resultsFolder
	r.submit(r.people[director], spec)
	managers := *r
	managers.run = takeWithFiles(r.centre)
	managers.output = managers.run.Results.Share
	managers.expectProtected("the manager's job", managers.storeResult("table", "hers"), "table", "")
	r.remove(r.people[director])
	r.expectProtected("the same worker", r.storeResult("table", "42"), "table", "other_project")
}

func TestAJobDoesNotOwnAnOlderFileThatItsWorkerReports(t *testing.T) {
	t.Parallel()
	r := startRunFor(t, unrelated, "")
	answer, _ := fsmtest.Ask(r.Operator, drive.Stat, &pb.StatFileRequest{Path: resultsFolder + "/answer"})
	id, _ := command.ParseID(answer.Version)
	if err := r.one.store(r.run, "", &pb.VersionRange{Index: id.Index, Last: math.MaxUint32}); err != nil {
		t.Fatal(err)
	}
	r.remove(r.people[director])
	r.expectProtected("after a wrong report", r.storeResult("answer", "42"), "answer", "other_project")
}

func TestATaskReplacesFilesByItsArraysProject(t *testing.T) {
	t.Parallel()
	for of, cause := range map[string]string{institute: "", unrelated: "other_project"} {
		r := startRunFor(t, of, "7")
		if _, err := storeFile(r.centre, r.people[director], resultsFolder+"/7/answer", "hers"); err != nil {
			t.Fatal(err)
		}
		r.remove(r.people[director])
		r.expectProtected(of, r.storeResult("7/answer", "42"), "7/answer", cause)
		r.expectProtected(of+", a new file", r.storeResult("7/new", "1"), "7/new", "")
		r.expectProtected(of+", its own file", r.storeResult("7/new", "2"), "7/new", "")
	}
}

func TestAnUpgradeProtectsFilesFromARunThatHasBegun(t *testing.T) {
	t.Parallel()
	d := &departure{centre: newCentreAt(t, 8)}
	d.Clause("/", command.View)
	d.people = map[string]*fsmtest.Client{leaver: d.Principal(leaver, "/role/people")}
	fsmtest.Must(d.Operator, project.Create, &pb.CreateProjectRequest{Path: institute, Manager: "/user/eve", Members: []string{leaver}})
	r := startLeaversRun(t, d, &pb.JobSpec{Queue: free, Command: []string{"true"}})
	for _, name := range []string{"early", "late"} {
		if _, err := storeFile(r.centre, r.Operator, resultsFolder+"/"+name, "old"); err != nil {
			t.Fatal(err)
		}
	}
	r.remove(r.Operator)
	r.expectProtected("at format 8", r.storeResult("early", "1"), "early", "")
	late := r.mustUpload("late", "1")
	r.Upgrade()
	r.expectProtected("an upload of format 8", doStep(r.worker, late), "late", "other_project")
	r.expectProtected("its own file of format 8", r.storeResult("early", "2"), "early", "")
}

func TestAnUnchangedCopyReplacesNothing(t *testing.T) {
	t.Parallel()
	r := startRunFor(t, unrelated, "")
	r.remove(r.people[director])
	if _, err := storeFile(r.centre, r.people[director], resultsFolder+"/secret", "hers"); err != nil {
		t.Fatal(err)
	}

	if version, err := r.store("answer", "old"); err != nil || version != "" {
		t.Errorf("an unchanged copy: got version %q (%v), want it skipped", version, err)
	}
	_, err := r.store("answer", "new")
	r.expectProtected("a changed copy", err, "answer", "other_project")
	_, err = r.store("secret", "hers")
	r.expectProtected("a correct guess at a newer file", err, "secret", "other_project")
}
