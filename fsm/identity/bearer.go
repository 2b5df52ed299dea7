package identity

import (
	"regexp"
	"slices"
	"strings"

	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A Bearer is an issuer's rule for mapping the claims of a token to a principal. For example, the Subject
// "/user/{name}" with the Match "email={name}@example.org" maps ada@example.org to /user/ada.
type Bearer struct {
	// Subject is a template for the principal's path, with placeholders in braces.
	Subject string
	// Match lists conditions of the form "CLAIM=PATTERN", which must all hold. Their placeholders capture
	// the values for Subject. If Match is empty, each placeholder in Subject names a claim.
	Match []string
}

// Limits of a Bearer.
const (
	// MaxMatches is the maximum number of conditions in Match.
	MaxMatches = 8
	// MaxPattern is the maximum length of Subject and of each condition, in bytes. It does not apply to a
	// Bearer that uses nothing but a {sub} segment.
	MaxPattern = 240
)

// The first release supported only a {sub} segment. Any other Bearer is encoded in the existing fields of an
// Issuer, so that the first release stores the same record but maps no token to a principal. Issuer.Subject
// gets a suffix that no principal has. The real template and the conditions are stored as scopes whose
// names contain a space, which no token's scope can.
const (
	byClaimsSuffix     = "/" + subPlaceholder + "/~by-claims"
	subjectScopePrefix = "subject "
	matchScopePrefix   = "match "
)

// Bearer decodes the issuer's rule for mapping tokens to principals.
func (i *Issuer) Bearer() Bearer {
	if !strings.HasSuffix(i.Subject, byClaimsSuffix) {
		return Bearer{Subject: i.Subject}
	}
	var b Bearer
	for _, s := range i.Scopes {
		if subject, ok := strings.CutPrefix(s.Name, subjectScopePrefix); ok {
			b.Subject = subject
		}
		if match, ok := strings.CutPrefix(s.Name, matchScopePrefix); ok {
			b.Match = append(b.Match, match)
		}
	}
	return b
}

// Recordable converts an issuer from an API request to the form that RecordIssuer stores. It rejects an
// invalid Bearer, and scopes that no token could have.
func Recordable(in *pb.Issuer) (*pb.Issuer, error) {
	b := Bearer{Subject: in.GetSubject(), Match: in.GetMatch()}
	if err := b.check(); err != nil {
		return nil, err
	}
	for _, s := range in.GetScopes() {
		if strings.ContainsFunc(s.Scope, isForbiddenInScope) {
			return nil, fault.Invalid.New("invalid scope %.80q: it must be printable ASCII without spaces, quotes or backslashes", s.Scope)
		}
	}
	record := &pb.Issuer{
		Issuer:    in.GetIssuer(),
		Audience:  in.GetAudience(),
		Algorithm: in.GetAlgorithm(),
		Subject:   b.Subject,
		Scopes:    in.GetScopes(),
		Discover:  in.GetDiscover(),
		Ca:        in.GetCa(),
	}
	usesOnlySub := len(b.Match) == 0 && hasSubSegment(b.Subject) && strings.Count(b.Subject, "{") == 1
	if usesOnlySub {
		return record, nil
	}
	for _, pattern := range append(slices.Clone(b.Match), b.Subject) {
		if len(pattern) > MaxPattern {
			return nil, fault.Invalid.New("%.80q is %d bytes long, and the limit for a subject or a match pattern is %d", pattern, len(pattern), MaxPattern)
		}
	}
	record.Subject = string(folderOf(b.Subject)) + byClaimsSuffix
	record.Scopes = append(slices.Clone(in.GetScopes()), &pb.ScopeRoles{Scope: subjectScopePrefix + b.Subject})
	for _, match := range b.Match {
		record.Scopes = append(record.Scopes, &pb.ScopeRoles{Scope: matchScopePrefix + match})
	}
	return record, nil
}

func isForbiddenInScope(r rune) bool { return r <= ' ' || r == '"' || r == '\\' || r > '~' }

// hasSubSegment reports whether {sub} is a whole segment of the template.
func hasSubSegment(template string) bool {
	return strings.Contains(template+"/", "/"+subPlaceholder+"/")
}

// folderOf returns the directory that contains every path that a subject template can produce.
func folderOf(subject string) path.Path {
	before, _, _ := strings.Cut(subject, "{")
	return path.Path(before[:max(1, strings.LastIndexByte(before, '/'))])
}

// A patternPart is either literal text, or the name of a placeholder without its braces.
type patternPart struct {
	text          string
	isPlaceholder bool
}

// patternPartRegexp matches one placeholder, or a run of literal text without braces.
var patternPartRegexp = regexp.MustCompile(`\{([A-Za-z0-9_.-]{1,64})\}|[^{}]+`)

// parsePattern splits a pattern or template into literals and placeholders.
func parsePattern(pattern string) ([]patternPart, error) {
	var parts []patternPart
	matchedBytes := 0
	for _, found := range patternPartRegexp.FindAllStringSubmatch(pattern, -1) {
		matchedBytes += len(found[0])
		if name := found[1]; name != "" {
			parts = append(parts, patternPart{text: name, isPlaceholder: true})
		} else {
			parts = append(parts, patternPart{text: found[0]})
		}
	}
	if matchedBytes != len(pattern) { // the regexp skipped a brace that is not part of a valid placeholder
		return nil, fault.Invalid.New("%.80q: a name in braces must be 1 to 64 characters of A-Z, a-z, 0-9 and _.-", pattern)
	}
	return parts, nil
}

// check rejects a Bearer that can never produce a principal's path, or that could accidentally map
// different identities to the same principal.
func (b Bearer) check() error {
	parts, err := parsePattern(b.Subject)
	if err != nil {
		return fault.Invalid.New("subject %s", err)
	}
	captured, err := b.matchPlaceholders()
	if err != nil {
		return err
	}
	var example strings.Builder // Subject, with a sample value for each placeholder
	placeholders := 0
	for _, p := range parts {
		if !p.isPlaceholder {
			example.WriteString(p.text)
			continue
		}
		if len(b.Match) > 0 && !slices.Contains(captured, p.text) {
			return fault.Invalid.New("subject %q: {%s} must appear in one of the match patterns", b.Subject, p.text)
		}
		placeholders++
		example.WriteString("x")
	}
	for segment := range strings.SplitSeq(b.Subject, "/") {
		if strings.Count(segment, "{") > 1 {
			return fault.Invalid.New("subject %q: each path segment can have only one name in braces, or different tokens could map to the same principal", b.Subject)
		}
	}
	if placeholders == 0 && len(b.Match) == 0 { // with conditions, all matching tokens may share one principal
		return fault.Invalid.New("subject %q must be a path below %s or %s with a claim in braces, such as {sub} or {email}", b.Subject, tree.Users, tree.Workloads)
	}
	if _, err := ParsePrincipal(example.String()); err != nil {
		return fault.Invalid.New("subject %q: %s", b.Subject, err)
	}
	return nil
}

// matchPlaceholders validates the conditions in Match, and returns the names that they capture.
func (b Bearer) matchPlaceholders() (captured []string, err error) {
	if len(b.Match) > MaxMatches {
		return nil, fault.Invalid.New("too many match conditions: %d given, and the limit is %d", len(b.Match), MaxMatches)
	}
	for _, match := range b.Match {
		claim, pattern, _ := strings.Cut(match, "=")
		parts, err := parsePattern(pattern)
		if err != nil || claim == "" || pattern == "" {
			return nil, fault.Invalid.New("match %.80q must be CLAIM=PATTERN, where names in braces capture parts of the claim", match)
		}
		for i, p := range parts {
			switch {
			case !p.isPlaceholder:
			case p.text == "sub":
				return nil, fault.Invalid.New("match %q: {sub} is reserved for the token's whole subject: use another name", match)
			case i > 0 && parts[i-1].isPlaceholder:
				return nil, fault.Invalid.New("match %q: {%s} and {%s} must be separated by some text", match, parts[i-1].text, p.text)
			case slices.Contains(captured, p.text):
				return nil, fault.Invalid.New("match %q: {%s} is used twice", match, p.text)
			default:
				captured = append(captured, p.text)
			}
		}
	}
	return captured, nil
}

// Standard OpenID Connect claims. If email_verified is false, the address may belong to someone else.
const (
	claimEmail    = "email"
	claimVerified = "email_verified"
)

// Claims returns the names of the claims that Principal needs.
func (b Bearer) Claims() (names []string) {
	for _, match := range b.Match {
		claim, _, _ := strings.Cut(match, "=")
		names = append(names, claim)
	}
	parts, _ := parsePattern(b.Subject)
	for _, p := range parts {
		if p.isPlaceholder && len(b.Match) == 0 {
			names = append(names, p.text)
		}
	}
	if slices.Contains(names, claimEmail) {
		names = append(names, claimVerified)
	}
	return names
}

// Principal maps a token's claims to the path of a principal, which need not exist. It returns
// fault.Invalid if a claim is missing, unverified, does not match, or cannot be part of a path.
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
	parts, err := parsePattern(b.Subject)
	if err != nil {
		return "", err
	}
	var expanded strings.Builder
	for _, p := range parts {
		if !p.isPlaceholder {
			expanded.WriteString(p.text)
			continue
		}
		value := values[p.text]
		if value == "" {
			return "", fault.Invalid.New("the token has no claim %s", p.text)
		}
		if strings.Contains(value, "/") {
			return "", fault.Invalid.New("{%s} is %.80q, which is not a valid path segment", p.text, value)
		}
		expanded.WriteString(value)
	}
	return ParsePrincipal(expanded.String())
}

// matchClaim matches a claim's value against a pattern, and adds the captured placeholders to values. A
// placeholder captures at least one byte, and stops at the first occurrence of the literal that follows it.
// There is no backtracking.
func matchClaim(claim, pattern, value string, values map[string]string) error {
	parts, err := parsePattern(pattern)
	if err != nil {
		return err
	}
	rest := value
	for i, p := range parts {
		if !p.isPlaceholder {
			if !strings.HasPrefix(rest, p.text) {
				return mismatchError(claim, pattern, value)
			}
			rest = rest[len(p.text):]
			continue
		}
		end := len(rest)
		if i+1 < len(parts) && end > 0 {
			end = 1 + strings.Index(rest[1:], parts[i+1].text) // 0 if the literal is missing
		}
		if end <= 0 {
			return mismatchError(claim, pattern, value)
		}
		values[p.text] = rest[:end]
		rest = rest[end:]
	}
	if rest != "" {
		return mismatchError(claim, pattern, value)
	}
	return nil
}

func mismatchError(claim, pattern, value string) error {
	if value == "" {
		return fault.Invalid.New("the token has no claim %s", claim)
	}
	return fault.Invalid.New("the claim %s is %.80q, which does not match %q", claim, value, pattern)
}
