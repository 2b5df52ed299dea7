package aclapi

import (
	"google.golang.org/protobuf/proto"

	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// refusePlaceholders refuses a request that would store a placeholder as a text annotation. It would restrict nobody,
// and the next dump and load would turn it into an access rule that no admin wrote.
func refusePlaceholders(req proto.Message) error {
	switch req := req.(type) {
	case *pb.ChangeRequest:
		for _, change := range req.Changes {
			if tag := change.GetAnnotate().GetAnnotation().GetTag(); tree.IsPlaceholder(tag) {
				return fault.Invalid.New("tag %.80q is reserved for the access rules in old dumps: load such a dump with the command line of release 0.10 or later", tag)
			}
		}
	case *pb.MakeRequestRequest:
		if change := new(pb.ChangeRequest); req.Command.UnmarshalTo(change) == nil {
			return refusePlaceholders(change)
		}
	}
	return nil
}
