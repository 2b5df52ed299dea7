package job_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/bucket"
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
	resultsDrive  = "/drive/inst/data"
	resultsFolder = resultsDrive + "/out"
)

// leaversRun is a run of the leaver, whose output folder already has the file "answer".
type leaversRun struct {
	*departure
	run           *pb.TakenJob
	worker        *fsmtest.Client
	input, output string
}

func createResultsDrive(c *centre) {
	fsmtest.Must(c.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{
		Store: &pb.StoreSettings{Name: "local", Folder: true, Tiers: []*pb.StorageTier{{Name: "hot"}}}, Features: &pb.StoreFeatures{}, Owner: "test",
	})
	fsmtest.Must(c.Operator, drive.Create, &pb.CreateDriveRequest{Path: resultsDrive})
	fsmtest.Must(c.Operator, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Mkdir{Mkdir: resultsFolder}}}})
}

func startLeaversRun(t *testing.T, d *departure, spec *pb.JobSpec) *leaversRun {
	createResultsDrive(d.centre)
	r := &leaversRun{departure: d, worker: d.one.Client}
	for _, name := range []string{resultsDrive + "/input", resultsFolder + "/answer"} {
		if _, err := storeFile(d.centre, d.Operator, name, "old"); err != nil {
			t.Fatal(err)
		}
	}
	spec.Inputs, spec.Output = []string{resultsDrive + "/input"}, resultsFolder
	d.submit(d.people[leaver], spec)
	r.run = takeWithFiles(d.centre)
	r.input, r.output = r.run.Inputs[0].Share, r.run.Results.Share
	return r
}

func takeWithFiles(c *centre) *pb.TakenJob {
	taken := &pb.TakeJobsResponse{Jobs: c.one.take(1)}
	c.View(func(v *command.ReadView) { job.Fill(v, taken) })
	return taken.Jobs[0]
}

// storeFile uploads a file as a worker does. It returns no version if the file was skipped as unchanged.
func storeFile(c *centre, by *fsmtest.Client, name, content string) (version string, err error) {
	upload := &pb.NewUpload{Path: name, Size: uint64(len(content)), Sha256: fmt.Sprintf("%x", sha256.Sum256([]byte(content))), SkipUnchanged: true}
	begun, err := fsmtest.Do(by, drive.Begin, &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{upload}})
	if err != nil || begun.Uploads[0].Id == "" {
		return "", err
	}
	version = begun.Uploads[0].Id
	fsmtest.Must(c.Cluster, drive.Arrived, &statev1.UploadsArrivedRequest{Uploads: []*statev1.ArrivedUpload{{Upload: version}}})
	return version, doStep(by, &pb.FileStep{Step: &pb.FileStep_Put{Put: &pb.PutFile{Upload: version}}})
}

func doStep(by *fsmtest.Client, step *pb.FileStep) error {
	_, err := fsmtest.Do(by, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{step}})
	return err
}

func (r *leaversRun) store(name, content string) (version string, err error) {
	return storeFile(r.centre, r.worker, r.output+"/"+name, content)
}

func refusalOf[T any](_ T, err error) error { return err }

func TestAFormerMembersRunStoresItsResults(t *testing.T) {
	t.Parallel()
	for way, end := range waysToEnd {
		for of, names := range map[string][]string{institute: {"answer", "deep/new"}, "": {"new", "deep/new"}} {
			spec := instituteJob(free, "")
			spec.Project = of
			r := startLeaversRun(t, newDeparture(t, way == "directory"), spec)
			end(r.departure)
			r.tick(2 * second)
			for _, name := range names {
				version, err := r.store(name, "42")
				stored, _ := fsmtest.Ask(r.Operator, drive.Stat, &pb.StatFileRequest{Path: resultsFolder + "/" + name})
				if err != nil || version == "" || stored.GetVersion() != version {
					t.Errorf("%s, for project %q: stored version %q of %s with %v, and the drive has %v", way, of, version, name, err, stored)
				}
			}
			if got := r.one.mustComplete(r.run, 1000, 0); got != "ended succeeded" {
				t.Errorf("%s: the job is %q, want it to succeed", way, got)
			}
		}
	}
}

func TestADemotedDeputysRunStoresInAManagersDrive(t *testing.T) {
	t.Parallel()
	d := newDeparture(t, false)
	d.Clause("/drive", command.Write, "/role/in/inst/+manager")
	r := startLeaversRun(t, d, instituteJob(short, ""))
	waysToEnd["demotion"](d)
	if _, err := r.store("answer", "42"); err != nil {
		t.Error(err)
	}
	expectRefusal(t, refusalOf(fsmtest.Ask(r.worker, drive.List, &pb.ListFilesRequest{Path: r.output})), fault.Denied, "can only store")
}

