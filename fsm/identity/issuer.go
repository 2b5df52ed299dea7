package identity

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// RecordIssuer adds or replaces a trusted external issuer. A node has already validated its keys, and
// encrypted its shared secret if it has one.
var RecordIssuer = command.Audited(command.Define(&Commands, "identity.record_issuer", mayRecordIssuer, recordIssuer), noteIssuer)

// RemoveIssuer removes a trusted issuer, so that its tokens are no longer accepted.
var RemoveIssuer = command.Audited(command.Essential(command.Define(&Commands, "identity.remove_issuer", mayRemoveIssuer, removeIssuer)), noteRemoveIssuer)

// Issuers lists the trusted issuers.
var Issuers = command.DefineQuery(&Commands, "identity.issuers", maySeeIssuers, listIssuers)

// An Issuer is an external service, such as a CI system, whose JWTs the cluster accepts as credentials.
type Issuer struct {
	// Name, Audience and Algorithm are the "iss", "aud" and "alg" that its tokens must have.
	Name, Audience, Algorithm string
	// Subject is a template for the principal's path, in which the segment {sub} stands for the token's
	// subject. It can also encode a more general rule, so read it through the method Bearer.
	Subject string
	Scopes  []Scope
	// Keys holds the issuer's public keys, or its encrypted shared secret.
	Keys []byte
	// RootKey is the id of the root key that encrypts the secret. It is empty for public keys.
	RootKey string
	// Index is the log index at which this record was written. It serves as a version: a call is rejected
	// if its token was verified against a different version of the issuer.
	Index uint64
	// Discover means that nodes fetch the keys from the issuer, trusting CA if that is set. Keys is
	// then empty.
	Discover bool
	CA       string
}

func (i *Issuer) fields(f kv.Fields) kv.Fields {
	f = f.Text(&i.Name, &i.Audience, &i.Algorithm, &i.Subject, &i.RootKey).Bytes(&i.Keys).Uint(&i.Index)
	f = kv.List(f, &i.Scopes, MaxScopes, (*Scope).fields)
	if f.End(!i.Discover) {
		return f
	}
	return f.Bool(&i.Discover).Text(&i.CA)
}

// A Scope maps an OAuth scope to the roles that a token with that scope holds.
type Scope struct {
	Name  string
	Roles []path.Path
}

func (s *Scope) fields(f kv.Fields) kv.Fields { return f.Text(&s.Name).Paths(&s.Roles, MaxScopeRoles) }

// Limits of issuers.
const (
	MaxIssuers     = 256
	MaxIssuerName  = 255
	MaxScopes      = 128
	MaxScopeRoles  = 32
	MaxIssuerBytes = 64 << 10
	// subPlaceholder is the segment of Issuer.Subject that is replaced by a token's subject.
	subPlaceholder = "{sub}"
)

var issuers = kv.NewTable(&Schema, "identity/issuer", (*Issuer).fields,
	func(i Issuer) kv.StringKey { return kv.StringKey(i.Name) }, kv.Resident)

// mayRecordIssuer requires Admin on the root. It also requires the permissions that the issuer will exercise:
// VouchFor (obtaining credentials for others) on the directory of its principals, and ApplyRole on the roles of its
// scopes.
func mayRecordIssuer(_ kv.Reader, req *statev1.RecordIssuerRequest) ([]command.Need, error) {
	i, err := parseIssuer(req)
	if err != nil {
		return nil, err
	}
	needs := []command.Need{
		{Operation: command.Admin, Path: path.Root},
		{Operation: command.VouchFor, Path: subjectFolder(i.Subject)},
	}
	for _, scope := range i.Scopes {
		for _, role := range scope.Roles {
			needs = append(needs, needFor(role))
		}
	}
	return needs, nil
}

