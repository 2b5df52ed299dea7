package acl

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/internal/permission"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// grantedSearch adds the paths that grants open to those that the clauses allow. It looks only below the
// subject's own grants, so it does not depend on how many others have.
type grantedSearch struct {
	*question
	operation command.Operation
	page      *pathPage
	// found are the first allowed paths so far, in order: at most one more than fit on the page.
	found []path.Path
}

func (g *grantedSearch) run() {
	r, under := g.about.r, g.page.under
	if g.about.grantedOn(under)&(setOf(command.View)|setOf(g.operation)) != 0 {
		g.walk(under)
		return
	}
	start, end := permission.RangeBelow(under)
	start = max(start, g.page.after)
	for _, to := range g.about.grantSubjects() {
		// What is below a path can sort after the cursor although the path does not. It is then a prefix of the cursor.
		for length := len(under) + 1; length < len(g.page.after); length++ {
			top := g.page.after[:length]
			if under.Covers(top) && permission.Grants.MarkAt(r, top) != nil && g.opens(permission.Grants.Find(r, top, to)) {
				g.walk(top)
			}
		}
		for grant := range permission.Grants.NamingFrom(r, to.Born, permission.Key(start)) {
			if grant.At.Path >= end || g.isPastPage(grant.At.Path) {
				break
			}
			if g.opens(&grant) {
				g.walk(grant.At.Path)
			}
		}
	}
}

func (g *grantedSearch) opens(grant *permission.Rule) bool {
	return grant.Has(g.about.now, command.View, g.operation)
}

func (g *grantedSearch) isPastPage(p path.Path) bool {
	return len(g.found) > g.page.limit && p > g.found[len(g.found)-1]
}

// walk adds the allowed paths at and below a path.
func (g *grantedSearch) walk(top path.Path) {
	n := tree.Find(g.about.r, top)
	if top > g.page.after {
		g.consider(n)
	}
	if n.Kind == tree.Leaf {
		return
	}
	for n := range tree.DescendantsBut(g.about.r, top, g.page.after, func(p path.Path) bool { return g.barren(g.operation, p) }) {
		if g.isPastPage(n.Path) {
			return
		}
		g.consider(n)
	}
}

func (g *grantedSearch) consider(n *tree.Node) {
	at, known := slices.BinarySearch(g.found, n.Path)
	if known || g.asker != nil && !g.asker.mayView(n.Path) {
		return
	}
	if allowed, _ := g.about.checkNode(g.operation, n); allowed {
		g.found = slices.Insert(g.found, at, n.Path)
		g.found = g.found[:min(len(g.found), g.page.limit+1)]
	}
}
