package history

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file answers whether one principal could perform an operation on a path during a past period, and why. The
// period is split into segments in which the answer (the verdict) stays the same. Paths can be reused, so
// principals are identified by nodeID, the unique id of their node.

// Check and Explain are the queries about one principal and one path. Like all history questions, they authorize
// the caller in their bodies, because Audit on either the root or the path is sufficient.
var (
	Check   = command.DefineQuery(&Commands, "history.check", command.Public[*pb.PastCheckRequest], answerCheck)
	Explain = command.DefineQuery(&Commands, "history.explain", command.Public[*pb.PastCheckRequest], answerExplain)
)

// check is a PastCheckRequest with its answers over the period.
type check struct {
	*question
	principal, path path.Path
	subject         subject
	operation       command.Operation
	verdicts        []segment[verdict]
}

// verdict is zero while the principal did not exist.
type verdict struct {
	nodeID                                 uint64
	pathExists, allowed, visible, disabled bool
}

func runCheck(v *command.ReadView, req *pb.PastCheckRequest) (c *check, err error) {
	c = new(check)
	if c.principal, err = parseHolder(v, req.Principal); err != nil {
		return nil, err
	}
	if c.operation, err = command.ParseOperation(req.Operation); err != nil {
		return nil, err
	}
	if c.path, err = path.Parse(req.Path); err != nil {
		return nil, err
	}
	if c.question, err = newQuestion(v, c.path, req.Period); err != nil {
		return nil, err
	}
	c.subject = c.subjectOf(c.principal)
	c.verdicts = runs(walk(c.question, c.verdictAt))
	if len(c.verdicts) > 0 {
		// Files in drives have no nodes, but a share may have given access to one. Answering "no" could be wrong,
		// so return an error.
		if mayBeFile(c.path) && !slices.ContainsFunc(c.verdicts, func(s segment[verdict]) bool { return s.value.pathExists }) {
			return nil, c.errNeverThere(c.path)
		}
		return c, nil
	}
	if !c.knows(tree.RefTo(v, c.principal)) {
		return nil, command.NotFound(c.principal)
	}
	return nil, c.errNeverThere(c.principal)
}

func (c *check) verdictAt(v *kv.PastView, now int64) verdict {
	holder := c.subject.find(v)
	if holder == nil || !c.knows(tree.Ref{Path: holder.Path, NodeID: holder.NodeID}) {
		return verdict{}
	}
	result := verdict{nodeID: holder.NodeID, pathExists: c.findAudited(v, c.path) != nil, disabled: identity.Disabled(v, holder.Path)}
	if result.pathExists {
		result.allowed, result.visible = acl.CheckAt(v, now, holder, c.operation, c.path)
	}
	return result
}

// formerHolders returns the present names of the principals that the verdicts are about. It leaves out the
// principal that has the requested path today.
func (c *check) formerHolders(verdicts []segment[verdict]) (names []string) {
	for _, s := range verdicts {
		name := c.nameNow(tree.Ref{Path: c.principal, NodeID: s.value.nodeID})
		if name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func answerCheck(v *command.ReadView, req *pb.PastCheckRequest) (*pb.PastCheckResponse, error) {
	c, err := runCheck(v, req)
	if err != nil {
		return nil, err
	}
	res := &pb.PastCheckResponse{Period: c.describe(), OtherPaths: c.otherPaths(c.path), PrincipalsNow: c.formerHolders(c.verdicts)}
	for _, s := range c.verdicts {
		if !s.value.disabled {
			res.Visible = res.Visible || s.value.visible
			res.Allowed = res.Allowed || s.value.allowed
		}
		if s.value.allowed {
			res.Spans = append(res.Spans, s.span(s.value.disabled))
		}
	}
	return res, nil
}

func answerExplain(v *command.ReadView, req *pb.PastCheckRequest) (*pb.PastExplainResponse, error) {
	c, err := runCheck(v, req)
	if err != nil {
		return nil, err
	}
	// Explain one moment of the period. Prefer the first at which access worked, then the first at which it was
	// allowed but the principal was disabled, and then the first at which the path existed.
	i := slices.IndexFunc(c.verdicts, func(s segment[verdict]) bool { return s.value.allowed && !s.value.disabled })
	if i < 0 {
		i = slices.IndexFunc(c.verdicts, func(s segment[verdict]) bool { return s.value.allowed })
	}
	if i < 0 {
		i = slices.IndexFunc(c.verdicts, func(s segment[verdict]) bool { return s.value.pathExists })
	}
	if i < 0 {
		return nil, c.errNeverThere(c.path)
	}
	at := c.verdicts[i].from
	then := c.past.At(at)
	holder := c.subject.find(then)
	res := &pb.PastExplainResponse{
		UnixNanos: at.Time, Disabled: c.verdicts[i].value.disabled, PrincipalsNow: c.formerHolders(c.verdicts[i : i+1]),
		Explanation: acl.ExplainAt(then, at.Time, holder, c.operation, c.path),
	}
	var held []path.Path
	for _, clause := range res.Explanation.Clauses {
		res.ClauseOrigins = append(res.ClauseOrigins, c.clauseOrigin(then, path.Path(clause.At), clause.Unique))
		for _, set := range clause.Sets {
			set.Roles, set.Held = c.redact(then, set.Roles), c.redact(then, set.Held)
			for _, role := range set.Held {
				if !role.Redacted && !slices.Contains(held, path.Path(role.Path)) {
					held = append(held, path.Path(role.Path))
				}
			}
		}
	}
	for _, entry := range res.Explanation.Permissions {
		res.PermissionOrigins = append(res.PermissionOrigins, c.permissionOrigin(then, entry))
		entry.To = c.subjectName(then, entry.To)
		to := path.Path(entry.To)
		if tree.Roles.Covers(to) && tree.Find(then, to) != nil && !slices.Contains(held, to) {
			held = append(held, to)
		}
	}
	for _, role := range held {
		res.Grants = append(res.Grants, c.grantOf(holder.Path, role, at))
	}
	return res, nil
}

// redact hides the roles that the caller may not View. It moves them to the end, because their position in the list
// would hint at their names.
func (q *question) redact(then kv.Reader, roles []*pb.RoleName) (shown []*pb.RoleName) {
	for _, role := range roles {
		if q.knows(tree.RefTo(then, path.Path(role.Path))) {
			shown = append(shown, role)
		}
	}
	for len(shown) < len(roles) {
		shown = append(shown, &pb.RoleName{Redacted: true})
	}
	return shown
}
