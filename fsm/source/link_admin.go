package source

import (
	"encoding/hex"
	"fmt"
	"iter"
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A link ties a principal to an account at an identity source. At an OpenID or SAML source, an account can have
// several identifiers, each of the form "ISSUER SUBJECT". A released link has no account, and waits for the next
// account with the principal's name.

// The commands and the query with which admins manage links.
var (
	Link      = command.Since(4, command.Audited(command.Define(&Commands, "source.link", mayLink, linkAccounts), noteLink))
	MoveLinks = command.Since(4, command.Audited(command.Define(&Commands, "source.move_links", mayMoveLinks, moveLinks), noteMoveLinks))
	Links     = command.DefineQuery(&Commands, "source.links", mayManage, listLinks)
)

// maxLinksPerCall bounds the links that one call makes, moves or looks at.
const maxLinksPerCall = 1000

func mayLink(r kv.Reader, req *pb.LinkSourceRequest) ([]command.Need, error) {
	if n := len(req.Accounts); n == 0 || n > maxLinksPerCall {
		return nil, fault.Invalid.New("a request must link 1 to %d accounts, not %d", maxLinksPerCall, n)
	}
	for _, one := range req.Accounts {
		if _, err := identity.ParsePrincipal(one.Principal); err != nil {
			return nil, err
		}
		if err := checkID(one.Account); err != nil && one.Account != "" {
			return nil, fault.In(one.Principal, err)
		}
	}
	return mayManage(r, req)
}

// mayLogInAs checks that the caller may decide who logs in as the principals at or below a path.
func mayLogInAs(tx *command.Tx, p path.Path) error {
	return acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.Admin, Path: p}, {Operation: command.VouchFor, Path: p}})
}

func linkAccounts(tx *command.Tx, req *pb.LinkSourceRequest) (*pb.LinkSourceResponse, error) {
	s, err := Find(tx, req.Name)
	if err != nil {
		return nil, err
	}
	for _, one := range req.Accounts {
		p, _ := identity.ParsePrincipal(one.Principal) // the rule checked it
		if err := s.linkAccount(tx, p, one.Account); err != nil {
			return nil, err
		}
	}
	if len(req.Accounts) > 1 { // each principal gets its own line in the audit log
		for _, one := range req.Accounts {
			tx.Note(noteLink(&pb.LinkSourceRequest{Name: req.Name, Accounts: []*pb.SourceAccount{one}}))
			audit.End(tx, nil)
		}
		tx.Note(noteLink(req))
	}
	return &pb.LinkSourceResponse{Index: tx.Index}, nil
}

func (s *Source) linkAccount(tx *command.Tx, p path.Path, account string) error {
	if err := mayLogInAs(tx, p); err != nil {
		return err
	}
	n, into := tree.Find(tx, p), s.into.Find(tx)
	switch {
	case n == nil:
		return command.NotFound(p)
	case into == nil || !identity.IsPrincipal(n) || p.Parent() != into.Path && !s.hasGuest(tx, n):
		return fault.Conflict.New("%s is not a principal in %s, the directory of source %s", p, s.into.Current(tx), s.Name).With("path", string(p))
	}
	l, linked := s.linkOf(tx, n)
	old := l.linkKey
	if !linked {
		l = link{linkKey: s.key(""), source: s.Name, principal: tree.RefTo(tx, p)}
	}
	ids := l.identifiers()
	// Without an account, release the link, so that the next account with the principal's name gets it.
	if account == "" {
		if len(ids) > 0 {
			return fault.Conflict.New("%s is already linked to source %s: name the account, or unlink it", p, s.Name).With("path", string(p))
		}
		l.id, l.known.name = releasedID(s.Name, n.NodeID), p.Base()
		l.replace(tx, old)
		return nil
	}
	id, err := s.fullID(account)
	if err != nil {
		return err
	}
	switch other, taken := findLink(tx, s.key(id)); {
	case taken && other.linkKey != old:
		return fault.Conflict.New("the account %s is linked to another principal: unlink it first", fault.Quote(id))
	case taken: // the admin confirms the link
	case s.Kind == LDAP: // a principal follows one entry
		ids = []string{id}
	case len(ids) == maxIdentifiers:
		return fault.Exhausted.New("cannot link another account: %s has reached the limit of %d identifiers at source %s", p, maxIdentifiers, s.Name)
	default:
		ids = append(ids, id)
	}
	l.setOrigin(linkedByAdmin)
	l.confirm(func(earlier string) bool { return earlier == id })
	l.setIdentifiers(ids)
	l.known.name = p.Base()
	l.replace(tx, old)
	return nil
}

