package connector

import (
	"maps"
	"slices"
)

// A gate is an association whose billing limit the connector sets. Slurm applies a limit to everything
// below it, so a payer's gates are the highest associations below which nobody else pays. Usually that
// is its account. If a subproject has funds of its own, they are the users and the other subaccounts.

// closed is a placeholder payer for orphans, the managed accounts that have lost their project. Its limit is 0.
var closed = &project{}

// placeGates returns the payer of each gate.
func (l *layout) placeGates() map[associationKey]*project {
	if l.membersOnly {
		return nil
	}
	g := &gatePlacer{layout: l, children: l.accounts.children(), subtrees: make(map[string]subtree), gates: make(map[associationKey]*project)}
	g.survey("root", nil)
	g.place("root")
	return g.gates
}

type gatePlacer struct {
	*layout
	children map[string][]string
	subtrees map[string]subtree
	gates    map[associationKey]*project
}

// subtree says who pays for an account (own), and for the account together with its descendants (all). If mixed is set,
// the descendants have different payers, and all does not apply. A nil payer means that jobs are not limited.
type subtree struct {
	own, all *project
	mixed    bool
}

// survey records the subtree of an account and of each descendant. inherited is the payer of the parent account.
func (g *gatePlacer) survey(name string, inherited *project) subtree {
	s := subtree{own: inherited}
	switch p := g.owners[name]; {
	case p != nil && p.limited:
		s.own = p.root
	case p != nil:
		s.own = nil
	case g.isOrphan(name):
		s.own = closed
	}
	s.all = s.own
	for _, child := range g.children[name] {
		below := g.survey(child, s.own)
		s.mixed = s.mixed || below.mixed
		switch {
		case below.all == closed && s.all != nil: // its users are blocked, so any limit will do
		case s.all == closed && below.all != nil:
			s.all = below.all
		case below.all != s.all:
			s.mixed = true
		}
	}
	g.subtrees[name] = s
	return s
}

// place makes an account a gate if one payer pays for its whole subtree. If the payers differ, it makes gates of the
// account's users instead, and continues with the subaccounts.
func (g *gatePlacer) place(name string) {
	s, a := g.subtrees[name], g.accounts[name]
	if !s.mixed {
		if s.all != nil {
			g.gates[a.key] = s.all
		}
		return
	}
	for _, user := range a.userAssociations() {
		if s.own != nil && !g.staysBlocked(user) {
			g.gates[user.key] = s.own
		}
	}
	for _, child := range g.children[name] {
		g.place(child)
	}
}

// staysBlocked reports whether a user is blocked, and is not about to return.
func (l *layout) staysBlocked(user *association) bool {
	return user.isBlocked() && l.saved.originals[user.key].hasBlock() && l.wishFor(user) == wantBlocked
}

// capGates returns the associations of each member who has a cap, in all accounts that the project pays for.
func (l *layout) capGates(p *project) map[member][]*association {
	if !p.limited {
		return nil
	}
	gates := make(map[member][]*association)
	for key, m := range p.members {
		if m.CapLeft == nil {
			continue
		}
		for _, name := range l.accountsOf(p) {
			gates[m] = append(gates[m], l.accounts[name].users[key]...)
		}
	}
	return gates
}

// accountsOf returns the accounts whose jobs are charged to a project, in order.
func (l *layout) accountsOf(p *project) []string {
	if l.charged == nil {
		l.charged = make(map[*project][]string)
		for _, name := range slices.Sorted(maps.Keys(l.accounts)) {
			owner := l.chargedFor(name)
			l.charged[owner] = append(l.charged[owner], name)
		}
	}
	return l.charged[p]
}

// accountsWithUserLimits returns the accounts in which a user has a billing limit, or is about to get one.
func (l *layout) accountsWithUserLimits(gates map[associationKey]*project) []string {
	names := make(map[string]bool)
	for key := range gates {
		if key.user != "" {
			names[key.account] = true
		}
	}
	for _, p := range l.projects {
		if !p.limited {
			continue
		}
		hasCaps := len(l.capGates(p)) > 0
		for _, name := range l.accountsOf(p) {
			if hasCaps || slices.ContainsFunc(l.accounts[name].userAssociations(), func(a *association) bool { return a.billing != unset }) {
				names[name] = true
			}
		}
	}
	maps.DeleteFunc(names, func(name string, _ bool) bool { return l.accounts[name].planned })
	return slices.Sorted(maps.Keys(names))
}

// A wish is what the connector wants for the association of a user.
type wish int

const (
	wantAsFound wish = iota
	wantBlocked
	// wantUnchanged means that the connector cannot tell whether the user is a member.
	wantUnchanged
)

// wishFor decides whether a user should be blocked. A user who is not a known member is left unchanged if the project
// has members that the connector cannot see, or if the Unix name is ambiguous.
func (l *layout) wishFor(user *association) wish {
	p, name := l.owners[user.key.account], user.key.user
	switch {
	case l.isOrphan(user.key.account):
		return wantBlocked
	case p == nil || !p.enforced || p.members[name].name != "":
		return wantAsFound
	case p.Barred == "" && (p.HiddenMembers > 0 || p.undecided[name]):
		return wantUnchanged
	}
	return wantBlocked
}
