// Package signature reads and checks requests that are signed with AWS Signature Version 4 or an older one.
// Its functions are pure: they know no keys and no clock.
package signature

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"time"

	"acquired/proto/fault"
)

// Request is an HTTP request as a server received it.
type Request struct {
	Method string
	// Host is the Host header, if the headers do not have it.
	Host string
	// Path and Query are as in the first line of the request, without "?".
	Path, Query string
	Headers     []Header
	// BodySHA256 is the hash of the body: 32 bytes.
	BodySHA256 []byte
	// Form is the body, if it is application/x-www-form-urlencoded. Only versions 0 to 2 need it.
	Form []byte
	// Bucket is set if the host names an S3 bucket. Only [S3V2] needs it.
	Bucket string
}

// Header is one line of the headers.
type Header struct{ Name, Value string }

// Signature holds the fields of a version 4 signature, as the request states them. Its "scope" is the text
// DATE/REGION/SERVICE/aws4_request, which follows the access key in the credential.
type Signature struct {
	// Access identifies the signer's access key. It is the part of the credential before the scope.
	Access string
	Time   time.Time
	// Region and Service are in the scope. The service "s3" has its own canonical form.
	Region, Service string
	// Headers lists the names of the signed headers, in lower case and sorted.
	Headers []string
	// Lifetime is how long a presigned URL is valid. It is zero for a signature in the Authorization header.
	Lifetime time.Duration
	// Value is in hexadecimal digits. It is empty when the request is yet to be signed.
	Value string
	// unclean is set if the path was signed without normalizing "//" and "..", as some clients do.
	unclean bool
}

const (
	algorithm  = "AWS4-HMAC-SHA256"
	terminator = "aws4_request"
	dateForm   = "20060102T150405Z"
	dayForm    = "20060102"
	s3         = "s3"

	authorizationHeader = "authorization"
	dateHeader          = "x-amz-date"
	bodyHeader          = "x-amz-content-sha256"
	signatureParameter  = "X-Amz-Signature"
	unsignedBody        = "UNSIGNED-PAYLOAD"

	// MaxBytes is how long a request may be, without its body.
	MaxBytes = 64 << 10
	// maxLifetime is the longest time for which a presigned URL may be valid.
	maxLifetime = 7 * 24 * time.Hour
)

// skew returns how far the signer's clock may differ from the verifier's.
func (s *Signature) skew() time.Duration {
	if s.Service == s3 {
		return 15 * time.Minute
	}
	return 5 * time.Minute
}

// Of parses the version 4 signature of a request, without verifying it. It returns an error if the signature is
// missing or malformed, or does not cover every part of the request that must be signed.
func Of(r *Request) (*Signature, error) {
	if n := r.size(); n > MaxBytes {
		return nil, refused("the request has %d bytes without its body, and the limit is %d", n, MaxBytes)
	}
	s, err := r.inHeader()
	if err != nil {
		return nil, err
	}
	if s == nil {
		s, err = r.inQuery()
	}
	if err != nil {
		return nil, err
	}
	return s, s.covers(r)
}

func (r *Request) size() int {
	n := len(r.Method) + len(r.Host) + len(r.Path) + len(r.Query) + len(r.Bucket)
	for _, h := range r.Headers {
		n += len(h.Name) + len(h.Value)
	}
	return n
}

func refused(format string, args ...any) error { return fault.Unauthenticated.New(format, args...) }

// inHeader parses the signature in the Authorization header. It returns nil if there is no such header.
func (r *Request) inHeader() (*Signature, error) {
	text, err := r.one(authorizationHeader)
	if text == "" || err != nil {
		return nil, err
	}
	rest, ok := strings.CutPrefix(text, algorithm+" ")
	if !ok {
		return nil, refused("the Authorization header does not use %s", algorithm)
	}
	fields := make(map[string]string)
	for part := range strings.SplitSeq(rest, ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(part), "=")
		fields[name] = value
	}
	date, err := r.one(dateHeader)
	if err != nil {
		return nil, err
	}
	return parse(fields["Credential"], date, fields["SignedHeaders"], fields["Signature"])
}

// inQuery parses the signature in the query string of a presigned URL.
func (r *Request) inQuery() (*Signature, error) {
	fields := make(map[string]string)
	for _, p := range parameters(r.Query) {
		if _, twice := fields[p.name]; twice && strings.HasPrefix(p.name, "X-Amz-") {
			return nil, refused("the parameter %s is given twice", p.name)
		}
		fields[p.name] = p.value
	}
	if fields["X-Amz-Algorithm"] != algorithm {
		return nil, refused("the request is not signed with %s", algorithm)
	}
	s, err := parse(fields["X-Amz-Credential"], fields["X-Amz-Date"], fields["X-Amz-SignedHeaders"], fields[signatureParameter])
	if err != nil {
		return nil, err
	}
	seconds, err := strconv.ParseUint(fields["X-Amz-Expires"], 10, 32)
	s.Lifetime = time.Duration(seconds) * time.Second
	if err != nil || s.Lifetime < time.Second || s.Lifetime > maxLifetime {
		return nil, refused("X-Amz-Expires is %.20q, but must be 1 to %d seconds", fields["X-Amz-Expires"], maxLifetime/time.Second)
	}
	return s, nil
}

// one returns the value of a header, or "" if it is absent. It fails if the header occurs more than once.
func (r *Request) one(name string) (string, error) {
	values := r.values(name)
	if len(values) > 1 {
		return "", refused("the header %s is given %d times", name, len(values))
	}
	return strings.Join(values, ""), nil
}

