package console

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

// The audit log files the creation of a share under its file or folder, but its later changes and its end under the whole
// drive. This file adds those lines to a search for the file or folder.

// laterShareLines returns the drive's lines that match a search for a path in it, and change a share of that path.
func (v *visit) laterShareLines(search *pb.AuditRequest) (lines []*pb.AuditLine, isComplete bool, err error) {
	if !strings.HasPrefix(search.Account, "/drive/") {
		return nil, true, nil
	}
	var drive string
	var ids []string
	created, hasAllIDs, err := v.auditLines(&pb.AuditRequest{All: true, Account: search.Account, Text: "share", NewestFirst: true})
	for _, line := range created {
		for _, change := range line.Changes {
			if change.Kind == "share" && change.Path != strings.TrimSuffix(search.Account, "/") {
				drive, ids = change.Path, append(ids, change.Name)
			}
		}
	}
	if err != nil || drive == "" {
		return nil, hasAllIDs, err
	}
	inDrive := proto.CloneOf(search)
	inDrive.Account, inDrive.Text = drive, cmp.Or(search.Text, "share")
	lines, isComplete, err = v.auditLines(inDrive)
	if isHidden(err) {
		return nil, false, nil
	}
	isLater := func(c *pb.AuditChange) bool {
		return c.Kind == "share" && c.Action != "add" && slices.Contains(ids, c.Name)
	}
	lines = slices.DeleteFunc(lines, func(line *pb.AuditLine) bool { return !slices.ContainsFunc(line.Changes, isLater) })
	return lines, isComplete && hasAllIDs, err
}

// auditLines returns the first lines of a search.
func (v *visit) auditLines(req *pb.AuditRequest) (lines []*pb.AuditLine, isComplete bool, err error) {
	return fetchUpTo(maxAuditFetches, func(cursor string, limit uint32) ([]*pb.AuditLine, string, error) {
		req.Cursor, req.Limit = cursor, limit
		res, err := v.ledger.Audit(v.Context(), req)
		return res.GetLines(), res.GetCursor(), err
	})
}

// withLines wraps fetch, so that each response also has those of the extra lines that lie between its two cursors.
func withLines(fetch fetchFunc[*pb.AuditLine], extra []*pb.AuditLine, isNewestFirst bool) fetchFunc[*pb.AuditLine] {
	compare := func(a, b command.ID) int {
		if isNewestFirst {
			a, b = b, a
		}
		return cmp.Or(cmp.Compare(a.Index, b.Index), cmp.Compare(a.Counter, b.Counter))
	}
	idOf := func(line *pb.AuditLine) command.ID { return command.ID{Index: line.Index, Counter: line.Counter} }
	return func(cursor string, limit uint32) ([]*pb.AuditLine, string, error) {
		lines, next, err := fetch(cursor, limit)
		start, _ := command.ParseID(cursor) // a cursor is the id of the last line that was examined
		end, _ := command.ParseID(next)
		for _, line := range extra {
			if (cursor == "" || compare(start, idOf(line)) < 0) && (next == "" || compare(idOf(line), end) <= 0) {
				lines = append(lines, line)
			}
		}
		slices.SortStableFunc(lines, func(a, b *pb.AuditLine) int { return compare(idOf(a), idOf(b)) })
		return slices.CompactFunc(lines, func(a, b *pb.AuditLine) bool { return idOf(a) == idOf(b) }), next, err
	}
}
