package source

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// This file synchronizes grants, which are roles and project memberships. A source asserts a grant if its group
// mappings give it to the user. The source's link (its record for the principal) lists the asserted grants, except
// those that an admin gave by hand. A grant lasts while any source asserts it, but the principal's directory (LDAP
// source) can withdraw it. The directory overrules providers (OpenID and SAML sources), because a provider reports
// groups only at login, so its information may be out of date.

// withdrawals are the grants that a principal's directory has withdrawn, oldest first. A login through a provider
// does not restore them.
type withdrawals struct {
	principal uint64
	grants    []tree.Ref
}

func (w *withdrawals) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&w.principal), &w.grants, tree.MaxAnnotations, (*tree.Ref).Fields)
}

var withdrawn = kv.NewTable(&Schema, "source/withdrawn", (*withdrawals).fields,
	func(w withdrawals) kv.Uint64Key { return kv.Uint64Key(w.principal) }, 0)

// lists reports whether grants contains the target. It compares node ids (NodeID), which survive a rename.
func lists(grants []tree.Ref, target tree.Ref) bool {
	return slices.ContainsFunc(grants, func(g tree.Ref) bool { return g.NodeID == target.NodeID })
}

func without(grants []tree.Ref, target tree.Ref) []tree.Ref {
	return slices.DeleteFunc(slices.Clone(grants), func(g tree.Ref) bool { return g.NodeID == target.NodeID })
}

// speaksFor returns the source that keeps a link up to date, or nil if it was removed or unlinked.
func speaksFor(r kv.Reader, l link) *Source {
	s, err := Find(r, l.source)
	if err != nil || !s.owns(l) || l.released() {
		return nil
	}
	return s
}

// directoryOf returns the LDAP source of a principal, or nil.
func directoryOf(r kv.Reader, p path.Path) *Source {
	for _, l := range linksOf(r, tree.Find(r, p)) {
		if s := speaksFor(r, l); s != nil && s.Kind == LDAP {
			return s
		}
	}
	return nil
}

// Grants returns the projects and roles that a principal has from the source, and those that it has from
// other sources.
func (s *Source) Grants(tx *command.Tx, p path.Path) (own, others []string) {
	if p == "" {
		return nil, nil
	}
	r := &reconciler{tx: tx, Outcome: Outcome{Principal: p}}
	for _, l := range linksOf(tx, tree.Find(tx, p)) {
		for _, grant := range l.grants {
			switch n := grant.Find(tx); {
			case n == nil || r.applied(n.Path) == nil:
			case s.owns(l):
				own = append(own, string(n.Path))
			default:
				others = append(others, string(n.Path))
			}
		}
	}
	return own, others
}

// setGrants gives the principal the memberships and roles that the source reports, and retracts those that the
// source has stopped reporting.
func (r *reconciler) setGrants() {
	if r.source.by.Path == "" && len(r.user.Grants) > 0 {
		r.did("grant anything", fault.Denied.New("the identity source has no workload whose permissions it could use"))
		return
	}
	if r.tx.Format < 4 {
		r.setGrantsFormat3()
		return
	}
	r.adoptHandedOver()
	var kept []tree.Ref
	// Go through the grants that the link lists. A grant stays listed if retracting it fails, or if the source
	// still reports it and the principal still has it.
	for _, given := range r.link.grants {
		switch n := given.Find(r.tx); {
		case n == nil:
		case !slices.Contains(r.user.Grants, string(n.Path)):
			if !r.retract(tree.RefTo(r.tx, n.Path)) {
				kept = append(kept, given)
			}
		case r.applied(n.Path) != nil:
			kept = append(kept, given)
		}
	}
	// Retract the withdrawn grants that the links of other sources still list.
	for _, name := range r.user.Withdrawn {
		if target := tree.RefTo(r.tx, path.Path(name)); len(r.othersListing(target)) > 0 {
			r.retract(target)
		}
	}
	for _, name := range r.user.Grants {
		if target := tree.RefTo(r.tx, path.Path(name)); !lists(kept, target) && r.assert(target) {
			kept = append(kept, target)
		}
	}
	r.link.grants = kept
}