// parseIssuer validates a request, and converts it to an Issuer.
func parseIssuer(req *statev1.RecordIssuerRequest) (Issuer, error) {
	in := req.GetIssuer()
	i := Issuer{
		Name: in.GetIssuer(), Audience: in.GetAudience(), Algorithm: in.GetAlgorithm(), Subject: in.GetSubject(),
		Keys: req.Keys, RootKey: req.RootKey, Discover: in.GetDiscover(), CA: in.GetCa(),
	}
	if n := len(i.Name); n < 1 || n > MaxIssuerName || strings.ContainsRune(i.Name, 0) {
		return i, fault.Invalid.New("the name of an issuer must be 1 to %d bytes long, without NUL bytes; this one has %d bytes", MaxIssuerName, n)
	}
	if n := len(i.Audience); n < 1 || n > MaxIssuerName {
		return i, fault.Invalid.New("the audience of an issuer must be 1 to %d bytes long, not %d", MaxIssuerName, n)
	}
	switch n := len(i.Keys); {
	case i.Discover && (n > 0 || i.Algorithm == "HS256"):
		return i, fault.Invalid.New("an issuer with discovery cannot be given keys, and cannot use HS256")
	case i.CA != "" && !i.Discover, len(i.CA) > MaxIssuerBytes:
		return i, fault.Invalid.New("the CA of an issuer can only be set with discovery, and must be at most %d bytes long", MaxIssuerBytes)
	case !i.Discover && (n < 1 || n > MaxIssuerBytes):
		return i, fault.Invalid.New("the keys of an issuer must be 1 to %d bytes long, not %d", MaxIssuerBytes, n)
	}
	if !slices.Contains([]string{"RS256", "ES256", "EdDSA", "HS256"}, i.Algorithm) {
		return i, fault.Invalid.New("unknown algorithm %.20q: use RS256, ES256, EdDSA or HS256", i.Algorithm)
	}
	if !isValidSubject(i.Subject) {
		return i, fault.Invalid.New("subject %.80q must be a path below %s or %s in which one segment is %s", i.Subject, tree.Users, tree.Workloads, subPlaceholder)
	}
	err := i.readScopes(in.GetScopes())
	return i, err
}

// readScopes validates the scopes of a request, and appends them to i.Scopes.
func (i *Issuer) readScopes(scopes []*pb.ScopeRoles) error {
	if len(scopes) > MaxScopes {
		return fault.Invalid.New("too many scopes: %d given, and the limit is %d per issuer", len(scopes), MaxScopes)
	}
	for _, s := range scopes {
		if len(s.Scope) < 1 || len(s.Scope) > MaxIssuerName || len(s.Roles) > MaxScopeRoles {
			return fault.Invalid.New("a scope must be 1 to %d bytes long, and can give at most %d roles", MaxIssuerName, MaxScopeRoles)
		}
		scope := Scope{Name: s.Scope}
		for _, name := range s.Roles {
			role, err := parseRole(s.Scope, name)
			if err != nil {
				return err
			}
			if !tree.Roles.Covers(role) || role == tree.Roles {
				return fault.Invalid.New("invalid role %[2]s: the path must be below %[1]s", tree.Roles, role)
			}
			scope.Roles = append(scope.Roles, role)
		}
		i.Scopes = append(i.Scopes, scope)
	}
	return nil
}

// isValidSubject reports whether a template has exactly one {sub}, as a whole segment, and expands to the
// path of a principal.
func isValidSubject(template string) bool {
	example := strings.Replace(template, subPlaceholder, "x", 1)
	if _, err := ParsePrincipal(example); err != nil {
		return false
	}
	return len(template) <= path.MaxLength && strings.Count(template, subPlaceholder) == 1 && hasSubSegment(template)
}

// subjectFolder returns the directory above the {sub} segment of a valid template.
func subjectFolder(template string) path.Path {
	folder, _, _ := strings.Cut(template, "/"+subPlaceholder)
	p, err := path.Parse(folder)
	if err != nil {
		panic("identity: the template of an issuer was not checked")
	}
	return p
}

func recordIssuer(tx *command.Tx, req *statev1.RecordIssuerRequest) (*pb.PutIssuerResponse, error) {
	i, err := parseIssuer(req)
	if err != nil {
		return nil, err
	}
	for _, scope := range i.Scopes {
		for _, role := range scope.Roles {
			if tx.Format >= 2 && tree.ProjectRoles.Covers(role) {
				return nil, fault.Invalid.New("scope %.80q cannot give %s: project roles are managed by the project commands", scope.Name, role)
			}
			if tx.Format < 2 && isPattern(role) {
				// Format 1 has no role patterns, and rejects them as malformed paths.
				_, err := path.Parse(string(role))
				return nil, err
			}
		}
	}
	count := 0
	for other := range issuers.All(tx) {
		if other.Name != i.Name {
			count++
		} else if command.MustRepeatSettings(tx.Format, req.Replace) {
			if err := i.checkNothingLeftOut(&other); err != nil {
				return nil, err
			}
		}
	}
	if count >= MaxIssuers {
		return nil, fault.Exhausted.New("the limit of %d token issuers has been reached", count)
	}
	i.Index = tx.Index
	issuers.Put(tx.Tx, i)
	return &pb.PutIssuerResponse{Index: tx.Index}, nil
}

