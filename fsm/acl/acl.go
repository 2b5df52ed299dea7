package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/identity/keylimit"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	"acquired/fsm/tree/policy"
	"acquired/proto/fault"
)

// Commands lists the package's commands and queries.
var Commands command.Set

// Schema is empty, because packages tree and permission store the access rules.
var Schema kv.Schema

// Allow checks that the caller has all required permissions at the given log time. It returns
// fault.Denied for a missing permission, or fault.NotFound if the caller may not even View the path. An
// empty list denies everyone, so a faulty rule fails closed.
func Allow(r kv.Reader, caller *command.Caller, now int64, needs []command.Need) error {
	if len(needs) == 0 {
		return fault.Denied.New("this call is denied to everyone, because it has no access rule")
	}
	who := subject{
		r: r, now: now, principal: caller.Principal, second: caller.Second, operator: caller.Operator || caller.Principal == command.System,
		permitted: caller.Permitted, supposing: caller.Supposing, querying: isQuery(r), limits: identity.LimitsOf(r, caller),
	}
	for _, need := range needs {
		switch {
		case need.Operation == command.ClusterItself && caller.Principal != command.System:
			return fault.Denied.New("this command is internal: only the cluster itself can run it")
		case who.operator, need.Operation == command.Anyone, need.OrSelf && need.Path == caller.Principal:
			who.notePermitted(need.Operation)
			continue
		}
		// Roles are resolved on first use, because the cases above do not need them.
		if who.closure == nil {
			who.closure = identity.ClosureOf(r, caller, now)
		}
		err := who.require(need.Operation, need.Path)
		switch {
		case err == nil:
			err = who.checkSecondOfChanged(need)
			if err == nil {
				continue
			}
		// need.For is a path that no longer exists, and need.Path is its nearest ancestor. The refusal must not
		// reveal that the path ever existed.
		case need.For != "" && !who.limits.Allows(r, need.Operation, need.For):
			return who.limits.Refusal(r, need.For) // the same refusal whether or not the path exists
		case need.For != "":
			return command.NotFound(need.For)
		// need.Path is the nearest existing ancestor of a node that is to be created.
		case need.Above:
			return who.refuseCreation(need.Operation, need.Path)
		}
		return err
	}
	return nil
}

// subject is a principal whose permissions are being evaluated, in one state and at one time.
type subject struct {
	r         kv.Reader
	now       int64
	principal path.Path
	// operator grants every permission on every existing path.
	operator bool
	// disabled makes check and checkNode deny every permission; wouldAllow ignores it. It is only set when
	// a query asks about another principal, because identity.CheckCredential has already rejected a disabled
	// caller.
	disabled bool
	// querying is set in a query. An auditor's permissions only apply there.
	querying bool
	// second is the requester whose command the subject is approving, for two-person rules.
	second path.Path
	// permitted, if not nil, records that the subject passed a check, which identifies a valid approver.
	// See Caller.Permitted.
	permitted *bool
	// supposing, if not nil, makes a dry run assume every permission on visible paths. See Caller.Supposing
	// for when it is called.
	supposing func(path.Path, bool)
	// closure is the set of roles that the subject holds.
	closure *policy.Closure
	// limits are the restrictions of the caller's access key, or nil.
	limits *keylimit.Limits
	// clausesOnly makes checks ignore grants and denials.
	clausesOnly bool
	// grantsAt, if it is after now, leaves out the grants that will have expired by then.
	grantsAt int64
	// node and groupNodes cache the results of self and groups.
	node       grants.Node
	groupNodes []grants.Node
}

// BarrenFor returns a function that reports whether an existing path is "barren": the caller is certain to lack one
// of the operations everywhere below the path. Listings use the function to skip whole subtrees.
func BarrenFor(v *command.ReadView, operations ...command.Operation) func(path.Path) bool {
	who := callerOf(v)
	return func(p path.Path) bool { return who.refusedBelow(p, operations...) }
}

// MayAllBelow returns a function that reports whether the caller is certain to have an operation everywhere below an
// existing path. It is the opposite of BarrenFor: a scan can then skip the check of each node.
func MayAllBelow(v *command.ReadView, o command.Operation) func(path.Path) bool {
	who := callerOf(v)
	return func(p path.Path) bool {
		if who.operator {
			return true
		}
		if who.limits != nil || who.supposing != nil || p == path.Root {
			return false
		}
		for range tree.ClausesBelow(v, p) {
			return false
		}
		for range grants.Denials.PathsBelow(v, p) {
			return false
		}
		return who.wouldAllow(o, anyChild(p))
	}
}

// MayOne returns a function that reports whether the caller may perform at least one of the operations
// on an existing path. It is cheaper than Allow: it builds no fault, and ignores two-person rules.
func MayOne(r kv.Reader, caller *command.Caller, now int64, operations ...command.Operation) func(path.Path) bool {
	who := subjectOf(r, now, caller)
	return func(p path.Path) bool {
		for _, o := range operations {
			if allowed, _ := who.check(o, p); allowed {
				return true
			}
		}
		return false
	}
}

// callerOf returns the caller of a query as a subject.
func callerOf(v *command.ReadView) subject { return subjectOf(v, v.Time, &v.Caller) }

func subjectOf(r kv.Reader, now int64, caller *command.Caller) subject {
	return subject{
		r: r, now: now, principal: caller.Principal, second: caller.Second, operator: caller.Operator || caller.Principal == command.System,
		permitted: caller.Permitted, supposing: caller.Supposing, querying: isQuery(r), closure: identity.ClosureOf(r, caller, now),
		limits: identity.LimitsOf(r, caller),
	}
}

// subjectNamed returns the subject that a query asks about. An empty name means the caller. It does
// not authorize the question: see mayAskAbout and newQuestion.
func subjectNamed(v *command.ReadView, name string) (subject, error) {
	if name == "" {
		return callerOf(v), nil
	}
	p, err := parseSubject(name)
	if err != nil {
		return subject{}, err
	}
	n := tree.Find(v, p)
	if n == nil {
		return subject{}, command.NotFound(p)
	}
	who := subject{r: v, now: v.Time, principal: p, querying: true}
	who.closure, who.disabled = identity.HeldAndDisabled(v, n)
	return who, nil
}

// parseSubject parses a path that can hold roles: a principal or a directory of principals.
func parseSubject(name string) (path.Path, error) {
	p, err := path.Parse(name)
	if err != nil {
		return "", err
	}
	if p != tree.Users && p != tree.Workloads && !identity.IsPrincipalPath(p) {
		return "", fault.Invalid.New("%[3]s cannot hold roles: the path must be at or below %[1]s or %[2]s", tree.Users, tree.Workloads, p)
	}
	return p, nil
}

// mayAskAbout is the rule for queries about a principal. Callers may always ask about themselves. Asking
// about another principal requires Read on it.
func mayAskAbout(name string) ([]command.Need, error) {
	if name == "" {
		return []command.Need{{Operation: command.Anyone, Path: path.Root}}, nil
	}
	p, err := parseSubject(name)
	if err != nil {
		return nil, err
	}
	return []command.Need{{Operation: command.Read, Path: p, OrSelf: true}}, nil
}