func TestAFormerMembersRunStoresWithARoleOfASubproject(t *testing.T) {
	t.Parallel()
	const analysts = institute + "/analysts"
	d := newDeparture(t, false)
	fsmtest.Must(d.Operator, project.Create, &pb.CreateProjectRequest{Path: analysts, Manager: director, Members: []string{leaver}})
	d.Clause("/drive", command.Write, "/role/in/inst/analysts/+member")
	r := startLeaversRun(t, d, instituteJob(short, ""))
	fsmtest.Must(d.Operator, project.RemoveMember, &pb.RemoveMemberRequest{Project: analysts, Principal: leaver})
	if _, err := r.store("answer", "42"); err != nil {
		t.Error(err)
	}
}

func TestAFormerMembersReclaimedRunStores(t *testing.T) {
	t.Parallel()
	spec := instituteJob(free, "")
	spec.Project = ""
	r := startLeaversRun(t, newDeparture(t, false), spec)
	r.remove(r.people[director])
	r.silence(minute, r.two.beat())
	r.expect(r.run.Id, "ready")
	r.one = r.join(r.one.Client, 8)
	if err := r.one.reclaim(r.run); err != nil {
		t.Fatal(err)
	}
	r.expectProtected("a new file", r.storeResult("new", "42"), "new", "")
	r.expectProtected("the file of another", r.storeResult("answer", "42"), "answer", "other_project")
}

func TestAFormerMembersRunOnlyStores(t *testing.T) {
	t.Parallel()
	r := startLeaversRun(t, newDeparture(t, false), instituteJob(short, ""))
	answer := r.output + "/answer"
	old, _ := fsmtest.Ask(r.worker, drive.Stat, &pb.StatFileRequest{Path: answer})
	r.remove(r.people[director])

	// Skipping somebody else's file would reveal its content.
	first, err := r.store("answer", "old")
	again, errAgain := r.store("answer", "old")
	if first == "" || again != "" || errors.Join(err, errAgain) != nil {
		t.Errorf("stored the versions %q and %q with %v and %v, want only the first", first, again, err, errAgain)
	}
	for what, err := range map[string]error{
		"stat":     refusalOf(fsmtest.Ask(r.worker, drive.Stat, &pb.StatFileRequest{Path: answer})),
		"list":     refusalOf(fsmtest.Ask(r.worker, drive.List, &pb.ListFilesRequest{Path: r.output})),
		"versions": refusalOf(fsmtest.Ask(r.worker, drive.Versions, &pb.DrivePageRequest{Path: answer})),
		"remove":   doStep(r.worker, &pb.FileStep{Step: &pb.FileStep_Remove{Remove: answer}}),
		"move":     doStep(r.worker, &pb.FileStep{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: answer, To: answer + "2"}}}),
		"copy":     doStep(r.worker, &pb.FileStep{Step: &pb.FileStep_Copy{Copy: &pb.MoveFile{From: answer, To: answer + "2"}}}),
		"revert":   doStep(r.worker, &pb.FileStep{Step: &pb.FileStep_Revert{Revert: &pb.StatFileRequest{Path: answer, Version: old.Version}}}),
		"mkdir":    doStep(r.worker, &pb.FileStep{Step: &pb.FileStep_Mkdir{Mkdir: r.output + "/folder"}}),
	} {
		if refusal, ok := errors.AsType[*fault.Fault](err); !ok || refusal.Kind != fault.Denied || refusal.Details["store_only"] == "" {
			t.Errorf("%s: got %v, want a refusal because the run only stores", what, err)
		}
	}
	for what, err := range map[string]error{
		"read the input":          refusalOf(fsmtest.Ask(r.worker, drive.Stat, &pb.StatFileRequest{Path: r.input})),
		"replace the input":       refusalOf(storeFile(r.centre, r.worker, r.input, "new")),
		"store by the drive path": refusalOf(storeFile(r.centre, r.worker, resultsFolder+"/new", "new")),
		"store as the submitter":  refusalOf(storeFile(r.centre, r.people[leaver], r.output+"/new", "new")),
		"store as another worker": refusalOf(storeFile(r.centre, r.two.Client, r.output+"/new", "new")),
	} {
		if !errors.Is(err, fault.NotFound) {
			t.Errorf("%s: got %v, want not found", what, err)
		}
	}
	r.one.mustComplete(r.run, 1000, 1)
	r.tick(hour)
	r.expect(r.run.Id, "ended cancelled membership")
	r.check()
}

func TestAFormerMembersTaskHasOnlyItsSubfolder(t *testing.T) {
	t.Parallel()
	r := startLeaversRun(t, newDeparture(t, false), instituteJob(short, "7-8"))
	r.remove(r.people[director])
	r.tick(2 * second)
	for name, want := range map[string]bool{"7/answer": true, "8/answer": false, "7": false, "answer": false} {
		if _, err := r.store(name, "42"); (err == nil) != want {
			t.Errorf("storing %s: got %v, want success %t", name, err, want)
		}
	}
}

