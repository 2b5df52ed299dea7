package console

import (
	"time"

	pb "acquired/proto/acquired/v1"
)

// auditPage searches the audit log, newest line first unless OldestFirst is set.
type auditPage struct {
	Principal, Path, From, Until, Text string
	OnlyRefused, OldestFirst           bool
	// WithNamesakes includes the lines of other people who once had the same path as Principal.
	WithNamesakes bool
	Lines         list[*pb.AuditLine]
	// Gaps has the times whose lines were archived, or dropped by a restore.
	Gaps struct{ ArchivedUntil, DroppedFrom, DroppedUntil int64 }
}

const (
	// maxAuditFetches bounds the work of one page.
	maxAuditFetches = 3
	// maxAuditSearchFetches replaces it when an administrator or auditor searches for a text or a refusal.
	maxAuditSearchFetches = 30
)

func audit(v *visit) (err error) {
	query := v.URL.Query()
	page := auditPage{
		Path: qualify("/project", query.Get("path")), From: query.Get("from"), Until: query.Get("until"),
		Text: v.searched(), OnlyRefused: query.Has("refused"), OldestFirst: query.Has("oldest"), WithNamesakes: query.Has("namesakes"),
	}
	if page.Principal, err = v.findPerson(query.Get("principal")); err != nil {
		return err
	}
	req := &pb.AuditRequest{
		All: true, Principal: page.Principal, Account: page.Path, NewestFirst: !page.OldestFirst, Text: page.Text, Refused: page.OnlyRefused,
	}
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
	// If the path belongs to an existing user, drop the lines of earlier users with that path, and of the operator.
	if v.known[page.Principal] != nil && !page.WithNamesakes {
		fetch = filtered(fetch, maxItems, func(l *pb.AuditLine) bool {
			return l.PrincipalNow == "" || l.PrincipalNow == page.Principal
		})
	}
	fetches, err := page.maxFetches(v)
	if err != nil {
		return err
	}
	if page.Lines, err = scanList(v, "cursor", rows, fetches, fetch); err != nil {
		return err
	}
	return v.show("audit", "Audit log", "", page)
}

func (p *auditPage) maxFetches(v *visit) (int, error) {
	if p.Text == "" && !p.OnlyRefused {
		return maxAuditFetches, nil
	}
	user, err := v.audience()
	if err != nil || !user.Oversees {
		return maxAuditFetches, err
	}
	return maxAuditSearchFetches, nil
}