func (r *Request) values(name string) (values []string) {
	for _, h := range r.Headers {
		if strings.EqualFold(h.Name, name) {
			values = append(values, strings.Join(strings.Fields(h.Value), " "))
		}
	}
	if name == "host" && r.Host != "" {
		values = append(values, r.Host)
	}
	return values
}

// parse builds a Signature from its fields. It reads the scope from the end of the credential, because the name of
// the access key may itself contain slashes.
func parse(credential, date, headers, value string) (*Signature, error) {
	parts := strings.Split(credential, "/")
	last := len(parts) - 1
	if last < 4 || parts[last] != terminator {
		return nil, refused("the credential %.200q must have the form KEY/DATE/REGION/SERVICE/%s", credential, terminator)
	}
	at, err := time.Parse(dateForm, date)
	if err != nil {
		return nil, refused("the signature's date is %.40q, but must have the form %s", date, dateForm)
	}
	if parts[last-3] != at.Format(dayForm) {
		return nil, refused("the credential is dated %.20q, but the request is dated %s", parts[last-3], at.Format(dayForm))
	}
	s := &Signature{
		Access: strings.Join(parts[:last-3], "/"), Time: at, Region: parts[last-2], Service: parts[last-1],
		Headers: strings.Split(headers, ";"), Value: value,
	}
	if !slices.IsSorted(s.Headers) || headers != strings.ToLower(headers) {
		return nil, refused("the signed headers %.200q must be lower-case and sorted", headers)
	}
	return s, nil
}

// covers refuses a signature that omits anything that could change the meaning of the request: the host, the
// content type, an x-amz-* header or the body. Only S3 requests may leave the body unsigned.
func (s *Signature) covers(r *Request) error {
	names := []string{"host"}
	for _, h := range r.Headers {
		name := strings.ToLower(h.Name)
		if name == "content-type" || strings.HasPrefix(name, "x-amz-") {
			names = append(names, name)
		}
	}
	for _, name := range names {
		if !slices.Contains(s.Headers, name) {
			return refused("the signature does not cover the header %s", name)
		}
	}
	if hosts := r.values("host"); len(hosts) != 1 {
		return refused("the request has %d Host headers, but must have one", len(hosts))
	}
	declared, err := r.one(bodyHeader)
	switch {
	case err != nil:
		return err
	case declared == unsignedBody && s.Service == s3:
		return nil
	case declared != "" && declared != hex.EncodeToString(r.BodySHA256):
		return refused("%s does not match the hash of the body", bodyHeader)
	case len(r.BodySHA256) != sha256.Size && (s.Lifetime == 0 || s.Service != s3):
		return refused("the hash of the body has %d bytes, not %d", len(r.BodySHA256), sha256.Size)
	}
	return nil
}

// Fresh refuses a signature whose time differs from now by more than the allowed clock skew. A presigned URL
// instead stays valid for its Lifetime after it was signed.
func (s *Signature) Fresh(now time.Time) error {
	if age := now.Sub(s.Time); age < -s.skew() || age > cmp.Or(s.Lifetime, s.skew()) {
		return refused("the request was signed at %s, but the time is now %s: the clocks may differ by at most %s",
			s.Time.Format(time.RFC3339), now.UTC().Format(time.RFC3339), s.skew())
	}
	return nil
}

// Made reports whether the request's signature was made with the secret. The path may have been signed with or
// without normalization.
func (s *Signature) Made(r *Request, secret string) bool {
	made := func(s *Signature) bool {
		return subtle.ConstantTimeCompare([]byte(s.Sign(r, secret)), []byte(s.Value)) == 1
	}
	other := *s
	other.unclean = true
	return made(s) || made(&other)
}

// Sign computes the signature of the request with the secret, in hexadecimal.
func (s *Signature) Sign(r *Request, secret string) string {
	key := []byte("AWS4" + secret)
	for _, part := range []string{s.Time.Format(dayForm), s.Region, s.Service, terminator} {
		key = sum(key, part)
	}
	return hex.EncodeToString(sum(key, s.StringToSign(r)))
}

func sum(key []byte, text string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}

// New adds an X-Amz-Date header to a request, and returns a Signature that covers all of its headers. The caller
// sets Value to the result of Sign.
func New(r *Request, access, region, service string, now time.Time) *Signature {
	s := &Signature{Access: access, Time: now.UTC().Truncate(time.Second), Region: region, Service: service}
	r.Headers = append(r.Headers, Header{"X-Amz-Date", s.Date()})
	s.Headers = []string{"host"}
	for _, h := range r.Headers {
		s.Headers = append(s.Headers, strings.ToLower(h.Name))
	}
	slices.Sort(s.Headers)
	s.Headers = slices.Compact(s.Headers)
	return s
}

// Date returns the value of the X-Amz-Date header.
func (s *Signature) Date() string { return s.Time.Format(dateForm) }

// Authorization returns the value of the Authorization header.
func (s *Signature) Authorization() string {
	return algorithm + " Credential=" + s.Access + "/" + s.scope() + ", SignedHeaders=" + strings.Join(s.Headers, ";") + ", Signature=" + s.Value
}

func (s *Signature) scope() string {
	return strings.Join([]string{s.Time.Format(dayForm), s.Region, s.Service, terminator}, "/")
}
