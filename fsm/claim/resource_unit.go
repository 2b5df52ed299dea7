package claim

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	units "acquired/fsm/core/unit"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// storageResource is the resource under which drives and buckets count their bytes.
const storageResource = tree.Resources + "/storage"

// UnitOf returns the unit of measure of a resource, or else that of its nearest ancestor that has one.
func UnitOf(r kv.Reader, p path.Path) units.Unit {
	if storageResource.Covers(p) {
		return units.Bytes
	}
	for ; p.Under(tree.Resources) && p != tree.Resources; p = p.Parent() {
		if rsrc, ok := resourcesByPath.Find(r, p); ok && rsrc.unit != "" {
			return units.Unit(rsrc.unit)
		}
	}
	return ""
}

func checkUnit(p path.Path, name string) error {
	u := units.Unit(name)
	if storageResource.Covers(p) && u != "" && u != units.Bytes {
		return fault.Invalid.New("%s counts bytes, and cannot have the unit %s", p, fault.Quote(name))
	}
	return u.Check()
}
