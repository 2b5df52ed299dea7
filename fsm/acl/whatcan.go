package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
)

// WhatCan returns the paths on which a principal may perform an operation, in order. They are exactly
// those for which Check, asked by the same caller, allows the operation.
var WhatCan = command.DefineQuery(&Commands, "acl.what_can", mayAskWhatCan, answerWhatCan)

func mayAskWhatCan(_ kv.Reader, req *pb.WhatCanRequest) ([]command.Need, error) {
	return mayAskAbout(req.Principal)
}

func answerWhatCan(v *command.ReadView, req *pb.WhatCanRequest) (*pb.WhatCanResponse, error) {
	q, err := newQuestion(v, req.Principal)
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
	roles := func() []path.Path {
		if req.Principal == "" {
			return identity.CallerRoles(v, &v.Caller, v.Time)
		}
		return identity.HeldRoles(v, q.about.principal, v.Time)
	}
	search := q.search
	if q.limits.HasPaths() {
		search = q.searchWithinLimits
	}
	for _, p := range search(v, o, &page, roles) {
		page.add(p)
	}
	return &pb.WhatCanResponse{Paths: page.lines, Cursor: page.cursor}, nil
}

// search returns one page of allowed paths, and one extra path if there is another page.
func (q *question) search(v *command.ReadView, o command.Operation, page *pathPage, roles func() []path.Path) []path.Path {
	found := q.searchClauses(v, o, page, roles)
	if grants.Grants.Empty(v) || q.about.isAuditor() || tree.Find(v, page.under) == nil {
		return found
	}
	granted := grantedSearch{question: q, operation: o, page: page, found: found}
	granted.run()
	return granted.found
}

// searchWithinLimits is like search, for an access key that is limited to certain subtrees. search assumes
// that paths with the same clauses give the same result, which is not true for such a key. This function
// therefore searches each of the key's subtrees without the limits, and then filters the results.
func (q *question) searchWithinLimits(v *command.ReadView, o command.Operation, page *pathPage, roles func() []path.Path) (found []path.Path) {
	unlimited := question{about: q.about}
	unlimited.about.limits = nil
	if q.asker != nil {
		unlimited.asker = new(*q.asker)
		unlimited.asker.limits = nil
	}
	for _, top := range q.limits.Tops(v) {
		if top.Covers(page.under) {
			top = page.under
		} else if !page.under.Covers(top) {
			continue
		}
		subtreePage := pathPage{under: top, limit: page.limit + 1} // one extra, in case the filter drops the subtree's root
		if page.after >= top {
			subtreePage.after = page.after
		}
		for _, p := range unlimited.search(v, o, &subtreePage, roles) {
			if allowed, _ := q.check(o, p); allowed {
				found = append(found, p)
			}
		}
	}
	slices.Sort(found)
	found = slices.Compact(found)
	return found[:min(len(found), page.limit+1)]
}

// searchClauses is like search, but finds only the paths that are allowed without a grant.
func (q *question) searchClauses(v *command.ReadView, o command.Operation, page *pathPage, roles func() []path.Path) (found []path.Path) {
	// tree.Search assumes that paths with the same clauses have the same result, so it must ignore grants
	// and denials. If a denial or the caller's grants could change a result, each path is checked again in
	// full.
	simplified, needsRecheck := *q, false
	if !grants.None(v) && !q.about.isAuditor() {
		simplified.about.clausesOnly = true
		needsRecheck = q.about.isNamedBy(grants.Denials) ||
			q.asker != nil && !q.asker.isAuditor() && (q.asker.isNamedBy(grants.Denials) || q.asker.isNamedBy(grants.Grants))
	}
	if needsRecheck {
		simplified.asker = nil
	}
	search := tree.Search{
		Operation: o, Under: page.under, After: page.after, Exempt: q.about.isAuditor(), Roles: roles,
		Barren: func(p path.Path) bool { return simplified.refusedBelow(o, p) || needsRecheck && q.refusedBelow(o, p) },
		Allowed: func(p path.Path) bool {
			allowed, _ := simplified.check(o, p)
			return allowed
		},
	}
	for p := range search.Paths(v) {
		if needsRecheck {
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
func (s *subject) isNamedBy(t *grants.Table) bool {
	return slices.ContainsFunc(s.grantSubjects(), func(to grants.Node) bool { return t.Names(s.r, to.NodeID) })
}

// refusedBelow reports whether q.check is certain to refuse the operation everywhere below a path.
func (q *question) refusedBelow(o command.Operation, p path.Path) bool {
	return q.about.disabled || q.about.refusedBelow(p, command.View, o) || q.asker != nil && q.asker.refusedBelow(p, command.View)
}

// refusedBelow reports whether the subject is certain to lack one of the operations everywhere below an
// existing path. Scans use it to skip subtrees.
func (s *subject) refusedBelow(p path.Path, operations ...command.Operation) bool {
	if s.hasAudit() {
		return false
	}
	if !s.clausesOnly && slices.ContainsFunc(operations, s.deniedOn(p).has) {
		return true
	}
	inherited := rightsOf(s.r, tree.Find(s.r, p), s.now).Below
	needsClauseBelow := false
	for _, o := range operations {
		needed := inherited.Self[o]
		if s.closure.Meets(needed) || s.mayBeGrantedBelow(o, p) {
			continue
		}
		if needed != nil {
			return true // clauses further down can only narrow the inherited policy
		}
		needsClauseBelow = true
	}
	if !needsClauseBelow {
		return false
	}
	// An operation has neither an inherited clause nor a grant, so only a clause further down could allow it.
	for range tree.ClausesBelow(s.r, p) {
		return false
	}
	return true
}

// mayBeGrantedBelow reports whether a grant could give the subject an operation below a path.
func (s *subject) mayBeGrantedBelow(o command.Operation, p path.Path) bool {
	if s.clausesOnly || grants.Grants.Empty(s.r) || !s.meetsStrictClauses(o, anyChild(p)) {
		return false
	}
	if s.grantedOn(p).has(o) {
		return true
	}
	start, end := grants.RangeBelow(p)
	for _, to := range s.grantSubjects() {
		// Grants are sorted by path, so only the first needs to be examined.
		for grant := range grants.Grants.NamingFrom(s.r, to.NodeID, grants.Key(start)) {
			if grant.At.Path < end {
				return true
			}
			break
		}
	}
	return false
}
