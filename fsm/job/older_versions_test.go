package job_test

import (
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestARunReadsTheOlderVersionsThatItsSubmitterMay(t *testing.T) {
	t.Parallel()
	const other = "/drive/inst/other"
	r := startLeaversRun(t, newDeparture(t, false), instituteJob(short, ""))
	fsmtest.Must(r.Operator, drive.Create, &pb.CreateDriveRequest{Path: other})
	older, _ := storeFile(r.centre, r.Operator, other+"/survey", "names")
	if _, err := storeFile(r.centre, r.Operator, other+"/survey", "numbers"); err != nil {
		t.Fatal(err)
	}
	move := &pb.FileStep{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: other + "/survey", To: resultsFolder + "/survey"}}}
	fsmtest.Must(r.Operator, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{move}})
	wanted := &pb.StatFileRequest{Path: r.output + "/survey", Version: older}
	if _, err := fsmtest.Ask(r.worker, drive.Stat, wanted); err != nil {
		t.Errorf("while the submitter may read the other drive: %v", err)
	}

	r.Clause(other, command.Read, "/role/cloudadmin")
	expectRefusal(t, refusalOf(fsmtest.Ask(r.worker, drive.Stat, wanted)), fault.NotFound, "has no version")
	expectRefusal(t, doStep(r.worker, &pb.FileStep{Step: &pb.FileStep_Revert{Revert: wanted}}), fault.NotFound, "has no version")
	listed, err := fsmtest.Ask(r.worker, drive.Versions, &pb.DrivePageRequest{Path: wanted.Path})
	if len(listed.GetFiles()) != 1 {
		t.Errorf("got the versions %v, %v, want only the current one", listed, err)
	}
}
