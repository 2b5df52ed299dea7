package worklimit_test

import (
	"fmt"

	"acquired/fsm/drive"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func lockFile(p string) *pb.FileStep {
	return &pb.FileStep{Step: &pb.FileStep_Lock{Lock: &pb.LockFile{Path: p, Token: "token", Seconds: 60}}}
}

func linkRequests(w *world, folder string) {
	id := prepare(w, member, drive.Share, &pb.CreateShareRequest{Path: folder, Link: true, Permissions: []string{"Read", "Write"}}).Id
	fits(w, "a lock in the deepest folder", cluster, drive.LinkOp, &statev1.LinkOpRequest{
		Share: id, SecretUnixNanos: w.now, Op: &pb.DriveOpRequest{Steps: []*pb.FileStep{lockFile("share:" + id + "/locked")}},
	})
	extreme(w, "the most locks in the deepest folder", drive.Op, &pb.DriveOpRequest{
		Steps: times(w.most(drive.MaxBatch)-1, func(i int) *pb.FileStep { return lockFile(fmt.Sprint(folder, "/l", i)) }),
	})
}
