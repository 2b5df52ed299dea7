package signature

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"hash"
	"net/url"
	"strings"
	"time"

	"acquired/proto/fault"
)

// The versions of signatures.
const (
	// V4 is AWS Signature Version 4, which [Signature] implements. [Legacy] implements the other versions.
	V4 = "v4"
	// V2 signs the parameters of a query API such as EC2's.
	V2 = "v2"
	// V2Nova is V2 as OpenStack Nova computed it: "~" is encoded in names, and SignatureMethod is
	// signed as HmacSHA256 whatever the request says.
	V2Nova = "v2-nova"
	// S3V2 is the signature of S3's REST API, with HMAC-SHA1.
	S3V2 = "s3-v2"
	// V1 and V0 can be computed, for debugging, but never verify.
	V1 = "v1"
	V0 = "v0"
)

// The parameters that the older versions share.
const (
	accessParameter  = "AWSAccessKeyId"
	valueParameter   = "Signature"
	expiresParameter = "Expires"
)

// Legacy is a signature older than version 4, together with the parts of the request that it covers.
type Legacy struct {
	// Version is never V2Nova for a received request, which looks like one of V2.
	Version string
	// Access is the id of the signer's access key.
	Access string
	// Value is the signature itself, in base64.
	Value string
	// Shareable reports that the signature is, or could have been, part of a URL.
	Shareable bool

	// Either signed or expires is set.
	signed, expires time.Time
	request         *Request
	// parameters are those of the query and the form, decoded. S3V2 has none.
	parameters url.Values
	// For S3V2, dates lists the values that a client may have signed as the date line, and amzHeaders holds the
	// signed x-amz-* lines.
	dates      []string
	amzHeaders string
}

// LegacyVersion returns the older version that a request claims to be signed with, or "".
func LegacyVersion(r *Request) string {
	for _, authorization := range r.values(authorizationHeader) {
		if strings.HasPrefix(authorization, algorithm) {
			return ""
		}
		if strings.HasPrefix(authorization, s3Scheme) {
			return S3V2
		}
	}
	if r.size() > MaxBytes {
		return "" // Of refuses it
	}
	given := make(map[string]string)
	for _, p := range parameters(r.Query + "&" + string(r.Form[:min(len(r.Form), MaxFormBytes)])) {
		given[p.name] = p.value
	}
	switch version := given[versionParameter]; {
	case given["X-Amz-Algorithm"] != "":
		return ""
	case len(r.Form) > MaxFormBytes:
		return V2 // LegacyOf refuses it
	case given[valueParameter] == "":
		return ""
	case version != "":
		return "v" + version
	case given["Action"] != "":
		return V0 // it had no SignatureVersion
	}
	return S3V2
}

// LegacyOf reads the signature of a request for which [LegacyVersion] returns a version.
func LegacyOf(r *Request) (*Legacy, error) {
	switch version := LegacyVersion(r); {
	case r.size() > MaxBytes:
		return nil, refused("the request has %d bytes without its body, over the limit of %d", r.size(), MaxBytes)
	case version == S3V2:
		return readS3(r)
	case version == V0 || version == V1 || version == V2:
		return readQuery(r, version)
	case version == "":
		return nil, refused("the request is not signed with a legacy signature version")
	default:
		return nil, refused("%s %.20q is unknown: sign with version 4", versionParameter, version[1:])
	}
}

// CheckVersion refuses versions 0 and 1, which do not protect the whole request, and explains why.
func CheckVersion(version string) error {
	switch version {
	case V0:
		return refused("signature version 0 is never accepted, because it covers only Action and Timestamp: sign with version 4")
	case V1:
		return refused("signature version 1 is never accepted, because it joins names and values without separators, " +
			"so different requests have the same signature: sign with version 4")
	}
	return nil
}

// SignLegacy signs a request with an older version. It adds the signature to the request's
// headers, to its form if it has one, or else to its query.
func SignLegacy(r *Request, version, access, secret string, now time.Time) (*Legacy, error) {
	switch version {
	case S3V2:
		return signS3(r, access, secret, now)
	case V0, V1, V2, V2Nova:
		return signQuery(r, version, access, secret, now)
	}
	return nil, fault.Invalid.New("unknown signature version %.20q", version)
}

// Fresh refuses a signature that is too old, has expired, or would be valid for too long.
func (l *Legacy) Fresh(now time.Time) error {
	v4 := Signature{Time: l.signed}
	if l.Version == S3V2 {
		v4.Service = s3
	}
	switch {
	case l.expires.IsZero():
		return v4.Fresh(now)
	case now.After(l.expires):
		return refused("the signature expired at %s, and the time is now %s", l.expires.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	case l.expires.Sub(now) > maxLifetime+v4.skew():
		return refused("the signature expires at %s, which is more than 7 days from now", l.expires.UTC().Format(time.RFC3339))
	}
	return nil
}

// StringsToSign returns every text that a client may have signed for the request, because clients differ in
// details. The first text follows the standard.
func (l *Legacy) StringsToSign() []string {
	switch l.Version {
	case S3V2:
		return l.s3Strings()
	case V0:
		return []string{l.parameters.Get("Action") + l.parameters.Get(timestampParameter)}
	case V1:
		return []string{l.v1String()}
	}
	return l.v2Strings()
}

// Sign returns the signature of one of [Legacy.StringsToSign].
func (l *Legacy) Sign(text, secret string) string {
	var digest func() hash.Hash = sha1.New
	if l.Version == V2Nova || l.Version == V2 && l.parameters.Get(methodParameter) != hmacSHA1 {
		digest = sha256.New
	}
	mac := hmac.New(digest, []byte(secret))
	mac.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// Verify reports whether the signature was made with the secret. It always returns false for versions 0 and 1. If
// nova is set, it also accepts a version 2 signature with the deviations of V2Nova.
func (l *Legacy) Verify(secret string, nova bool) bool {
	if CheckVersion(l.Version) != nil {
		return false
	}
	if l.Version == V2 && !isMethod(l.parameters.Get(methodParameter)) {
		return nova && l.asNova().matches(secret)
	}
	return l.matches(secret) || nova && l.Version == V2 && l.asNova().matches(secret)
}

func (l *Legacy) asNova() *Legacy {
	nova := *l
	nova.Version = V2Nova
	return &nova
}

func (l *Legacy) matches(secret string) bool {
	matched := 0
	for _, text := range l.StringsToSign() {
		matched |= subtle.ConstantTimeCompare([]byte(l.Sign(text, secret)), []byte(l.Value))
	}
	return matched == 1
}
