package console_test

import (
	"bytes"
	"errors"
	"fmt"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// jobSite has a drive and a free queue, to which mia submits.
type jobSite struct {
	*servertest.Cluster
	t   *testing.T
	mia *browser
}

func startJobSite(t *testing.T) *jobSite {
	cluster := startWithDrive(t)
	check(t)(cluster.Operator().Job.CreateQueue(t.Context(), &pb.CreateQueueRequest{Path: "/queue/q"}))
	cluster.Clause("/queue", "Submit")
	cluster.Clause("/queue", "Work")
	cluster.Principal("/user/worker")
	return &jobSite{Cluster: cluster, t: t, mia: logIn(t, cluster, "/user/mia")}
}

// start submits a job of two cores, and starts it or its first task. It returns the id that was submitted.
func (s *jobSite) start(spec *pb.JobSpec) (id string, run *pb.CompleteJobRequest) {
	s.t.Helper()
	ctx, must, worker := s.t.Context(), check(s.t), s.As("/user/worker").Job
	spec.Queue, spec.Project, spec.Command = "/queue/q", "/project/p", []string{"train"}
	spec.Size = &pb.JobSize{CoreThousandths: 2000, MemoryMib: 4096}
	submitted, err := s.As("/user/mia").Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
	must(submitted, err)
	joined, err := worker.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{"/queue/q"}, Size: spec.Size, LeaseSeconds: 600, Host: "node7"})
	must(joined, err)
	taken, err := worker.Take(ctx, &pb.TakeJobsRequest{Worker: joined.Worker, Free: spec.Size, Max: 1})
	if err != nil || len(taken.Jobs) == 0 {
		s.t.Fatalf("got %v, %v, want a job", taken, err)
	}
	return submitted.Jobs[0].Id, &pb.CompleteJobRequest{Id: taken.Jobs[0].Id, Token: taken.Jobs[0].Token}
}

func (s *jobSite) complete(run *pb.CompleteJobRequest, tail string) {
	s.t.Helper()
	run.Tail = tail
	check(s.t)(s.As("/user/worker").Job.Complete(s.t.Context(), run))
}

// store uploads files, a second apart from whatever comes before and after.
func (s *jobSite) store(names ...string) {
	s.t.Helper()
	time.Sleep(time.Second) // in virtual time
	for _, name := range names {
		var body bytes.Buffer
		form := multipart.NewWriter(&body)
		file, _ := form.CreateFormFile("file", name) // a buffer cannot fail
		fmt.Fprint(file, "data")
		form.Close()
		s.mia.read(s.mia.Post(console+"/files/upload?path=/drive/p/d", form.FormDataContentType(), &body)).want(s.t, http.StatusOK, "Uploaded")
	}
	time.Sleep(time.Second)
}

func TestAJobsPageShowsItsResultsAndLosses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startJobSite(t)
		s.store("model.pt")
		id, run := s.start(&pb.JobSpec{Name: "fit", Output: "/drive/p/d"})
		s.store(id+".out", "<i>scores.csv")
		s.complete(run, "epoch 9\n"+
			`acquired: deleted with the scratch directory (to keep them, move them to out/): "model.pt", "<script>"`+"\n")
		s.store("a-later.txt")

		page := s.mia.get("/jobs/" + id)
		page.says(t,
			`fit succeeded files not stored Deleted with the scratch directory (to keep them, move them to out/): "model.pt", "<script>"`,
			"Result files <i>scores.csv 4 B "+id+".out 4 B a-later.txt stored after this run 4 B model.pt stored before this run 4 B",
			"End of standard error epoch 9 acquired: deleted", "elapsed 0:00:02", "!All 4 files")

		s.store(strings.Fields("b c d e f g h i")...)
		s.mia.get("/jobs/"+id).says(t, "Result files <i>scores.csv", "All 12 files", "!model.pt stored")

		s.Clause("/queue", "Read")
		s.Principal("/user/stranger")
		logIn(t, s.Cluster, "/user/stranger").get("/jobs/"+id).says(t, "succeeded", "!scores.csv", "!Result files")
	})
}

func TestOnlyLostFilesMarkAJob(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startJobSite(t)
		id, run := s.start(&pb.JobSpec{})
		s.complete(run, "cache not stored\n"+`acquired: stored, because the job left no file in out/: "not stored.txt"`+"\n")
		s.mia.get("/jobs/"+id).says(t, "!files not stored", "End of standard error cache not stored acquired: stored, because the job left no file")

		array, task := s.start(&pb.JobSpec{Name: "sweep", Array: "7-9"})
		s.mia.get("/jobs/"+array).says(t, "!files not stored")
		s.complete(task, `acquired: "out/pipe" was not stored: it is not a regular file of the job's user`+"\n")
		s.mia.get("/jobs/"+array).says(t, "sweep queued files not stored", `Task 7: "out/pipe" was not stored`)
	})
}

