package tree

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// Clause is an access rule on a node. It restricts an operation to the principals that hold at least one
// role from each of its sets. Everyone satisfies a clause without sets, and nobody satisfies an empty set.
type Clause struct {
	Header
	Operation command.Operation
	// Local limits the clause to its own node. Otherwise the node's descendants inherit it.
	Local bool
	// EndWidens is the author's acknowledgement that access may widen when the clause expires. A clause
	// with an End must set it.
	EndWidens bool
	Sets      [][]path.Path
	// Default exempts principals with a grant from the clause. It is encoded by nodeClauses.fields.
	Default bool
}

func (c *Clause) fields(f kv.Fields) kv.Fields {
	f = f.With(c.Header.Fields).Uint8((*uint8)(&c.Operation)).Bool(&c.Local).Bool(&c.EndWidens)
	return kv.List(f, &c.Sets, MaxSets, setFields)
}

// setFields encodes or decodes a set of roles. An empty set is decoded as an empty slice, not as nil.
func setFields(set *[]path.Path, f kv.Fields) kv.Fields {
	if f.Reading() {
		*set = []path.Path{}
	}
	return f.Paths(set, MaxSetRoles)
}

// The maximum number of sets in a clause, and of roles in a set.
const (
	MaxSets     = 32
	MaxSetRoles = 256
)

// nodeClauses is the record that stores all clauses of one node, ordered by Unique.
type nodeClauses struct {
	path path.Path
	all  []Clause
}

func (c *nodeClauses) fields(f kv.Fields) kv.Fields {
	f = kv.List(f.Path(&c.path), &c.all, MaxAnnotations, (*Clause).fields)
	// The Default flags come last and are omitted if none is set, so older records keep their encoding.
	hasDefault := slices.ContainsFunc(c.all, func(clause Clause) bool { return clause.Default })
	// The Default flags come last and are omitted if none is set, so older records keep their encoding.
	if f.End(!hasDefault) {
		return f
	}
	for i := range c.all {
		f = f.Bool(&c.all[i].Default)
	}
	return f
}

var clauseTable = kv.NewHashed(&Schema, "tree/clause", (*nodeClauses).fields,
	func(c nodeClauses) path.Path { return c.path }, 0).Weighed((*nodeClauses).weight)

// weight returns the extra work that a command is charged for reading a large record: one unit for every four
// clauses, sets and roles.
func (c *nodeClauses) weight() int {
	parts := len(c.all)
	for i := range c.all {
		for _, set := range c.all[i].Sets {
			parts += 1 + len(set)
		}
	}
	return parts / 4
}

var clausesByRole = kv.NewIndex(&Schema, clauseTable, "tree/clause_by_role", func(c nodeClauses, add func(path.Path)) {
	for _, role := range rolesOf(c.all) {
		add(role)
	}
})

// rolesOf returns the roles that the clauses name, sorted and without duplicates.
func rolesOf(all []Clause) (roles []path.Path) {
	for _, c := range all {
		for _, set := range c.Sets {
			roles = append(roles, set...)
		}
	}
	slices.Sort(roles)
	return slices.Compact(roles)
}

// HasClausesOf returns the path under which a node's clauses are stored. That is its own path, except for a project
// role, which shares the clauses of its parent directory. For example, /role/in/lab/+member uses the clauses of
// /role/in/lab.
func HasClausesOf(p path.Path) path.Path {
	if ProjectRoles.Covers(p) && strings.HasPrefix(p.Base(), "+") {
		return p.Parent()
	}
	return p
}

// Clauses returns the clauses on a node, ordered by Unique. They include clauses that have expired or not
// yet started. The caller must not modify the slice.
func Clauses(r kv.Reader, p path.Path) []Clause {
	c, _ := clauseTable.Get(r, HasClausesOf(p))
	return c.all
}

// ClausesStamp returns a value that changes whenever any clause does, for caches. See kv.Table.Stamp.
func ClausesStamp(r kv.Reader) uint64 { return clauseTable.Stamp(r) }

// ClausesBelow yields the descendants of dir that have clauses. They are in path order, except that project
// roles directly follow the directory whose clauses they share.
func ClausesBelow(r kv.Reader, dir path.Path) func(yield func(path.Path) bool) {
	return func(yield func(path.Path) bool) {
		_, hasClauses := clauseTable.Get(r, dir)
		if hasClauses && !yieldProjectRoles(r, dir, yield) {
			return
		}
		for c := range clauseTable.From(r, path.Path(descendantsStart(dir))) {
			if c.path == path.Root {
				continue
			}
			if !dir.Covers(c.path) {
				return // the scan has left the subtree
			}
			if !yield(c.path) || !yieldProjectRoles(r, c.path, yield) {
				return
			}
		}
	}
}

