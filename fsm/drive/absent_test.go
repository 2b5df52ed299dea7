package drive_test

import (
	"errors"
	"testing"

	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestAbsenceIsRecognizedByDetail(t *testing.T) {
	for _, format := range []uint32{8, 9} {
		w := newWorldOfFormat(t, format)
		w.put(w.rosa, run7+"/secret", "x")
		for name, test := range map[string]struct {
			caller *fsmtest.Client
			path   string
		}{
			"missing file":  {w.rosa, run7 + "/none"},
			"missing drive": {w.rosa, "/drive/physics/none/a"},
			"hidden drive":  {w.bo, run7 + "/secret"},
		} {
			_, err := fsmtest.Ask(test.caller, drive.List, &pb.ListFilesRequest{Path: test.path})
			wantAbsence(t, name+" in a query", err, true)
		}
		_, err := fsmtest.Do(w.bo, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Mkdir{Mkdir: run7 + "/new"}}}})
		wantAbsence(t, "hidden drive in a command", err, format >= 9)
	}
}

func wantAbsence(t *testing.T, what string, err error, hasDetail bool) {
	t.Helper()
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		t.Fatalf("%s: got %v, want a fault", what, err)
	}
	if got := fault.IsAbsentFile(f.WithMessage("other words")); got != hasDetail {
		t.Errorf("%s: the details %v are recognized: got %t, want %t", what, f.Details, got, hasDetail)
	}
}
