package history

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file adds delegated access to an access review: the shares and links of drives, and the loans of datasets. A
// loan is a temporary key, or a batch of presigned URLs. A share's backers are the principals whose access it
// passes on. A segment is a part of the reviewed period in which a value stayed the same.

// delegatedPosition is where a page of a review starts among the delegated access: at a drive or a
// dataset, after so many of its shares or loans. The zero value is the start.
type delegatedPosition struct {
	path path.Path
	done int
}

func (p delegatedPosition) cursor() string {
	return fmt.Sprintf("%s%d %s", delegatedCursor, p.done, p.path)
}

func parseDelegatedPosition(cursor string) (delegatedPosition, error) {
	number, name, _ := strings.Cut(strings.TrimPrefix(cursor, delegatedCursor), " ")
	done, numberErr := strconv.Atoi(number)
	p, pathErr := path.Parse(name)
	if numberErr != nil || pathErr != nil || done < 0 {
		return delegatedPosition{}, command.BadCursor(cursor)
	}
	return delegatedPosition{p, done}, nil
}

// delegationRoots returns the paths, in order, below which the reviewed path can have drives or datasets.
func (r *review) delegationRoots() []path.Path {
	switch {
	case r.top == path.Root:
		return []path.Path{tree.Data, tree.Drives}
	case tree.Projects.Covers(r.top):
		return []path.Path{tree.Drives + r.top[len(tree.Projects):]}
	case tree.Data.Covers(r.top), tree.Drives.Covers(r.top):
		return []path.Path{r.top}
	}
	return nil
}

// delegationPaths returns the paths that may have been a drive or a dataset in the period, from start on.
func (r *review) delegationPaths(start path.Path) iter.Seq[path.Path] {
	return func(yield func(path.Path) bool) {
		ever := r.past.Ever()
		for _, root := range r.delegationRoots() {
			first := root
			if start != "" && root.Covers(start) {
				first = start
			}
			if first < start {
				continue
			}
			if !yield(first) {
				return
			}
			for n := range tree.Descendants(ever, root, first) {
				if !yield(n.Path) {
					return
				}
			}
		}
	}
}

// addDelegated adds the shares, links and lent keys, until the page is full.
func (r *review) addDelegated(start delegatedPosition) {
	for p := range r.delegationPaths(start.path) {
		nodes := runs(r.nodesAt(p))
		if len(nodes) == 0 { // no node that the caller may audit, so a cursor must not name the path either
			continue
		}
		done := 0
		if p == start.path {
			done = start.done
		}
		if done == 0 && !r.page.hasRoom() {
			r.res.Cursor = delegatedPosition{p, 0}.cursor()
			return
		}
		position := 0
		for add := range r.delegationsAt(p, nodes) {
			if position > done && !r.page.hasRoom() {
				r.res.Cursor = delegatedPosition{p, position}.cursor()
				return
			}
			if position >= done {
				r.page.started = true
				add()
			}
			position++
		}
	}
}

// delegationsAt returns a function for each share or loan of a path, which adds its rows.
func (r *review) delegationsAt(p path.Path, nodes []segment[uint64]) iter.Seq[func()] {
	return func(yield func(func()) bool) {
		for _, id := range r.shareIDs(p, nodes) {
			if !yield(func() { r.addShare(p, id) }) {
				return
			}
		}
		for _, node := range nodes {
			for loan := range r.loansOf(p, node) {
				if r.isListedEarlier(p, node, loan) {
					continue
				}
				if !yield(func() { r.addLoan(p, node.from, loan) }) {
					return
				}
			}
		}
	}
}

// isListedEarlier reports whether the review has a loan under a path that its dataset had before.
func (r *review) isListedEarlier(p path.Path, node segment[uint64], loan bucket.PastLoan) bool {
	if loan.Issued >= node.from.Time || node.from == r.first {
		return false
	}
	lent := kv.EndOf(loan.Issued)
	if lent.Before(r.first) {
		lent = r.first
	}
	before := r.past.At(lent)
	for _, former := range (tree.Ref{Path: p, NodeID: node.value}).Paths(r.past.At(node.from)) {
		if r.top.Covers(former) && tree.RefTo(before, former).NodeID == node.value {
			return true
		}
	}
	return false
}

// sharing is what a share gave at some time. It is zero while the share did not work.
type sharing struct {
	drive.PastShare
	operations operationSet
	backers    []string
	// recipients are those whom the share is for. A link has a single recipient with an empty path.
	recipients []recipient
}

// recipient is a principal, a directory or a role, with its path of the time.
type recipient struct {
	path path.Path
	person
	isDirectory bool
	// denied are the operations of the share that denials took from it.
	denied operationSet
}