func TestWhatStopsAFormerMembersRunFromStoring(t *testing.T) {
	t.Parallel()
	deny := func(operation, whom string) func(*leaversRun) {
		return func(r *leaversRun) {
			fsmtest.Must(r.Operator, acl.Deny, &pb.DenyPermissionRequest{Path: resultsDrive, Operations: []string{operation}, To: []string{whom}})
		}
	}
	for name, stop := range map[string]func(*leaversRun){
		"she is denied Write":    deny("Write", leaver),
		"she is denied View":     deny("View", leaver),
		"the worker is denied":   deny("Write", "/workload/one"),
		"a clause requires more": func(r *leaversRun) { r.Clause("/drive", command.Write, "/role/trained") },
		"the run ends":           func(r *leaversRun) { r.one.mustComplete(r.run, 1000, 0) },
		"the run is requeued": func(r *leaversRun) {
			fsmtest.Must(r.Operator, job.Requeue, &pb.RequeueJobsRequest{Ids: []string{r.run.Id}})
		},
		"she is disabled": func(r *leaversRun) {
			fsmtest.Must(r.Operator, identity.Disable, &pb.DisableRequest{Principal: leaver})
		},
		"she is revoked and disabled": func(r *leaversRun) {
			fsmtest.Must(r.Operator, identity.Revoke, &pb.RevokeRequest{Principal: leaver})
			fsmtest.Must(r.Operator, identity.Disable, &pb.DisableRequest{Principal: leaver})
		},
		"the drive requires higher levels": func(r *leaversRun) {
			fsmtest.Must(r.Operator, project.SetLevels, &pb.SetLevelsRequest{Path: "/resource/storage/hot", Levels: "high/high/high"})
			fsmtest.Must(r.Operator, project.SetLevels, &pb.SetLevelsRequest{Path: resultsDrive, Levels: "low/low/low"})
		},
		"the drive is full": func(r *leaversRun) {
			fsmtest.Must(r.Operator, drive.Change, &pb.ChangeDriveRequest{Path: resultsDrive, Settings: &pb.DriveSettings{SizeBytes: new(uint64(9))}})
		},
		"the drive has a namesake": func(r *leaversRun) {
			fsmtest.Must(r.Operator, drive.Remove, &pb.RemoveDriveRequest{Path: resultsDrive, Purge: true})
			fsmtest.Must(r.Operator, drive.Create, &pb.CreateDriveRequest{Path: resultsDrive})
			fsmtest.Must(r.Operator, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Mkdir{Mkdir: resultsFolder}}}})
		},
	} {
		r := startLeaversRun(t, newDeparture(t, false), instituteJob(short, ""))
		r.remove(r.people[director])
		if _, err := r.store("before", "42"); err != nil {
			t.Fatal(err)
		}
		stop(r)
		if _, err := r.store("after", "42"); err == nil {
			t.Errorf("%s, and the run still stores", name)
		}
	}
}

// Neither a run that began at format 7 nor one of somebody who never was a member has a membership to fall back on.
func TestOnlyRecordedMembershipsOutlastTheirEnd(t *testing.T) {
	t.Parallel()
	const user = "/user/ana"
	start := func(c *centre, by *fsmtest.Client) (result string) {
		c.Clause("/", command.View)
		createResultsDrive(c)
		c.submit(by, &pb.JobSpec{Queue: free, Command: []string{"true"}, Output: resultsFolder})
		result = takeWithFiles(c).Results.Share + "/answer"
		if _, err := storeFile(c, c.one.Client, result, "1"); err != nil {
			t.Fatal(err)
		}
		return result
	}
	c := newCentreAt(t, 7)
	member := c.Principal(user, "/role/people")
	fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: institute, Manager: "/user/eve", Members: []string{user}})
	result := start(c, member)
	fsmtest.Must(c.Operator, project.RemoveMember, &pb.RemoveMemberRequest{Project: institute, Principal: user})
	expectRefusal(t, refusalOf(storeFile(c, c.one.Client, result, "2")), fault.NotFound, "may no longer use it")

	c = newCentre(t)
	admin := c.Principal(user, "/role/cloudadmin", "/role/people")
	c.Principal("/user/other-admin", "/role/cloudadmin")
	fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: institute, Manager: "/user/eve"})
	result = start(c, admin)
	c.Unannotate(user, "applied-role", 1)
	expectRefusal(t, refusalOf(storeFile(c, c.one.Client, result, "2")), fault.NotFound, "may no longer use it")
}
