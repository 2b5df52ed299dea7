package drive

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// ObjectsToDestroy returns the objects that hold the data that Destroy would delete, so that a node can ask their
// stores beforehand. isComplete is false if there are too many to list. It requires what Destroy does.
func (a *Access) ObjectsToDestroy(req *pb.DestroyFileRequest) (found []Object, isComplete bool, err error) {
	p, err := a.locateToDestroy(req.Path)
	if err != nil {
		return nil, false, err
	}
	c := objectCollector{r: a.r}
	switch {
	case req.Version != "":
		v, _, err := p.findVersionBelow(a.r, req.Version)
		if err != nil {
			return nil, false, err
		}
		c.addVersion(&v)
		c.addLeftovers(v.file, v.id)
	case req.Id != "":
		chain, err := p.findInTrash(a.r, req.Id)
		if err != nil {
			return nil, false, err
		}
		c.addItem(chain.last())
	case len(p.names) == 0:
		return nil, false, errWholeDrive(&p)
	default:
		s := p.scope(a.r)
		if s.top != nil {
			c.addItem(s.top)
		}
		inTrash, err := a.trashedFrom(&p, &s)
		if err != nil {
			return nil, false, err
		}
		for _, trashed := range inTrash {
			c.addItem(&trashed.item)
		}
	}
	return c.found, !c.isFull(), nil
}

// objectCollector gathers the objects of files. It stops once it has more than maxScanned.
type objectCollector struct {
	r     kv.Reader
	found []Object
}

func (c *objectCollector) isFull() bool { return len(c.found) > maxScanned }

func (c *objectCollector) addItem(it *item) {
	if c.isFull() {
		return
	}
	if it.folder {
		for child := range children(c.r, it.id, "") {
			if c.isFull() {
				return
			}
			c.addItem(&child)
		}
		return
	}
	c.addVersion(&it.current)
	for older := range olderVersionsOf(c.r, it.id, none) {
		v := mustVersion(c.r, older.version)
		c.addVersion(&v)
	}
	c.addLeftovers(it.id, none)
}

func (c *objectCollector) addVersion(v *version) {
	c.found = append(c.found, Object{Number: v.object, Tier: v.tier})
}

// addLeftovers adds the stale objects and lost versions of a file. Unless only is none, it adds those of that version.
func (c *objectCollector) addLeftovers(file, only command.ID) {
	for stale := range staleObjectsOf(c.r, file) {
		if o, ok := FindObject(c.r, stale.object); ok && (only == none || stale.version == only) {
			c.found = append(c.found, o)
		}
	}
	for lost := range lostByFile.Scan(c.r, file, nil, false) {
		if only == none || lost.id == only {
			c.addVersion(&lost.version)
		}
	}
}
