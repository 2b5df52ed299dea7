package explain

import (
	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// CheckNote refuses a requested allocation whose description ends in the note of an import, because that note would
// raise the amount of the allocation's renewal. Unlike the other results of this package, the refusal is stored, so
// change it only with a new format.
func CheckNote(req proto.Message) error {
	grant, _ := req.(*pb.GrantAllocationRequest)
	if create, ok := req.(*pb.CreateProjectRequest); ok {
		grant = create.Allocation
	}
	description := grant.GetDescription()
	if change, ok := req.(*pb.ChangeAllocationRequest); ok {
		description = change.Description
	}
	if billing.ParseImportNote(description).Award != "" {
		return fault.Invalid.New(`the description of a requested allocation cannot end in "(imported: ...)": that suffix is reserved for imported projects`).
			With("field", "description")
	}
	return nil
}
