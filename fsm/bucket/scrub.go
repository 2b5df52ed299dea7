package bucket

import (
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// Scrub authorizes and audits a scrub that deletes or salvages objects, before it changes anything.
var Scrub = command.Since(3, command.Audited(command.Define(&Commands, "bucket.scrub",
	func(r kv.Reader, _ *pb.ScrubStoreRequest) ([]command.Need, error) { return adminNeeds(r), nil },
	func(*command.Tx, *pb.ScrubStoreRequest) (*pb.ScrubStoreResponse, error) {
		return &pb.ScrubStoreResponse{}, nil
	}),
	func(req *pb.ScrubStoreRequest) *command.Note {
		if req.Salvage {
			return storageNote("salvage the unknown objects of store " + req.Store)
		}
		note := storageNote("delete the unknown objects of store " + req.Store)
		note.Details = "older than " + strconv.FormatInt(req.DeleteUnknownSeconds, 10) + " seconds"
		return note
	}))
