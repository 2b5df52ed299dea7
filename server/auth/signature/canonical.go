package signature

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"path"
	"slices"
	"strings"
)

// This file builds the canonical request of AWS Signature Version 4: a normalized text form of the request, which
// the signer and the verifier must compute identically.

// StringToSign returns the text that is signed: the algorithm, the time, the scope and the hash of the canonical
// request.
func (s *Signature) StringToSign(r *Request) string {
	hash := sha256.Sum256([]byte(s.Canonical(r)))
	return strings.Join([]string{algorithm, s.Date(), s.scope(), hex.EncodeToString(hash[:])}, "\n")
}

// Canonical returns the canonical request. Equivalent requests have the same canonical request, however they were
// written.
func (s *Signature) Canonical(r *Request) string {
	lines := []string{r.Method, s.path(r), canonicalQuery(r.Query)}
	for _, name := range s.Headers {
		lines = append(lines, name+":"+strings.Join(r.values(name), ","))
	}
	return strings.Join(append(lines, "", strings.Join(s.Headers, ";"), s.body(r)), "\n")
}

// body returns the canonical request's line for the body. That is the header x-amz-content-sha256 if there is one,
// UNSIGNED-PAYLOAD for a presigned S3 URL, and otherwise the hash of the body.
func (s *Signature) body(r *Request) string {
	if declared := r.values(bodyHeader); len(declared) > 0 {
		return declared[0]
	}
	if s.Service == s3 && s.Lifetime > 0 {
		return unsignedBody
	}
	return hex.EncodeToString(r.BodySHA256)
}

// path returns the canonical path. S3 signs the path exactly as it was received. Other services normalize the path,
// and percent-encode it a second time.
func (s *Signature) path(r *Request) string {
	if s.Service == s3 {
		return cmp.Or(r.Path, "/")
	}
	if s.unclean {
		return escape(r.Path, "/")
	}
	clean := path.Clean("/" + r.Path)
	if strings.HasSuffix(r.Path, "/") && clean != "/" {
		clean += "/"
	}
	return escape(clean, "/")
}

type parameter struct{ name, value string }

// parameters splits a query string into its decoded parameters, in order.
func parameters(query string) (all []parameter) {
	for part := range strings.SplitSeq(query, "&") {
		if part == "" {
			continue
		}
		name, value, _ := strings.Cut(part, "=")
		all = append(all, parameter{unescape(name), unescape(value)})
	}
	return all
}

func canonicalQuery(query string) string {
	var all []parameter
	for _, p := range parameters(query) {
		if p.name != signatureParameter {
			all = append(all, parameter{escape(p.name, ""), escape(p.value, "")})
		}
	}
	slices.SortFunc(all, func(a, b parameter) int { return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.value, b.value)) })
	parts := make([]string, len(all))
	for i, p := range all {
		parts[i] = p.name + "=" + p.value
	}
	return strings.Join(parts, "&")
}

const upperHex = "0123456789ABCDEF"

// escape percent-encodes every byte except letters, digits, "-._~" and the characters in plain.
func escape(s, plain string) string {
	var b strings.Builder
	for i := range len(s) {
		c := s[i]
		if 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.IndexByte("-._~"+plain, c) >= 0 {
			b.WriteByte(c)
			continue
		}
		b.Write([]byte{'%', upperHex[c>>4], upperHex[c&15]})
	}
	return b.String()
}

// unescape decodes valid percent escapes, and leaves malformed escapes unchanged. It does not turn "+" into a
// space.
func unescape(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '%' && i+2 < len(s) {
			if decoded, err := hex.DecodeString(s[i+1 : i+3]); err == nil {
				b.Write(decoded)
				i += 2
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}
