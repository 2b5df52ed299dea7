// Package compat answers older clients in terms that they know.
//
// Most answers need no help, because clients ignore new fields and print new values as they are.
// The exception is the access tree: `acl dump` and `acl load` parse all of it, and fail at an
// operation or a kind of node that they do not know. See docs/adr/0031-older-clients.md.
package compat

import (
	"acquired/fsm/path"
	"acquired/fsm/system"
)

// These tables give the first format whose command line knows a name. A name that is missing is
// newer than every release, so new ones need no entry until their format is released.
var (
	operationFormats = map[string]uint32{
		"View": 1, "Read": 1, "Write": 1, "Admin": 1, "UseRole": 1, "ApplyRole": 1, "VouchFor": 1,
		"Spend": 1, "Submit": 1, "Work": 1, "Meter": 1,
		"Share": 3, "Publish": 3, "Backup": 3,
		"Audit": 4,
	}
	kindFormats = map[string]uint32{"directory": 1, "leaf": 1, "account": 1, "kept": 2}
	topFormats  = map[path.Path]uint32{
		path.Root: 1, "/account": 1, "/data": 1, "/queue": 1, "/role": 1, "/user": 1, "/workload": 1,
		"/project": 2, "/resource": 2,
		"/drive": 3,
	}
)

func firstFormat[Name comparable](table map[Name]uint32, name Name) uint32 {
	if format, ok := table[name]; ok {
		return format
	}
	return system.Format
}

// topOf returns the top-level directory that p is or lies in, or the root for the root.
func topOf(p path.Path) path.Path {
	for p != path.Root && p.Parent() != path.Root {
		p = p.Parent()
	}
	return p
}

// clauseFormat returns the first format whose access tree files can hold a clause on a node.
// Clauses below a new top-level directory do not count as new: a domain keeps those nodes, and
// `acl load` leaves such nodes alone.
func clauseFormat(at path.Path, operation string) uint32 {
	format := firstFormat(operationFormats, operation)
	if topOf(at) == at {
		format = max(format, firstFormat(topFormats, at))
	}
	return format
}
