package report

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// A posting records one payment, refund or write-off. Postings are collected in monthly files for the finance office,
// and a file is provisional until it is closed.

// pageBytes ends a page of postings, whose lists of jobs can be long.
const pageBytes = 1 << 20

// HasAllPostings reports whether postings have been created for all payments from before the upgrade that introduced
// them.
func HasAllPostings(r kv.Reader) bool {
	files, started := posting.LoadFiles(r)
	return started && !files.IsOpening() && !settle.IsConverting(r)
}

// FirstProvisionalFile returns the first month whose file can still change.
func FirstProvisionalFile(r kv.Reader) int64 {
	files, _ := posting.LoadFiles(r)
	if !HasAllPostings(r) {
		return files.KeptBefore
	}
	return files.FirstOpen
}

// AllocationOf returns the id of the allocation that owns a posting's account, or "".
func AllocationOf(r kv.Reader, p *posting.Posting) string {
	if a, ok := funds.AllocationOfAccount(r, p.Account.ID); ok {
		return a.Name()
	}
	return p.Allocation
}

// describePosting returns a row of a file, for a caller who may Read its project.
func describePosting(v *command.ReadView, names *acl.Names, p posting.Posting) *pb.Recharge {
	p.PreviewCostCode(v)
	row := p.Describe(names)
	row.Allocation = AllocationOf(v, &p)
	// Set the path directly. Otherwise a removed project would be hidden if a hidden project has reused its path.
	row.Project = string(p.Project.Path)
	return row
}

// listFile returns a page of a month's postings for a project and its subprojects, or for all if it is empty.
func listFile(v *command.ReadView, req *pb.RechargesRequest, project path.Path, month int64) (*pb.RechargesResponse, error) {
	res := &pb.RechargesResponse{Month: schema.MonthName(month), Provisional: month >= FirstProvisionalFile(v)}
	from, _ := schema.DecodeCursor(req.Cursor, (*posting.Key).Fields)
	names := acl.NamesFor(v, &v.Caller, v.Time)
	history := acl.HistoryFor(v)
	top := tree.RefTo(v, cmp.Or(project, tree.Projects))
	examined, size := 0, 0
	for p := range posting.InFile(v, month, from) {
		if examined == pageLines || size >= pageBytes {
			next := p.Key()
			res.Cursor = schema.EncodeCursor(next.Fields)
			break
		}
		examined++
		inScope := project == "" || p.Project == top || p.Project.Path != "" && belongsBelow(v, project, p.Project.Path, p.Project.NodeID)
		if !inScope || p.Project.Path != "" && !history.Reads(p.Project) {
			continue
		}
		row := describePosting(v, names, p)
		if matchesFilter(req, row) {
			res.Rows = append(res.Rows, row)
			size += proto.Size(row)
		}
	}
	return res, nil
}