// checkNothingLeftOut refuses to replace the stored issuer if i lacks any of its settings.
func (i *Issuer) checkNothingLeftOut(stored *Issuer) error {
	object := "issuer " + fault.Quote(i.Name)
	settings := stored.describe()
	settings.Discover = false // an issuer that loses it has been given keys instead
	if err := command.CheckNothingLeftOut(object, settings, i.describe()); err != nil {
		return err
	}
	return command.CheckNothingLeftOut(object, &pb.PutIssuerRequest{Keys: stored.Keys}, &pb.PutIssuerRequest{Keys: i.Keys})
}

func mayRemoveIssuer(_ kv.Reader, req *pb.RemoveIssuerRequest) ([]command.Need, error) {
	if n := len(req.Issuer); n < 1 || n > MaxIssuerName {
		return nil, fault.Invalid.New("the name of an issuer must be 1 to %d bytes long, not %d", MaxIssuerName, n)
	}
	return []command.Need{{Operation: command.Admin, Path: path.Root}}, nil
}

func removeIssuer(tx *command.Tx, req *pb.RemoveIssuerRequest) (*pb.RemoveIssuerResponse, error) {
	if _, ok := issuers.Get(tx, kv.StringKey(req.Issuer)); !ok {
		return nil, fault.NotFound.New("issuer %q not found", req.Issuer)
	}
	issuers.Delete(tx.Tx, kv.StringKey(req.Issuer))
	return &pb.RemoveIssuerResponse{Index: tx.Index}, nil
}

func maySeeIssuers(kv.Reader, *pb.IssuersRequest) ([]command.Need, error) {
	return []command.Need{{Operation: command.Read, Path: path.Root}}, nil
}

func listIssuers(v *command.ReadView, _ *pb.IssuersRequest) (*pb.IssuersResponse, error) {
	res := &pb.IssuersResponse{}
	for i := range issuers.All(v) {
		res.Issuers = append(res.Issuers, i.describe())
	}
	return res, nil
}

// describe returns the issuer's settings, without its keys.
func (i *Issuer) describe() *pb.Issuer {
	bearer := i.Bearer()
	shown := &pb.Issuer{
		Issuer: i.Name, Audience: i.Audience, Algorithm: i.Algorithm,
		Subject: bearer.Subject, Match: bearer.Match, Discover: i.Discover, Ca: i.CA,
	}
	for _, scope := range i.Scopes {
		if strings.Contains(scope.Name, " ") {
			continue // not a real scope, but part of the encoded Bearer: see bearer.go
		}
		s := &pb.ScopeRoles{Scope: scope.Name}
		for _, role := range scope.Roles {
			s.Roles = append(s.Roles, string(role))
		}
		shown.Scopes = append(shown.Scopes, s)
	}
	return shown
}

// IssuerNamed looks up a trusted issuer. The name may come from an unverified token.
func IssuerNamed(r kv.Reader, name string) (Issuer, bool) {
	if name == "" || len(name) > MaxIssuerName || strings.ContainsRune(name, 0) {
		return Issuer{}, false
	}
	return issuers.Get(r, kv.StringKey(name))
}

// isIssuerUnchanged reports whether the caller's issuer still exists, in the version that verified its token.
func isIssuerUnchanged(r kv.Reader, caller *command.Caller) bool {
	i, ok := IssuerNamed(r, caller.Issuer)
	return ok && i.Index == caller.IssuerIndex
}

// scopeRoles returns the roles that the caller holds through the scopes of its external token.
func scopeRoles(r kv.Reader, caller *command.Caller) (names []string) {
	if len(caller.Scopes) == 0 {
		return nil
	}
	i, _ := IssuerNamed(r, caller.Issuer)
	for _, scope := range i.Scopes {
		if !slices.Contains(caller.Scopes, scope.Name) {
			continue
		}
		for _, role := range scope.Roles {
			if !isPattern(role) {
				names = append(names, string(role))
			}
		}
	}
	// Add the roles from patterns, such as "/role/usage/*/write", in which the star stands for a part of the scope.
	for _, scope := range caller.Scopes {
		names = append(names, i.patternRoles(r, scope)...)
	}
	return names
}