// yieldProjectRoles yields the project roles in a directory, if any, and reports whether to continue.
func yieldProjectRoles(r kv.Reader, directory path.Path, yield func(path.Path) bool) bool {
	if !ProjectRoles.Covers(directory) {
		return true
	}
	prefix := directory + "/+"
	for n := range nodes.From(r, prefix) {
		if !strings.HasPrefix(string(n.Path), string(prefix)) {
			break
		}
		if !yield(n.Path) {
			return false
		}
	}
	return true
}

// ClausesNaming yields the paths with a clause that names the role, in order. It omits project roles, which
// only share the clauses of their directory.
func ClausesNaming(r kv.Reader, role path.Path) func(yield func(path.Path) bool) {
	return func(yield func(path.Path) bool) {
		for c := range clausesByRole.Scan(r, role, nil, false) {
			if !yield(c.path) {
				return
			}
		}
	}
}

// PutClause adds or replaces a clause, and returns its stored header. If c.Unique is 0, the clause gets the
// node's next free number. ifVersion is a precondition: see Write.
func PutClause(tx *command.Tx, p path.Path, c Clause, ifVersion int64) (Header, error) {
	if c.End != 0 && !c.EndWidens {
		return Header{}, fault.Invalid.New("an access clause with an end time requires confirmation that access may widen when it expires")
	}
	if err := CheckSets(len(c.Sets), func(i int) int { return len(c.Sets[i]) }); err != nil {
		return Header{}, err
	}
	if err := checkHasOwnClauses(p); err != nil {
		return Header{}, err
	}
	stored, _ := clauseTable.Get(tx, p)
	updated, i, err := Place(stored.all, c, clauseHeader, compareClauses, ifVersion, tx.Time)
	if err != nil {
		return Header{}, err
	}
	SeparateVersions(tx, p, stored.all, updated, clauseHeader, compareClauses, clauseTag)
	clauseTable.Put(tx.Tx, nodeClauses{path: p, all: updated})
	return updated[i].Header, NoteBoundaries(tx, updated[i].Header)
}

// checkHasOwnClauses refuses to change the clauses of a node that shares those of its directory.
func checkHasOwnClauses(p path.Path) error {
	if at := HasClausesOf(p); at != p {
		return fault.Invalid.New("%s uses the access clauses of %s: change them there", p, at).With("path", string(at))
	}
	return nil
}

// RemoveClause removes the clause with the given number. ifVersion is a precondition: see CheckRemoval.
func RemoveClause(tx *command.Tx, p path.Path, unique uint64, ifVersion int64) error {
	if err := checkHasOwnClauses(p); err != nil {
		return err
	}
	stored, _ := clauseTable.Get(tx, p)
	updated, err := Displace(stored.all, Clause{Header: Header{Unique: unique}}, clauseHeader, compareClauses, ifVersion, tx.Time)
	if err != nil {
		return err
	}
	SeparateVersions(tx, p, stored.all, updated, clauseHeader, compareClauses, clauseTag)
	if len(updated) == 0 {
		clauseTable.Delete(tx.Tx, p)
		return nil
	}
	clauseTable.Put(tx.Tx, nodeClauses{path: p, all: updated})
	return nil
}

// CheckSets enforces MaxSets and MaxSetRoles. size returns the number of roles in set i.
func CheckSets(sets int, size func(i int) int) error {
	if sets > MaxSets {
		return fault.Invalid.New("too many role sets in a clause: %[2]d given, and the limit is %[1]d", MaxSets, sets)
	}
	for i := range sets {
		if size(i) > MaxSetRoles {
			return fault.Invalid.New("too many roles in one set of a clause: %[2]d given, and the limit is %[1]d", MaxSetRoles, size(i))
		}
	}
	return nil
}

func clauseHeader(c *Clause) *Header { return &c.Header }

func clauseTag(*Clause) string { return "clause" }

// compareClauses orders clauses by Unique. Unlike texts, they all have the same tag.
func compareClauses(a, b *Clause) int { return cmp.Compare(a.Unique, b.Unique) }

// ClausesChanged reports whether the transaction has changed a clause. Undone changes do not count.
func ClausesChanged(tx *kv.Tx) bool {
	for range clauseTable.ChangedSince(tx, 0) {
		return true
	}
	return false
}
