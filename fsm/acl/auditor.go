package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// IsAuditor reports whether the caller of a query is an auditor, that is, has Audit on the root. An auditor has
// View and Audit everywhere, and Read everywhere except on datasets and drives, regardless of the clauses (access
// rules) further down.
//
// Clauses could not express this, because every project and account has its own clauses, which are written by the
// people being audited. The rule only applies to queries, because some commands require no more than Read.
func IsAuditor(v *command.ReadView) bool {
	who := callerOf(v)
	return who.isAuditor()
}

// isAuditor reports whether the subject may audit the whole tree. An access key that is limited to certain paths
// may not, even if its owner is an auditor.
func (s *subject) isAuditor() bool { return !s.limits.HasPaths() && s.hasAudit() }

// hasAudit reports whether the subject is an operator, or is making a query and has View and Audit on the root.
func (s *subject) hasAudit() bool {
	if !s.querying || s.operator {
		return s.operator
	}
	rights := rightsOf(s.r, tree.RootNode(), s.now)
	return s.closure.May(command.Audit, rights) && s.closure.May(command.View, rights)
}

// auditorMay reports whether an auditor may perform an operation on a path even if no clause allows it.
func auditorMay(o command.Operation, p path.Path) bool {
	if o == command.Read {
		return !tree.Data.Covers(p) && !tree.Drives.Covers(p)
	}
	return o == command.View || o == command.Audit
}

func isQuery(r kv.Reader) bool {
	switch r.(type) {
	case *command.ReadView, *kv.View:
		return true
	}
	return false
}
