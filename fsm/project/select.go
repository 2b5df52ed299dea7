package project

import (
	"iter"
	"strconv"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/selector"
	"acquired/fsm/tree"
)

var valuesByLabel = kv.NewSearchIndex(&Schema, valueTable, "project/field_by_label", func(v *fieldValues) (terms []uint32) {
	for _, value := range v.values {
		terms = append(terms, value.term())
	}
	return terms
})

func (v fieldValue) term() uint32 {
	return selector.Label{Key: strconv.FormatUint(v.field, 10), Value: v.text}.Term()
}

// selectByFields parses a selector, which selects among the projects that the caller may View.
func selectByFields(v *command.ReadView, text string) (tree.Selection, error) {
	parsed, err := selector.Parse(text)
	if err != nil {
		return tree.Selection{}, err
	}
	set := definedFields(v)
	for _, key := range parsed.Keys() {
		if set.indexOf(key) < 0 {
			return tree.Selection{}, set.errUnknown(key)
		}
	}
	lookup := func(label selector.Label) iter.Seq[path.Path] {
		return projectsWithValue(v, fieldValue{field: set.all[set.indexOf(label.Key)].id, text: label.Value})
	}
	canView := acl.MayOne(v, &v.Caller, v.Time, command.View)
	labelsOf := func(n *tree.Node) (labels []selector.Label, ok bool) {
		if !tree.IsProject(n.Path) || !canView(n.Path) {
			return nil, false
		}
		for _, field := range FieldsOf(v, tree.Ref{Path: n.Path, NodeID: n.NodeID}) {
			labels = append(labels, selector.Label{Key: field.Name, Value: field.Value})
		}
		return labels, true
	}
	return tree.Selection{Selector: parsed, Lookup: lookup, Labels: labelsOf}, nil
}

// projectsWithValue yields at least the projects that have a value. Subprojects can inherit a department.
func projectsWithValue(v *command.ReadView, value fieldValue) iter.Seq[path.Path] {
	return func(yield func(path.Path) bool) {
		for values := range valuesByLabel.Scan(v.View, value.term()) {
			p := tree.ProjectWithID(v.View, values.nodeID)
			if p == "" { // a removed project keeps its fields for statements
				continue
			}
			for n := range tree.Subtree(v, p, "") {
				if !yield(n.Path) {
					return
				}
				if value.field != departmentField {
					break
				}
			}
		}
	}
}
