package identity

import (
	"fmt"
	"io"
	"net/url"
	"slices"

	"acquired/cmd/acquired/cli"
	"acquired/server/auth/signature"
)

var signatureVersions = []string{signature.V4, signature.V2, signature.V2Nova, signature.S3V2, signature.V1, signature.V0}

// legacySignature is what sign prints for a version before 4.
type legacySignature struct {
	Version   string `json:"version"`
	Signature string `json:"signature"`
	// One of URL, Form and Headers carries a new signature.
	URL     string   `json:"url,omitempty"`
	Form    string   `json:"form,omitempty"`
	Headers []string `json:"headers,omitempty"`
	// Given is the signature that the request had.
	Given  string `json:"given,omitempty"`
	ToSign string `json:"string_to_sign,omitempty"`
	// Refusal says why no cluster accepts the version.
	Refusal string `json:"refusal,omitempty"`
}

func (s legacySignature) Table(w io.Writer) {
	if s.ToSign != "" {
		fmt.Fprintf(w, "The string to sign (%s):\n%s\n\n", s.Version, s.ToSign)
	}
	if s.Given != "" {
		fmt.Fprintf(w, "the request has the signature %s\nthe secret makes the signature %s (%s)\n", s.Given, s.Signature, s.Version)
	}
	for _, line := range slices.Concat(s.Headers, []string{s.URL, s.Form, s.Refusal}) {
		if line != "" {
			fmt.Fprintln(w, line)
		}
	}
}

// checkLegacy checks a request's signature of a version before 4. There can be several candidates for the signed
// text. It returns the one that matches, or else the first.
func (s *signOptions) checkLegacy(r *signature.Request, secret string) (legacySignature, error) {
	given, err := signature.LegacyOf(r)
	if err != nil {
		return legacySignature{}, err
	}
	versions := []string{given.Version}
	switch {
	case given.Version == signature.V2 && s.version == signature.V2Nova:
		versions = []string{signature.V2Nova}
	case s.version != "" && s.version != given.Version:
		return legacySignature{}, cli.Usage("the request is signed with %s, not %s", given.Version, s.version)
	case given.Version == signature.V2 && s.version == "":
		versions = append(versions, signature.V2Nova)
	}
	var first legacySignature
	for _, version := range versions {
		given.Version = version
		for _, text := range given.StringsToSign() {
			candidate := s.describeLegacy(given, text, secret)
			candidate.Given = given.Value
			if candidate.Signature == given.Value {
				return candidate, nil
			}
			if first.Version == "" {
				first = candidate
			}
		}
	}
	return first, nil
}

// signLegacy signs the request with a version before 4, and returns the signed headers, form or URL.
func (s *signOptions) signLegacy(r *signature.Request, target url.URL, secret string) (legacySignature, error) {
	key, now, err := s.keyAndTime()
	if err != nil {
		return legacySignature{}, err
	}
	originalHeaders := len(r.Headers)
	signed, err := signature.SignLegacy(r, s.version, key, secret, now)
	if err != nil {
		return legacySignature{}, cli.Usage("%v", err)
	}
	result := s.describeLegacy(signed, signed.StringsToSign()[0], secret)
	switch {
	case s.version == signature.S3V2:
		for _, h := range r.Headers[originalHeaders:] {
			result.Headers = append(result.Headers, h.Name+": "+h.Value)
		}
	case len(r.Form) > 0:
		result.Form = string(r.Form)
	default:
		target.RawQuery = r.Query
		result.URL = target.String()
	}
	return result, nil
}

func (s *signOptions) describeLegacy(legacy *signature.Legacy, text, secret string) legacySignature {
	result := legacySignature{Version: legacy.Version, Signature: legacy.Sign(text, secret)}
	if s.explain {
		result.ToSign = text
	}
	if err := signature.CheckVersion(legacy.Version); err != nil {
		result.Refusal = err.Error()
	}
	return result
}
