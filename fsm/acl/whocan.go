package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// WhoCan returns the principals that a clause or a grant allows to perform an operation on a path, in order.
// Disabled principals that would otherwise be allowed are listed separately.
//
// The query requires View on the path. It only reveals the principals about which the caller could ask with Check.
var WhoCan = command.DefineQuery(&Commands, "acl.who_can", mayAskWhoCan, answerWhoCan)

func mayAskWhoCan(_ kv.Reader, req *pb.WhoCanRequest) ([]command.Need, error) {
	return mayView(req.Path)
}

func answerWhoCan(v *command.ReadView, req *pb.WhoCanRequest) (*pb.WhoCanResponse, error) {
	o, err := command.ParseOperation(req.Operation)
	if err != nil {
		return nil, err
	}
	p, err := path.Parse(req.Path)
	if err != nil {
		return nil, err
	}
	page, err := parsePathPage(req.Under, req.Cursor, req.Limit)
	if err != nil {
		return nil, err
	}
	if tree.Find(v, p) == nil {
		return nil, command.NotFound(p)
	}
	asker := callerOf(v)
	administers := asker.administers(p)
	wanted := newPrincipalSearch(v, v.Time, p, false, command.View, o)
	for n := range wanted.candidates(page.under, page.after) {
		if !wanted.matches(n) {
			continue
		}
		isNamed := asker.mayAskNode(n) || administers && asker.knowsAsAdministrator(n.Path, p)
		if isNamed && !page.add(n.Path) {
			break
		}
	}
	res := &pb.WhoCanResponse{Cursor: page.cursor}
	for _, principal := range page.lines {
		if identity.Disabled(v, path.Path(principal)) {
			res.Disabled = append(res.Disabled, principal)
		} else {
			res.Principals = append(res.Principals, principal)
		}
	}
	return res, nil
}

// mayAsk reports whether the subject may ask about the access of an existing principal. As in mayAskAbout, the
// subject must be that principal, or have Read on it.
func (s *subject) mayAsk(principal path.Path) bool {
	if principal == s.principal {
		return true
	}
	allowed, _ := s.check(command.Read, principal)
	return allowed
}

// mayAskNode is like mayAsk, but saves looking up the principal's node.
func (s *subject) mayAskNode(n *tree.Node) bool {
	if n.Path == s.principal {
		return true
	}
	allowed, _ := s.checkNode(command.Read, n)
	return allowed
}

// pathPage collects one page of a list of paths.
type pathPage struct {
	// under is the root of the subtree to list. after is the last path of the previous page, or "".
	under, after path.Path
	limit        int
	lines        []string
	// cursor is the cursor for the response. It is set if there is another page.
	cursor string
}

func parsePathPage(under, cursor string, limit uint32) (page pathPage, err error) {
	page.under = path.Root
	if under != "" {
		if page.under, err = path.Parse(under); err != nil {
			return page, err
		}
	}
	if page.limit, err = pageLimit(limit); err != nil {
		return page, err
	}
	// A cursor that sorts before the subtree is the same as no cursor.
	if page.after, err = cursorPath(cursor); page.after < page.under {
		page.after = ""
	}
	return page, err
}

// add appends a path to the page. If the page is already full, it sets the cursor instead, and returns false.
func (p *pathPage) add(next path.Path) bool {
	if len(p.lines) == p.limit {
		p.cursor = p.lines[p.limit-1]
		return false
	}
	p.lines = append(p.lines, string(next))
	return true
}
