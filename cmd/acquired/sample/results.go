package sample

import (
	"context"
	"fmt"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// runNow submits a job with an output folder, and acts as the worker that runs it. It starts no process.
func runNow(ctx context.Context, j finishedJob, submitter, worker *client.Client, cluster cli.ContextFile) error {
	mkdir := &pb.FileStep{Step: &pb.FileStep_Mkdir{Mkdir: j.folder}}
	if _, err := submitter.Drive.Op(ctx, &pb.DriveOpRequest{Steps: []*pb.FileStep{mkdir}}); err != nil {
		return err
	}
	if _, err := submitter.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{j.spec()}}); err != nil {
		return err
	}
	join := joinRequest()
	joined, err := worker.Job.Join(ctx, join)
	if err != nil {
		return err
	}
	taken, err := worker.Job.Take(ctx, &pb.TakeJobsRequest{Worker: joined.Worker, Free: join.Size})
	if err != nil {
		return err
	}
	if len(taken.Jobs) == 0 {
		return fmt.Errorf("job %s did not start", j.name)
	}
	if err := storeAndComplete(ctx, j, taken.Jobs[0], worker, cluster); err != nil {
		return err
	}
	_, err = worker.Job.Leave(ctx, &pb.LeaveWorkersRequest{Worker: joined.Worker})
	return err
}

// storeAndComplete stores a run's results and logs under the names that a real worker uses.
func storeAndComplete(ctx context.Context, j finishedJob, run *pb.TakenJob, worker *client.Client, cluster cli.ContextFile) error {
	started := time.Now()
	share := run.GetResults().GetShare() + "/"
	stdoutName, stderrName := run.Id+".out", run.Id+".err"
	files := []file{{share + stdoutName, j.stdout}, {share + stderrName, j.stderr}}
	for _, result := range j.results {
		files = append(files, file{share + result.path, result.content})
	}
	if err := upload(ctx, worker, cluster, files); err != nil {
		return err
	}
	elapsed := time.Since(started)
	_, err := worker.Job.Complete(ctx, &pb.CompleteJobRequest{
		Id: run.Id, Token: run.Token, Exit: j.exit, Milliseconds: uint64(elapsed.Milliseconds()),
		Output: j.stdout, Tail: j.stderr, Log: j.folder + "/" + stdoutName, Report: j.report(elapsed),
	})
	return err
}
