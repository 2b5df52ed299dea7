package web

import (
	"time"

	pb "acquired/proto/acquired/v1"
)

// auditPage searches the audit log, newest line first unless OldestFirst is set.
type auditPage struct {
	Principal, Path, From, Until, Text string
	OnlyRefused, OldestFirst           bool
	// WithNamesakes keeps the lines of other people who had the principal's path.
	WithNamesakes bool
	Lines         list[*pb.AuditLine]
	// Gaps has the times whose lines were archived, or dropped by a restore.
	Gaps struct{ ArchivedUntil, DroppedFrom, DroppedUntil int64 }
}

// maxAuditFetches keeps a search fast.
const maxAuditFetches = 3

func audit(v *visit) (err error) {
	query := v.URL.Query()
	page := auditPage{
		Path: query.Get("path"), From: query.Get("from"), Until: query.Get("until"),
		Text: v.searched(), OnlyRefused: query.Has("refused"), OldestFirst: query.Has("oldest"), WithNamesakes: query.Has("namesakes"),
	}
	if page.Principal, err = v.findPerson(query.Get("principal")); err != nil {
		return err
	}
	req := &pb.AuditRequest{All: true, Principal: page.Principal, Account: page.Path, NewestFirst: !page.OldestFirst}
	if req.FromUnixNanos, err = parseDate(page.From, 0); err != nil {
		return err
	}
	if req.UntilUnixNanos, err = parseDate(page.Until, 24*time.Hour); err != nil {
		return err
	}
	var fetch fetchFunc[*pb.AuditLine] = func(cursor string, limit uint32) ([]*pb.AuditLine, string, error) {
		req.Cursor, req.Limit = cursor, limit
		res, err := v.ledger.Audit(v.Context(), req)
		page.Gaps.ArchivedUntil = max(page.Gaps.ArchivedUntil, res.GetArchivedUntilUnixNanos())
		page.Gaps.DroppedFrom, page.Gaps.DroppedUntil = res.GetDroppedFromUnixNanos(), res.GetDroppedUntilUnixNanos()
		return res.GetLines(), res.GetCursor(), err
	}
	v.lookUp([]string{page.Principal})
	onePerson := v.known[page.Principal] != nil && !page.WithNamesakes
	if page.Text != "" || page.OnlyRefused || onePerson {
		fetch = filtered(fetch, maxItems, func(l *pb.AuditLine) bool {
			if onePerson && l.PrincipalNow != "" && l.PrincipalNow != page.Principal {
				return false
			}
			return (!page.OnlyRefused || l.Refusal != "") && matches(page.Text, l.Command, l.What, l.Details, l.Message)
		})
	}
	if page.Lines, err = scanList(v, "cursor", rows, maxAuditFetches, fetch); err != nil {
		return err
	}
	return v.show("audit", "Audit log", "", page)
}
