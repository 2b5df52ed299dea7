package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
)

// grantedSearch is the second step of WhatCan. It merges the paths that are allowed through grants into the
// paths that searchClauses found. It only scans the subtrees of grants that apply to the subject, so grants
// to other principals do not slow it down.
type grantedSearch struct {
	*question
	operation command.Operation
	page      *pathPage
	// found holds the first allowed paths so far, in order. It has at most page.limit+1 entries.
	found []path.Path
}

// run scans the subtree of each relevant grant, or the whole requested subtree if a grant covers it.
func (g *grantedSearch) run() {
	r, under := g.about.r, g.page.under
	if g.about.grantedOn(under)&(setOf(command.View)|setOf(g.operation)) != 0 {
		g.walk(under)
		return
	}
	start, end := grants.RangeBelow(under)
	start = max(start, g.page.after)
	for _, to := range g.about.grantSubjects() {
		// A granted path can sort before the cursor while some of its descendants sort after it. Such a path
		// is a string prefix of the cursor, so try every prefix.
		for length := len(under) + 1; length < len(g.page.after); length++ {
			top := g.page.after[:length]
			if under.Covers(top) && grants.Grants.MarkAt(r, top) != nil && g.isRelevant(grants.Grants.Find(r, top, to)) {
				g.walk(top)
			}
		}
		for grant := range grants.Grants.NamingFrom(r, to.NodeID, grants.Key(start)) {
			if grant.At.Path >= end || g.isPastPage(grant.At.Path) {
				break
			}
			if g.isRelevant(&grant) {
				g.walk(grant.At.Path)
			}
		}
	}
}

// isRelevant reports whether a grant gives View or the requested operation. Either could be the only
// permission that the subject otherwise lacks.
func (g *grantedSearch) isRelevant(grant *grants.Rule) bool {
	return grant.Has(g.about.now, command.View, g.operation)
}

// isPastPage reports whether the results are full and p sorts after all of them.
func (g *grantedSearch) isPastPage(p path.Path) bool {
	return len(g.found) > g.page.limit && p > g.found[len(g.found)-1]
}

// walk adds the allowed paths at and below a path.
func (g *grantedSearch) walk(top path.Path) {
	n := tree.Find(g.about.r, top)
	if top > g.page.after {
		g.addIfAllowed(n)
	}
	if n.Kind == tree.Leaf {
		return
	}
	for n := range tree.DescendantsBut(g.about.r, top, g.page.after, func(p path.Path) bool { return g.refusedBelow(g.operation, p) }) {
		if g.isPastPage(n.Path) {
			return
		}
		g.addIfAllowed(n)
	}
}

// addIfAllowed adds a node to the results if the subject may perform the operation and the asker may View it.
func (g *grantedSearch) addIfAllowed(n *tree.Node) {
	index, isListed := slices.BinarySearch(g.found, n.Path)
	if isListed || g.asker != nil && !g.asker.mayView(n.Path) {
		return
	}
	if allowed, _ := g.about.checkNode(g.operation, n); allowed {
		g.found = slices.Insert(g.found, index, n.Path)
		g.found = g.found[:min(len(g.found), g.page.limit+1)]
	}
}
