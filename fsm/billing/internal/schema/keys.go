package schema

import (
	"math/big"

	"acquired/fsm/acl"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// This file defines the keys that billing's tables share. They identify a project or a resource by its NodeID. A NodeID is
// the unique id of a node of the tree, which a later node with the same path does not share.

// NodeID is the unique id of a node of the tree, as a key.
type NodeID uint64

// AppendKey implements kv.Key.
func (n NodeID) AppendKey(b []byte) []byte { return kv.AppendUint64Key(b, uint64(n)) }

// Paths has the paths of a project and a resource.
type Paths struct{ ProjectPath, ResourcePath path.Path }

// IsReadable reports whether the caller may Read the project or the resource that usage belongs to.
func (p Paths) IsReadable(history *acl.History, key ProjectPlanKey) bool {
	return history.Reads(tree.Ref{Path: p.ProjectPath, NodeID: key.Project}) || history.Reads(tree.Ref{Path: p.ResourcePath, NodeID: key.Resource})
}

// ProjectPlanKey names a plan as one project uses it. Project and Resource are the NodeID of their nodes.
type ProjectPlanKey struct {
	Project, Resource uint64
	Plan              string
}

// Fields implements [kv.Layout].
func (k *ProjectPlanKey) Fields(f kv.Fields) kv.Fields {
	return f.Uint(&k.Project, &k.Resource).Text(&k.Plan)
}

// AppendKey implements kv.Key.
func (k ProjectPlanKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.Plan).AppendKey(kv.AppendUint64Key(kv.AppendUint64Key(b, k.Project), k.Resource))
}

// BillKey names the bill of a project for a plan and a month.
type BillKey struct {
	Month int64
	ProjectPlanKey
}

// Fields implements [kv.Layout].
func (k *BillKey) Fields(f kv.Fields) kv.Fields { return f.Int(&k.Month).With(k.ProjectPlanKey.Fields) }

// AppendKey implements kv.Key.
func (k BillKey) AppendKey(b []byte) []byte {
	b = kv.AppendUint64Key(kv.AppendUint64Key(b, k.Project), uint64(k.Month))
	return kv.StringKey(k.Plan).AppendKey(kv.AppendUint64Key(b, k.Resource))
}

// FirstBillKey returns the key at which a project's bills of a month begin, as a bound for scans.
func FirstBillKey(project uint64, month int64) BillKey {
	return BillKey{Month: month, ProjectPlanKey: ProjectPlanKey{Project: project}}
}

// BigField encodes or decodes a big integer as a sign byte (0 for positive, 1 for negative) followed by the bytes of
// its absolute value. Zero is encoded as no bytes at all.
func BigField(n **big.Int, f kv.Fields) kv.Fields {
	var b []byte
	if !f.Reading() {
		switch OrZero(*n).Sign() {
		case 1:
			b = append([]byte{0}, (*n).Bytes()...)
		case -1:
			b = append([]byte{1}, (*n).Bytes()...)
		}
		return f.Bytes(&b)
	}
	*n = new(big.Int)
	f = f.Bytes(&b)
	if len(b) > 0 {
		(*n).SetBytes(b[1:])
		if b[0] == 1 {
			(*n).Neg(*n)
		}
	}
	return f
}

// CompareBool orders false before true.
func CompareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
