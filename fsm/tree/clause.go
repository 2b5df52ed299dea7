package tree

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/proto/fault"
)

// Clause restricts an operation to those who hold a role of each of its sets. No
// sets: everybody; a set without roles: nobody.
type Clause struct {
	Header
	Operation command.Operation
	// Local binds the clause's own node only; otherwise it binds all below too.
	Local bool
	// EndWidens says that who wrote the clause knows that its end may allow more.
	EndWidens bool
	Sets      [][]path.Path
	// Default exempts those who have a grant. It is stored after the list of a node's clauses.
	Default bool
}

func (c *Clause) fields(f kv.Fields) kv.Fields {
	f = f.With(c.Header.Fields).Uint8((*uint8)(&c.Operation)).Bool(&c.Local).Bool(&c.EndWidens)
	return kv.List(f, &c.Sets, MaxSets, setFields)
}

// setFields lists a set of roles. An empty one is not nil.
func setFields(set *[]path.Path, f kv.Fields) kv.Fields {
	if f.Reading() {
		*set = []path.Path{}
	}
	return f.Paths(set, MaxSetRoles)
}

// Limits of a clause.
const (
	MaxSets     = 32
	MaxSetRoles = 256
)

// clauses is those of a node.
type clauses struct {
	path path.Path
	all  []Clause
}

func (c *clauses) fields(f kv.Fields) kv.Fields {
	f = kv.List(f.Path(&c.path), &c.all, MaxAnnotations, (*Clause).fields)
	if f.End(!slices.ContainsFunc(c.all, func(one Clause) bool { return one.Default })) {
		return f
	}
	for i := range c.all {
		f = f.Bool(&c.all[i].Default)
	}
	return f
}

var clauseTable = kv.NewHashed(&Schema, "tree/clause", (*clauses).fields,
	func(c clauses) path.Path { return c.path }, 0).Weighed((*clauses).weight)

func (c *clauses) weight() int {
	parts := len(c.all)
	for i := range c.all {
		for _, set := range c.all[i].Sets {
			parts += 1 + len(set)
		}
	}
	return parts / 4
}

var clausesByRole = kv.NewIndex(&Schema, clauseTable, "tree/clause_by_role", func(c clauses, add func(path.Path)) {
	for _, role := range rolesOf(c.all) {
		add(role)
	}
})

// rolesOf gives the roles that the clauses name, in order, each once.
func rolesOf(all []Clause) (roles []path.Path) {
	for _, c := range all {
		for _, set := range c.Sets {
			roles = append(roles, set...)
		}
	}
	slices.Sort(roles)
	return slices.Compact(roles)
}

// HasClausesOf gives the path whose clauses a node has. That is its own, but the roles of a
// project have the clauses of the directory that they are in.
func HasClausesOf(p path.Path) path.Path {
	if ProjectRoles.Covers(p) && strings.HasPrefix(p.Base(), "+") {
		return p.Parent()
	}
	return p
}

// Clauses gives the clauses on a node, also those that have ended or are to
// begin, ordered by unique. Nobody may change the slice.
func Clauses(r kv.Reader, p path.Path) []Clause {
	c, _ := clauseTable.Get(r, HasClausesOf(p))
	return c.all
}

// ClausesStamp changes whenever a clause of the tree does: see kv.Table.Stamp.
func ClausesStamp(r kv.Reader) uint64 { return clauseTable.Stamp(r) }

// ClausesBelow gives the paths below the path that have clauses, in order, but the roles of a
// project after the directory that they are in.
func ClausesBelow(r kv.Reader, of path.Path) func(yield func(path.Path) bool) {
	return func(yield func(path.Path) bool) {
		if _, ok := clauseTable.Get(r, of); ok && !eachRoleIn(r, of, yield) {
			return
		}
		for c := range clauseTable.From(r, path.Path(below(of))) {
			if c.path == path.Root {
				continue
			}
			if !of.Covers(c.path) || !yield(c.path) || !eachRoleIn(r, c.path, yield) {
				return
			}
		}
	}
}

