package signature

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"acquired/proto/fault"
)

const secret = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"

// signedAt is when the vectors were signed.
var signedAt = time.Date(2015, 8, 30, 12, 36, 0, 0, time.UTC)

func requestTo(method, target, body string, headers ...Header) *Request {
	hash := sha256.Sum256([]byte(body))
	path, query, _ := strings.Cut(target, "?")
	return &Request{
		Method: method, Host: "example.amazonaws.com", Path: path, Query: query, BodySHA256: hash[:],
		Headers: append([]Header{{"X-Amz-Date", "20150830T123600Z"}}, headers...),
	}
}

// accepted says why a request is refused, as whoever verifies it does.
func accepted(r *Request, secret string, now time.Time) error {
	s, err := Of(r)
	if err != nil {
		return err
	}
	if err := s.Fresh(now); err != nil {
		return err
	}
	if !s.Made(r, secret) {
		return refused("another signature")
	}
	return nil
}

// TestVectors: each is accepted, and refused when a byte of it is another.
func TestVectors(t *testing.T) {
	t.Parallel()
	for _, v := range vectors {
		authorization := "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/service/aws4_request, SignedHeaders=" + v.signed + ", Signature=" + v.value
		signed := func() *Request {
			return requestTo(v.method, v.target, v.body, append([]Header{{"Authorization", authorization}}, v.headers...)...)
		}
		if err := accepted(signed(), secret, signedAt); err != nil {
			s, _ := Of(signed())
			t.Errorf("%s: %v; canonical:\n%s", v.name, err, s.Canonical(signed()))
		}
		for what, change := range map[string]func(*Request){
			"method":     func(r *Request) { r.Method += "X" },
			"host":       func(r *Request) { r.Host = "f" + r.Host[1:] },
			"path":       func(r *Request) { r.Path += "x" },
			"query":      func(r *Request) { r.Query += "&x" },
			"body":       func(r *Request) { r.BodySHA256[0]++ },
			"date":       func(r *Request) { r.Headers[0].Value = "20150830T123601Z" },
			"region":     func(r *Request) { r.Headers[1].Value = strings.Replace(authorization, "us-east-1", "us-east-2", 1) },
			"signature":  func(r *Request) { r.Headers[1].Value = authorization[:len(authorization)-1] + "x" },
			"new header": func(r *Request) { r.Headers = append(r.Headers, Header{"X-Amz-Copy-Source", "/other"}) },
			"new type":   func(r *Request) { r.Headers = append(r.Headers, Header{"Content-Type", "text/plain"}) },
		} {
			r := signed()
			change(r)
			if err := accepted(r, secret, signedAt); !errors.Is(err, fault.Unauthenticated) {
				t.Errorf("%s with another %s: %v, want fault.Unauthenticated", v.name, what, err)
			}
		}
	}
}

// TestSignedAddress is the vector get-vanilla-query, signed in the address.
func TestSignedAddress(t *testing.T) {
	t.Parallel()
	const query = "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=AKIDEXAMPLE%2F20150830%2Fus-east-1%2Fservice%2Faws4_request" +
		"&X-Amz-Date=20150830T123600Z&X-Amz-SignedHeaders=host&X-Amz-Expires=3600&X-Amz-Signature=e93c787ed7f371d5c6b165c1b38ede9550f4dce4144713e844b25b7192d3865d"
	r := requestTo("GET", "/?"+query, "")
	r.Headers = nil
	for after, ok := range map[time.Duration]bool{-5*time.Minute - 1: false, -5 * time.Minute: true, time.Hour: true, time.Hour + 1: false} {
		if err := accepted(r, secret, signedAt.Add(after)); (err == nil) != ok {
			t.Errorf("%s after it was signed: %v, want accepted: %t", after, err, ok)
		}
	}
	for _, other := range []string{"Expires=0", "Expires=604801", "Expires=-1", "Expires=3601", "Expires=3600&X-Amz-Expires=3600"} {
		r.Query = strings.Replace(query, "Expires=3600", other, 1)
		if err := accepted(r, secret, signedAt); err == nil {
			t.Errorf("with %s it is accepted", other)
		}
	}
}

