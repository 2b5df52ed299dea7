package worklimit_test

import (
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	pb "acquired/proto/acquired/v1"
)

func transactionRequests(w *world) {
	creating := func(prefix string, nodesPerStep int) *pb.TransactRequest {
		return &pb.TransactRequest{Steps: each(numbered(prefix, w.most(100)), func(directory string) *anypb.Any {
			step, err := anypb.New(&pb.ChangeRequest{Changes: each(numbered(directory+"/", nodesPerStep), create)})
			if err != nil {
				w.t.Fatal(err)
			}
			return step
		})}
	}
	fits(w, "the most steps", member, fsm.Transact, creating("/data/s", 1))
	extreme(w, "the most bytes", fsm.Transact, creating("/data/b", w.most(450)))
}
