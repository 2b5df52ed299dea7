package signature_test

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"hash"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"acquired/jepsen/programtest"
	"acquired/server/auth/signature"
)

// received returns a request as a service passes it on. Headers are in pairs.
func received(t testing.TB, method, address, form string, headers ...string) *signature.Request {
	t.Helper()
	to, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256([]byte(form))
	r := &signature.Request{Method: method, Host: to.Host, Path: to.EscapedPath(), Query: to.RawQuery, Form: []byte(form), BodySHA256: sum[:]}
	for i := 0; i < len(headers); i += 2 {
		r.Headers = append(r.Headers, signature.Header{Name: headers[i], Value: headers[i+1]})
	}
	return r
}

func TestSignedByBotocore(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it runs Python")
	}
	const python, access = "/usr/bin/python3", keyID + ":/project/physics"
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if exec.CommandContext(ctx, python, "-c", "import botocore").Run() != nil {
		programtest.Missing(t, "python3-botocore")
	}
	started := time.Now()
	cmd := exec.CommandContext(ctx, python, "testdata/sign.py", access, secret)
	cmd.Env, cmd.Stderr = []string{"HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true"}, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	if got := bytes.Count(out, []byte("\n")); got != 40 {
		t.Errorf("got %d requests, want 40", got)
	}
	for line := range bytes.Lines(out) {
		var sent struct {
			Version, Method, URL, Body, Bucket string
			Headers                            map[string]string
		}
		if err := json.Unmarshal(line, &sent); err != nil {
			t.Fatal(err)
		}
		r := received(t, sent.Method, sent.URL, sent.Body)
		r.Bucket = sent.Bucket
		for name, value := range sent.Headers {
			r.Headers = append(r.Headers, signature.Header{Name: name, Value: value})
		}
		l, err := signature.LegacyOf(r)
		if err == nil {
			err = l.Fresh(started)
		}
		if err != nil {
			t.Errorf("%s: %v", line, err)
			continue
		}
		if l.Version != sent.Version || l.Access != access || l.Shareable != strings.Contains(r.Query, "Signature=") {
			t.Errorf("%s: got version %s, signer %s, shareable %t", line, l.Version, l.Access, l.Shareable)
		}
		if !l.Verify(secret, false) || l.Verify(secret+"x", true) {
			t.Errorf("%s: want only the secret to verify; strings to sign: %q", line, l.StringsToSign())
		}
		r.Path += "x"
		if changed, err := signature.LegacyOf(r); err != nil || changed.Verify(secret, true) {
			t.Errorf("%s: got %v, want a mismatch for another path", line, err)
		}
	}
}

// mac returns the signature of a text, encoded for a query.
func mac(digest func() hash.Hash, text string) string {
	m := hmac.New(digest, []byte(secret))
	m.Write([]byte(text))
	return url.QueryEscape(base64.StdEncoding.EncodeToString(m.Sum(nil)))
}

const (
	noon   = "Timestamp=2026-01-02T12%3A00%3A00Z"
	signer = "AWSAccessKeyId=K&Action=Run&"
	v2     = signer + "SignatureMethod=HmacSHA256&SignatureVersion=2&" + noon
	v2SHA1 = signer + "SignatureMethod=HmacSHA1&SignatureVersion=2&" + noon
)

var atNoon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

func TestVersion2Readings(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, host, query string
		digest            func() hash.Hash
		signedHost        string
		signedQuery       string
		standard, nova    bool
	}{
		{"plain", "h", v2, sha256.New, "h", v2, true, true},
		{"SHA-1", "h", v2SHA1, sha1.New, "h", v2SHA1, true, true},
		{"SHA-1 that claims SHA-256", "h", v2, sha1.New, "h", v2, false, false},
		{"host in lower case", "H", v2, sha256.New, "h", v2, true, true},
		{"without the port", "h:8773", v2, sha256.New, "h", v2, true, true},
		{"IPv6 without the port", "[::1]:8773", v2, sha256.New, "[::1]", v2, true, true},
		{"another port", "h:8773", v2, sha256.New, "h:8774", v2, false, false},
		{"another host", "h", v2, sha256.New, "g", v2, false, false},
		{"an added parameter", "h", v2 + "&x=1", sha256.New, "h", v2, false, false},
		{"tilde", "h", v2 + "&a~=~", sha256.New, "h", v2 + "&a~=~", true, true},
		{"Nova's tilde", "h", v2 + "&a~=~", sha256.New, "h", v2 + "&a%7E=~", false, true},
		{"Nova replaces the method", "h", v2SHA1, sha256.New, "h", v2, false, true},
		{"Nova adds the method", "h", signer + "SignatureVersion=2&" + noon, sha256.New, "h", v2, false, true},
	} {
		value := mac(test.digest, "GET\n"+test.signedHost+"\n/\n"+test.signedQuery)
		l, err := signature.LegacyOf(received(t, "GET", "https://"+test.host+"?"+test.query+"&Signature="+value, ""))
		if err != nil {
			t.Fatalf("%s: %v", test.name, err)
		}
		if standard, nova := l.Verify(secret, false), l.Verify(secret, true); standard != test.standard || nova != test.nova {
			t.Errorf("%s: got %t, and %t with v2-nova; want %t and %t", test.name, standard, nova, test.standard, test.nova)
		}
	}
}

