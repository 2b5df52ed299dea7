package acl

import (
	"acquired/fsm/command"
	"acquired/fsm/identity"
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
	search := tree.Search{
		Operation: o, Under: page.under, After: page.after,
		Exempt: q.about.isAuditor(),
		Barren: func(p path.Path) bool { return q.barren(o, p) },
		Allowed: func(p path.Path) bool {
			allowed, _ := q.check(o, p)
			return allowed
		},
		Roles: func() []path.Path {
			if req.Principal == "" {
				return identity.CallerRoles(v, &v.Caller, v.Time)
			}
			return identity.HeldRoles(v, q.about.principal, v.Time)
		},
	}
	for p := range search.Paths(v) {
		if !page.add(p) {
			break
		}
	}
	return &pb.WhatCanResponse{Paths: page.lines, Cursor: page.cursor}, nil
}

// barren says that check allows the operation nowhere below the path.
func (q *question) barren(o command.Operation, p path.Path) bool {
	return q.about.disabled || q.about.barren(p, command.View, o) || q.asker != nil && q.asker.barren(p, command.View)
}

// barren says that the subject may not do one of the operations anywhere below the
// path, where there is a node. What is below can only narrow a policy; where there
// is none, a clause is needed.
func (s *subject) barren(p path.Path, operations ...command.Operation) bool {
	if s.isAuditor() {
		return false
	}
	below := rightsOf(s.r, tree.Find(s.r, p), s.now).Below
	missing := false
	for _, o := range operations {
		needed := below.Self[o]
		if needed != nil && !s.closure.Meets(needed) {
			return true
		}
		missing = missing || needed == nil
	}
	if !missing {
		return false
	}
	for range tree.ClausesBelow(s.r, p) {
		return false
	}
	return true
}