// othersListing returns the principal's links to other sources that list a grant.
func (r *reconciler) othersListing(target tree.Ref) []link {
	return slices.DeleteFunc(linksOf(r.tx, tree.Find(r.tx, r.Principal)), func(l link) bool {
		return r.source.owns(l) || !lists(l.grants, target)
	})
}

// assert gives a grant unless the principal has it, and reports whether the link should list it.
func (r *reconciler) assert(target tree.Ref) bool {
	w := r.withdrawals()
	// Only the directory can undo its withdrawal. A provider is refused as long as the directory maps a group to
	// the target.
	if lists(w.grants, target) {
		if r.source.Kind == LDAP {
			w.grants = without(w.grants, target)
			r.storeWithdrawals(w)
		} else if directory := directoryOf(r.tx, r.Principal); directory != nil && directory.mapsTo(target.Path) {
			if r.applied(target.Path) == nil {
				r.did("grant "+string(target.Path), fault.Denied.New("the directory %s has withdrawn it", directory.Name))
			}
			return false
		}
	}
	if r.applied(target.Path) != nil {
		// The principal already has the grant. The link lists it if it came from another source or an import, but
		// not if an admin gave it by hand.
		return len(r.othersListing(target)) > 0 || r.adoptImported(target.Path)
	}
	if !r.grant(target.Path) {
		return false
	}
	r.Granted = append(r.Granted, target.Path)
	return true
}

// retract ends the source's assertion of a grant, and revokes the grant unless another source keeps it alive. It
// returns false if the revocation was refused.
func (r *reconciler) retract(target tree.Ref) bool {
	others := r.othersListing(target)
	// A directory overrules other sources only while it still maps a group to the target.
	overrules := r.source.Kind == LDAP && r.source.mapsTo(target.Path)
	stillAsserts := func(l link) bool { return speaksFor(r.tx, l) != nil }
	if !overrules && slices.ContainsFunc(others, stillAsserts) {
		return true
	}
	if r.applied(target.Path) != nil {
		if !r.revoke(target.Path) {
			return false
		}
		r.Revoked = append(r.Revoked, target.Path)
	}
	for _, l := range others {
		l.grants = without(l.grants, target)
		links.Put(r.tx.Tx, l)
	}
	if overrules {
		w := r.withdrawals()
		w.grants = append(without(w.grants, target), target)
		// If the list is full, forget the oldest withdrawal.
		w.grants = w.grants[max(0, len(w.grants)-tree.MaxAnnotations):]
		r.storeWithdrawals(w)
	}
	return true
}

// listWithdrawn returns the grants that a directory has withdrawn from a link's principal and still maps,
// as far as the caller may view them.
func (s *Source) listWithdrawn(v *command.ReadView, l link) (targets []string) {
	if s.Kind != LDAP {
		return nil
	}
	w, _ := withdrawn.Get(v, kv.Uint64Key(l.principal.NodeID))
	for _, grant := range w.grants {
		n := grant.Find(v)
		if n == nil || !s.mapsTo(n.Path) {
			continue
		}
		if acl.Allow(v, &v.Caller, v.Time, []command.Need{{Operation: command.View, Path: n.Path}}) == nil {
			targets = append(targets, string(n.Path))
		}
	}
	return targets
}

func (r *reconciler) withdrawals() withdrawals {
	w, _ := withdrawn.Get(r.tx, kv.Uint64Key(r.link.principal.NodeID))
	w.principal = r.link.principal.NodeID
	return w
}

func (r *reconciler) storeWithdrawals(w withdrawals) {
	if len(w.grants) == 0 {
		withdrawn.Delete(r.tx.Tx, kv.Uint64Key(w.principal))
		return
	}
	withdrawn.Put(r.tx.Tx, w)
}
