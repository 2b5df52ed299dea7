package daily

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
)

// A query that has looked up manyNames labels or persons reads up to maxScannedNames at once, which is cheaper.
const manyNames, maxScannedNames = 100, 10_000

// Names caches labels and persons for one query.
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

// PersonOfRow returns the person of WhoseRow, and reads the label only if it must.
func (n *Names) PersonOfRow(c Consumer) tree.Ref {
	if c.Person != 0 {
		return n.Person(c.Person)
	}
	return n.WhoseRow(c).Person
}

// Person returns a reference to the person of a row.
func (n *Names) Person(born uint64) tree.Ref {
	found, ok := n.persons[born]
	if ok {
		return found
	}
	found = Person(n.r, born)
	n.persons[born] = found
	if len(n.persons) != manyNames {
		return found
	}
	for person := range persons.All(n.r) {
		n.persons[person.Born] = person
		if len(n.persons) == maxScannedNames {
			break
		}
	}
	return found
}
