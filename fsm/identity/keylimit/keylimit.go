// Package keylimit describes what a limited access key may do. The key gets what both its limits and its
// owner's permissions allow. See docs/adr/0058-limited-keys.md.
package keylimit

import (
	"errors"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// MaxPaths is the number of paths to which a key can be limited.
const MaxPaths = 64

// Reason marks a refusal, or the answer to a check, that is due to the limits of a key.
const Reason = "key_limit"

// Limits are those of one key. All methods accept nil, which limits nothing.
type Limits struct {
	ReadOnly bool
	// Under are the tops of the subtrees that the key reaches. If it is empty, the key reaches all paths.
	Under []tree.Ref
}

// Fields is its [kv.Layout].
func (l *Limits) Fields(f kv.Fields) kv.Fields {
	return kv.List(f.Bool(&l.ReadOnly), &l.Under, MaxPaths, (*tree.Ref).Fields)
}

// IsReadOnly reports whether the key may only read.
func (l *Limits) IsReadOnly() bool { return l != nil && l.ReadOnly }

// HasPaths reports whether the key is limited to some paths.
func (l *Limits) HasPaths() bool { return l != nil && len(l.Under) > 0 }

// Covers reports whether a path is within the limits. A key that is limited to a project also covers the project's
// drives. The path need not exist.
func (l *Limits) Covers(r kv.Reader, p path.Path) bool {
	if !l.HasPaths() {
		return true
	}
	return slices.ContainsFunc(l.Under, func(ref tree.Ref) bool {
		top := ref.Find(r)
		if top == nil {
			return false
		}
		drives, isProject := drivesOf(top.Path)
		return top.Path.Covers(p) || isProject && p != drives && drives.Covers(p)
	})
}

// Tops returns the roots of the subtrees that contain every path that the limits cover.
func (l *Limits) Tops(r kv.Reader) (tops []path.Path) {
	for _, ref := range l.Under {
		top := ref.Find(r)
		if top == nil {
			continue
		}
		tops = append(tops, top.Path)
		if drives, isProject := drivesOf(top.Path); isProject {
			tops = append(tops, drives)
		}
	}
	return tops
}

// drivesOf returns the directory with the drives of a project and its subprojects.
func drivesOf(project path.Path) (drives path.Path, isProject bool) {
	if !tree.Projects.Covers(project) {
		return "", false
	}
	return tree.Drives + project[len(tree.Projects):], true
}

// Allows reports whether the limits permit an operation on a path. For a read-only key, it refuses only Write,
// because many reads require Admin or Meter. CheckCall refuses the key's other changes.
func (l *Limits) Allows(r kv.Reader, o command.Operation, p path.Path) bool {
	if l == nil {
		return true
	}
	if l.ReadOnly && o == command.Write {
		return false
	}
	return isNeededOutside(o, p) || l.Covers(r, p)
}

// isNeededOutside reports whether an operation is allowed even outside the key's paths, because work inside them
// depends on it: a job names its queue, a usage record names its resource, and a transfer names its payee. Package
// job checks that a job's project is within the limits.
func isNeededOutside(o command.Operation, p path.Path) bool {
	if tree.Queues.Covers(p) {
		return o == command.View || o == command.Submit
	}
	return o == command.View && (tree.Resources.Covers(p) || tree.Accounts.Covers(p))
}

// Refusal returns the fault for an operation that Allows has refused. It does not depend on whether the
// path exists.
func (l *Limits) Refusal(r kv.Reader, p path.Path) error {
	if l.Covers(r, p) {
		return errReadOnly()
	}
	return refusal("%s is outside the limits of the access key, which works only under %s", p, strings.Join(l.Paths(r), ", "))
}

// HideAbsence keeps a key from learning which projects and accounts exist outside its limits. It replaces a
// NotFound error for such a path with the Refusal that an existing path gets, and returns other errors unchanged.
func (l *Limits) HideAbsence(r kv.Reader, err error) error {
	if !l.HasPaths() {
		return err
	}
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok || f.Kind != fault.NotFound {
		return err
	}
	p := path.Path(f.Details["path"])
	if (p.Under(tree.Projects) || p.Under(tree.Accounts)) && !l.Covers(r, p) {
		return l.Refusal(r, p)
	}
	return err
}

// Paths returns the limits for display. A node that has moved keeps its first path there, because the
// reader may be unable to View the new one.
func (l *Limits) Paths(r kv.Reader) (paths []string) {
	if l == nil {
		return nil
	}
	for _, ref := range l.Under {
		text := string(ref.Path)
		if top := ref.Find(r); top == nil {
			text += " (removed)"
		} else if top.Path != ref.Path {
			text += " (moved)"
		}
		paths = append(paths, text)
	}
	return paths
}

func errReadOnly() error { return refusal("the access key is read-only") }

func refusal(format string, args ...any) error {
	return fault.Denied.New(format, args...).With("reason", Reason)
}
