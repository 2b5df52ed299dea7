package priceplan

import "acquired/fsm/core/kv"

// ID names a version of a plan.
type ID struct {
	// Resource is the unique id (NodeID) of the resource's node in the tree.
	Resource uint64
	Name     string
	Version  uint32
}

// Fields implements [kv.Layout].
func (id *ID) Fields(f kv.Fields) kv.Fields {
	return f.Uint(&id.Resource).Text(&id.Name).Uint32(&id.Version)
}

// AppendKey implements kv.Key.
func (id ID) AppendKey(b []byte) []byte {
	return kv.AppendUint32Key(kv.StringKey(id.Name).AppendKey(kv.AppendUint64Key(b, id.Resource)), id.Version)
}
