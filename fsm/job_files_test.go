package fsm_test

import (
	"errors"
	"testing"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// TestRunReachesOnlyItsFiles: only the worker of a run, only its paths, only while it lasts, and only
// with what its submitter may do.
func TestRunReachesOnlyItsFiles(t *testing.T) {
	t.Parallel()
	const data = "/drive/physics/data"
	for name, end := range map[string]func(*fsmtest.Machine, *fsmtest.Client, *pb.TakenJob){
		"the run ends": func(_ *fsmtest.Machine, worker *fsmtest.Client, run *pb.TakenJob) {
			fsmtest.Must(worker, job.Complete, &pb.CompleteJobRequest{Id: run.Id, Token: run.Token})
		},
		"the submitter leaves": func(m *fsmtest.Machine, _ *fsmtest.Client, _ *pb.TakenJob) {
			fsmtest.Must(m.Operator, project.RemoveMember, &pb.RemoveMemberRequest{Project: "/project/physics", Principal: "/user/rosa"})
		},
		"the worker loses Work": func(m *fsmtest.Machine, _ *fsmtest.Client, _ *pb.TakenJob) {
			m.Unannotate("/workload/node", "applied-role", 1)
		},
		"the drive requires more": func(m *fsmtest.Machine, _ *fsmtest.Client, _ *pb.TakenJob) {
			fsmtest.Must(m.Operator, project.SetLevels, &pb.SetLevelsRequest{Path: "/resource/storage/hot", Levels: "high/high/high"})
			fsmtest.Must(m.Operator, project.SetLevels, &pb.SetLevelsRequest{Path: data, Levels: "low/low/low"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := fsmtest.New(t)
			m.Upgrade()
			m.Clause("/", command.View)
			rosa, worker, other := m.Principal("/user/rosa"), m.Principal("/workload/node", "/role/workers"), m.Principal("/workload/other", "/role/workers")
			mia := m.Principal("/user/mia")
			m.Clause("/queue", command.Submit)
			m.Clause("/queue", command.Work, "/role/workers")
			fsmtest.Must(m.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{
				Store: &pb.StoreSettings{Name: "local", Folder: true, Tiers: []*pb.StorageTier{{Name: "hot"}}}, Features: &pb.StoreFeatures{}, Owner: "test",
			})
			fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/mia", Members: []string{"/user/rosa"}})
			fsmtest.Must(m.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/q"})
			fsmtest.Must(mia, drive.Create, &pb.CreateDriveRequest{Path: data})
			mkdir := func(by *fsmtest.Client, p string) error {
				_, err := fsmtest.Do(by, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Mkdir{Mkdir: p}}}})
				return err
			}
			stat := func(by *fsmtest.Client, p string) error {
				_, err := fsmtest.Ask(by, drive.Stat, &pb.StatFileRequest{Path: p})
				return err
			}
			if err := errors.Join(mkdir(rosa, data+"/in/7/a"), mkdir(rosa, data+"/out")); err != nil {
				t.Fatal(err)
			}
			spec := &pb.JobSpec{Queue: "/queue/q", Command: []string{"true"}, Array: "7", Inputs: []string{data + "/in/{task}"}, Output: data + "/out"}
			if _, err := fsmtest.Do(other, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}); !errors.Is(err, fault.NotFound) {
				t.Errorf("a stranger's job with these files: %v", err)
			}
			fsmtest.Must(rosa, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
			size := &pb.JobSize{CoreThousandths: 1000}
			joined := fsmtest.Must(worker, job.Join, &pb.JoinWorkersRequest{Queues: []string{"/queue/q"}, Size: size, Host: "node"})
			taken := &pb.TakeJobsResponse{Jobs: fsmtest.Must(worker, job.Take, &pb.TakeJobsRequest{Worker: joined.Worker, Free: size}).Jobs}
			m.View(func(v *command.ReadView) { job.Fill(v, taken) })
			in, out := taken.Jobs[0].Inputs[0].Share, taken.Jobs[0].Results.Share

			if err := errors.Join(stat(worker, in+"/a"), mkdir(worker, out+"/b"), stat(rosa, data+"/out/b")); err != nil {
				t.Error(err)
			}
			for what, err := range map[string]error{
				"write to an input": mkdir(worker, in+"/b"), "read the drive": stat(worker, data+"/in/7"),
				"leave the input": stat(worker, in+"/../../out"), "another worker": stat(other, in),
			} {
				if err == nil {
					t.Errorf("%s: allowed", what)
				}
			}
			if end(m, worker, taken.Jobs[0]); stat(worker, in) == nil || mkdir(worker, out+"/c") == nil {
				t.Error("the worker still has access")
			}
		})
	}
}
