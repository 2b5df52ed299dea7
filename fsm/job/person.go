package job

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
)

// Paths of principals can be renamed and reused, so this file compares principals by identity.Subject. Its NodeID is
// the principal's unique id, and its Epoch changes when all of the principal's credentials are revoked.

// person is the stored identity of a submitter or a worker, whose permissions are checked again later.
// It does not refer to a session, because logging out must not stop a job.
type person struct {
	principal path.Path
	subject   identity.Subject
	operator  bool
	issuer    string
	scopes    []string
}

func (p *person) fields(f kv.Fields) kv.Fields {
	f = f.Path(&p.principal).Uint(&p.subject.NodeID, &p.subject.Epoch).Bool(&p.operator).Text(&p.issuer)
	return f.Texts(&p.scopes, maxScopes)
}

func personOf(r kv.Reader, caller *command.Caller) person {
	p := person{principal: caller.Principal, operator: caller.Operator, issuer: caller.Issuer, scopes: caller.Scopes}
	p.subject, _ = identity.SubjectOf(r, caller.Principal)
	return p
}

// isCaller reports whether the caller is this principal, and not another principal with the same name.
func (p *person) isCaller(r kv.Reader, caller *command.Caller) bool {
	current, _ := identity.SubjectOf(r, caller.Principal)
	return p.subject.NodeID == current.NodeID && p.operator == caller.Operator && p.currentPath(r) == caller.Principal
}

// isGone reports whether the principal was removed, even if another one now has its name.
func (p *person) isGone(r kv.Reader) bool {
	current, _ := identity.SubjectOf(r, p.currentPath(r))
	return p.subject.NodeID != current.NodeID
}

// isActive reports whether the principal still exists, is not disabled, and has not had all of its
// credentials revoked since p was stored.
func (p *person) isActive(r kv.Reader) bool {
	current, _ := identity.SubjectOf(r, p.currentPath(r))
	return p.subject == current && !identity.Disabled(r, p.currentPath(r))
}

func (p *person) caller(r kv.Reader) command.Caller {
	return command.Caller{Principal: p.currentPath(r), Operator: p.operator, Issuer: p.issuer, Scopes: p.scopes}
}

// may reports whether the principal is active, and has a permission on a path at the log time now.
func (p *person) may(r kv.Reader, now int64, operation command.Operation, target path.Path) bool {
	caller := p.caller(r)
	return p.isActive(r) && acl.Allow(r, &caller, now, []command.Need{{Operation: operation, Path: target}}) == nil
}

// maxScopes limits the memory allocated to decode a damaged record.
const maxScopes = 1024
