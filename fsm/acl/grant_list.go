package acl

import (
	"cmp"
	"encoding/base64"
	"iter"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
)

// This file lists grants and denials, both of which it calls rules. A rule's subject is the principal, the role or
// "everyone" to which it applies. Subjects are compared by their node ids (NodeID).

// Permissions lists grants and denials.
var Permissions = command.DefineQuery(&Commands, "permission.list", mayListPermissions, listPermissions)

func mayListPermissions(r kv.Reader, req *pb.ListPermissionsRequest) ([]command.Need, error) {
	if req.Path == "" {
		return command.Public(r, req)
	}
	return mayView(req.Path)
}

// permissionList is a ListPermissionsRequest that is being answered.
type permissionList struct {
	who       subject
	path      path.Path
	inherited bool
	// to selects the rules of one subject. It is nil to list the rules of all subjects.
	to *grants.Node
}

// listedRule is a rule with its position in the list, which also serves as the cursor. The position is the rule's
// key, a space and the kind of rule, so a denial sorts before a grant with the same key.
type listedRule struct {
	grants.Rule
	table    *grants.Table
	position string
}

func listPermissions(v *command.ReadView, req *pb.ListPermissionsRequest) (*pb.ListPermissionsResponse, error) {
	list, err := parsePermissionList(v, req)
	if err != nil {
		return nil, err
	}
	limit, err := pageLimit(req.Limit)
	if err != nil {
		return nil, err
	}
	after, err := base64.RawURLEncoding.DecodeString(req.Cursor)
	if err != nil || len(after) > 0 && !strings.Contains(string(after), " ") {
		return nil, command.BadCursor(req.Cursor)
	}
	var rules []listedRule
	for _, t := range grants.Tables {
		rules = append(rules, list.first(t, string(after), limit+1)...)
	}
	slices.SortFunc(rules, func(a, b listedRule) int { return strings.Compare(a.position, b.position) })
	res := &pb.ListPermissionsResponse{}
	for i, rule := range rules {
		if len(res.Permissions) >= limit {
			res.Cursor = base64.RawURLEncoding.EncodeToString([]byte(rules[i-1].position))
			break
		}
		res.Permissions = append(res.Permissions, list.who.showEntries(rule.table, &rule.Rule, ^operationSet(0))...)
	}
	return res, nil
}

func parsePermissionList(v *command.ReadView, req *pb.ListPermissionsRequest) (list *permissionList, err error) {
	list = &permissionList{who: callerOf(v), inherited: req.Inherited}
	if list.path, err = path.Parse(cmp.Or(req.Path, string(path.Root))); err != nil {
		return nil, err
	}
	if tree.Find(v, list.path) == nil {
		return nil, command.NotFound(list.path)
	}
	if req.To != "" {
		to, err := list.who.findSubject(req.To)
		if err != nil {
			return nil, err
		}
		list.to = &to
	}
	return list, nil
}

// first returns up to limit of a table's unexpired and visible rules that come after the given position.
func (l *permissionList) first(t *grants.Table, after string, limit int) (found []listedRule) {
	key, _, _ := strings.Cut(after, " ")
	for rule := range l.candidates(t, grants.Key(key)) {
		position := string(rule.Key()) + " " + t.Kind
		if position <= after || operationsOf(&rule, l.who.now) == 0 || !l.shows(&rule) {
			continue
		}
		found = append(found, listedRule{rule, t, position})
		if len(found) == limit {
			break
		}
	}
	return found
}

// candidates yields a superset of the requested rules, in order, starting at the given key.
func (l *permissionList) candidates(t *grants.Table, from grants.Key) iter.Seq[grants.Rule] {
	r := l.who.r
	var parts []iter.Seq[grants.Rule]
	switch {
	case l.inherited:
		for above := range l.path.Ancestors() {
			parts = append(parts, t.AtFrom(r, above, from))
		}
	case l.to != nil:
		parts = append(parts, t.NamingFrom(r, l.to.NodeID, max(from, grants.Key(l.path))))
	default:
		parts = append(parts, t.AtFrom(r, l.path, from), t.Below(r, l.path, from))
	}
	_, end := grants.RangeBelow(l.path)
	return func(yield func(grants.Rule) bool) {
		for _, part := range parts {
			for rule := range part {
				if rule.At.Path >= end || !yield(rule) {
					return
				}
			}
		}
	}
}

// shows reports whether a rule matches the request, and the caller may see it. The caller needs View on the path.
// To see a rule that names an individual principal, the caller also needs Admin or Audit on the path, or must be
// allowed to ask about that principal. An inherited rule is judged at the requested path.
func (l *permissionList) shows(rule *grants.Rule) bool {
	judgedAt := rule.At.Path
	if l.inherited {
		judgedAt = l.path
	}
	switch {
	case l.to != nil && rule.Subject.NodeID != l.to.NodeID, !l.path.Covers(judgedAt), !l.who.mayView(judgedAt):
		return false
	case rule.Subject != grants.Everyone && tree.Ref(rule.Subject).Find(l.who.r) == nil: // it is being deleted
		return false
	case rule.Subject.IsGroup(), l.who.wouldAllow(command.Admin, judgedAt), l.who.wouldAllow(command.Audit, judgedAt):
		return true
	}
	return l.who.mayAsk(tree.Ref(rule.Subject).Current(l.who.r))
}

// PathsGrantedTo returns up to limit paths with a grant that names a principal. It only includes the grants that
// the caller could list.
func PathsGrantedTo(r kv.Reader, caller *command.Caller, now int64, principal path.Path, limit int) (paths []string) {
	to := grants.Node(tree.RefTo(r, principal))
	list := &permissionList{who: subjectOf(r, now, caller), path: path.Root, to: &to}
	if !list.who.mayView(principal) {
		return nil
	}
	for _, rule := range list.first(grants.Grants, "", limit) {
		paths = append(paths, string(rule.At.Path))
	}
	return paths
}

// showEntries returns a rule's unexpired entries for the given operations, redacted for s.
func (s *subject) showEntries(t *grants.Table, rule *grants.Rule, operations operationSet) (shown []*pb.PermissionEntry) {
	for _, entry := range rule.Entries {
		if entry.HoldsAt(s.now) && operations.has(entry.Operation) {
			shown = append(shown, &pb.PermissionEntry{
				Path: string(rule.At.Path), Operation: entry.Operation.String(), To: s.nameOfSubject(rule.Subject),
				Denied: t == grants.Denials, EndUnixNanos: entry.End,
			})
		}
	}
	return shown
}

// nameOfSubject returns the current path of a rule's subject, or a placeholder if that path is hidden from s.
func (s *subject) nameOfSubject(to grants.Node) string {
	if to == grants.Everyone {
		return everyone
	}
	p := tree.Ref(to).Current(s.r)
	if !s.mayKnowName(p) {
		return standIn(p)
	}
	return string(p)
}

// compareEntries orders entries by their visible fields only, so that the order does not hint at hidden names.
func compareEntries(a, b *pb.PermissionEntry) int {
	switch {
	case a.Path != b.Path:
		return strings.Compare(a.Path, b.Path)
	case a.Denied && !b.Denied:
		return -1
	case b.Denied && !a.Denied:
		return 1
	}
	return cmp.Or(strings.Compare(a.Operation, b.Operation), strings.Compare(a.To, b.To), cmp.Compare(a.EndUnixNanos, b.EndUnixNanos))
}
