package web

import (
	"strings"

	"acquired/fsm/command"
	pb "acquired/proto/acquired/v1"
)

// treePage is a node of the access tree.
type treePage struct {
	*pb.DescribeResponse
	Children list[*pb.Node]
	// Rules are the access rules that apply to the node.
	Rules []rule
	// Roles are a principal's roles, and Texts are the remaining annotations.
	Roles []appliedRole
	Texts []*pb.Annotation
	// Operations are the choices in the form.
	Operations []string
	Question   question
}

// rule is a clause in words.
type rule struct {
	Operation, Who, At string
	Local              bool
	Until              int64
}

type appliedRole struct {
	*pb.RoleName
	At    string
	Until int64
}

// question asks who has a permission or, with Principal, why that principal has or lacks it.
type question struct {
	Operation, Principal string
	Who                  list[string]
	Why                  *pb.ExplainResponse
	// Disabled marks those of Who that are disabled.
	Disabled map[string]bool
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
	title, shown := path, "acquired acl describe "+path
	if q := v.URL.Query(); q.Get("operation") != "" {
		page.Question = question{Operation: q.Get("operation"), Principal: strings.TrimSpace(q.Get("principal"))}
		if page.Question.Principal, err = v.findPerson(page.Question.Principal); err != nil {
			return err
		}
		if shown, err = page.Question.ask(v, path); err != nil {
			return err
		}
	}
	return v.show("tree", title, shown, page)
}

func (p *treePage) add(at string, a *pb.Annotation) {
	switch {
	case a.GetClause() != nil:
		p.Rules = append(p.Rules, rule{a.GetClause().Operation, clauseWords(a.GetClause()), at, a.GetClause().Local, a.EndUnixNanos})
	case a.GetRole() != nil:
		p.Roles = append(p.Roles, appliedRole{a.GetRole(), at, a.EndUnixNanos})
	default:
		p.Texts = append(p.Texts, a)
	}
}

// ask fills in the answer, and returns the equivalent command line.
func (q *question) ask(v *visit, path string) (shown string, err error) {
	if q.Principal == "" {
		q.Disabled = make(map[string]bool)
		q.Who, err = fetchList(v, "principals_cursor", 2*rows, func(cursor string, limit uint32) ([]string, string, error) {
			res, err := v.acl.WhoCan(v.Context(), &pb.WhoCanRequest{Operation: q.Operation, Path: path, Cursor: cursor, Limit: limit})
			for _, p := range res.GetDisabled() {
				q.Disabled[p] = true
			}
			return append(res.GetPrincipals(), res.GetDisabled()...), res.GetCursor(), err
		})
		return "acquired acl who-can " + q.Operation + " " + path, err
	}
	q.Why, err = v.acl.Explain(v.Context(), &pb.ExplainRequest{Principal: q.Principal, Operation: q.Operation, Path: path})
	return "acquired acl explain " + q.Operation + " " + path + " --principal " + q.Principal, err
}
