package console

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/person"
)

// auditPage searches the audit log, newest line first unless OldestFirst is set.
type auditPage struct {
	Principal, Path, From, Until, Text string
	OnlyRefused, OldestFirst           bool
	// WithNamesakes includes the lines of other people who once had the same path as Principal.
	WithNamesakes bool
	Lines         list[*pb.AuditLine]
	// NamedPerson is the path of the user whose name or address Text is. Lines have only paths.
	NamedPerson string
	// LacksShareLines reports that the ends of a folder's shares may be missing.
	LacksShareLines bool
	// Gaps has the times whose lines were archived, or dropped by a restore.
	Gaps struct{ ArchivedUntil, DroppedFrom, DroppedUntil int64 }
}

const (
	// maxAuditFetches bounds the work of one page.
	maxAuditFetches = 3
	// maxAuditSearchFetches replaces it when an administrator or auditor searches for a text or a refusal.
	maxAuditSearchFetches = 30
)

// IsFiltered reports whether the user looks for certain lines, and so wants to read all of each.
func (p auditPage) IsFiltered() bool { return p.Text != "" || p.Path != "" || p.Principal != "" }

// loggedTerm matches the terms of the log that pages avoid.
var loggedTerm = lazyRegexp(quotedText + `| (?:clauses?|plan|(?:share|link) \d+\.\d+)`)

// auditHeadline returns the summary of a line in the words of the other pages. The page also has it as recorded.
func auditHeadline(line *pb.AuditLine) string {
	const maxBytes, shortenedRunes = 300, 100
	headline := reword(cmp.Or(roleHeadline(line), withoutTags(line), line.Command), loggedTerm(), func(term string) string {
		switch word, _, _ := strings.Cut(term[1:], " "); word {
		case "clause", "clauses":
			return strings.Replace(term, "clause", "access rule", 1)
		case "plan":
			return " price list"
		default:
			return " " + word
		}
	})
	if len(headline) > maxBytes {
		return fmt.Sprintf("%.*s…", shortenedRunes, headline)
	}
	return headline
}

// accessChangeCommand changes users, roles and access rules.
const accessChangeCommand = "acl.change"

// roleHeadline names the role if a line only grants or revokes one, and otherwise returns "". The recorded summary has
// only its number.
func roleHeadline(line *pb.AuditLine) string {
	if line.Command != accessChangeCommand || len(line.Changes) != 1 || line.Changes[0].Kind != "role" {
		return ""
	}
	switch change := line.Changes[0]; change.Action {
	case "add":
		return "grant the role " + change.Name + " to " + change.Path
	case "remove":
		return "revoke the role " + change.Name + " from " + change.Path
	}
	return ""
}

// tagRewordings replace the tags of annotations at the start of a summary.
var tagRewordings = []struct {
	recorded func() *regexp.Regexp
	shown    string
}{
	{lazyRegexp(`^take applied-role-\d+ off `), "revoke a role from "},
	{lazyRegexp(`^set applied-role(?:-\d+)? of (\S+): (\S+)`), "grant the role $2 to $1"},
	{lazyRegexp(`^take ssh-pubkey-\d+ off `), "remove an SSH key of "},
	{lazyRegexp(`^set ssh-pubkey(?:-\d+)? of `), "set an SSH key of "},
	{lazyRegexp(`^take clause-\d+ off `), "remove an access rule of "},
	{lazyRegexp(`^set clause(?:-\d+)? of `), "set an access rule of "},
	{lazyRegexp(`^change the tree: (\d+) changes`), "make $1 changes to users, roles or access"},
}

// withoutTags returns the summary of a line, with tagRewordings applied.
func withoutTags(line *pb.AuditLine) string {
	what := line.What
	if line.Command == accessChangeCommand {
		for _, r := range tagRewordings {
			what = r.recorded().ReplaceAllString(what, r.shown)
		}
	}
	return what
}

func audit(v *visit) (err error) {
	query := v.URL.Query()
	page := auditPage{
		From: query.Get("from"), Until: query.Get("until"),
		Text: v.searched(), OnlyRefused: query.Has("refused"), OldestFirst: query.Has("oldest"), WithNamesakes: query.Has("namesakes"),
	}
	if page.Principal, err = v.findPerson(query.Get("principal")); err != nil {
		return err
	}
	if page.Path, err = v.findAffected(query.Get("path")); err != nil {
		return err
	}
	page.NamedPerson = v.personNamed(page.Text)
	req := &pb.AuditRequest{
		All: true, Principal: page.Principal, Account: page.Path, NewestFirst: !page.OldestFirst, Text: page.Text, Refused: page.OnlyRefused,
	}
	if req.FromUnixNanos, err = parseDate(page.From, 0); err != nil {
		return err
	}
	if req.UntilUnixNanos, err = parseDate(page.Until, 24*time.Hour); err != nil {
		return err
	}
	later, hasAllLater, err := v.laterShareLines(req)
	if err != nil {
		return err
	}
	page.LacksShareLines = !hasAllLater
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
		isOwn := func(l *pb.AuditLine) bool { return l.PrincipalNow == "" || l.PrincipalNow == page.Principal }
		fetch = filtered(fetch, maxItems, isOwn)
		later = slices.DeleteFunc(later, func(l *pb.AuditLine) bool { return !isOwn(l) })
	}
	if len(later) > 0 {
		fetch = withLines(fetch, later, req.NewestFirst)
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

// findAffected returns the path that a filter names. A name is that of a project if there is one, and otherwise of a user.
func (v *visit) findAffected(typed string) (string, error) {
	typed = strings.TrimSpace(typed)
	project := qualify("/project", typed)
	if project == typed {
		return typed, nil
	}
	isProject, err := v.canAny(need{"View", project})
	if isProject || err != nil {
		return project, err
	}
	found, err := person.Match(v.Context(), pb.NewPeopleClient(v.Caller), []string{typed})
	if err != nil {
		return "", err
	}
	if found[0].Person == nil && len(found[0].Candidates) == 0 { // the project may have been removed
		return project, nil
	}
	return v.findPerson(typed)
}

// personNamed returns the path of the one user that a text names, or "".
func (v *visit) personNamed(text string) string {
	if text == "" || person.IsPath(text) {
		return ""
	}
	found, err := person.Match(v.Context(), pb.NewPeopleClient(v.Caller), []string{text})
	if err != nil { // it is only a hint
		return ""
	}
	return found[0].Person.GetPath()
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
