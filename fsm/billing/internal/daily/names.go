package daily

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

// Once a query has looked up manyNames labels or persons one by one, it scans up to maxScannedNames of them, because
// one scan is cheaper than many lookups.
const manyNames, maxScannedNames = 100, 10_000

// Names caches, for one query, the names that rows of daily sums refer to by id: labels, which are the user names that
// usage records report, and persons, which are the principals behind those names.
type Names struct {
	r       kv.Reader
	labels  map[command.ID]label
	persons map[uint64]tree.Ref
}

// NewNames returns an empty cache.
func NewNames(r kv.Reader) *Names {
	return &Names{r, make(map[command.ID]label), make(map[uint64]tree.Ref)}
}

// Label returns a consumer as its records name it.
func (n *Names) Label(c Consumer) string { return n.findLabel(c.Label).Name }

func (n *Names) findLabel(id command.ID) label {
	found, ok := n.labels[id]
	if ok {
		return found
	}
	found, _ = labelsByID.Get(n.r, id)
	n.labels[id] = found
	if len(n.labels) != manyNames {
		return found
	}
	for l := range labelsByID.All(n.r) {
		n.labels[l.id] = l
		if len(n.labels) == maxScannedNames {
			break
		}
	}
	return found
}

// PersonOfRow returns WhoseRow(c).Person, but avoids reading the label if the row has a person.
func (n *Names) PersonOfRow(c Consumer) tree.Ref {
	if c.Person != 0 {
		return n.Person(c.Person)
	}
	return n.WhoseRow(c).Person
}

// Person returns a reference to the person of a row.
func (n *Names) Person(nodeID uint64) tree.Ref {
	found, ok := n.persons[nodeID]
	if ok {
		return found
	}
	found = Person(n.r, nodeID)
	n.persons[nodeID] = found
	if len(n.persons) != manyNames {
		return found
	}
	for person := range persons.All(n.r) {
		n.persons[person.NodeID] = person
		if len(n.persons) == maxScannedNames {
			break
		}
	}
	return found
}
