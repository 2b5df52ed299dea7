package history

import (
	"iter"
	"strings"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// Delegated access is access that principals pass on to others: shares and links of drives, and loans of datasets.
// A loan is a temporary key, or a batch of presigned URLs. This file finds the shares and loans of a past period.

// delegatedCursor is the prefix of a page cursor once all principals are listed. It is followed by the number of
// shares or loans that earlier pages have covered.
const delegatedCursor = "delegated-"

// shareIDs returns the shares that the drives at a path had in the period. nodes has one segment for each drive
// that had the path, with the drive's node id.
func (q *question) shareIDs(p path.Path, nodes []segment[uint64]) (ids []command.ID) {
	if !tree.Drives.Covers(p) {
		return nil
	}
	seen := make(map[command.ID]bool) // a restore can bring a drive back
	for _, node := range nodes {
		// Ever shows only the first version of each record, so start a separate view at the time when this drive
		// got the path.
		ever := q.present.Past(node.from, kv.EndOf(q.lastTime())).Ever()
		for id := range drive.SharesIn(ever, p) {
			if !seen[id] {
				seen[id] = true
				ids = append(ids, id)
			}
		}
	}
	return ids
}

func shareKind(s drive.PastShare) string {
	if len(s.With) == 0 {
		return "link"
	}
	return "share"
}

// sharedFile returns the path to show for the file of a share on the drive p. It returns "" if the file is in
// another drive, unless the caller may audit everything.
func (q *question) sharedFile(p path.Path, id command.ID, sharedAs string) string {
	file := sharedAs
	if file == "" {
		file = drive.SharedFile(q.present, id)
	}
	if !q.seesAll && !strings.HasPrefix(file, string(p)+"/") { // it was moved here from another drive
		return ""
	}
	return file
}

// namesIn returns the paths that nodes had in a view.
func (q *question) namesIn(v kv.Reader, refs []tree.Ref) (names []string) {
	for _, ref := range refs {
		names = append(names, q.nameOf(ref.Current(v)))
	}
	return names
}

// loansOf returns the loans of a dataset that were valid at some time while it had a path.
func (q *question) loansOf(p path.Path, node segment[uint64]) iter.Seq[bucket.PastLoan] {
	if !tree.Data.Covers(p) {
		return func(func(bucket.PastLoan) bool) {}
	}
	last := q.lastTime()
	if !node.isLast() {
		last = node.until.Time
	}
	return bucket.LoansDuring(q.past.Ever(), node.value, node.from.Time, last)
}

func (q *question) describeLoan(loan bucket.PastLoan) *pb.DelegatedAccess {
	d := &pb.DelegatedAccess{Kind: "key", Id: loan.AccessKeyID, By: []string{q.nameOf(loan.Borrower.Path)}}
	if loan.URLs > 0 {
		d.Kind, d.Id = "urls", loan.ID.String()
	}
	return d
}