func TestVersions0And1NeverVerify(t *testing.T) {
	t.Parallel()
	for version, want := range map[string]string{
		signature.V0: "Run2026-01-02T12:00:00Z",
		signature.V1: "ActionRunAWSAccessKeyIdKbarb cSignatureVersion1Timestamp2026-01-02T12:00:00Z",
	} {
		r := received(t, "GET", "https://h/?bar=b+c&Action=Run", "")
		if _, err := signature.SignLegacy(r, version, "K", secret, atNoon); err != nil {
			t.Fatal(err)
		}
		l, err := signature.LegacyOf(r)
		if err != nil {
			t.Fatal(err)
		}
		if got := l.StringsToSign()[0]; got != want || url.QueryEscape(l.Value) != mac(sha1.New, want) {
			t.Errorf("%s: got %q with the signature %s, want %q", version, got, l.Value, want)
		}
		if l.Verify(secret, true) || signature.CheckVersion(l.Version) == nil {
			t.Errorf("%s is accepted", version)
		}
	}
}

func TestLegacyRefusals(t *testing.T) {
	t.Parallel()
	const date, bare = "Fri, 02 Jan 2026 12:00:00 GMT", "https://h/?Signature=s&SignatureVersion=2&AWSAccessKeyId=K"
	const presigned = "https://h/b/k?AWSAccessKeyId=K&Signature=s&Expires="
	get := func(address string, headers ...string) *signature.Request {
		return received(t, "GET", address, "", headers...)
	}
	s3 := func(query string, headers ...string) *signature.Request {
		return get("https://h/b/k?"+query, append(headers, "Authorization", "AWS K:s")...)
	}
	withheld := received(t, "POST", bare+"&"+noon, "Action=Terminate")
	withheld.Form = nil
	for _, test := range []struct {
		request *signature.Request
		want    string
	}{
		{get(bare + "&Timestamp=2026-01-02T12:04:59.123"), ""},
		{get(bare + "&Timestamp=2026-01-02T13:00:00%2B01:00"), ""},
		{get(bare + "&Timestamp=2026-01-02T11:54:59Z"), "may differ by at most 5m"},
		{get(bare + "&Timestamp=2026-01-02T12:05:01Z"), "may differ by at most 5m"},
		{get(bare + "&Timestamp=noon"), "must be a time"},
		{get(bare + "&Expires=2026-01-09T12:00:00Z"), ""},
		{get(bare + "&Expires=2026-01-10T12:00:00Z"), "more than 7 days"},
		{get(bare + "&Expires=2026-01-02T11:59:59Z"), "expired"},
		{get(bare + "&Expires=0001-01-01T00:00:00Z"), "may differ"},
		{get(bare), "either Timestamp or Expires"},
		{get(bare + "&Expires=2026-01-03T12:00:00Z&" + noon), "either Timestamp or Expires"},
		{get(bare + "&a=%zz&" + noon), "malformed"},
		{get("https://h/?Signature=s&SignatureVersion=3"), `"3" is unknown`},
		{received(t, "POST", bare+"&a=1&"+noon, "a=2"), `"a" is given 2 times`},
		{received(t, "POST", "https://h/", strings.Repeat("a", signature.MaxFormBytes+1)), "over the limit of 1048576"},
		{withheld, "does not cover the body"},
		{s3("", "Date", "Fri, 02 Jan 2026 11:46:00 +0000"), ""},
		{s3("", "Date", "Fri, 02 Jan 2026 11:44:00 GMT"), "may differ by at most 15m"},
		{s3("", "Date", date, "X-Amz-Date", "Thu, 01 Jan 2026 12:00:00 GMT"), "may differ by at most 15m"},
		{s3(""), "Date or X-Amz-Date"},
		{s3("", "Date", date, "Date", date), "given 2 times"},
		{s3("x-amz-acl=public-read", "Date", date), "does not cover the parameter"},
		{get(presigned + "1767355260"), ""},
		{get(presigned + "1767355199"), "expired"},
		{get(presigned + "1867355260"), "more than 7 days"},
		{get(presigned + "1767355260&Expires=1767355261"), "twice"},
		{get(presigned+"1767355260&x-amz-acl=private", "X-Amz-Acl", "public-read"), "different values"},
		{get(presigned + "1767355260&x-amz-a=1%0Ax-amz-acl:private"), "line break"},
	} {
		l, err := signature.LegacyOf(test.request)
		if err == nil {
			err = l.Fresh(atNoon)
		}
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s %v: got %v, want %q", test.request.Query, test.request.Headers, err, test.want)
		}
	}
}

