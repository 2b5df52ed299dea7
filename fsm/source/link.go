package source

import (
	"iter"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file stores links, which tie principals to accounts at identity sources. A source's "directory" is the node
// below /user that holds its principals (Source.into). NodeID is the unique id of a node, and survives a rename.

// Hooks delete the links of a removed principal, and tell other domains what a source gave.
var Hooks = command.Hooks{
	Remove: dropLinks, GrantedBy: grantedBy, MappedBy: mappedBy, ExportLink: exportManaged, LoginPolicy: loginPolicy, KeepFormat3: keepFormat3,
}

// link ties a principal to an account at a source. It lists the grants (roles and memberships) and texts (such as
// an e-mail address) that the source gave the principal, because the source may remove only those.
type link struct {
	linkKey
	// source is the name of the source that last wrote the link.
	source    string
	principal tree.Ref
	// disabledAt is the log time at which the source disabled the principal, or 0.
	disabledAt int64
	grants     []tree.Ref
	texts      []annotation
	known      recognition
	// unverifiedEmail is set if an OpenID provider gave the address in texts without calling it verified.
	unverifiedEmail bool
}

// linkKey holds the source's directory and kind rather than its name, so that links outlast the
// removal of the source.
type linkKey struct {
	directory uint64
	kind, id  string
}

// AppendKey implements kv.Key.
func (k linkKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.id).AppendKey(kv.StringKey(k.kind).AppendKey(kv.AppendUint64Key(b, k.directory)))
}

type annotation struct{ tag, text string }

func (a *annotation) fields(f kv.Fields) kv.Fields { return f.Text(&a.tag, &a.text) }

func (l *link) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&l.directory).Text(&l.kind, &l.id, &l.source).With(l.principal.Fields).Int(&l.disabledAt)
	f = kv.List(f, &l.grants, 2*tree.MaxAppliedRoles, (*tree.Ref).Fields)
	f = kv.List(f, &l.texts, 2*tree.MaxAnnotations, (*annotation).fields)
	// The encoding stops as soon as all remaining fields are zero, so that older records keep their bytes.
	if f.End(l.known.isZero() && !l.unverifiedEmail) {
		return f
	}
	f = f.With(l.known.fields)
	if f.End(len(l.known.earlier) == 0 && !l.unverifiedEmail) {
		return f
	}
	f = f.With(l.known.earlierFields)
	if f.End(!l.unverifiedEmail) {
		return f
	}
	return f.Bool(&l.unverifiedEmail)
}

var (
	links       = kv.NewTable(&Schema, "source/link", (*link).fields, func(l link) linkKey { return l.linkKey }, kv.Resident)
	byPrincipal = kv.NewIndex(&Schema, links, "source/link_by_principal", func(l link, add func(kv.Uint64Key)) { add(kv.Uint64Key(l.principal.NodeID)) })
)

// releasedPrefix begins the id of a released link, which an admin has detached from its account. The next account
// with the principal's name takes over the link, with its grants and texts. The prefix cannot collide with a real
// id, because ids contain no control characters.
const releasedPrefix = "\x01"

func (l *link) released() bool { return strings.HasPrefix(l.id, releasedPrefix) }

func (s *Source) key(id string) linkKey { return linkKey{s.into.NodeID, s.Kind, id} }

// owns reports whether the link is the source's. A directory has only one LDAP source.
func (s *Source) owns(l link) bool {
	return l.directory == s.into.NodeID && l.kind == s.Kind && (s.Kind == LDAP || l.source == s.Name)
}

func linksOf(r kv.Reader, n *tree.Node) []link {
	if !identity.IsPrincipal(n) {
		return nil
	}
	return slices.Collect(byPrincipal.Scan(r, kv.Uint64Key(n.NodeID), nil, false))
}

func (s *Source) linkOf(r kv.Reader, n *tree.Node) (link, bool) {
	all := linksOf(r, n)
	if i := slices.IndexFunc(all, s.owns); i >= 0 {
		return all[i], true
	}
	return link{}, false
}

