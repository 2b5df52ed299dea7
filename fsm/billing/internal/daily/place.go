package daily

import (
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// maxPlaces is how many places of a resource have sums of their own. It is enough for the partitions of a
// cluster, and keeps a cloud from having a row for each machine. All further places share one number.
const maxPlaces = 64

// Place is the instance and the space of a record.
type Place struct{ Instance, Space string }

func (p *Place) fields(f kv.Fields) kv.Fields { return f.Text(&p.Instance, &p.Space) }

// placeList lists the places of a resource. A place's number is its index. The list grows to at most maxPlaces+1
// entries, and the last index then stands for all further places.
type placeList struct {
	resource uint64
	places   []Place
}

func (l *placeList) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&l.resource), &l.places, maxPlaces+1, (*Place).fields)
}

var placeLists = kv.NewTable(&schema.Tables, "usage/daily_places", (*placeList).fields,
	func(l placeList) schema.NodeID { return schema.NodeID(l.resource) }, kv.Resident)

// Places returns the places of a resource by number, or false if it has too many.
func Places(r kv.Reader, resource uint64) ([]Place, bool) {
	l, _ := placeLists.Get(r, schema.NodeID(resource))
	return l.places, len(l.places) <= maxPlaces
}

// findPlace returns the number of a series' place. If the place is new, it returns the number that storePlace will
// assign, and false.
func findPlace(r kv.Reader, s *bill.Series) (uint32, bool) {
	places, hasAll := Places(r, s.Resource)
	i := slices.Index(places, Place{s.Instance, s.Space})
	switch {
	case i >= 0:
		return uint32(i), true
	case hasAll:
		return uint32(len(places)), false
	}
	return maxPlaces, true
}

func storePlace(tx *command.Tx, s *bill.Series) uint32 {
	number, isStored := findPlace(tx, s)
	if !isStored {
		places, _ := Places(tx, s.Resource)
		placeLists.Put(tx.Tx, placeList{s.Resource, append(slices.Clip(places), Place{s.Instance, s.Space})})
	}
	return number
}