func TestAJobsOwnErrorsFromAcquiredStayInItsLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startJobSite(t)
		id, run := s.start(&pb.JobSpec{})
		s.complete(run, "fetching\nacquired: /drive/p/in does not exist\nusing defaults\n")
		s.mia.get("/jobs/"+id).says(t, "End of standard error fetching acquired: /drive/p/in does not exist using defaults id "+id, "!files not stored")
	})
}

func TestAJobsPageShowsItsReport(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startJobSite(t)
		id, run := s.start(&pb.JobSpec{})
		s.mia.get("/jobs/"+id).says(t, "!peak memory")
		run.Output = "42"
		run.Report = &pb.RunReport{PeakMemoryBytes: 1 << 30, CpuMicroseconds: 90e6, ElapsedMicroseconds: 60e6, Losses: []string{"<b> is gone"}}
		s.complete(run, "")
		s.mia.get("/jobs/"+id).says(t, "files not stored <b> is gone.", "End of standard output 42 id "+id,
			"peak memory 1.0 GiB, 25% of the request CPU time 0:01:30, 75% of the request")

		id, run = s.start(&pb.JobSpec{})
		run.Report = &pb.RunReport{}
		s.complete(run, "acquired: the job itself says that this was not stored\n")
		s.mia.get("/jobs/"+id).says(t, "!files not stored", "peak memory unknown CPU time unknown")
	})
}

func TestAStuckJobIsNotShownAsRunning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startJobSite(t)
		id, run := s.start(&pb.JobSpec{Name: "fit", Output: "/drive/p/d"})
		form := "/do/cancel-job?id=" + id
		s.mia.get(form).says(t, "!discards")
		workers, err := s.Operator().Job.Workers(t.Context(), &pb.WorkersRequest{Queue: "/queue/q"})
		check(t)(workers, err)
		check(t)(s.As("/user/worker").Job.Reclaim(t.Context(), &pb.ReclaimJobRequest{
			Id: id, Token: run.Token, Worker: workers.Workers[0].Worker, Storing: &pb.StoringResults{WaitsFor: "the drive is full"},
		}))
		s.mia.get("/jobs/"+id).says(t, "fit stuck", "the drive is full. Remedy:", "discarded at about")
		s.mia.get("/jobs/").says(t, "It cannot store its results. stuck")
		s.mia.get(form).says(t, "Cancelling discards the results")

		// The server refuses it, so every client gets the same answer.
		const refusal = "cancelling it would discard the results"
		s.mia.submit(s.mia.get(form)).want(t, http.StatusConflict, refusal)
		api, cancel := s.As("/user/mia"), &pb.CancelJobsRequest{Ids: []string{id}}
		_, alone := api.Job.Cancel(t.Context(), cancel)
		tx := client.NewTransaction(api)
		_, _ = pb.NewJobClient(tx).Cancel(t.Context(), cancel)
		for _, err := range []error{alone, tx.Commit(t.Context())} {
			if !errors.Is(err, fault.Conflict) || !strings.Contains(err.Error(), refusal) {
				t.Errorf("got %v, want a conflict with %q", err, refusal)
			}
		}
		s.mia.get("/jobs/"+id).says(t, "fit stuck")
		s.mia.submit(s.mia.get(form), "discard_results", "on").says(t, "The job is being cancelled")
	})
}

func TestSlurmFiltersPutSlurmJobsFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startJobSite(t)
		s.start(&pb.JobSpec{Name: "fit"})
		for _, query := range []string{"?partition=gpu", "?from=1999-01-01", "?until=1999-01-01"} {
			s.mia.get("/jobs/"+query).says(t, "No Slurm jobs match. Jobs in built-in queues")
		}
	})
}

func TestTheListOfJobsHasSizesAndFoldsItsFilters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startJobSite(t)
		_, run := s.start(&pb.JobSpec{Name: "fit"})
		time.Sleep(65 * time.Second) // in virtual time
		s.mia.get("/jobs/").says(t, "running p 2 cores, 4.0 GiB 0:01:05")
		s.complete(run, "")
		time.Sleep(time.Minute)
		s.start(&pb.JobSpec{Name: "sweep", Array: "1-30"})
		s.mia.get("/jobs/").says(t, "succeeded p 2 cores, 4.0 GiB 0:01:05", "30 tasks of 2 cores")

		for _, query := range []string{"", "?project=/project/p", "?q=&state=&queue="} {
			s.mia.get("/jobs/"+query).want(t, http.StatusOK, "<details><summary")
		}
		for _, query := range []string{"?q=fit", "?state=failed", "?queue=/queue/q", "?partition=gpu", "?from=2020-01-01", "?until=2020-01-01", "?all"} {
			s.mia.get("/jobs/"+query).want(t, http.StatusOK, "<details open><summary")
		}
	})
}