// Linked returns the ids of the source's accounts, with their principals.
func (s *Source) Linked(r kv.Reader) iter.Seq2[string, path.Path] {
	return func(yield func(string, path.Path) bool) {
		for l := range links.From(r, s.key("")) {
			if l.directory != s.into.NodeID || l.kind != s.Kind {
				return
			}
			if s.owns(l) && l.hasAccount() && !yield(l.id, l.principal.Current(r)) {
				return
			}
		}
	}
}

// Principal returns the principal that an account is linked to, or "".
func (s *Source) Principal(r kv.Reader, id string) path.Path {
	if checkID(id) != nil {
		return ""
	}
	l, _ := findLink(r, s.key(id))
	return l.principal.Current(r)
}

// Account returns the id of the account that a principal is linked to, or "".
func (s *Source) Account(r kv.Reader, p path.Path) string {
	if l, ok := s.linkOf(r, tree.Find(r, p)); ok && l.hasAccount() {
		return l.id
	}
	return ""
}

// ForPassword returns the LDAP source that checks the password of a login, or nil, and the user name to look up.
// The input is as the user typed it, so it need not be a valid path. For a name directly in /user that no principal
// has, directoryOfName chooses the source.
func ForPassword(r kv.Reader, typed string) (s *Source, name string) {
	p, err := path.Parse(typed)
	if err == nil {
		typed = string(p)
	}
	at := strings.LastIndexByte(typed, '/')
	directory, name := path.Path(typed[:max(at, 0)]), typed[at+1:]
	exists := err == nil && identity.IsPrincipal(tree.Find(r, p))
	all := ldapSources(r)
	if directory == tree.Users && !exists {
		return directoryOfName(all, name), name
	}
	i := slices.IndexFunc(all, func(s Source) bool { return s.into.Current(r) == directory })
	if i < 0 {
		return nil, ""
	}
	// A principal that is not linked to the source and has a local password logs in with that password.
	if exists && all[i].Account(r, p) == "" {
		if record, ok := identity.PasswordOf(r, p); ok && record.HasHash() {
			return nil, ""
		}
	}
	return &all[i], name
}

func unlink(tx *command.Tx, req *pb.UnlinkSourceRequest) (*pb.UnlinkSourceResponse, error) {
	s, err := Find(tx, req.Name)
	if err != nil {
		return nil, err
	}
	p, err := identity.ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	if err := acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.Admin, Path: p}}); err != nil {
		return nil, err
	}
	l, ok := s.linkOf(tx, tree.Find(tx, p))
	if !ok || l.released() {
		return nil, fault.NotFound.New("%s is not linked to source %s", p, s.Name).With("path", string(p))
	}
	if req.Account != "" {
		return &pb.UnlinkSourceResponse{Index: tx.Index}, s.unlinkAccount(tx, l, req.Account)
	}
	l.release(tx, s.Name)
	return &pb.UnlinkSourceResponse{Index: tx.Index}, nil
}

// release detaches the link from its account at the named source.
func (l link) release(tx *command.Tx, source string) {
	links.Delete(tx.Tx, l.linkKey)
	l.id, l.known = releasedID(source, l.principal.NodeID), recognition{name: l.known.name, loggedIn: l.known.loggedIn}
	links.Put(tx.Tx, l)
}

func releasedID(source string, principal uint64) string {
	return releasedPrefix + source + " " + strconv.FormatUint(principal, 10)
}

func dropLinks(tx *command.Tx, p path.Path) {
	dropLeavingRecords(tx, p)
	for _, l := range linksOf(tx, tree.Find(tx, p)) {
		links.Delete(tx.Tx, l.linkKey)
	}
}

func grantedBy(r kv.Reader, principal, target path.Path) string {
	given := tree.RefTo(r, target)
	for _, l := range linksOf(r, tree.Find(r, principal)) {
		if s, err := Find(r, l.source); err == nil && s.owns(l) && slices.ContainsFunc(l.grants, func(g tree.Ref) bool { return g.NodeID == given.NodeID }) {
			return s.Name
		}
	}
	return ""
}
