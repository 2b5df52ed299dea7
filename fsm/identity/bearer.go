package identity

import (
	"regexp"
	"slices"
	"strings"

	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Bearer says which principal the bearer of an issuer's token is.
type Bearer struct {
	// Subject is the path, with names in braces.
	Subject string
	// Match are patterns, "CLAIM=PATTERN", which all must match. Without one a name in
	// the subject is that of a claim; with them it is one of theirs.
	Match []string
}

// Limits of a Bearer.
const (
	MaxMatches = 8
	// MaxPattern is in bytes, for what must match and for a subject of other than {sub}.
	MaxPattern = 240
)

// The state keeps a Bearer that is more than a "{sub}" in a form that the first
// release applies alike, and by which it finds no principal: the subject ends in a
// name that nobody has, and the patterns are scopes with a space, which no token has.
const (
	byClaims     = "/" + subjectMark + "/~by-claims"
	scopeSubject = "subject "
	scopeMatch   = "match "
)

// Bearer gives how principals are found for the issuer.
func (i *Issuer) Bearer() Bearer {
	if !strings.HasSuffix(i.Subject, byClaims) {
		return Bearer{Subject: i.Subject}
	}
	var b Bearer
	for _, s := range i.Scopes {
		if subject, ok := strings.CutPrefix(s.Name, scopeSubject); ok {
			b.Subject = subject
		}
		if match, ok := strings.CutPrefix(s.Name, scopeMatch); ok {
			b.Match = append(b.Match, match)
		}
	}
	return b
}

// Recordable gives the issuer of a request as RecordIssuer takes it. It refuses one
// whose tokens could never be those of a principal, and scopes that no token has.
func Recordable(in *pb.Issuer) (*pb.Issuer, error) {
	b := Bearer{in.GetSubject(), in.GetMatch()}
	if err := b.check(); err != nil {
		return nil, err
	}
	for _, s := range in.GetScopes() {
		if strings.ContainsFunc(s.Scope, func(r rune) bool { return r <= ' ' || r == '"' || r == '\\' || r > '~' }) {
			return nil, fault.Invalid.New("scope %.80q: no token has it, as scopes are printable ASCII without spaces, quotes and backslashes", s.Scope)
		}
	}
	record := &pb.Issuer{Issuer: in.GetIssuer(), Audience: in.GetAudience(), Algorithm: in.GetAlgorithm(), Subject: b.Subject, Scopes: in.GetScopes()}
	record.Discover, record.Ca = in.GetDiscover(), in.GetCa()
	if len(b.Match) == 0 && strings.Contains(b.Subject+"/", "/"+subjectMark+"/") && strings.Count(b.Subject, "{") == 1 {
		return record, nil
	}
	for _, pattern := range append(slices.Clone(b.Match), b.Subject) {
		if len(pattern) > MaxPattern {
			return nil, fault.Invalid.New("%.80q is %d bytes long: a subject and what must match have at most %d", pattern, len(pattern), MaxPattern)
		}
	}
	record.Subject = string(folderOf(b.Subject)) + byClaims
	record.Scopes = append(slices.Clone(in.GetScopes()), &pb.ScopeRoles{Scope: scopeSubject + b.Subject})
	for _, match := range b.Match {
		record.Scopes = append(record.Scopes, &pb.ScopeRoles{Scope: scopeMatch + match})
	}
	return record, nil
}

// folderOf gives the directory of all that a subject can name.
func folderOf(subject string) path.Path {
	before, _, _ := strings.Cut(subject, "{")
	return path.Path(before[:max(1, strings.LastIndexByte(before, '/'))])
}

// piece is a text of a pattern, or a name that stands for one.
type piece struct {
	text string
	name bool
}

// piecePattern finds them. Braces are for names only.
var piecePattern = regexp.MustCompile(`\{([A-Za-z0-9_.-]{1,64})\}|[^{}]+`)

func piecesOf(pattern string) ([]piece, error) {
	var pieces []piece
	length := 0
	for _, found := range piecePattern.FindAllStringSubmatch(pattern, -1) {
		length += len(found[0])
		if name := found[1]; name != "" {
			pieces = append(pieces, piece{name, true})
		} else {
			pieces = append(pieces, piece{found[0], false})
		}
	}
	if length != len(pattern) {
		return nil, fault.Invalid.New("%.80q: what is in braces is a name of 1 to 64 of A-Z, a-z, 0-9 and _.-", pattern)
	}
	return pieces, nil
}

// check refuses what could find no principal, and what could find one for two
// different tokens by accident.
func (b Bearer) check() error {
	pieces, err := piecesOf(b.Subject)
	if err != nil {
		return fault.Invalid.New("subject %s", err)
	}
	given, err := b.names()
	if err != nil {
		return err
	}
	var example strings.Builder
	names := 0
	for _, p := range pieces {
		if !p.name {
			example.WriteString(p.text)
			continue
		}
		if len(b.Match) > 0 && !slices.Contains(given, p.text) {
			return fault.Invalid.New("subject %q: {%s} is in no pattern of what must match, which are to give all names", b.Subject, p.text)
		}
		names++
		example.WriteString("x")
	}
	for segment := range strings.SplitSeq(b.Subject, "/") {
		if strings.Count(segment, "{") > 1 {
			return fault.Invalid.New("subject %q: a segment has one name in braces at most, or two tokens could be the same principal", b.Subject)
		}
	}
	if names == 0 && len(b.Match) == 0 { // with a match, all tokens that it admits may share one principal
		return fault.Invalid.New("subject %q: it is a path below %s or %s with a claim in braces, such as {sub} or {email}", b.Subject, tree.Users, tree.Workloads)
	}
	if _, err := ParsePrincipal(example.String()); err != nil {
		return fault.Invalid.New("subject %q: %s", b.Subject, err)
	}
	return nil
}

// names gives those of the patterns.
func (b Bearer) names() (given []string, err error) {
	if len(b.Match) > MaxMatches {
		return nil, fault.Invalid.New("%d claims must match: at most %d can be asked for", len(b.Match), MaxMatches)
	}
	for _, match := range b.Match {
		claim, pattern, _ := strings.Cut(match, "=")
		pieces, err := piecesOf(pattern)
		if err != nil || claim == "" || pattern == "" {
			return nil, fault.Invalid.New("match %.80q: it is CLAIM=PATTERN, in which names in braces stand for parts of the claim", match)
		}
		for i, p := range pieces {
			switch {
			case !p.name:
			case p.text == "sub":
				return nil, fault.Invalid.New("match %q: {sub} is the whole subject of a token: give the part another name", match)
			case i > 0 && pieces[i-1].name:
				return nil, fault.Invalid.New("match %q: nothing is between {%s} and {%s}, so nobody knows where one ends", match, pieces[i-1].text, p.text)
			case slices.Contains(given, p.text):
				return nil, fault.Invalid.New("match %q: {%s} is there twice", match, p.text)
			default:
				given = append(given, p.text)
			}
		}
	}
	return given, nil
}

// Claims of OpenID Connect: whoever gives an address of somebody else as theirs has
// the second as false.
const (
	claimEmail    = "email"
	claimVerified = "email_verified"
)

// Claims gives the names of the claims that say who the bearer is.
func (b Bearer) Claims() (names []string) {
	for _, match := range b.Match {
		claim, _, _ := strings.Cut(match, "=")
		names = append(names, claim)
	}
	pieces, _ := piecesOf(b.Subject)
	for _, p := range pieces {
		if p.name && len(b.Match) == 0 {
			names = append(names, p.text)
		}
	}
	if slices.Contains(names, claimEmail) {
		names = append(names, claimVerified)
	}
	return names
}

// Principal gives the principal that the claims say the bearer is. The error is a
// fault.Invalid that names the claim.
func (b Bearer) Principal(claims map[string]string) (path.Path, error) {
	if claims[claimEmail] != "" && claims[claimVerified] == "false" {
		return "", fault.Invalid.New("the issuer has not verified the e-mail address of the token")
	}
	values := claims
	if len(b.Match) > 0 {
		values = make(map[string]string, MaxMatches)
		for _, match := range b.Match {
			claim, pattern, _ := strings.Cut(match, "=")
			if err := matchClaim(claim, pattern, claims[claim], values); err != nil {
				return "", err
			}
		}
	}
	pieces, err := piecesOf(b.Subject)
	if err != nil {
		return "", err
	}
	var named strings.Builder
	for _, p := range pieces {
		if !p.name {
			named.WriteString(p.text)
			continue
		}
		value := values[p.text]
		if value == "" {
			return "", fault.Invalid.New("the token has no claim %s", p.text)
		}
		if strings.Contains(value, "/") {
			return "", fault.Invalid.New("{%s} is %.80q, which is no segment of a path", p.text, value)
		}
		named.WriteString(value)
	}
	return ParsePrincipal(named.String())
}

// matchClaim adds what the names of the pattern stand for to values. A name stands for
// one character or more, up to where the text after it occurs first.
func matchClaim(claim, pattern, value string, values map[string]string) error {
	pieces, err := piecesOf(pattern)
	if err != nil {
		return err
	}
	rest := value
	for i, p := range pieces {
		if !p.name {
			var ok bool
			if rest, ok = strings.CutPrefix(rest, p.text); !ok {
				return notMatched(claim, pattern, value)
			}
			continue
		}
		end := len(rest)
		if i+1 < len(pieces) && end > 0 {
			end = 1 + strings.Index(rest[1:], pieces[i+1].text)
		}
		if end <= 0 {
			return notMatched(claim, pattern, value)
		}
		values[p.text], rest = rest[:end], rest[end:]
	}
	if rest != "" {
		return notMatched(claim, pattern, value)
	}
	return nil
}

func notMatched(claim, pattern, value string) error {
	if value == "" {
		return fault.Invalid.New("the token has no claim %s", claim)
	}
	return fault.Invalid.New("the claim %s is %.80q, which does not match %q", claim, value, pattern)
}
