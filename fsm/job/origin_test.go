package job_test

import (
	"slices"
	"strings"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/erasure/erasuretest"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// originsOf returns the job and the submitter of each version of a file.
func originsOf(t *testing.T, reader *fsmtest.Client, file string) (origins []string) {
	t.Helper()
	res, err := fsmtest.Ask(reader, drive.Versions, &pb.DrivePageRequest{Path: file})
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range res.Files {
		origins = append(origins, strings.TrimSpace(v.GetJob()+" "+v.GetSubmitter()))
	}
	return origins
}

func TestAResultNamesItsJobAndSubmitter(t *testing.T) {
	t.Parallel()
	const answer, copied = resultsFolder + "/answer", resultsFolder + "/copy"
	r := startRunFor(t, institute, "")
	expect := func(file string, want ...string) {
		t.Helper()
		if got := originsOf(t, r.people[director], file); !slices.Equal(got, want) {
			t.Errorf("the versions of %s are from %q, want %q", file, got, want)
		}
	}
	if _, err := r.store("answer", "42"); err != nil {
		t.Fatal(err)
	}
	r.one.mustComplete(r.run, 1000, 0)
	origin := r.run.Id + " " + leaver
	expect(answer, "", origin)
	if err := doStep(r.people[director], &pb.FileStep{Step: &pb.FileStep_Copy{Copy: &pb.MoveFile{From: answer, To: copied}}}); err != nil {
		t.Fatal(err)
	}
	expect(copied, "")

	r.tick(31 * day) // the job and the older version expire
	if _, err := fsmtest.Ask(r.Operator, job.Show, &pb.ShowJobRequest{Id: r.run.Id}); err == nil {
		t.Fatal("the job is still kept")
	}
	expect(answer, origin)
	if _, err := storeFile(r.centre, r.people[director], answer, "43"); err != nil {
		t.Fatal(err)
	}
	expect(answer, origin, "")
}

func TestAResultsSubmitterIsPersonalData(t *testing.T) {
	t.Parallel()
	const file, paul = "/drive/physics/results/answer", "/user/physics/paul"
	c := newCentre(t)
	c.submitWithOutput()
	run := takeWithFiles(c)
	if _, err := storeFile(c, c.one.Client, run.Results.Share+"/answer", "42"); err != nil {
		t.Fatal(err)
	}
	c.one.mustReport(run, 0, &pb.RunReport{Losses: []string{"paul.txt"}, DivertedTo: "/drive/paul/"})
	fsmtest.Must(c.Operator, project.Change, &pb.ChangeProjectRequest{Path: "/project/physics", Manager: "/user/physics/marie"})
	c.Clause(paul, command.View, "/role/workers")
	if got, want := originsOf(t, c.marie, file), run.Id+" /user/~hidden"; got[0] != want {
		t.Errorf("without View on the submitter, got %q, want %q", got, want)
	}

	id := erasuretest.IDOf(c.Machine, paul)
	exported := erasuretest.Export(t, c.Machine, id)
	for _, want := range []string{"files: job=" + run.Id, "job output: not_stored=paul.txt"} {
		if !strings.Contains(exported, want) {
			t.Errorf("the export lacks %q", want)
		}
	}
	erasuretest.Start(c.Machine, id)
	erasuretest.Finish(c.Machine)
	erasuretest.WantGone(t, c.Machine, "drive/", "paul")
	erasuretest.WantGone(t, c.Machine, "job/", "paul")
	if got, err := fsmtest.Ask(c.Operator, drive.Stat, &pb.StatFileRequest{Path: file}); err != nil || got.GetJob() != run.Id || got.GetSubmitterNow() == "" {
		t.Errorf("got %v, %v; want the job, and a removed submitter", got, err)
	}
}

func TestAResultHasNoOriginAtFormat8(t *testing.T) {
	t.Parallel()
	c := newCentreAt(t, 8)
	c.submitWithOutput()
	run := takeWithFiles(c)
	for _, content := range []string{"before", "after"} {
		if _, err := storeFile(c, c.one.Client, run.Results.Share+"/answer", content); err != nil {
			t.Fatal(err)
		}
		c.Upgrade()
	}
	got, want := originsOf(t, c.paul, "/drive/physics/results/answer"), []string{"", run.Id + " /user/physics/paul"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