// eachRoleIn yields the roles of a project that have the clauses of the directory at the path. It
// gives false when yield did.
func eachRoleIn(r kv.Reader, directory path.Path, yield func(path.Path) bool) bool {
	if !ProjectRoles.Covers(directory) {
		return true
	}
	first := directory + "/+"
	for n := range nodes.From(r, first) {
		if !strings.HasPrefix(string(n.Path), string(first)) {
			break
		}
		if !yield(n.Path) {
			return false
		}
	}
	return true
}

// ClausesNaming gives the paths on which clauses name the role, in order. Nodes that have the
// clauses of another are not among them.
func ClausesNaming(r kv.Reader, role path.Path) func(yield func(path.Path) bool) {
	return func(yield func(path.Path) bool) {
		for c := range clausesByRole.Scan(r, role, nil, false) {
			if !yield(c.path) {
				return
			}
		}
	}
}

// PutClause writes a clause. A unique of 0 is the next free one on the node. It
// gives the header that was written.
func PutClause(tx *command.Tx, p path.Path, c Clause, ifVersion int64) (Header, error) {
	if c.End != 0 && !c.EndWidens {
		return Header{}, fault.Invalid.New("a clause that ends may allow more when it does: it must say so")
	}
	if err := CheckSets(len(c.Sets), func(i int) int { return len(c.Sets[i]) }); err != nil {
		return Header{}, err
	}
	if err := checkOwn(p); err != nil {
		return Header{}, err
	}
	of, _ := clauseTable.Get(tx, p)
	all, at, err := Place(of.all, c, clauseHeader, compareClauses, ifVersion, tx.Time)
	if err != nil {
		return Header{}, err
	}
	SeparateVersions(tx, p, of.all, all, clauseHeader, compareClauses, clauseTag)
	clauseTable.Put(tx.Tx, clauses{p, all})
	return all[at].Header, NoteBoundaries(tx, all[at].Header)
}

// checkOwn refuses to change the clauses of a node that has those of another.
func checkOwn(p path.Path) error {
	if at := HasClausesOf(p); at != p {
		return fault.Invalid.New("%s has the clauses of %s: change them there", p, at).With("path", string(at))
	}
	return nil
}

// RemoveClause removes a clause.
func RemoveClause(tx *command.Tx, p path.Path, unique uint64, ifVersion int64) error {
	if err := checkOwn(p); err != nil {
		return err
	}
	of, _ := clauseTable.Get(tx, p)
	all, err := Displace(of.all, Clause{Header: Header{Unique: unique}}, clauseHeader, compareClauses, ifVersion, tx.Time)
	if err != nil {
		return err
	}
	SeparateVersions(tx, p, of.all, all, clauseHeader, compareClauses, clauseTag)
	if len(all) == 0 {
		clauseTable.Delete(tx.Tx, p)
		return nil
	}
	clauseTable.Put(tx.Tx, clauses{p, all})
	return nil
}

// CheckSets refuses a clause of too many role sets, or with a set of too many
// roles. size gives how many roles a set has.
func CheckSets(sets int, size func(i int) int) error {
	if sets > MaxSets {
		return fault.Invalid.New("a clause has at most %d role sets, this has %d", MaxSets, sets)
	}
	for i := range sets {
		if size(i) > MaxSetRoles {
			return fault.Invalid.New("a set of a clause has at most %d roles, this has %d", MaxSetRoles, size(i))
		}
	}
	return nil
}

func clauseHeader(c *Clause) *Header { return &c.Header }

func clauseTag(*Clause) string { return "clause" }

// compareClauses orders by unique alone: there is one tag.
func compareClauses(a, b *Clause) int { return cmp.Compare(a.Unique, b.Unique) }

// ClausesChanged reports whether the transaction has changed a clause. Undone changes do not count.
func ClausesChanged(tx *kv.Tx) bool {
	for range clauseTable.ChangedSince(tx, 0) {
		return true
	}
	return false
}
