package project

import (
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/acl/past"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/notify"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Accepting an invitation requires the code that was mailed to its address. Having that address is not enough,
// because an identity provider may let users claim any address. The server derives the code from the id.

// The commands and queries of invitations.
var (
	RevokeInvitation = command.Since(4, command.Audited(command.Essential(
		command.Define(&Commands, "project.revoke_invitation", mayRevokeInvitation, revokeInvitation)), noteRevokeInvitation))
	// RecordAcceptance and ShowInvitation trust that the server has verified the code. No API call runs
	// them directly.
	RecordAcceptance = command.Since(4, command.Audited(
		command.Define(&Commands, "project.record_acceptance", command.Public, recordAcceptance), noteAcceptance))
	ShowInvitation = command.DefineQuery(&Commands, "project.show_invitation", command.Public, showInvitation)
	// OwnInvitation returns the id of an invitation whose code the caller may see.
	OwnInvitation = command.DefineQuery(&Commands, "project.invitation_link", maySeeLink, ownInvitation)
	Invitations   = command.DefineQuery(&Commands, "project.invitations", mayListInvitations, listInvitations)
)

const (
	// maxInvitations is the maximum number of open invitations in a project.
	maxInvitations     = 2000
	invitationLifetime = 30 * calendar.Day
)

// invitation is an open invitation to join a project, sent to an e-mail address.
type invitation struct {
	id      command.ID
	project path.Path
	address string
	// inviter must still administer the project when the invitation is accepted, unless it was an operator.
	inviter    tree.Ref
	byOperator bool
	// expires is when the code stops working. end is the end date of the resulting membership, or 0.
	expires, end int64
	// createdAccount is set once a guest has used the invitation to create an account. See AdmitGuest.
	createdAccount bool
	// created is a log time, or 0 below identity.StandingFormat.
	created int64
	// undated is set if nobody asked for an end date, so that end is at most the inviter's own. Such an invitation
	// does not move the end of an existing membership.
	undated bool
}

// keepEndFormat is the first format in which an invitation without a date removes no last day.
const keepEndFormat = 11

func (inv *invitation) fields(f kv.Fields) kv.Fields {
	f = f.With(inv.id.Fields).Path(&inv.project).Text(&inv.address).With(inv.inviter.Fields).Bool(&inv.byOperator).Int(&inv.expires, &inv.end)
	if f.End(!inv.createdAccount && inv.created == 0 && !inv.undated) {
		return f
	}
	f = f.Bool(&inv.createdAccount)
	if f.End(inv.created == 0 && !inv.undated) {
		return f
	}
	f = f.Int(&inv.created)
	if f.End(!inv.undated) {
		return f
	}
	return f.Bool(&inv.undated)
}

// addressKey ignores the letter case of the address, as mail systems do.
func addressKey(p path.Path, address string) kv.StringKey {
	return kv.StringKey(string(p) + " " + strings.ToLower(address))
}

var (
	invitations          = kv.NewTable(&Schema, "project/invitation", (*invitation).fields, func(inv invitation) command.ID { return inv.id }, 0)
	invitationsIn        = kv.NewIndex(&Schema, invitations, "project/invitation_by_project", func(inv invitation, add func(path.Path)) { add(inv.project) })
	invitationsByAddress = kv.NewUnique(&Schema, invitations, "project/invitation_by_address", func(inv invitation) kv.StringKey {
		return addressKey(inv.project, inv.address)
	})
)

func invitationTo(r kv.Reader, p path.Path, address string) (invitation, bool) {
	if notify.CheckEmail(address) != nil {
		return invitation{}, false
	}
	return invitationsByAddress.Find(r, addressKey(p, address))
}

func (inv invitation) expiry() expiry {
	return expiry{at: inv.expires, project: inv.project, invitation: inv.id}
}

func (inv invitation) store(tx *command.Tx) {
	invitations.Put(tx.Tx, inv)
	expiries.Put(tx.Tx, inv.expiry())
}

func (inv invitation) delete(tx *command.Tx) {
	invitations.Delete(tx.Tx, inv.id)
	expiries.Delete(tx.Tx, inv.expiry())
}

// isSuspended reports whether the invitation is unusable because its inviter may no longer add members.
func (inv invitation) isSuspended(r kv.Reader, now int64) bool {
	if acl.Barred(r, inv.inviter, inv.created) {
		return true
	}
	if inv.byOperator {
		return false
	}
	n := inv.inviter.Find(r)
	return n == nil || identity.Disabled(r, n.Path) || !acl.Permits(r, now, n.Path, command.Admin, inv.project)
}

// invite creates an invitation and mails it. It replaces any earlier one to the same address. If the caller
// also sent that one, the code stays the same, and is mailed again at most once a day. isDated says whether the
// caller asked for end. If not, the earlier invitation's end stays.
func (p *project) invite(tx *command.Tx, address string, end int64, isDated bool) invitation {
	next := invitation{
		id: tx.NewID(), project: p.path, address: address, inviter: tree.RefTo(tx, tx.Caller.Principal), byOperator: tx.Caller.Operator,
		expires: tx.Time + invitationLifetime, end: end, undated: !isDated && tx.Format >= keepEndFormat,
	}
	if tx.Format >= identity.StandingFormat {
		next.created = tx.Time
	}
	if earlier, ok := invitationTo(tx, p.path, address); ok {
		earlier.delete(tx)
		if earlier.inviter == next.inviter && !acl.Barred(tx, earlier.inviter, earlier.created) {
			next.id = earlier.id
		}
		if next.undated && earlier.end > tx.Time {
			next.keepEndOf(earlier)
		}
	}
	if next.end != 0 {
		next.expires = min(next.expires, next.end)
	}
	next.store(tx)
	notify.Emit(tx, notify.Event{
		Type: notify.MemberInvited, About: p.path, Once: next.id.String(),
		Subject: "You are invited to join " + string(p.path),
		Details: []notify.Detail{
			{Key: "project", Value: string(p.path)},
			{Key: "address", Value: address, Verbatim: true},
			{Key: "invited_by", Value: string(tx.Caller.Principal)},
			{Key: "invitation", Value: next.id.String()},
		},
	})
	return next
}

// keepEndOf copies the end date of the replaced invitation to an undated one. It never exceeds the new inviter's
// own end date.
func (inv *invitation) keepEndOf(earlier invitation) {
	inv.undated = earlier.undated
	if outlasts(inv.end, earlier.end) {
		inv.end = earlier.end
	}
}

// keepsMembersEnd reports whether accepting the invitation leaves an existing member's end date alone.
func (inv invitation) keepsMembersEnd(tx *command.Tx) bool {
	return tx.Format >= keepEndFormat && (inv.undated || inv.end == 0)
}

// checkInvitationRoom enforces maxInvitations. Call it after storing the new invitations.
func checkInvitationRoom(r kv.Reader, p path.Path) error {
	open := 0
	for range invitationsIn.Scan(r, p, nil, false) {
		open++
	}
	if open > maxInvitations {
		return fault.Exhausted.New("too many invitations: %s would have %d open invitations, and the limit is %d; revoke some, or wait until they are accepted", p, open, maxInvitations).
			With("path", string(p))
	}
	return nil
}

func forgetInvitationsIn(tx *command.Tx, p path.Path) {
	for _, inv := range slices.Collect(invitationsIn.Scan(tx, p, nil, false)) {
		inv.delete(tx)
	}
}

// ErrNoInvitation is the fault for any unusable code. It gives no specific reason, as the caller may be a stranger.
var ErrNoInvitation = fault.NotFound.New("this invitation is not valid: it was used, revoked or has expired. Ask the project's manager for a new one")

func validInvitation(r kv.Reader, id string, now int64) (invitation, error) {
	parsed, _ := command.ParseID(id)
	inv, ok := invitations.Get(r, parsed)
	if !ok || inv.expires <= now || inv.isSuspended(r, now) {
		return invitation{}, ErrNoInvitation
	}
	return inv, nil
}

func showInvitation(v *command.ReadView, req *statev1.InvitationId) (*pb.Invitation, error) {
	inv, err := validInvitation(v, req.Id, v.Time)
	if err != nil {
		return nil, err
	}
	return inv.describe(v), nil
}

func (inv invitation) describe(v *command.ReadView) *pb.Invitation {
	proj, _ := projects.Get(v, inv.project)
	shown := &pb.Invitation{
		Project: string(inv.project), ProjectTitle: proj.title, Address: inv.address, InvitedBy: string(inv.inviter.Current(v)),
		ExpiresUnixNanos: inv.expires, EndUnixNanos: inv.end, Suspended: inv.isSuspended(v, v.Time),
	}
	if n := inv.inviter.Find(v); n != nil {
		shown.InvitedByName, _ = notify.ContactOf(v, n.Path, v.Time)
	}
	return shown
}

func maySeeLink(_ kv.Reader, req *pb.InvitationLinkRequest) ([]command.Need, error) {
	return requireAdmin(req.Project)
}

// ownInvitation answers only the inviter and operators. Otherwise a deputy could collect other people's codes,
// and use them after being removed.
func ownInvitation(v *command.ReadView, req *pb.InvitationLinkRequest) (*statev1.InvitationId, error) {
	p, _ := parseProject(req.Project)
	inv, ok := invitationTo(v, p, req.Address)
	if !ok {
		return nil, noInvitationTo(v, p, req.Address)
	}
	isInviter := !inv.byOperator && inv.inviter.NodeID == tree.RefTo(v, v.Caller.Principal).NodeID
	if !isInviter && !v.Caller.Operator {
		return nil, fault.Conflict.New("somebody else invited %s, and only they can see the link: invite the address again for a link of your own", inv.address)
	}
	return &statev1.InvitationId{Id: inv.id.String()}, nil
}

// CountInvitations returns how many invitations are open.
func CountInvitations(v *command.ReadView) (n uint64) {
	for range invitations.All(v) {
		n++
	}
	return n
}

// HasInvitations reports whether any invitation is open.
func HasInvitations(r kv.Reader) bool { return !invitationsIn.Empty(r) }

func noInvitationTo(r kv.Reader, p path.Path, address string) error {
	if _, err := findProject(r, p); err != nil {
		return err
	}
	return fault.NotFound.New("%s has no open invitation to %s", p, fault.Quote(address))
}

func recordAcceptance(tx *command.Tx, req *statev1.InvitationId) (*pb.AcceptInvitationResponse, error) {
	inv, err := validInvitation(tx, req.Id, tx.Time)
	if err != nil {
		return nil, err
	}
	principal := tx.Caller.Principal
	n := tree.Find(tx, principal)
	switch {
	case !identity.IsPrincipal(n) || !principal.Under(tree.Users):
		return nil, fault.Conflict.New("only a user can accept an invitation, and %s is not one", principal)
	case n.NodeID == inv.inviter.NodeID:
		return nil, fault.Conflict.New("this is your own invitation: pass its link on to %s", inv.address)
	}
	if err := CheckNotArchived(tx, inv.project); err != nil {
		return nil, err
	}
	inv.delete(tx)
	if err := inv.grant(tx, principal); err != nil {
		return nil, err
	}
	inviter := string(inv.inviter.Current(tx))
	tx.Note(newNote("add "+string(principal)+" to "+string(inv.project)+", invited by "+inviter, string(inv.project), string(principal)))
	return &pb.AcceptInvitationResponse{Index: tx.Index, Project: string(inv.project)}, nil
}

// grant makes a principal a member on the inviter's authority, or extends an ordinary member's end date.
func (inv invitation) grant(tx *command.Tx, principal path.Path) error {
	if tx.Format < ownEndFormat {
		return inv.grantFormat4(tx, principal)
	}
	inviter := command.Caller{Principal: inv.inviter.Current(tx), Operator: inv.byOperator}
	previousCause := tx.SetCause(&kv.Cause{By: inviter.Principal})
	defer tx.SetCause(previousCause)
	end := inv.end
	if limit := acl.EndOfPermission(tx, &inviter, command.Admin, inv.project); outlasts(end, limit) {
		end = limit // the inviter's own end date was set after the invitation
	}
	m := membershipOf(tx, principal, inv.project)
	m.rememberGiven(tx)
	switch {
	case !isMember(tx, principal, inv.project):
		proj, _ := projects.Get(tx, inv.project)
		if err := proj.join(tx, principal, end); err != nil {
			return err
		}
		projects.Put(tx.Tx, proj)
	case inv.keepsMembersEnd(tx) || !outlasts(end, m.end) || m.isLeader(tx):
		return nil
	}
	m.end, m.inviter, m.through = end, inv.inviter, ""
	// Users who accept their own invitation grant themselves access, which must not outlast their own permission.
	if inviter.Principal == principal && !inv.byOperator {
		if err := acl.CheckOwnGrantEnd(tx, principal, command.Admin, inv.project, end); err != nil {
			return err
		}
		m.through = selfGrantedThrough(tx, principal, inv.project)
	}
	m.store(tx)
	return nil
}

func noteAcceptance(req *statev1.InvitationId) *command.Note {
	return &command.Note{What: "accept invitation " + req.Id}
}

func mayRevokeInvitation(_ kv.Reader, req *pb.RevokeInvitationRequest) ([]command.Need, error) {
	return requireAdmin(req.Project)
}

func revokeInvitation(tx *command.Tx, req *pb.RevokeInvitationRequest) (*pb.RevokeInvitationResponse, error) {
	p, _ := parseProject(req.Project)
	inv, ok := invitationTo(tx, p, req.Address)
	if !ok {
		return nil, noInvitationTo(tx, p, req.Address)
	}
	inv.delete(tx)
	return &pb.RevokeInvitationResponse{Index: tx.Index}, nil
}

func noteRevokeInvitation(req *pb.RevokeInvitationRequest) *command.Note {
	return newNote("revoke an invitation to "+req.Project, req.Project)
}

func mayListInvitations(_ kv.Reader, req *pb.InvitationsRequest) ([]command.Need, error) {
	return requireAdmin(req.Project)
}

func listInvitations(v *command.ReadView, req *pb.InvitationsRequest) (*pb.InvitationsResponse, error) {
	p, _ := parseProject(req.Project)
	if _, err := findProject(v, p); err != nil {
		return nil, err
	}
	res := &pb.InvitationsResponse{}
	names := acl.NamesFor(v, &v.Caller, v.Time)
	for inv := range invitationsIn.Scan(v, p, nil, false) {
		shown := inv.describe(v)
		shown.InvitedBy = past.Author(v, names, inv.inviter)
		if !names.Known(inv.inviter.Current(v)) {
			shown.InvitedByName = ""
		}
		res.Invitations = append(res.Invitations, shown)
	}
	slices.SortFunc(res.Invitations, func(a, b *pb.Invitation) int { return strings.Compare(a.Address, b.Address) })
	return res, nil
}

var invitationKind = command.AccessKind{Name: "invitations", List: "project invitation list PROJECT", Revoke: "project invitation rm PROJECT ADDRESS"}

// restoreInvitations deletes the restored invitations that were used or revoked after the backup, so that their
// codes do not work again. An invitation that has got an earlier end date since keeps that.
func restoreInvitations(tx *command.Tx, r *command.Restore) {
	for saved := range invitations.All(r.Backup) {
		current, stillOpen := invitations.Get(r.Cluster, saved.id)
		// An invitation that the running cluster lacks was used or revoked, unless that cluster never saw it created.
		valid := stillOpen || !r.Knew(saved.id.Index)
		if !valid {
			saved.delete(tx)
		}
		if stillOpen && r.Knew(saved.id.Index) && outlasts(saved.end, current.end) && tx.Format >= keepEndFormat {
			saved.delete(tx)
			saved.end, saved.undated, saved.expires = current.end, current.undated, min(saved.expires, current.end)
			saved.store(tx)
		}
		if saved.expires > tx.Time {
			r.Count(invitationKind, valid && identity.SameSeed(tx, r.Backup))
		}
	}
}
