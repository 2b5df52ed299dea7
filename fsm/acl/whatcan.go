package acl

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/internal/permission"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// WhatCan gives the paths on which a principal may do an operation, in order:
// those for which Check says so to the caller.
var WhatCan = command.DefineQuery(&Commands, "acl.what_can", mayAskWhatCan, answerWhatCan)

func mayAskWhatCan(_ kv.Reader, req *pb.WhatCanRequest) ([]command.Need, error) {
	return mayAskAbout(req.Principal)
}

func answerWhatCan(v *command.Reading, req *pb.WhatCanRequest) (*pb.WhatCanResponse, error) {
	q, err := ask(v, req.Principal)
	if err != nil {
		return nil, err
	}
	o, err := command.ParseOperation(req.Operation)
	if err != nil {
		return nil, err
	}
	page, err := parsePathPage(req.Under, req.Cursor, req.Limit)
	if err != nil {
		return nil, err
	}
	found := q.searchClauses(v, o, &page, func() []path.Path {
		if req.Principal == "" {
			return identity.CallerRoles(v, &v.Caller, v.Time)
		}
		return identity.HeldRoles(v, q.about.principal, v.Time)
	})
	if !permission.Grants.Empty(v) && !q.about.isAuditor() && tree.Find(v, page.under) != nil {
		granted := grantedSearch{question: &q, operation: o, page: &page, found: found}
		granted.run()
		found = granted.found
	}
	for _, p := range found {
		page.add(p)
	}
	return &pb.WhatCanResponse{Paths: page.lines, Cursor: page.cursor}, nil
}

// searchClauses returns the first allowed paths that need no grant: one more than fit on the page.
func (q *question) searchClauses(v *command.Reading, o command.Operation, page *pathPage, roles func() []path.Path) (found []path.Path) {
	// The search relies on equal answers under equal clauses. So it ignores grants, and where a denial or the
	// asker's grants can matter, each path is checked again.
	searched, checksAgain := *q, false
	if !permission.None(v) && !q.about.isAuditor() {
		searched.about.clausesOnly = true
		checksAgain = q.about.isNamedBy(permission.Denials) ||
			q.asker != nil && !q.asker.isAuditor() && (q.asker.isNamedBy(permission.Denials) || q.asker.isNamedBy(permission.Grants))
	}
	if checksAgain {
		searched.asker = nil
	}
	search := tree.Search{
		Operation: o, Under: page.under, After: page.after, Exempt: q.about.isAuditor(), Roles: roles,
		Barren: func(p path.Path) bool { return searched.barren(o, p) || checksAgain && q.barren(o, p) },
		Allowed: func(p path.Path) bool {
			allowed, _ := searched.check(o, p)
			return allowed
		},
	}
	for p := range search.Paths(v) {
		if checksAgain {
			if allowed, _ := q.check(o, p); !allowed {
				continue
			}
		}
		found = append(found, p)
		if len(found) > page.limit {
			break
		}
	}
	return found
}

// isNamedBy reports whether a table has any rule that applies to the subject.
func (s *subject) isNamedBy(t *permission.Table) bool {
	return slices.ContainsFunc(s.grantSubjects(), func(to permission.Node) bool { return t.Names(s.r, to.Born) })
}

// barren says that check allows the operation nowhere below the path.
func (q *question) barren(o command.Operation, p path.Path) bool {
	return q.about.disabled || q.about.barren(p, command.View, o) || q.asker != nil && q.asker.barren(p, command.View)
}

// barren says that the subject may not do one of the operations anywhere below the
// path, where there is a node. Clauses below can only narrow a policy; where there
// is none, a clause or a grant is needed.
func (s *subject) barren(p path.Path, operations ...command.Operation) bool {
	if s.hasAudit() {
		return false
	}
	if !s.clausesOnly && slices.ContainsFunc(operations, s.deniedOn(p).has) {
		return true
	}
	below := rightsOf(s.r, tree.Find(s.r, p), s.now).Below
	missing := false
	for _, o := range operations {
		needed := below.Self[o]
		if s.closure.Meets(needed) || s.mayBeGrantedBelow(o, p) {
			continue
		}
		if needed != nil {
			return true
		}
		missing = true
	}
	if !missing {
		return false
	}
	for range tree.ClausesBelow(s.r, p) {
		return false
	}
	return true
}

// mayBeGrantedBelow reports whether a grant could give the subject an operation below a path.
func (s *subject) mayBeGrantedBelow(o command.Operation, p path.Path) bool {
	if s.clausesOnly || permission.Grants.Empty(s.r) || !s.meetsStrictClauses(o, anyChild(p)) {
		return false
	}
	if s.grantedOn(p).has(o) {
		return true
	}
	start, end := permission.RangeBelow(p)
	for _, to := range s.grantSubjects() {
		for grant := range permission.Grants.NamingFrom(s.r, to.Born, permission.Key(start)) {
			if grant.At.Path < end {
				return true
			}
			break
		}
	}
	return false
}
