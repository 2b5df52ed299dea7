package console_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
)

func TestAJobsPagesLinkToItsWholeLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startJobSite(t)
		id, run := s.start(&pb.JobSpec{Output: "/drive/p/d"})
		s.store(id+".out", id+".err")
		run.Output, run.Log = "[...]done", "/drive/p/d/"+id+".out"
		s.complete(run, "[...]error 400")
		const folder = `href="/files/?path=%2Fdrive%2Fp%2Fd%2F`
		for _, address := range []string{"/jobs/" + id, "/jobs/" + id + "/output"} {
			s.mia.get(address).want(t, http.StatusOK, folder+id+`.err">Whole standard error`, folder+id+`.out">Whole standard output`)
		}

		// If the job has a file of that name, the worker adds a suffix to its log.
		s.store(id + ".err.log")
		s.mia.get("/jobs/"+id).want(t, http.StatusOK, folder+id+`.err.log">Whole standard error`)

		remove := &pb.FileStep{Step: &pb.FileStep_Remove{Remove: run.Log}}
		check(t)(s.As("/user/mia").Drive.Op(t.Context(), &pb.DriveOpRequest{Steps: []*pb.FileStep{remove}}))
		s.mia.get("/jobs/"+id).says(t, "!Whole standard output", "The worker wrote its log to "+run.Log)

		id, run = s.start(&pb.JobSpec{})
		s.complete(run, "[...]error 400")
		s.mia.get("/jobs/"+id).says(t, "!Whole", "To keep the whole log, give the job an output folder")

		id, run = s.start(&pb.JobSpec{})
		s.complete(run, "error 1")
		s.mia.get("/jobs/"+id).says(t, "!whole log")
	})
}

func TestAnEarlierRunIsLabelled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, ctx, must := startJobSite(t), t.Context(), check(t)
		worker := s.As("/user/worker").Job
		id, run := s.start(&pb.JobSpec{Tries: 1})
		must(s.As("/user/mia").Job.Follow(ctx, &pb.FollowJobRequest{Id: id}))
		must(worker.Append(ctx, &pb.AppendOutputRequest{Id: id, Token: run.Token, Data: []byte("step 1")}))
		pages := []string{"/jobs/" + id, "/jobs/" + id + "/output"}
		s.mia.get(pages[1]).says(t, "step 1", "!earlier run")
		run.Exit, run.Report = 1, &pb.RunReport{CpuMicroseconds: 1e6, Losses: []string{"a file is gone"}}
		s.complete(run, "singular matrix")
		for _, address := range pages {
			s.mia.get(address).says(t, "End of standard error singular matrix", "!earlier run")
		}

		s.mia.submit(s.mia.get("/do/retry-job?id="+id)).says(t, "The job is queued again.", "Earlier run: A file is gone.", "CPU time 0:00:01 (earlier run)")
		workers, err := s.Operator().Job.Workers(ctx, &pb.WorkersRequest{Queue: "/queue/q"})
		must(workers, err)
		must(worker.Take(ctx, &pb.TakeJobsRequest{Worker: workers.Workers[0].Worker, Free: workers.Workers[0].Size, Max: 1}))
		for _, address := range pages {
			s.mia.get(address).says(t, "running", "End of standard error of an earlier run singular matrix", "!(earlier run)")
		}
		s.mia.get(pages[1]).says(t, "Output of an earlier run step 1")
	})
}

func TestJobActionsSayWhatHappened(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startJobSite(t)
		press := func(action, id string) page { return s.mia.submit(s.mia.get("/do/" + action + "?id=" + id)) }
		id, run := s.start(&pb.JobSpec{})
		s.complete(run, "")
		press("cancel-job", id).says(t, "Nothing was cancelled: the job had already succeeded.")
		press("retry-job", id).says(t, "The job is queued again.")
		press("cancel-job", id).says(t, "The job is cancelled.", "!worker has stopped")

		array, task := s.start(&pb.JobSpec{Array: "1-2"})
		press("cancel-job", array).says(t, "The job is being cancelled. It ends when its worker has stopped it.")
		task.Exit = 143
		s.complete(task, "")
		press("retry-job", array).says(t, "The tasks that did not succeed are queued again.")
	})
}

func TestAResultLinksToItsJob(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, ctx, must := startJobSite(t), t.Context(), check(t)
		worker, size := s.As("/user/worker").Job, &pb.JobSize{CoreThousandths: 1000, MemoryMib: 4096}
		spec := &pb.JobSpec{Queue: "/queue/q", Project: "/project/p", Command: []string{"train"}, Output: "/drive/p/d", Size: size}
		must(s.As("/user/mia").Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}))
		joined, err := worker.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{"/queue/q"}, Size: size, LeaseSeconds: 600, Host: "node7"})
		must(joined, err)
		taken, err := worker.Take(ctx, &pb.TakeJobsRequest{Worker: joined.Worker, Free: size, Max: 1})
		if err != nil || len(taken.Jobs) == 0 {
			t.Fatalf("got %v, %v, want a job", taken, err)
		}
		job, asWorker := taken.Jobs[0], logIn(t, s.Cluster, "/user/worker")
		const form = "--b\r\nContent-Disposition: form-data; name=file; filename=a\r\n\r\n1\r\n--b--\r\n"
		asWorker.read(asWorker.Post(console+"/files/upload?path="+job.Results.Share, "multipart/form-data; boundary=b", strings.NewReader(form)))

		const result = "/files/?path=/drive/p/d/a"
		s.mia.get(result).want(t, http.StatusOK, `<a href="/jobs/`+job.Id+`">job `+job.Id+`</a>`)
		other := logIn(t, s.Cluster, "/user/ann")
		other.get("/jobs/"+job.Id).want(t, http.StatusNotFound, "There is nothing here")
		other.get(result).want(t, http.StatusOK, "<td>job "+job.Id+"</td>")
	})
}
