package signature_test

import (
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"acquired/jepsen/programtest"
	"acquired/server/auth/signature"
)

const (
	keyID  = "ABCDEFGHIJKLMNOP2345"
	secret = "a secret"
)

// verifier answers 200 to who signed, and says why not to others.
func verifier(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	hash := sha256.Sum256(body)
	received := &signature.Request{Method: r.Method, Host: r.Host, Path: r.URL.EscapedPath(), Query: r.URL.RawQuery, BodySHA256: hash[:]}
	for name, values := range r.Header {
		for _, value := range values {
			received.Headers = append(received.Headers, signature.Header{Name: name, Value: value})
		}
	}
	s, err := signature.Of(received)
	if err == nil {
		err = s.Fresh(time.Now())
	}
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusForbidden)
	case s.Access != keyID || !s.Made(received, secret):
		http.Error(w, "another signature; canonical:\n"+s.Canonical(received), http.StatusForbidden)
	}
}

// targets are what clients encode in different ways.
var targets = []string{"/", "/?Action=RunInstances&Version=2010-08-31&Name=a%20b&Empty=", "/a%20path//with%2Fslashes/%C3%A9/", "/x?b=2&a=1&a=0"}

func TestSignedByGo(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(verifier))
	defer server.Close()
	for _, service := range []string{"ec2", "s3"} {
		signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = service == "s3" })
		for _, target := range targets {
			const body = `{"a": 1}`
			hash := sha256.Sum256([]byte(body))
			r, err := http.NewRequest("POST", server.URL+target, strings.NewReader(body))
			if err != nil {
				t.Fatal(err)
			}
			r.Header.Set("Content-Type", "application/json")
			r.Header.Set("X-Amz-Target", "Some.Action")
			credentials := aws.Credentials{AccessKeyID: keyID, SecretAccessKey: secret}
			if err := signer.SignHTTP(t.Context(), credentials, r, hex.EncodeToString(hash[:]), service, "here", time.Now()); err != nil {
				t.Fatal(err)
			}
			res, err := server.Client().Do(r)
			if err != nil {
				t.Fatal(err)
			}
			answer, _ := io.ReadAll(res.Body)
			res.Body.Close()
			if res.StatusCode != http.StatusOK {
				t.Errorf("%s %s: %s", service, target, answer)
			}
		}
	}
}

func TestSignedByCurl(t *testing.T) {
	t.Parallel()
	curl := programtest.Need(t, "curl")
	server := httptest.NewServer(http.HandlerFunc(verifier))
	defer server.Close()
	sign := []string{"--silent", "--noproxy", "*", "--aws-sigv4", "aws:amz:here:ec2", "--user", keyID + ":" + secret}
	for _, arguments := range [][]string{
		{server.URL + "/"},
		{server.URL + "/?Action=RunInstances&Version=2010-08-31"},
		{server.URL + "/path", "--data", "a=1", "--header", "Content-Type: application/x-www-form-urlencoded"},
	} {
		if out, err := exec.Command(curl, append(sign, arguments...)...).CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("curl %q: %v, %s", arguments, err, out)
		}
	}
}
