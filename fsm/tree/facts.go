package tree

import (
	"iter"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// This file declares how changes to the package's tables appear in the audit log: see package facts.

// NodesChangedSince yields the old and new version of each node that the transaction has changed since a mark,
// which is a position in the transaction's writes. See kv.Table.ChangedSince.
func NodesChangedSince(tx *command.Tx, mark int) iter.Seq2[*Node, *Node] {
	return nodes.ChangedSince(tx.Tx, mark)
}

// A clause is recorded with one field for each of its role sets: "to", "and_2", "and_3" and so on.
var _ = facts.Watch(clauseTable, func(_ kv.Reader, row *nodeClauses, s *facts.Set) {
	for _, c := range row.all {
		// The operation is in the name, so that every change says which permission it concerns.
		object := s.Add(facts.At(row.path), "clause", strconv.FormatUint(c.Unique, 10)+" for "+c.Operation.String())
		if len(c.Sets) == 0 {
			object.Text("to", "everyone")
		}
		for i, set := range c.Sets {
			name := "to"
			if i > 0 {
				name = "and_" + strconv.Itoa(i+1)
			}
			object.Text(name, describeRoleSet(set))
		}
		for _, role := range rolesOf([]Clause{c}) {
			object.Names(facts.At(role))
		}
		object.Flag("local", c.Local).Time("from", c.Start).Time("until", c.End).Flag("end_widens", c.EndWidens).Flag("default", c.Default)
	}
}).Omit(facts.Derived, "all.Version")

// describeRoleSet formats a set of roles, as in "/role/a or /role/b".
func describeRoleSet(roles []path.Path) string {
	if len(roles) == 0 {
		return "nobody"
	}
	names := make([]string, len(roles))
	for i, role := range roles {
		names[i] = string(role)
	}
	return strings.Join(names, " or ")
}

// auditedTags lists the tags whose text appears in the audit log. Other texts could hold secrets, so their
// version is recorded instead.
var auditedTags = []string{TagSSHKey, TagTwoPeople, "email", "display-name"}

var _ = facts.Watch(texts, func(_ kv.Reader, row *nodeTexts, s *facts.Set) {
	for _, t := range row.all {
		object := s.Add(facts.At(row.path), "annotation", t.Tag+"-"+strconv.FormatUint(t.Unique, 10))
		if slices.Contains(auditedTags, t.Tag) {
			object.Text("text", t.Text)
		} else {
			object.Number("version", t.Version)
		}
		object.Time("from", t.Start).Time("until", t.End)
	}
})

var (
	_ = facts.Ignore("package audit compares them itself: see NodesChangedSince", nodes)
	_ = facts.Ignore(facts.Derived, boundaries, events, retentionTable, renames, counts)
)
