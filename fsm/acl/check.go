package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/identity/keylimit"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Check reports whether a principal may perform an operation on a path.
var Check = command.DefineQuery(&Commands, "acl.check", mayCheck, answerCheck)

// CheckMany checks one principal's access for every combination of the given paths and operations.
var CheckMany = command.DefineQuery(&Commands, "acl.check_many", mayCheckMany, answerCheckMany)

// Capabilities returns the operations that a principal may perform on a path.
var Capabilities = command.DefineQuery(&Commands, "acl.capabilities", mayAskCapabilities, answerCapabilities)

// MaxChecks is the maximum number of checks (paths times operations) in one CheckMany request.
const MaxChecks = 10_000

// May reports whether a principal may perform an operation on a path, and whether the path exists and
// the principal may View it. It does not allocate once the evaluator's caches are warm.
//
// It is the equivalent of Check for programs that hold the state themselves and have already
// authenticated the principal. It ignores v.Caller.
func May(v *command.ReadView, principal path.Path, o command.Operation, p path.Path) (allowed, visible bool) {
	principalNode, target := tree.FindBoth(v, principal, p)
	if principalNode == nil {
		return false, false
	}
	who := subject{r: v, now: v.Time, principal: principal, querying: true}
	who.closure, who.disabled = identity.HeldAndDisabled(v, principalNode)
	return who.checkNode(o, target)
}

func mayCheck(_ kv.Reader, req *pb.CheckRequest) ([]command.Need, error) {
	return mayViewSubject(req.Principal)
}

func mayCheckMany(_ kv.Reader, req *pb.CheckManyRequest) ([]command.Need, error) {
	checks := len(req.Paths) * len(req.Operations)
	if checks > MaxChecks || len(req.Paths) > MaxChecks || len(req.Operations) > command.OperationCount {
		return nil, fault.Invalid.New("too many checks: %d paths times %d operations given, and the limit is %d; list each operation only once",
			len(req.Paths), len(req.Operations), MaxChecks)
	}
	return mayViewSubject(req.Principal)
}

func mayAskCapabilities(_ kv.Reader, req *pb.CapabilitiesRequest) ([]command.Need, error) {
	return mayViewSubject(req.Principal)
}

// question is a query about one principal's access. The caller may be a different principal, so the
// answers are restricted to the paths that the caller may View.
type question struct {
	// about is the principal whose access is checked.
	about subject
	// asker is the caller, or nil if the caller asks about itself.
	asker *subject
	// limits are the restrictions of the caller's access key. Paths outside them appear not to exist.
	limits *keylimit.Limits
	// asAdministrator is set if the caller may only ask because it administers the paths. It lacks Read
	// on the principal, so the answer must not reveal the principal's roles.
	asAdministrator bool
}

// newQuestion authorizes a query about a principal's access. An empty principal means the caller. Asking
// about another principal requires Read on it, unless paths are given and mayAskOnAll accepts them.
func newQuestion(v *command.ReadView, principal string, paths ...string) (question, error) {
	about, err := subjectNamed(v, principal)
	if err != nil {
		return question{}, err
	}
	q := question{about: about, limits: identity.LimitsOf(v, &v.Caller)}
	if principal != "" && about.principal != v.Caller.Principal {
		asker := callerOf(v)
		q.asker = &asker
		q.asAdministrator = !asker.mayAsk(about.principal)
		if q.asAdministrator && !asker.mayAskOnAll(about.principal, paths) {
			return question{}, asker.denied(command.Read, about.principal)
		}
	}
	return q, nil
}

// check reports whether the principal may perform the operation on a path, and whether it may View the
// path. A path that is hidden from the caller is treated as missing.
func (q *question) check(o command.Operation, p path.Path) (allowed, visible bool) {
	if q.isOutsideKey(p) || (q.asker != nil && !q.asker.mayView(p)) {
		return false, false
	}
	allowed, visible = q.about.check(o, p)
	return allowed && !q.exceedsReadOnlyKey(o), visible
}

// exceedsReadOnlyKey reports whether the question is about a caller with a read-only access key, and
// the operation is one that such a key cannot perform.
func (q *question) exceedsReadOnlyKey(o command.Operation) bool {
	return q.about.limits.IsReadOnly() && o != command.View && o != command.Read && o != command.Audit
}

// isOutsideKey reports whether a path is outside the limits of the caller's access key. It does not look
// the path up, so the result does not reveal whether the path exists.
func (q *question) isOutsideKey(p path.Path) bool { return !q.limits.Covers(q.about.r, p) }

func answerCheck(v *command.ReadView, req *pb.CheckRequest) (*pb.CheckResponse, error) {
	q, err := newQuestion(v, req.Principal, req.Path)
	if err != nil {
		return nil, err
	}
	o, err := command.ParseOperation(req.Operation)
	if err != nil {
		return nil, err
	}
	p, err := path.Parse(req.Path)
	if err != nil {
		return nil, err
	}
	res := &pb.CheckResponse{}
	res.Allowed, res.Visible = q.check(o, p)
	if q.isOutsideKey(p) {
		res.Reason = keylimit.Reason
	}
	return res, nil
}

// answerCheckMany returns a bit mask for each path: bit j of Allowed[i] is set if operation j is allowed
// on path i.
func answerCheckMany(v *command.ReadView, req *pb.CheckManyRequest) (*pb.CheckManyResponse, error) {
	q, err := newQuestion(v, req.Principal, req.Paths...)
	if err != nil {
		return nil, err
	}
	var buffer [command.OperationCount]command.Operation // avoids an allocation
	operations := buffer[:0]
	for _, name := range req.Operations {
		o, err := command.ParseOperation(name)
		if err != nil {
			return nil, err
		}
		operations = append(operations, o)
	}
	res := &pb.CheckManyResponse{Allowed: make([]uint32, len(req.Paths)), Visible: make([]bool, len(req.Paths))}
	for i, name := range req.Paths {
		p, err := path.Parse(name)
		if err != nil {
			return nil, err
		}
		if q.isOutsideKey(p) {
			if res.Reasons == nil {
				res.Reasons = make([]string, len(req.Paths))
			}
			res.Reasons[i] = keylimit.Reason
		}
		for j, o := range operations {
			allowed, visible := q.check(o, p)
			if !visible {
				break
			}
			res.Visible[i] = true
			if allowed {
				res.Allowed[i] |= 1 << j
			}
		}
		if len(operations) == 0 {
			_, res.Visible[i] = q.check(command.View, p)
		}
	}
	return res, nil
}

func answerCapabilities(v *command.ReadView, req *pb.CapabilitiesRequest) (*pb.CapabilitiesResponse, error) {
	q, err := newQuestion(v, req.Principal, req.Path)
	if err != nil {
		return nil, err
	}
	p, err := path.Parse(req.Path)
	if err != nil {
		return nil, err
	}
	if q.isOutsideKey(p) {
		outside := fault.NotFound.New("nothing at %s within the limits of the access key", p)
		return nil, outside.With("path", string(p)).With("reason", keylimit.Reason)
	}
	if _, visible := q.check(command.View, p); !visible {
		return nil, command.NotFound(p)
	}
	res := &pb.CapabilitiesResponse{}
	for _, o := range command.Operations() {
		if allowed, _ := q.check(o, p); allowed {
			res.Operations = append(res.Operations, o.String())
		}
	}
	return res, nil
}