// fullID returns the identifier of an account that an admin has named.
func (s *Source) fullID(account string) (string, error) {
	hasIssuer := subjectOf(account) != "" && strings.Contains(issuerOf(account), ":")
	switch {
	case s.Kind == OpenID && !hasIssuer:
		account = s.url + " " + account
	case s.Kind == SAML && subjectOf(account) == "":
		return "", fault.Invalid.New("the account %s must be the provider's entity id, a space, and the user's identifier", fault.Quote(account))
	}
	return account, checkID(account)
}

// unlinkAccount takes one identifier from a link.
func (s *Source) unlinkAccount(tx *command.Tx, l link, account string) error {
	id, err := s.fullID(account)
	if err != nil {
		return err
	}
	if s.Kind == LDAP {
		return fault.Invalid.New("a principal can be linked to only one entry of an LDAP source: link another entry to replace it, or unlink it without naming the account")
	}
	if !slices.Contains(l.identifiers(), id) {
		return fault.NotFound.New("%s is not linked to the account %s", l.principal.Current(tx), fault.Quote(id))
	}
	// Record that an admin removed the last identifier, so that followsRename does not link the account again.
	if len(l.identifiers()) == 1 {
		l.known.origin = linkedByAdmin
	}
	l.dropIdentifier(tx, id)
	return nil
}

// linksFrom returns the links of the source's directory and kind, from a cursor on.
func (s *Source) linksFrom(r kv.Reader, cursor string) (iter.Seq[link], error) {
	first, err := hex.DecodeString(cursor)
	if err != nil || len(first) > maxID || slices.Contains(first, 0) {
		return nil, command.BadCursor(cursor)
	}
	return func(yield func(link) bool) {
		for l := range links.From(r, s.key(string(first))) {
			if l.directory != s.into.NodeID || l.kind != s.Kind || !yield(l) {
				return
			}
		}
	}, nil
}

func (l *link) cursor() string { return hex.EncodeToString([]byte(l.id)) }

func listLinks(v *command.ReadView, req *pb.SourceLinksRequest) (*pb.SourceLinksResponse, error) {
	s, err := Find(v, req.Name)
	if err != nil {
		return nil, err
	}
	limit, err := command.Lines(req.Limit)
	if err != nil {
		return nil, err
	}
	all, err := s.linksFrom(v, req.Cursor)
	if err != nil {
		return nil, err
	}
	res, seen := &pb.SourceLinksResponse{}, 0
	for l := range all {
		// A page also ends after a fixed number of scanned links, because the filters below may skip most of them.
		if seen++; len(res.Links) == limit || seen > 10*maxLinksPerCall {
			res.Cursor = l.cursor()
			break
		}
		linkedBy := originNames[l.weakestOrigin()]
		if l.released() {
			linkedBy = "waiting"
		}
		byName := l.released() || l.weakestOrigin().mayBeName()
		p := l.principal.Current(v)
		if s.owns(l) && (byName || !req.ByName) && acl.Allow(v, &v.Caller, v.Time, []command.Need{{Operation: command.View, Path: p}}) == nil {
			res.Links = append(res.Links, &pb.SourceLink{Principal: string(p), LinkedBy: linkedBy, Accounts: l.identifiers(), Withdrawn: s.listWithdrawn(v, l)})
		}
	}
	return res, nil
}

