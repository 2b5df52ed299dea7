package acl

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// IsAuditor reports whether the caller of a query has Audit on the root. Whatever narrower clauses
// say, an auditor has View and Audit everywhere, and Read everywhere but on datasets and drives.
//
// Clauses could not say that: every project and account has its own, and those who are audited write
// them. It applies to queries only, because some commands require no more than Read.
func IsAuditor(v *command.Reading) bool {
	who := callerOf(v)
	return who.isAuditor()
}

// isAuditor reports whether the subject audits everything. A key that is limited to paths does not.
func (s *subject) isAuditor() bool { return !s.limits.HasPaths() && s.hasAudit() }

func (s *subject) hasAudit() bool {
	if !s.querying || s.operator {
		return s.operator
	}
	rights := rightsOf(s.r, tree.RootNode(), s.now)
	return s.closure.May(command.Audit, rights) && s.closure.May(command.View, rights)
}

// auditorMay reports whether auditors have an operation at a path without a clause.
func auditorMay(o command.Operation, p path.Path) bool {
	if o == command.Read {
		return !tree.Data.Covers(p) && !tree.Drives.Covers(p)
	}
	return o == command.View || o == command.Audit
}

func isQuery(r kv.Reader) bool {
	switch r.(type) {
	case *command.Reading, *kv.View:
		return true
	}
	return false
}
