package ledger

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// party identifies a principal in a stored record. Its path alone is not enough, because names can
// change and be reused.
type party struct {
	path path.Path
	// nodeID is the unique id of the principal's node. It is 0 for a principal without a node, such as an
	// operator, and then matches no caller.
	nodeID uint64
}

func (p *party) fields(f kv.Fields) kv.Fields { return f.Path(&p.path).Uint(&p.nodeID) }

// partyOf returns the party that currently has the path. nodeID is 0 if there is none.
func partyOf(r kv.Reader, p path.Path) party {
	named := party{path: p}
	if n := tree.Find(r, p); n != nil {
		named.nodeID = n.NodeID
	}
	return named
}

// isCaller reports whether the caller is this party, even after a rename.
func (p party) isCaller(r kv.Reader, caller *command.Caller) bool {
	return p.nodeID != 0 && p.nodeID == partyOf(r, caller.Principal).nodeID
}

// checkPrincipal validates an optional principal. Errors are prefixed with the field's name.
func checkPrincipal(field, s string) error {
	if s == "" {
		return nil
	}
	if _, err := identity.ParsePrincipal(s); err != nil {
		return fault.In(field, err)
	}
	return nil
}

// principalOf parses a principal that has passed checkPrincipal.
func principalOf(s string) path.Path {
	p, _ := identity.ParsePrincipal(s)
	return p
}

// resolvePrincipal looks up a principal that is to receive a permission, such as a hold's delegate. It
// must exist, or whoever later got the name would inherit the permission. The caller must be that
// principal, or have View on it.
func (b *book) resolvePrincipal(s string) (party, error) {
	at := principalOf(s)
	need := command.Need{Operation: command.View, Path: at, OrSelf: true}
	if err := acl.Allow(b.tx, &b.tx.Caller, b.tx.Time, []command.Need{need}); err != nil {
		return party{}, err
	}
	n := tree.Find(b.tx, at)
	switch {
	case n == nil:
		return party{}, command.NotFound(at)
	case !identity.IsPrincipal(n):
		return party{}, fault.Invalid.New("%s is a directory, not a principal", at)
	}
	return party{at, n.NodeID}, nil
}
