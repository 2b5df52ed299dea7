package api

import (
	"crypto/sha256"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// Followable reports whether the call is a plain query of the state, as Live.Follow requires. A node also refuses
// the few queries that it audits or rate-limits, and verifications.
func (c Call) Followable() bool { return c.Read && !c.Unbatched }

// AnswerDigest identifies the content of a read's response. It leaves out the fields that only name the index at
// which the read ran, because they differ after every write.
func AnswerDigest(response proto.Message) ([sha256.Size]byte, error) {
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(withoutPosition(response))
	return sha256.Sum256(encoded), err
}

func withoutPosition(response proto.Message) proto.Message {
	switch original := response.(type) {
	case *pb.JournalResponse:
		if original.Done {
			journal := proto.CloneOf(original)
			journal.Cursor = ""
			return journal
		}
	case *pb.FeedChangesResponse:
		if original.Done {
			page := proto.CloneOf(original)
			page.Cursor = ""
			return page
		}
	case *pb.AuditResponse:
		audit := proto.CloneOf(original)
		audit.ResumeCursor = ""
		return audit
	case *pb.WhoamiResponse:
		caller := proto.CloneOf(original)
		caller.Index = 0
		return caller
	case *pb.CorrectPriceResponse:
		preview := proto.CloneOf(original)
		preview.Index = 0
		return preview
	case *pb.ReassignResponse:
		preview := proto.CloneOf(original)
		preview.Index = 0
		return preview
	}
	return response
}
