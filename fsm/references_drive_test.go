package fsm_test

import (
	"strings"

	"acquired/fsm/bucket"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// removeProjectWithDrive checks that a drive keeps its project from being removed, until it is gone.
func (s *site) removeProjectWithDrive() {
	const of, directory = "/project/filed", "/drive/filed"
	fsmtest.Must(s.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{Store: &pb.StoreSettings{Name: "local", Folder: true}})
	s.Leaf("/user/filer")
	fsmtest.Must(s.Operator, project.Create, &pb.CreateProjectRequest{Path: of, Manager: "/user/filer"})
	fsmtest.Must(s.Operator, drive.Create, &pb.CreateDriveRequest{Path: directory + "/d"})
	_, err := fsmtest.Do(s.Operator, project.Remove, &pb.RemoveProjectRequest{Path: of})
	if err == nil || !strings.Contains(err.Error(), "has drives") {
		s.violated("removing a project with a drive: got %v, want to be told of the drive", err)
	}
	fsmtest.Must(s.Operator, drive.Remove, &pb.RemoveDriveRequest{Path: directory + "/d"})
	fsmtest.Must(s.Operator, project.Remove, &pb.RemoveProjectRequest{Path: of})
	s.Remove("/user/filer")
}
