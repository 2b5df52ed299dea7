package worklimit_test

import (
	"acquired/fsm/drive"
	pb "acquired/proto/acquired/v1"
)

// everyVersionRequests runs on a drive whose files have older versions and pending moves. Each of these
// commands ends its page when it has used its share of the budget.
func everyVersionRequests(w *world) {
	fits(w, "a full page", member, drive.Retier, &pb.RetierVersionsRequest{Path: run7, Tier: "cold"})
	fits(w, "a full page", operator, drive.DrainStore, &pb.DrainStoreRequest{Store: "local", Tier: "hot", To: "cold"})
	prepare(w, operator, drive.DrainStore, &pb.DrainStoreRequest{Store: "local", Cancel: true})
	fits(w, "a full page", member, drive.Prune, &pb.PruneVersionsRequest{Path: run7})
	fits(w, "a full page", operator, drive.FreeGarbage, &pb.FreeGarbageRequest{Store: "local"})
}
