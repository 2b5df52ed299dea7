package source

import (
	"regexp"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Commands of the package.
var Commands command.Set

// Schema lists the tables of the package.
var Schema kv.Schema

// The commands and queries of admins.
var (
	Record = command.Since(3, command.Audited(command.Define(&Commands, "source.record", mayRecord, record), noteRecord))
	Remove = command.Since(3, command.Audited(command.Essential(command.Define(&Commands, "source.remove", mayManage, remove)), noteRemove))
	Unlink = command.Since(3, command.Audited(command.Essential(command.Define(&Commands, "source.unlink", mayManage, unlink)), noteUnlink))
	List   = command.DefineQuery(&Commands, "source.list", mayManage, list)
)

// The commands with which the cluster records what a source said.
var (
	UpdateUsers = command.Since(3, command.Essential(command.Define(&Commands, "source.update_users", command.Internal, updateUsers)))
	RecordSync  = command.Since(3, command.Essential(command.Routine(command.Define(&Commands, "source.record_sync", command.Internal, recordSync))))
	AcceptLogin = command.Since(3, command.Essential(command.Define(&Commands, "source.accept_login", command.Internal, acceptLogin)))
	RefuseLogin = command.Since(3, command.Essential(command.Routine(command.Define(&Commands, "source.refuse_login", command.Internal, refuseLogin))))
	PutSAMLKey  = command.Since(3, command.Routine(command.Define(&Commands, "source.put_saml_key", command.Internal, putSAMLKey)))
)

// The kinds of sources.
const (
	LDAP   = "ldap"
	OpenID = "openid"
	SAML   = "saml"
)

const (
	maxSources = 32
	// maxListed bounds each list in the settings, maxSetting each text, and maxPEM the certificates.
	maxListed  = 1000
	maxSetting = 2048
	maxPEM     = 64 << 10
)

// Source is a stored identity source: an LDAP directory, or an OpenID or SAML provider.
type Source struct {
	Name, Kind string
	// Version is the index at which the settings last changed, and Changed the log time.
	Version uint64
	Changed int64
	// Secret is encrypted.
	Secret []byte

	// into is the directory below /user that holds the source's principals. by is the workload whose permissions
	// the source uses, and may be zero.
	into, by tree.Ref
	// These are as in pb.SourceConfig.
	url, userName, ca, bindDN, base, userFilter, groupFilter, title, contact, groups, client, signedBy string
	members, roles, scopes, providers                                                                  []string
	intervalSeconds                                                                                    uint32
	create                                                                                             bool

	syncSettings
	linkRules  linkRules
	loginRules loginRules
	inherited  inherited
	guests     guestPolicy
}

func (s *Source) fields(f kv.Fields) kv.Fields {
	f = f.Text(&s.Name, &s.Kind).Uint(&s.Version).Int(&s.Changed).Bytes(&s.Secret).With(s.into.Fields, s.by.Fields)
	f = f.Text(&s.url, &s.userName, &s.ca, &s.bindDN, &s.base, &s.userFilter, &s.groupFilter, &s.title, &s.contact, &s.groups, &s.client, &s.signedBy)
	f = f.Texts(&s.members, maxListed).Texts(&s.roles, maxListed).Texts(&s.scopes, maxListed).Texts(&s.providers, maxListed)
	f = f.Uint32(&s.intervalSeconds).Bool(&s.create)
	// The encoding stops as soon as all remaining fields are zero, so that older records keep their bytes.
	fitsFormat4 := s.inherited == inherited{} && s.guests == guestsUnset
	if f.End(s.syncSettings.empty() && s.loginRules.isZero() && s.linkRules.isZero() && fitsFormat4) {
		return f
	}
	f = f.With(s.syncSettings.fields, s.loginRules.fields, s.linkRules.fields)
	if f.End(fitsFormat4) {
		return f
	}
	return f.With(s.inherited.fields).Uint8((*uint8)(&s.guests))
}

var sources = kv.NewTable(&Schema, "source/source", (*Source).fields, func(s Source) kv.StringKey { return kv.StringKey(s.Name) }, kv.Resident)

// Config returns the settings, with the paths that they refer to now.
func (s *Source) Config(r kv.Reader) *pb.SourceConfig {
	c := &pb.SourceConfig{
		Name: s.Name, Kind: s.Kind, Url: s.url, Into: string(s.into.Current(r)), By: string(s.by.Current(r)),
		Members: s.members, Roles: s.roles, UserName: s.userName, Ca: s.ca,
		BindDn: s.bindDN, Base: s.base, UserFilter: s.userFilter, GroupFilter: s.groupFilter, IntervalSeconds: s.intervalSeconds,
		Title: s.title, Create: s.create, NoGuests: s.guests == guestsRefused, Contact: s.contact, Groups: s.groups,
		Client: s.client, Scopes: s.scopes, SignedBy: s.signedBy, Providers: s.providers,
	}
	s.syncSettings.addTo(c)
	c.Link, c.LinkDomains = s.linkRules.attribute, s.linkRules.domains
	s.loginRules.addTo(c)
	return c
}

// All returns the sources, ordered by name.
func All(r kv.Reader) []Source { return slices.Collect(sources.All(r)) }

var validName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,23}$`)

// Find returns the source with the name.
func Find(r kv.Reader, name string) (*Source, error) {
	if validName.MatchString(name) {
		if s, ok := sources.Get(r, kv.StringKey(name)); ok {
			return &s, nil
		}
	}
	return nil, fault.NotFound.New("there is no identity source %s", fault.Quote(name))
}

// findVersion is like Find, but fails if the source's settings have changed since the given version. It keeps data
// that was read with outdated settings from being applied.
func findVersion(r kv.Reader, name string, version uint64) (*Source, error) {
	s, err := Find(r, name)
	if err == nil && s.Version != version {
		return nil, fault.Conflict.New("the settings of source %s have just changed: try again", name)
	}
	return s, err
}

func mayManage[Req any](kv.Reader, Req) ([]command.Need, error) {
	return []command.Need{{Operation: command.Admin, Path: path.Root}}, nil
}

func mayRecord(r kv.Reader, req *statev1.RecordSourceRequest) ([]command.Need, error) {
	if err := checkConfig(req.Source); err != nil {
		return nil, err
	}
	if err := checkAdmitGuests(req); err != nil {
		return nil, err
	}
	if req.EndLocalPasswords && req.Source.LocalPasswords {
		return nil, fault.Invalid.New("--end-local-passwords cannot be combined with --local-passwords")
	}
	return mayManage(r, req)
}

func record(tx *command.Tx, req *statev1.RecordSourceRequest) (*pb.PutSourceResponse, error) {
	c := req.Source
	if req.IfVersion != 0 {
		if _, err := findVersion(tx, c.Name, req.IfVersion); err != nil {
			return nil, err
		}
	}
	into, _ := path.Parse(c.Into) // the rule checked both
	by, _ := path.Parse(c.By)
	if err := checkBesideOthers(tx, c, into); err != nil {
		return nil, err
	}
	if tree.Find(tx, into) == nil {
		if err := change(tx, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: c.Into, Directory: true, Parents: true}}}); err != nil {
			return nil, err
		}
	}
	// A source can log in as any of its users, and acts as its workload.
	needs := []command.Need{{Operation: command.VouchFor, Path: into}, {Operation: command.Write, Path: into}, {Operation: command.Admin, Path: into}}
	if by != "" {
		needs = append(needs, command.Need{Operation: command.VouchFor, Path: by})
	}
	if err := acl.Allow(tx, &tx.Caller, tx.Time, needs); err != nil {
		return nil, err
	}
	switch {
	case tree.Find(tx, into).Kind != tree.Directory:
		return nil, fault.Conflict.New("%s is a principal, not a directory", into).With("path", string(into))
	case by != "" && !identity.IsPrincipal(tree.Find(tx, by)):
		return nil, fault.NotFound.New("the workload %s does not exist: create it first", by).With("path", string(by))
	}
	if err := checkNothingLeftOut(tx, req); err != nil {
		return nil, err
	}
	s := Source{
		Name: c.Name, Kind: c.Kind, Version: tx.Index, Changed: tx.Time, Secret: req.SealedSecret, into: tree.RefTo(tx, into),
		url: c.Url, members: c.Members, roles: c.Roles, userName: c.UserName, ca: c.Ca,
		bindDN: c.BindDn, base: c.Base, userFilter: c.UserFilter, groupFilter: c.GroupFilter, intervalSeconds: c.IntervalSeconds,
		title: c.Title, create: c.Create, contact: c.Contact, groups: c.Groups,
		client: c.Client, scopes: c.Scopes, signedBy: c.SignedBy, providers: c.Providers,
		syncSettings: syncSettingsOf(c),
		linkRules:    linkRules{c.Link, c.LinkDomains},
		loginRules:   loginRulesOf(c),
		guests:       guestPolicyOf(tx, req),
	}
	if by != "" {
		s.by = tree.RefTo(tx, by)
	}
	s.inheritOnPut(tx, req)
	res := &pb.PutSourceResponse{Index: tx.Index, KeptLocalPasswords: s.inherited.passwords}
	if tx.Format >= differencesFormat {
		res.Changed = s.differencesFromStored(tx)
	}
	sources.Put(tx.Tx, s)
	return res, nil
}

// checkBesideOthers checks the settings against the stored sources. An existing source cannot change its kind or
// directory. A directory can have one LDAP source, and one provider for each kind and URL.
func checkBesideOthers(r kv.Reader, c *pb.SourceConfig, into path.Path) error {
	others := 0
	for s := range sources.All(r) {
		n := s.into.Find(r)
		if s.Name == c.Name {
			if s.Kind != c.Kind || n != nil && n.Path != into {
				return fault.Conflict.New("source %s already exists with kind %s and directory %s: to change either, remove it first", s.Name, s.Kind, s.into.Current(r))
			}
			continue
		}
		if n != nil && n.Path == into && s.Kind == c.Kind && (s.Kind == LDAP || s.url == c.Url) {
			return fault.Conflict.New("source %s already manages %s: choose another directory", s.Name, into)
		}
		others++
	}
	if others >= maxSources {
		return fault.Exhausted.New("cannot add an identity source: the limit of %d identity sources is reached", others)
	}
	return nil
}

// remove deletes a source. It keeps the links between the source's accounts and their principals, so that adding
// the source again undoes the removal.
func remove(tx *command.Tx, req *pb.RemoveSourceRequest) (*pb.RemoveSourceResponse, error) {
	if _, err := Find(tx, req.Name); err != nil {
		return nil, err
	}
	sources.Delete(tx.Tx, kv.StringKey(req.Name))
	statuses.Delete(tx.Tx, kv.StringKey(req.Name))
	return &pb.RemoveSourceResponse{Index: tx.Index}, nil
}

func list(v *command.ReadView, _ *pb.SourcesRequest) (*pb.SourcesResponse, error) {
	res := &pb.SourcesResponse{}
	for s := range sources.All(v) {
		status := s.Status(v)
		status.Source = s.Config(v)
		for range s.Linked(v) {
			status.Users++
		}
		res.Sources = append(res.Sources, status)
	}
	return res, nil
}

func noteRecord(req *statev1.RecordSourceRequest) *command.Note {
	c := req.GetSource()
	note := command.NoteOn("put source "+c.GetName()+" for", c.GetInto())
	note.Details = c.GetKind() + " " + c.GetUrl()
	if c.GetBy() != "" {
		note.Details += " by " + c.GetBy()
	}
	for _, mapping := range slices.Concat(c.GetMembers(), c.GetRoles()) {
		note.Details += "; " + mapping
	}
	note.Details += describeLoginRules(c)
	note.Details += describeLinkRules(c)
	if req.GetAdmitGuests() {
		note.Details += "; admits guests"
	}
	return note
}

func noteRemove(req *pb.RemoveSourceRequest) *command.Note {
	return &command.Note{What: "remove source " + req.Name, Accounts: []path.Path{path.Root}}
}

func noteUnlink(req *pb.UnlinkSourceRequest) *command.Note {
	note := command.NoteOn("unlink from source "+req.Name+":", req.Principal)
	note.Details = req.Account
	return note
}
