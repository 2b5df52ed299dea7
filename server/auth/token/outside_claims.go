package token

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"acquired/proto/fault"
)

// parse decodes and validates the payload of an external token whose signature has been verified.
func (o Outside) parse(data []byte) (verifiedOutsideToken, error) {
	members, err := parseObject(data)
	if err != nil {
		return verifiedOutsideToken{}, fault.Unauthenticated.New("token payload %s", err)
	}
	if issuer, _ := members.text("iss"); issuer != o.Issuer {
		return verifiedOutsideToken{}, fault.Unauthenticated.New("token issuer is not %s", o.Issuer)
	}
	if !claimContains(members, "aud", o.Audience) {
		return verifiedOutsideToken{}, fault.Unauthenticated.New("token audience is not %s", o.Audience)
	}
	subject, ok := members.text("sub")
	if !ok || !isName(subject) {
		return verifiedOutsideToken{}, fault.Unauthenticated.New("token subject must be 1 to %d bytes without control characters", maxName)
	}
	id, ok := members.text("jti")
	if members.has("jti") && (!ok || !isName(id)) {
		return verifiedOutsideToken{}, fault.Unauthenticated.New("token id must be 1 to %d bytes without control characters", maxName)
	}
	scopes, ok := parseScopes(members)
	if !ok {
		return verifiedOutsideToken{}, fault.Unauthenticated.New("token may have at most %d scopes, each of printable ASCII without quotes or backslashes", MaxScopes)
	}
	claims := OutsideClaims{ID: id, Subject: subject, Named: members.scalarClaims(o.Claims), Scopes: scopes}
	verified := verifiedOutsideToken{claims: claims}
	err = verified.parseTimes(members)
	return verified, err
}

// ReadClaims returns the named claims of a token, in the form of OutsideClaims.Named. It does not verify
// the token, so the values may be forged. A malformed token fails with fault.Unauthenticated.
func ReadClaims(token string, names []string) (map[string]string, error) {
	if err := checkLength(token); err != nil {
		return nil, err
	}
	parts, err := split(token)
	if err != nil {
		return nil, err
	}
	members, err := parseObject(parts.payload)
	if err != nil {
		return nil, fault.Unauthenticated.New("token payload %s", err)
	}
	return members.scalarClaims(names), nil
}

// scalarClaims returns those of the named members that scalar accepts, or nil if there are none.
func (o object) scalarClaims(names []string) (found map[string]string) {
	for _, name := range names {
		text, ok := o.scalar(name)
		if !ok {
			continue
		}
		if found == nil {
			found = make(map[string]string, len(names))
		}
		found[name] = text
	}
	return found
}

// scalar returns the text of a member that is an integer, a boolean, or a string that satisfies isName.
func (o object) scalar(name string) (string, bool) {
	if text, ok := o.text(name); ok {
		return text, isName(text)
	}
	literal := string(o[name])
	return literal, integerOrBoolean.MatchString(literal)
}

// integerOrBoolean matches a JSON boolean, or an integer of up to 19 digits.
var integerOrBoolean = regexp.MustCompile(`^(0|-?[1-9][0-9]{0,18}|true|false)$`)

// parseTimes reads the required claim "exp", and the optional "iat" and "nbf".
func (c *verifiedOutsideToken) parseTimes(members object) error {
	var ok bool
	c.claims.ExpiresAt, ok = members.numericDate("exp")
	if !ok {
		return fault.Unauthenticated.New("token expiry (exp) is missing or invalid: it must be a Unix time between the years 1970 and 9999")
	}
	c.claims.IssuedAt, ok = members.numericDate("iat")
	if members.has("iat") && !ok {
		return fault.Unauthenticated.New("token issue time (iat) must be a Unix time between the years 1970 and 9999")
	}
	c.notBefore, ok = members.numericDate("nbf")
	if members.has("nbf") && !ok {
		return fault.Unauthenticated.New("token start time (nbf) must be a Unix time between the years 1970 and 9999")
	}
	return nil
}

// claimContains reports whether the named claim equals text, or is an array of strings that contains it.
func claimContains(members object, name, text string) bool {
	if single, ok := members.text(name); ok {
		return single == text
	}
	list, _ := members.texts(name)
	return slices.Contains(list, text)
}

// parseScopes reads the "scope" claim, or else "scp". Either can be an array or a space-separated string.
func parseScopes(members object) (scopes []string, ok bool) {
	name := "scope"
	if !members.has(name) {
		name = "scp"
	}
	if !members.has(name) {
		return nil, true
	}
	var joined string
	if err := json.Unmarshal(members[name], &joined); err == nil {
		scopes = strings.FieldsFunc(joined, func(r rune) bool { return r == ' ' })
	} else if err := json.Unmarshal(members[name], &scopes); err != nil {
		return nil, false
	}
	if len(scopes) == 0 {
		return nil, true
	}
	return scopes, len(scopes) <= MaxScopes && !slices.ContainsFunc(scopes, isInvalidScope)
}

// isName reports whether text has 1 to maxName bytes and no control characters, which could corrupt a log or
// a terminal.
func isName(text string) bool {
	return text != "" && len(text) <= maxName && !strings.ContainsFunc(text, unicode.IsControl)
}

// isInvalidScope reports whether text is too long, or breaks the syntax of a scope in RFC 6749.
func isInvalidScope(text string) bool {
	return text == "" || len(text) > maxName || strings.ContainsFunc(text, func(r rune) bool {
		return r <= ' ' || r == '"' || r == '\\' || r > '~'
	})
}
