package statement

import (
	"testing"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A node answers from postings only once it has converted the bills of format 4, which can happen between two pages.
func TestPagesOfBothKindsAreNotAddedUp(t *testing.T) {
	t.Parallel()
	pages := func(yield func(*pb.UsageStatementResponse, error) bool) {
		if yield(&pb.UsageStatementResponse{}, nil) {
			yield(&pb.UsageStatementResponse{FromPostings: true}, nil)
		}
	}
	if whole, err := merge(pages); fault.KindOf(err) != fault.Conflict {
		t.Errorf("got %v and %v, want a conflict", whole, err)
	}
}