// TestURLsStayShareable moves the signature of a URL to where it would yield a credential.
func TestURLsStayShareable(t *testing.T) {
	t.Parallel()
	for method, form := range map[string]string{"GET": v2, "POST": signer + "SignatureVersion=2&Expires=2026-01-03T12:00:00Z"} {
		if l, err := signature.LegacyOf(received(t, method, "https://h/", form+"&Signature=s")); err != nil || !l.Shareable {
			t.Errorf("%s %s: got %+v, %v, want a shareable signature", method, form, l, err)
		}
	}
	const date = "Fri, 02 Jan 2026 12:00:00 GMT"
	for line, want := range map[string]bool{"": true, date: true, "1767355260": false} {
		value, _ := url.QueryUnescape(mac(sha1.New, "GET\n\n\n"+line+"\nx-amz-date:"+date+"\n/b/k"))
		l, err := signature.LegacyOf(received(t, "GET", "https://h/b/k", "", "Date", line, "X-Amz-Date", date, "Authorization", "AWS K:"+value))
		if err != nil || l.Verify(secret, false) != want {
			t.Errorf("with the date line %q: got %v, want it to verify: %t", line, err, want)
		}
	}
}

// TestOperationIsSigned checks that botocore's form lets no signature stand for another operation.
func TestOperationIsSigned(t *testing.T) {
	t.Parallel()
	const date = "Fri, 02 Jan 2026 12:00:00 GMT"
	targets := map[string]string{"/b?list-type=2": "/b?list-type=2", "/b?acl?acl": "/b?acl", "/b?acl": "/b?acl", "/b/k?uploads?uploads": "/b/k?uploads"}
	for signed, meant := range targets {
		value, _ := url.QueryUnescape(mac(sha1.New, "GET\n\n\n"+date+"\n"+signed))
		for _, sent := range []string{"/b", "/b?list-type=2", "/c?list-type=2", "/b?list-type=2&policy", "/b?acl", "/b?acl?acl", "/b/k?uploads", "/b/k/?uploads"} {
			l, err := signature.LegacyOf(received(t, "GET", "https://h"+sent, "", "Date", date, "Authorization", "AWS K:"+value))
			if err != nil || l.Verify(secret, false) != (sent == meant) {
				t.Errorf("%s with the signature of %s: got %v, want it to verify: %t", sent, signed, err, sent == meant)
			}
		}
	}
}

func FuzzLegacy(f *testing.F) {
	f.Add("a=1&b", "c=%20", "x-amz-meta-a", " b ")
	f.Add("acl&versionId=%zz", "", "Date", "today")
	f.Fuzz(func(t *testing.T, query, form, name, value string) {
		for _, version := range []string{signature.V2, signature.V2Nova, signature.S3V2} {
			r := received(t, "POST", "https://h/b", form, name, value)
			r.Query = query
			if l, err := signature.LegacyOf(r); err == nil && l.Verify(secret, true) {
				t.Errorf("an unsigned request verifies: %+v", r)
			}
			if l, err := signature.SignLegacy(r, version, "K", secret, atNoon); err == nil && l.Verify(secret+"x", true) {
				t.Errorf("another secret verifies: %+v", r)
			}
		}
	})
}