func TestClocks(t *testing.T) {
	t.Parallel()
	for service, most := range map[string]time.Duration{"ec2": 5 * time.Minute, "s3": 15 * time.Minute} {
		s := &Signature{Service: service, Time: signedAt}
		for off, ok := range map[time.Duration]bool{most: true, most + time.Second: false, -most: true, -most - time.Second: false} {
			if err := s.Fresh(signedAt.Add(off)); (err == nil) != ok {
				t.Errorf("%s, clocks %s apart: %v, want accepted: %t", service, off, err, ok)
			}
		}
	}
}

// TestObjects: the path of an object is signed as it is, and its body need not be.
func TestObjects(t *testing.T) {
	t.Parallel()
	r := requestTo("PUT", "/bucket/a%2Fb//../c", "", Header{"X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD"})
	r.BodySHA256 = nil
	for service, ok := range map[string]bool{"s3": true, "ec2": false} {
		s := &Signature{Access: "KEY:a/b", Time: signedAt, Region: "here", Service: service, Headers: []string{"host", "x-amz-content-sha256", "x-amz-date"}}
		s.Value = s.Sign(r, secret)
		signed := *r
		signed.Headers = append([]Header{{"Authorization", s.Authorization()}}, r.Headers...)
		if err := accepted(&signed, secret, signedAt); (err == nil) != ok {
			t.Errorf("%s without a hash of the body: %v, want accepted: %t", service, err, ok)
		}
		if read, err := Of(&signed); ok && (err != nil || read.Access != s.Access) {
			t.Errorf("signed by %+v, %v, want %s", read, err, s.Access)
		}
		signed.Path = "/bucket/a/b//../c"
		if err := accepted(&signed, secret, signedAt); err == nil {
			t.Errorf("%s: the signature is that of another path, too", service)
		}
	}
}

func TestUnsigned(t *testing.T) {
	t.Parallel()
	const good = "AWS4-HMAC-SHA256 Credential=K/20150830/r/s/aws4_request, SignedHeaders=host;x-amz-date, Signature=0"
	for _, test := range []struct{ authorization, words string }{
		{"", "not signed"},
		{"Basic eDp5", "does not use AWS4-HMAC-SHA256"},
		{"AWS4-HMAC-SHA256 x", "credential"},
		{strings.Replace(good, "K/2", "2", 1), "credential"},
		{strings.Replace(good, "20150830", "20150831", 1), "the credential is dated"},
		{strings.Replace(good, "host;x-amz-date", "x-amz-date;host", 1), "lower-case and sorted"},
		{strings.Replace(good, "host;", "", 1), "does not cover the header host"},
		{strings.Replace(good, ";x-amz-date", "", 1), "does not cover the header x-amz-date"},
	} {
		r := requestTo("GET", "/", "")
		if test.authorization != "" {
			r.Headers = append(r.Headers, Header{"Authorization", test.authorization})
		}
		if _, err := Of(r); !errors.Is(err, fault.Unauthenticated) || !strings.Contains(fmt.Sprint(err), test.words) {
			t.Errorf("%q: %v, want fault.Unauthenticated with %q", test.authorization, err, test.words)
		}
	}
	r := requestTo("GET", "/", "", Header{"Authorization", good}, Header{"X", strings.Repeat("x", MaxBytes)})
	if _, err := Of(r); err == nil || !strings.Contains(err.Error(), "the limit is 65536") {
		t.Errorf("a request that is too long: %v", err)
	}
}

func FuzzOf(f *testing.F) {
	f.Add("AWS4-HMAC-SHA256 Credential=K/20150830/r/s/aws4_request, SignedHeaders=host;x-amz-date, Signature=0", "/%2", "a=%zz&&=")
	f.Fuzz(func(_ *testing.T, authorization, path, query string) {
		r := requestTo("GET", path, "", Header{"Authorization", authorization})
		r.Query = query
		if s, err := Of(r); err == nil {
			s.Made(r, secret)
		}
	})
}
