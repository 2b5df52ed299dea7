package tree

import (
	"iter"
	"strings"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// This file lists nodes. They are stored in the byte order of their paths, so the descendants of "/a" are one
// range of keys, with the prefix "/a/". A scan skips a subtree by restarting at the end of its range.
//
// The "after" parameters are pagination cursors: pass the last path of the previous page, or "" to start at
// the beginning.

// Children yields a directory's children in path order, starting after the given path, or with the first
// child if after is "". It seeks past deeper descendants instead of scanning them.
func Children(r kv.Reader, dir, after path.Path) iter.Seq[*Node] {
	prefix := descendantsStart(dir)
	return func(yield func(*Node) bool) {
		from := max(prefix, string(after))
		for {
			resumeAt := ""
			for n := range nodes.From(r, path.Path(from)) {
				if n.Path == path.Root || n.Path == after {
					continue
				}
				if !strings.HasPrefix(string(n.Path), prefix) {
					return
				}
				if i := strings.IndexByte(string(n.Path[len(prefix):]), '/'); i >= 0 {
					// This node is below a child, so skip the rest of that child's descendants.
					resumeAt = descendantsEnd(n.Path[:len(prefix)+i])
					break
				}
				if !yield(&n) {
					return
				}
			}
			if resumeAt == "" {
				return
			}
			from = resumeAt
		}
	}
}

// Descendants yields all nodes below a directory in path order, starting after the given path, or with the
// first node if after is "". The order is not depth-first: "/a-b" comes between "/a" and "/a/b".
func Descendants(r kv.Reader, dir, after path.Path) iter.Seq[*Node] {
	return DescendantsBut(r, dir, after, skipNothing)
}

// DescendantsBut is like Descendants, but seeks past the nodes below any path for which skipBelow returns
// true. skipBelow is called with the parents of the scanned nodes, including dir. If it is true for a path,
// it must be true for that path's descendants too, because a scan can start in the middle of a subtree.
func DescendantsBut(r kv.Reader, dir, after path.Path, skipBelow func(path.Path) bool) iter.Seq[*Node] {
	prefix := descendantsStart(dir)
	return func(yield func(*Node) bool) {
		from := prefix
		if string(after) > from {
			from = string(after)
		}
		// Consecutive nodes usually have the same parent, so remember the last result of skipBelow.
		lastParent, skip := path.Path(""), false
		for from != "" {
			resumeAt := ""
			for n := range nodes.From(r, path.Path(from)) {
				if n.Path == path.Root || n.Path == after {
					continue
				}
				if !strings.HasPrefix(string(n.Path), prefix) {
					return
				}
				if parent := n.Path.Parent(); parent != lastParent {
					lastParent, skip = parent, skipBelow(parent)
				}
				if skip {
					resumeAt = descendantsEnd(lastParent)
					break
				}
				if !yield(&n) {
					return
				}
			}
			from = resumeAt
		}
	}
}

// descendantsEnd returns the exclusive upper bound of the keys below a path. For "/a" it is "/a0", because
// '0' is the byte after '/'.
func descendantsEnd(p path.Path) string {
	prefix := descendantsStart(p)
	return prefix[:len(prefix)-1] + "0"
}

// Subtree is like Descendants, but first yields the node at dir itself, if it exists and after is "".
func Subtree(r kv.Reader, dir, after path.Path) iter.Seq[*Node] {
	return SubtreeBut(r, dir, after, skipNothing)
}

// SubtreeBut is like Subtree, but skips nodes as DescendantsBut does.
func SubtreeBut(r kv.Reader, dir, after path.Path, skipBelow func(path.Path) bool) iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		if n := Find(r, dir); n != nil && after == "" && !yield(n) {
			return
		}
		for n := range DescendantsBut(r, dir, after, skipBelow) {
			if !yield(n) {
				return
			}
		}
	}
}

func skipNothing(path.Path) bool { return false }

// HasChildren reports whether any node is below the path.
func HasChildren(r kv.Reader, dir path.Path) bool {
	for range Descendants(r, dir, "") {
		return true
	}
	return false
}

// descendantsStart returns the prefix of the keys below a path, which is also their lower bound.
func descendantsStart(p path.Path) string {
	if p == path.Root {
		return "/"
	}
	return string(p) + "/"
}
