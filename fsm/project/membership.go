package project

import (
	"math"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/notify"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// membership holds the facts about a member that roles cannot express. It is stored only if there are any.
type membership struct {
	project path.Path
	member  tree.Ref
	// end is the log time at which the member is removed, or 0.
	end int64
	// deputy distinguishes a deputy from the manager. Both hold the manager's role, so that every clause
	// that names the role, however old, applies to both.
	deputy bool
	// inviter sent the invitation that the member accepted, if any.
	inviter tree.Ref
	// through is set if the membership is self-granted: the member granted it to themselves as the manager or a deputy
	// of an ancestor project. It is the path of that ancestor.
	through path.Path
	// imported is set if the membership was copied from another system.
	imported bool
	// given is the membership to return to when a self-granted one ends. It is stored only if through is set.
	given givenMembership
}

// fields encodes the record. Each call of End omits the remaining fields if they are all empty.
func (m *membership) fields(f kv.Fields) kv.Fields {
	f = f.Path(&m.project).With(m.member.Fields).Int(&m.end).Bool(&m.deputy)
	if f.End(!m.hasOrigin()) {
		return f
	}
	f = f.With(m.inviter.Fields).Path(&m.through)
	if f.End(!m.imported && !m.given.exists) {
		return f
	}
	f = f.Bool(&m.imported)
	if f.End(!m.given.exists) {
		return f
	}
	return f.Bool(&m.given.exists).Int(&m.given.end)
}

func (m *membership) hasOrigin() bool { return m.inviter.Path != "" || m.through != "" || m.imported }

// membershipKey identifies a membership by the member's id, so it survives a rename.
type membershipKey struct {
	nodeID  uint64
	project path.Path
}

// AppendKey implements kv.Key.
func (k membershipKey) AppendKey(b []byte) []byte {
	return k.project.AppendKey(kv.AppendUint64Key(b, k.nodeID))
}

func (m membership) key() membershipKey { return membershipKey{m.member.NodeID, m.project} }

var (
	memberships   = kv.NewTable(&Schema, "project/membership", (*membership).fields, membership.key, 0)
	membershipsIn = kv.NewIndex(&Schema, memberships, "project/membership_by_project", func(m membership, add func(path.Path)) { add(m.project) })
)

// membershipOf returns the record of a principal in a project, or an empty one.
func membershipOf(r kv.Reader, principal, p path.Path) membership {
	ref := tree.RefTo(r, principal)
	m, _ := memberships.Get(r, membershipKey{ref.NodeID, p})
	m.project, m.member = p, ref
	return m
}

// store replaces the record, and schedules its end.
func (m membership) store(tx *command.Tx) {
	if old, ok := memberships.Get(tx, m.key()); ok {
		old.forget(tx)
	}
	if m.through == "" {
		m.given = givenMembership{}
	}
	if m.end != 0 || m.deputy || m.hasOrigin() {
		memberships.Put(tx.Tx, m)
	}
	if m.end != 0 {
		expiries.Put(tx.Tx, m.expiry())
	}
}

// forget deletes the record and its scheduled expiry. It does not change any roles.
func (m membership) forget(tx *command.Tx) {
	memberships.Delete(tx.Tx, m.key())
	if m.end != 0 {
		expiries.Delete(tx.Tx, m.expiry())
	}
}

func (m membership) expiry() expiry {
	return expiry{at: m.end, project: m.project, member: m.member.NodeID}
}

// forgetMembershipsOf deletes the records of a principal or a project that is being removed.
func forgetMembershipsOf(tx *command.Tx, n *tree.Node) {
	all := memberships.Between(tx, membershipKey{nodeID: n.NodeID}, membershipKey{nodeID: n.NodeID + 1})
	if tree.IsProject(n.Path) {
		all = membershipsIn.Scan(tx, n.Path, nil, false)
	}
	for _, m := range slices.Collect(all) {
		m.forget(tx)
	}
}

// isManager reports whether a principal is the manager of a project, and not just a deputy.
func isManager(r kv.Reader, principal, p path.Path) bool {
	return hasRole(r, principal, projectRole(p, managerRole)) && !membershipOf(r, principal, p).deputy
}

// maxEnd is the latest end date, in the year 2262. It leaves a margin against overflow.
const maxEnd = math.MaxInt64 - calendar.Day

// checkEnd checks that a membership's end date is in the future and at most maxEnd. 0 means no end date.
func checkEnd(tx *command.Tx, end int64) error {
	if end != 0 && (end <= tx.Time || end > maxEnd) {
		return fault.Invalid.New("the last day of a membership cannot be in the past, and must be before the year 2262").With("field", "end")
	}
	return nil
}

// join makes a principal a member until end. The caller must store the project.
func (p *project) join(tx *command.Tx, principal path.Path, end int64) error {
	if err := CheckNotArchived(tx, p.path); err != nil {
		return err
	}
	if err := p.countNewMember(tx); err != nil {
		return err
	}
	startMembership(tx, principal, p.path, end)
	return acl.ChangeRoles(tx, acl.RoleChange{Principal: principal, Role: projectRole(p.path, memberRole)})
}

// startMembership stores the record of a new member, if one is needed.
func startMembership(tx *command.Tx, principal, p path.Path, end int64) {
	through := selfGrantedThrough(tx, principal, p)
	if end != 0 || through != "" {
		membership{project: p, member: tree.RefTo(tx, principal), end: end, through: through}.store(tx)
	}
}

// endMembership deletes a member's record and open invitation, revokes their certificates, and stores the project.
// It returns the changes that take away their roles, which the caller must apply.
func (p *project) endMembership(tx *command.Tx, principal path.Path) (taken []acl.RoleChange) {
	for _, role := range rolesIn(tx, principal, p.path) {
		taken = append(taken, acl.RoleChange{Principal: principal, Role: role, Take: true})
	}
	p.members--
	projects.Put(tx.Tx, *p)
	revokeCertificatesOf(tx, p.path, principal)
	if tx.Format < 4 {
		return taken
	}
	membershipOf(tx, principal, p.path).forget(tx)
	// An unused invitation would let the member back in.
	_, address := notify.ContactOf(tx, principal, tx.Time)
	if inv, ok := invitationTo(tx, p.path, address); ok {
		inv.delete(tx)
	}
	return taken
}

// notifyAdded tells new members, other than the caller, that they were added.
func (p *project) notifyAdded(tx *command.Tx, added []path.Path, end int64) {
	if tx.Format < 4 {
		return
	}
	added = slices.DeleteFunc(slices.Clone(added), func(principal path.Path) bool { return principal == tx.Caller.Principal })
	if len(added) == 0 {
		return
	}
	notify.Emit(tx, notify.Event{
		Type: notify.MemberAdded, About: p.path, To: added,
		Subject: "You are now a member of " + string(p.path),
		Details: []notify.Detail{
			{Key: "project", Value: string(p.path)},
			{Key: "title", Value: p.title, Verbatim: true},
			{Key: "added_by", Value: string(tx.Caller.Principal)},
			{Key: "until", Value: formatEnd(end)},
		},
		Hint: "You can leave at any time, on the project's page in the console or with: acquired project leave " + string(p.path),
	})
}

// formatEnd returns "" for a membership without an end.
func formatEnd(end int64) string {
	if end == 0 {
		return ""
	}
	return calendar.Format(end)
}
