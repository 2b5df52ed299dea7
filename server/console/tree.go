package console

import (
	"errors"
	"slices"
	"strings"
	"time"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file serves the Permissions page of one node in the access tree. Access comes from explicit grants, and from
// clauses, which are rules that require roles for an operation. Clauses and roles are stored as annotations on a node,
// and its descendants can inherit them.

// treePage is a node of the access tree.
type treePage struct {
	*pb.DescribeResponse
	Children list[*pb.Node]
	// Access says who has access. It is nil if that is too much work to compute (TooLarge).
	Access   *accessOverview
	TooLarge bool
	// Permissions are the grants and denials that apply to the node, or those of the typed Subject.
	Permissions list[permissionRow]
	Subject     string
	Administers bool
	// Rules are the clauses that apply to the node. OtherRules are for operations that mean nothing on it.
	Rules, OtherRules []rule
	// Roles are a principal's roles, and Texts are the remaining annotations.
	Roles []appliedRole
	Texts []*pb.Annotation
	// Operations are the choices in the form.
	Operations []string
	Question   question
	// Role is nil unless the node is a role.
	Role *rolePart
}

// rule is one row of the table of clauses. It combines the clauses that differ only in their operation.
type rule struct {
	Operations []string
	ruleTerms
}

// ruleTerms are the parts of a clause other than its operation. From is 0 unless the clause starts in the future.
type ruleTerms struct {
	Requires, At          string
	IsOwn, Local, Default bool
	From, Until           int64
}

type appliedRole struct {
	*pb.RoleName
	At    string
	Until int64
}

func tree(v *visit) error {
	path := "/" + strings.Trim(v.PathValue("path"), "/")
	described, err := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: path})
	if err != nil {
		return err
	}
	page := treePage{DescribeResponse: described}
	page.Children, err = fetchList(v, "cursor", 2*rows, func(cursor string, limit uint32) ([]*pb.Node, string, error) {
		res, err := v.acl.List(v.Context(), &pb.ListRequest{Path: path, Cursor: cursor, Limit: limit})
		return res.GetNodes(), res.GetCursor(), err
	})
	if err != nil {
		return err
	}
	for _, i := range described.Inherited {
		page.add(i.At, i.Annotation)
	}
	for _, a := range described.Annotations {
		page.add(path, a)
	}
	for _, o := range command.Operations() {
		page.Operations = append(page.Operations, o.String())
	}
	if err := page.fetchPermissions(v, path); err != nil {
		return err
	}
	relevant := page.relevantOperations(path)
	page.groupRules(relevant)
	if err := page.fetchAccess(v, path, relevant); err != nil {
		return err
	}
	if isRole(described.Node) {
		if page.Role, err = v.describeRole(path); err != nil {
			return err
		}
	}
	shown := "acquired acl describe " + path
	if q := v.URL.Query(); q.Get("operation") != "" {
		page.Question = question{Operation: q.Get("operation"), Principal: q.Get("principal")}
		if shown, err = page.Question.ask(v, path); err != nil {
			return err
		}
	}
	return v.show("tree", path, shown, page)
}

func (p *treePage) add(at string, a *pb.Annotation) {
	switch c := a.GetClause(); {
	case c != nil:
		terms := ruleTerms{Requires: clauseWords(c), At: at, IsOwn: at == p.Node.Path, Local: c.Local, Default: c.GetIsDefault(), Until: a.EndUnixNanos}
		if a.StartUnixNanos > time.Now().UnixNano() {
			terms.From = a.StartUnixNanos
		}
		p.Rules = append(p.Rules, rule{[]string{c.Operation}, terms})
	case a.GetRole() != nil:
		p.Roles = append(p.Roles, appliedRole{a.GetRole(), at, a.EndUnixNanos})
	default:
		p.Texts = append(p.Texts, a)
	}
}

func (p *treePage) fetchPermissions(v *visit, path string) (err error) {
	req := &pb.ListPermissionsRequest{Path: path, Inherited: true}
	p.Subject = strings.TrimSpace(v.URL.Query().Get("to"))
	if req.To = p.Subject; req.To != everyone {
		if req.To, err = v.findPerson(p.Subject); err != nil {
			return err
		}
	}
	if p.Permissions, err = v.listPermissions(req); err != nil {
		return err
	}
	p.Administers, err = v.can("Admin", path)
	return err
}

// relevantOperations returns the operations that apply to this kind of path, and any that a clause, grant or denial
// below the root names.
func (p *treePage) relevantOperations(path string) []string {
	named := restrictedOperations(p.DescribeResponse)
	for _, row := range p.Permissions.Items {
		if row.Path != "/" {
			named = append(named, row.Operations...)
		}
	}
	return operationsFor(path, named)
}

// groupRules merges the rules that differ only in their operation. Rules for operations that are not relevant move to
// OtherRules.
func (p *treePage) groupRules(relevant []string) {
	all := p.Rules
	p.Rules = nil
	for _, r := range all {
		if slices.Contains(relevant, r.Operations[0]) {
			p.Rules = mergeRule(p.Rules, r)
		} else {
			p.OtherRules = mergeRule(p.OtherRules, r)
		}
	}
}

func mergeRule(rules []rule, r rule) []rule {
	i := slices.IndexFunc(rules, func(other rule) bool { return other.ruleTerms == r.ruleTerms })
	if i < 0 {
		return append(rules, r)
	}
	rules[i].Operations = append(rules[i].Operations, r.Operations...)
	return rules
}

func (p *treePage) fetchAccess(v *visit, path string, operations []string) (err error) {
	p.Access, err = v.accessTo(path, operations, overviewHolders)
	if p.TooLarge = errors.Is(err, fault.Exhausted); p.TooLarge {
		return nil
	}
	return err
}

// leafNames says what the nodes are that the API calls "leaf" or "kept", by their top-level directory.
var leafNames = map[string]string{
	"user": "user", "workload": "workload", "role": "role", "project": "project", "resource": "resource", "queue": "queue",
	"drive": "drive", "data": "dataset",
}

// KindOf says what a node is, or returns "" if there is no everyday word for it.
func (treePage) KindOf(n *pb.Node) string {
	if n.Kind == "directory" || n.Kind == "account" {
		return n.Kind
	}
	top, below, _ := strings.Cut(strings.TrimPrefix(n.Path, "/"), "/")
	if below == "" {
		return "directory"
	}
	return leafNames[top]
}

// InDrives reports whether shares and public links can give access too.
func (p treePage) InDrives() bool { return strings.HasPrefix(p.Node.Path, "/drive/") }
