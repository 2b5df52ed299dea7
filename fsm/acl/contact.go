package acl

import (
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// oneContactFormat is the first format that refuses a second address or display name.
	oneContactFormat = 7
	tagDisplayName   = "display-name"
)

// checkContactInUse refuses an address or display name that was just written, if it would be ignored because
// the principal has another with a lower number. One that came with its own number gets only a warning, so
// that the dump of a principal with two still loads.
func (c *changer) checkContactInUse(n *tree.Node, a *pb.Annotation, written tree.Header) error {
	isContact := a.Tag == tagEmail || a.Tag == tagDisplayName
	if c.tx.Format < oneContactFormat || !isContact || written.Unique == 1 || !identity.IsPrincipal(n) {
		return nil
	}
	for _, first := range tree.Texts(c.tx, n.Path) {
		differs := first.Tag == a.Tag && first.Text != "" && first.Text != a.GetText()
		if !differs || first.Unique >= written.Unique || !overlap(first.Header, written) {
			continue
		}
		if a.Unique != 0 {
			c.warn("this " + a.Tag + " annotation is not used, because " + string(n.Path) + " has one with a lower number")
			return nil
		}
		return fault.Conflict.New("%s already has the annotation %s (unique %d), and a second one would not be used: "+
			"replace it with `acquired identity set-contact`, or give its unique and version", n.Path, a.Tag, first.Unique).
			With("path", string(n.Path)).With("annotation", a.Tag)
	}
	return nil
}

// overlap reports whether two annotations are ever in force together.
func overlap(a, b tree.Header) bool { return !a.Ended(b.Start) && !b.Ended(a.Start) }
