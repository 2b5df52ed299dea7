package command

import (
	"strings"

	"acquired/proto/fault"
)

// Operation is a permission that a caller can have on a path. Access rules (clauses) grant operations to roles. The
// zero value is no operation, and no caller has it.
type Operation uint8

// The operations that clauses can grant. No operation implies another.
const (
	_ Operation = iota
	// View allows seeing an object, and that it exists.
	View
	// Read allows reading an object's contents.
	Read
	// Write allows creating and removing the children of a path, or an object's contents.
	Write
	// Admin allows changing an object's limits and permissions.
	Admin
	// UseRole allows naming a role in a clause.
	UseRole
	// ApplyRole allows granting a role to a principal, and revoking it.
	ApplyRole
	// VouchFor allows obtaining a credential on behalf of a principal.
	VouchFor
	// Spend allows debiting an account, and reserving money in it.
	Spend
	// Submit allows submitting jobs to a queue.
	Submit
	// Work allows taking jobs from a queue.
	Work
	// Meter allows reporting usage.
	Meter
	// Share allows passing on one's own access to a drive to named principals and roles.
	Share
	// Publish allows passing on one's own access to a drive to everybody who has a link.
	Publish
	// Backup allows saving a snapshot of the cluster. It counts only on the root.
	Backup
	// Audit allows reading the history of permissions. On the root, it also makes its holder an auditor: see
	// acl.IsAuditor.
	Audit

	// operationsEnd is one past the last operation that a clause can grant.
	operationsEnd
)

// Pseudo-operations, which a command can require but no clause can grant.
const (
	// Anyone is satisfied by every authenticated caller.
	Anyone Operation = 0xfe
	// ClusterItself is satisfied by no external caller.
	ClusterItself Operation = 0xff
)

// OperationCount is the length of an array that is indexed by the operations
// that clauses name.
const OperationCount = int(operationsEnd)

// operationNames are stored: never change one.
var operationNames = [OperationCount]string{
	View: "View", Read: "Read", Write: "Write", Admin: "Admin", UseRole: "UseRole", ApplyRole: "ApplyRole",
	VouchFor: "VouchFor", Spend: "Spend", Submit: "Submit", Work: "Work", Meter: "Meter", Share: "Share", Publish: "Publish", Backup: "Backup",
	Audit: "Audit",
}

// Operations lists the operations that clauses name, in order.
func Operations() []Operation {
	all := make([]Operation, 0, OperationCount-1)
	for o := View; o < operationsEnd; o++ {
		all = append(all, o)
	}
	return all
}

// String returns the name of the operation.
func (o Operation) String() string {
	switch {
	case o == Anyone:
		return "Anyone"
	case o == ClusterItself:
		return "ClusterItself"
	case o == 0 || o >= operationsEnd:
		return "none"
	}
	return operationNames[o]
}

// ParseOperation parses the name of an operation that clauses can grant, ignoring case. The error is a
// fault.Invalid.
func ParseOperation(name string) (Operation, error) { return parseOperation(name, operationsEnd) }

// ParseOperation is like the function ParseOperation, but accepts only the operations of the cluster's format.
// Format 3 added Share, Publish and Backup, and format 4 added Audit.
func (tx *Tx) ParseOperation(name string) (Operation, error) {
	switch {
	case tx.Format < 3:
		return parseOperation(name, Share)
	case tx.Format < 4:
		return parseOperation(name, Audit)
	}
	return ParseOperation(name)
}

// parseOperation accepts only the operations before end.
func parseOperation(name string, end Operation) (Operation, error) {
	for o := View; o < end; o++ {
		if operationNames[o] == name || len(name) == len(operationNames[o]) && strings.EqualFold(operationNames[o], name) {
			return o, nil
		}
	}
	return 0, fault.Invalid.New("unknown operation %q: use one of %s", name[:min(len(name), 20)], strings.Join(operationNames[1:end], ", "))
}
