package source

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file manages guests: people who get an account by logging in through an OpenID or SAML provider with an
// invitation to a project, although the provider is not set to create accounts. "The source's directory" is the
// node below /user that holds the source's regular users.

const (
	// guestFormat is the first format in which an invitation creates an account.
	guestFormat = 5
	// From separateGuestsFormat on, guests have their own directory, and an existing provider starts to
	// admit them only when it is told to.
	separateGuestsFormat = 6
	// tagGuestsOf marks a directory as meant for the guests of the source that it names.
	tagGuestsOf = "guests-of"
)

// guestPolicy says whether invitations create accounts at a provider. It is stored.
type guestPolicy uint8

const (
	// guestsUnset is for LDAP sources, and for providers that were configured before guestFormat. It admits no
	// guests, so that an upgrade does not let anybody new in.
	guestsUnset guestPolicy = iota
	guestsAdmitted
	guestsRefused
)

func guestPolicyOf(tx *command.Tx, req *statev1.RecordSourceRequest) guestPolicy {
	c := req.Source
	switch {
	case tx.Format < guestFormat || c.Kind == LDAP:
		return guestsUnset
	case c.NoGuests:
		return guestsRefused
	case tx.Format < separateGuestsFormat || req.AdmitGuests:
		return guestsAdmitted
	}
	// The request does not choose a policy. An existing source keeps its policy, and a new source admits guests.
	if stored, ok := sources.Get(tx, kv.StringKey(c.Name)); ok {
		return stored.guests
	}
	return guestsAdmitted
}

func checkAdmitGuests(req *statev1.RecordSourceRequest) error {
	switch {
	case req.AdmitGuests && req.Source.Kind == LDAP:
		return fault.Invalid.New("--guests does not apply to a source of kind ldap")
	case req.AdmitGuests && req.Source.NoGuests:
		return fault.Invalid.New("--guests cannot be combined with --no-guests")
	}
	return nil
}

// AdmitsInvited reports whether somebody with an invitation gets an account by logging in through the source.
func (s *Source) AdmitsInvited() bool {
	return s.Kind != LDAP && (s.create || s.guests == guestsAdmitted)
}

// guestDirectory is directly below /user, so that guests inherit no role or share from the source's
// directory, or from one above it.
func (s *Source) guestDirectory() path.Path { return tree.Users + "/" + path.Path(s.Name) + "-guests" }

// isGuest reports whether a linked principal is a guest. The path is enough to tell, because only guests are
// outside the source's directory, and principals cannot move between directories.
func (s *Source) isGuest(tx *command.Tx, p path.Path) bool {
	return tx.Format >= separateGuestsFormat && p.Parent() != s.into.Current(tx)
}

// hasGuest reports whether a node is a guest who is linked to the source.
func (s *Source) hasGuest(tx *command.Tx, n *tree.Node) bool {
	if !s.isGuest(tx, n.Path) {
		return false
	}
	_, linked := s.linkOf(tx, n)
	return linked
}

// actForGuest gives the caller operator permissions until restore is called. The source needs them to maintain a
// guest's account, because its workload may have permissions only on the source's directory.
func actForGuest(tx *command.Tx) (restore func()) {
	caller := tx.Caller
	tx.Caller.Operator = true
	return func() { tx.Caller = caller }
}

// createGuest creates the principal of somebody who logs in with an invitation. p is the path that
// one of the source's own users would get.
func (m *matcher) createGuest(p path.Path) error {
	invitedTo, inviter, err := project.AdmitGuest(m.tx, m.invitation)
	if err != nil {
		return err
	}
	action := "create as a guest of " + string(invitedTo) + ", invited by " + string(inviter)
	if m.tx.Format < separateGuestsFormat {
		return m.createAt(p, action)
	}
	defer actForGuest(m.tx)()
	if err := m.ensureGuestDirectory(); err != nil {
		return err
	}
	p = m.source.guestDirectory() + "/" + path.Path(p.Base())
	if namesake := tree.FindUserInAnyCase(m.tx, p); namesake != nil {
		return m.nameTaken(string(namesake.Path))
	}
	return m.createAt(p, action)
}

func (m *matcher) ensureGuestDirectory() error {
	directory := m.source.guestDirectory()
	for other := range sources.All(m.tx) {
		if other.Name != m.source.Name && other.into.Current(m.tx) == directory {
			return fault.Denied.New("%s is for guests, but holds the users of another source: ask %s", directory, m.contact("an admin to rename it"))
		}
	}
	if tree.Find(m.tx, directory) == nil {
		return m.createGuestDirectory(string(directory))
	}
	// Guests would inherit the roles and shares of a directory that was made for other people.
	for _, text := range tree.Texts(m.tx, directory) {
		if text.Tag == tagGuestsOf && text.Text == m.source.Name {
			return nil
		}
	}
	return fault.Denied.New("%s exists, but was not created for this provider's guests: ask %s", directory, m.contact("an admin to rename it"))
}

func (m *matcher) createGuestDirectory(directory string) error {
	mark := &pb.Annotation{Tag: tagGuestsOf, Content: &pb.Annotation_Text{Text: m.source.Name}}
	return perform(m.tx, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: directory, Directory: true}}},
		{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: directory, Annotation: mark}}},
	}})
}

// findUnlinkedGuest returns the guest with the account's name, if an admin has released the guest's link so that
// the next account of that name can take it. Otherwise it returns nil.
func (m *matcher) findUnlinkedGuest() *tree.Node {
	if m.tx.Format < separateGuestsFormat {
		return nil
	}
	p, err := path.Parse(string(m.source.guestDirectory()) + "/" + m.user.Name)
	if err != nil {
		return nil
	}
	if n := tree.FindUserInAnyCase(m.tx, p); m.isInvited(n) {
		return n
	}
	return nil
}

// retireGuest frees the identifiers and the Unix name of a guest who has since got an LDAP entry. It also disables
// the guest's principal, because its keys would otherwise keep working after the LDAP entry is removed.
func (m *matcher) retireGuest(l link, p path.Path) error {
	if !identity.Disabled(m.tx, p) {
		defer actForGuest(m.tx)()
		if err := m.source.disable(m.tx, p, "the guest now has an entry in the directory"); err != nil {
			return err
		}
	}
	if err := identity.SetUnixName(m.tx, p, "", identity.UnixNameByAdministrator); err != nil {
		return err
	}
	old := l.linkKey
	l.setIdentifiers(nil)
	l.known.values = nil
	l.replace(m.tx, old)
	m.did("disable the former guest account "+string(p), nil)
	return nil
}