func mayMoveLinks(r kv.Reader, req *pb.MoveSourceLinksRequest) ([]command.Need, error) {
	for _, issuer := range []string{req.From, req.To} {
		if checkID(issuer) != nil || strings.Contains(issuer, " ") {
			return nil, fault.Invalid.New("the issuer %s must be 1 to %d bytes without spaces", fault.Quote(issuer), maxID)
		}
	}
	if req.From == req.To {
		return nil, fault.Invalid.New("the old and the new issuer are the same")
	}
	return mayManage(r, req)
}

func moveLinks(tx *command.Tx, req *pb.MoveSourceLinksRequest) (*pb.MoveSourceLinksResponse, error) {
	s, err := Find(tx, req.Name)
	switch {
	case err != nil:
		return nil, err
	case s.Kind == LDAP:
		return nil, fault.Conflict.New("source %s is an LDAP directory, whose links have no issuer", s.Name)
	case s.Kind == OpenID && req.To != s.url:
		return nil, fault.Conflict.New("the issuer of source %s is %s, not %s: update the source with its new URL first", s.Name, s.url, req.To)
	}
	if err := mayLogInAs(tx, s.into.Current(tx)); err != nil {
		return nil, err
	}
	all, err := s.linksFrom(tx, req.Cursor)
	if err != nil {
		return nil, err
	}
	res := &pb.MoveSourceLinksResponse{Index: tx.Index}
	var page []link
	for l := range all {
		if len(page) == maxLinksPerCall {
			res.Cursor = l.cursor()
			break
		}
		page = append(page, l)
	}
	for _, l := range page {
		if !s.owns(l) || !slices.ContainsFunc(l.identifiers(), func(id string) bool { return issuerOf(id) == req.From }) {
			continue
		}
		if err := l.move(tx, req.From, req.To); err != nil {
			message := audit.Clip(fault.AtFormat(err, tx.Format).Error(), audit.MaxDetails)
			res.Problems = append(res.Problems, &pb.SourceProblem{Subject: string(l.principal.Current(tx)), Message: message})
		} else {
			res.Moved++
		}
	}
	return res, nil
}

// move replaces the issuer in the link's identifiers.
func (l link) move(tx *command.Tx, from, to string) error {
	old := l.linkKey
	var ids, reassignable, earlier []string
	for _, id := range l.identifiers() {
		moved := id
		if issuerOf(id) == from {
			moved = to + " " + subjectOf(id)
		}
		if err := checkID(moved); err != nil {
			return err
		}
		if other, taken := findLink(tx, linkKey{l.directory, l.kind, moved}); taken && other.linkKey != old {
			return fault.Conflict.New("the account %s is linked to another principal", moved)
		}
		if slices.Contains(ids, moved) {
			continue
		}
		ids = append(ids, moved)
		if slices.Contains(l.known.reassignable, id) {
			reassignable = append(reassignable, moved)
		}
		if slices.Contains(l.known.earlier, id) {
			earlier = append(earlier, moved)
		}
	}
	l.known.reassignable, l.known.earlier = reassignable, earlier
	l.setIdentifiers(ids)
	l.replace(tx, old)
	return nil
}

func noteLink(req *pb.LinkSourceRequest) *command.Note {
	if len(req.Accounts) != 1 {
		return &command.Note{What: fmt.Sprintf("link %d accounts to source %s", len(req.Accounts), req.Name), Accounts: []path.Path{path.Root}}
	}
	note := command.NoteOn("link to source "+req.Name+":", req.Accounts[0].GetPrincipal())
	if note.Details = req.Accounts[0].GetAccount(); note.Details == "" {
		note.Details = "the next account of that name"
	}
	return note
}

func noteMoveLinks(req *pb.MoveSourceLinksRequest) *command.Note {
	return &command.Note{What: "move the links of source " + req.Name, Details: "from " + req.From + " to " + req.To, Accounts: []path.Path{path.Root}}
}
