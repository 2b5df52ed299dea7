package ledger

import (
	"iter"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/selector"
	"acquired/fsm/tree"
)

var metadataByLabel = kv.NewSearchIndex(&Schema, metadata, "ledger/metadata_by_label", func(m *accountMetadata) (terms []uint32) {
	for _, label := range m.labels() {
		terms = append(terms, label.Term())
	}
	return terms
})

func (m *accountMetadata) labels() (labels []selector.Label) {
	for _, pair := range m.metadata {
		labels = append(labels, selector.Label{Key: pair.key, Value: pair.value})
	}
	return labels
}

// selectByMetadata parses a selector, which selects among the accounts that the caller may Read.
func selectByMetadata(v *command.ReadView, text string) (tree.Selection, error) {
	parsed, err := selector.Parse(text)
	if err != nil {
		return tree.Selection{}, err
	}
	if err := parsed.CheckKeys(checkMetadataKey); err != nil {
		return tree.Selection{}, err
	}
	lookup := func(label selector.Label) iter.Seq[path.Path] {
		return func(yield func(path.Path) bool) {
			for m := range metadataByLabel.Scan(v.View, label.Term()) {
				a, _ := accounts.Get(v, m.account)
				if !yield(a.path) {
					return
				}
			}
		}
	}
	labelsOf := func(n *tree.Node) ([]selector.Label, bool) {
		if n.Kind != tree.Account || !mayNow(v, command.Read, n.Path) {
			return nil, false
		}
		a, _ := accountsByPath.Find(v, n.Path)
		m, _ := metadata.Get(v, a.id)
		return m.labels(), true
	}
	return tree.Selection{Selector: parsed, Lookup: lookup, Labels: labelsOf}, nil
}