func (r *review) sharingAt(v *kv.PastView, now int64, p path.Path, id command.ID) (s sharing) {
	if r.findAudited(v, p) == nil {
		return s
	}
	for _, o := range []command.Operation{command.Read, command.Write} {
		if share, ok := drive.ShareAt(v, now, id, p, o); ok {
			s.PastShare = share
			s.operations |= 1 << o
			s.backers = append(s.backers, r.namesIn(v, share.Backers)...)
		}
	}
	if s.operations == 0 {
		return s
	}
	slices.Sort(s.backers)
	s.backers = slices.Compact(s.backers)
	if len(s.With) == 0 {
		s.recipients = []recipient{{}}
	}
	for _, ref := range s.With {
		if n := ref.Find(v); n != nil {
			isDirectory := !identity.IsPrincipal(n) && !tree.IsRole(n)
			s.recipients = append(s.recipients, recipient{n.Path, person{n.NodeID, identity.Disabled(v, n.Path)}, isDirectory, deniedOf(v, now, n.Path, p)})
		}
	}
	return s
}

// deniedOf returns the operations of a share that denials refuse a recipient on its drive.
func deniedOf(r kv.Reader, now int64, recipient, at path.Path) (denied operationSet) {
	for _, o := range []command.Operation{command.Read, command.Write} {
		if acl.IsDenied(r, &command.Caller{Principal: recipient}, now, o, at) {
			denied |= 1 << o
		}
	}
	return denied
}

// addShare adds the rows of a share for each recipient that it had.
func (r *review) addShare(p path.Path, id command.ID) {
	states := walk(r.question, func(v *kv.PastView, now int64) sharing { return r.sharingAt(v, now, p, id) })
	var paths []path.Path
	for _, s := range states {
		for _, to := range s.value.recipients {
			paths = append(paths, to.path)
		}
	}
	slices.Sort(paths)
	for _, who := range slices.Compact(paths) {
		segments := mapValues(states, func(s sharing) (a access) {
			if i := slices.IndexFunc(s.recipients, func(to recipient) bool { return to.path == who }); i >= 0 {
				a.person = s.recipients[i].person
				a.add(reason{}, s.operations&^s.recipients[i].denied)
			}
			return a
		})
		r.addAccess(segments, func(i int, _ reason, operations operationSet) *pb.AccessReviewRow {
			row := r.newRow(string(p), who, segments[i].value.person, operations)
			if row == nil {
				return nil
			}
			share := &states[i].value
			if slices.Contains(share.recipients, recipient{who, segments[i].value.person, true, 0}) {
				row.Principal += childrenSuffix
			}
			created, _ := drive.SharedAt(r.past.At(states[i].from), id)
			row.SinceUnixNanos = share.Created
			row.Grant = &pb.RoleGrant{EndUnixNanos: share.Expires, Granted: r.originAt(created)}
			row.Delegated = &pb.DelegatedAccess{Kind: shareKind(share.PastShare), Id: id.String(), File: r.sharedFile(p, id, share.File), By: share.backers}
			return row
		})
	}
}

// addLoan adds the rows of a loan, which works until it expires, regardless of what happens to its borrower.
// arrived is the moment from which the dataset had path p.
func (r *review) addLoan(p path.Path, arrived kv.Moment, loan bucket.PastLoan) {
	lent := kv.EndOf(loan.Issued)
	wasLentBefore := !arrived.Before(lent)
	if wasLentBefore {
		lent = arrived
	}
	then := r.past.At(lent)
	borrower := loan.Borrower.Current(then)
	moment, _ := bucket.LentAt(then, loan)
	var operations operationSet
	for _, o := range loan.Operations {
		operations |= 1 << o
	}
	add := func(change string, cause kv.Moment) {
		row := r.newRow(string(p), borrower, person{nodeID: loan.Borrower.NodeID}, operations)
		if row == nil {
			return
		}
		row.SinceUnixNanos, row.Delegated = loan.Issued, r.describeLoan(loan)
		row.Grant = &pb.RoleGrant{EndUnixNanos: loan.Expires, Granted: r.originAt(moment)}
		r.addRow(row, change, cause)
	}
	if r.until == 0 {
		add("", kv.Moment{})
		return
	}
	// Access at this path begins with the loan, or when a dataset with an existing loan moves here during the
	// period.
	if !wasLentBefore {
		add("gained", moment)
	} else if arrived != r.first {
		add("gained", arrived)
	}
	if loan.Expires <= r.lastTime() {
		add("lost", kv.Moment{Time: loan.Expires})
	}
}
