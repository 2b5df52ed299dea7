package acl

import (
	"iter"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/core/selector"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// SelectByAnnotations parses a selector of text annotations. It selects among the nodes that the caller may View
// and for which isListed is true.
func SelectByAnnotations(v *command.ReadView, text string, isListed func(*tree.Node) bool) (tree.Selection, error) {
	parsed, err := selector.Parse(text)
	if err != nil {
		return tree.Selection{}, err
	}
	if err := parsed.CheckKeys(tree.CheckTag); err != nil {
		return tree.Selection{}, err
	}
	keys := parsed.Keys()
	if slices.Contains(keys, tagClause) || slices.Contains(keys, tagRole) {
		return tree.Selection{}, fault.Invalid.New("a selector matches only text annotations, which %q and %q are not", tagClause, tagRole)
	}
	// These are the texts that visibleText can hide or shorten. Treating a hidden one as absent would give a wrong
	// answer to "!email".
	needsAddress := slices.Contains(keys, tagEmail) || slices.Contains(keys, tree.TagSSHKey)
	who := callerOf(v)
	labelsOf := func(n *tree.Node) (labels []selector.Label, ok bool) {
		if !isListed(n) || !who.mayView(n.Path) {
			return nil, false
		}
		if needsAddress && identity.IsPrincipal(n) && !who.seesAddress(n.Path) {
			return nil, false
		}
		for _, text := range tree.Texts(v, n.Path) {
			if text.InForce(v.Time) {
				labels = append(labels, selector.Label{Key: text.Tag, Value: text.Text})
			}
		}
		return labels, true
	}
	lookup := func(label selector.Label) iter.Seq[path.Path] { return tree.PathsWithText(v.View, label) }
	return tree.Selection{Selector: parsed, Lookup: lookup, Labels: labelsOf}, nil
}
