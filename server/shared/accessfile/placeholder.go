package accessfile

import (
	"encoding/json"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// This file converts the placeholders of old dumps: see tree.IsPlaceholder.

// isPlaceholder reports whether the annotation stands for a denial, or for omitted grants. A placeholder for a clause
// becomes that clause when it is parsed.
func (a Annotation) isPlaceholder() bool {
	return a.Tag == tree.DenialPlaceholder || a.Tag == tree.GrantsPlaceholder
}

func (n *Node) countPlaceholders() (count int) {
	for _, a := range n.Annotations {
		if a.isPlaceholder() {
			count++
		}
	}
	return count
}

// omitsGrants reports whether the node had grants that its file does not list.
func (n *Node) omitsGrants() bool {
	return slices.ContainsFunc(n.Annotations, func(a Annotation) bool { return a.Tag == tree.GrantsPlaceholder })
}

// denial returns the denial that a placeholder stands for.
func (a Annotation) denial() (permission, error) {
	var text struct{ Deny, To string }
	if !decodesAs(a.Text, &text) || a.Period != (Period{}) {
		return permission{}, fault.Invalid.New("tag %q is reserved for the denials of older dumps: write them below denials", a.Tag)
	}
	o, err := command.ParseOperation(text.Deny)
	if err != nil {
		return permission{}, err
	}
	to, err := parseSubject(text.To, true)
	return permission{permissionKey{true, to, o}, 0}, err
}

// clause returns the clause that a placeholder stands for.
func (a Annotation) clause() (Clause, error) {
	var text struct {
		Allow     string
		To        [][]string
		Local     bool
		EndWidens bool `json:"end_widens"`
	}
	// A missing "to" must not become a clause that allows everyone.
	if !decodesAs(a.Text, &text) || text.To == nil {
		return Clause{}, fault.Invalid.New("tag %q is reserved for the clauses of older dumps: write them below clauses", a.Tag)
	}
	operation, err := command.ParseOperation(text.Allow)
	if err != nil {
		return Clause{}, err
	}
	c := Clause{Operation: operation, Unique: a.Unique, Local: text.Local, EndWidens: text.EndWidens, Period: a.Period}
	for _, names := range text.To {
		var set []path.Path
		for _, name := range names {
			role, err := path.Parse(name)
			if err != nil {
				return Clause{}, err
			}
			set = append(set, role)
		}
		c.Sets = append(c.Sets, normalSet(set))
	}
	return c, c.check()
}

// decodesAs decodes the text of a placeholder, and reports whether it is one JSON object without unknown fields.
func decodesAs[T any](text string, into *T) bool {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode(into) == nil && !decoder.More()
}

// wantedPermissions returns the node's grants and denials, including those that placeholders stand for.
func (n *Node) wantedPermissions() ([]permission, error) {
	all := slices.Concat(n.permissions(true), n.permissions(false))
	for _, a := range n.Annotations {
		if a.Tag != tree.DenialPlaceholder {
			continue
		}
		denial, err := a.denial()
		if err != nil {
			return nil, err
		}
		all = append(all, denial)
	}
	return all, nil
}
