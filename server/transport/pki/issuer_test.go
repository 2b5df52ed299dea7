package pki

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"acquired/proto/fault"
)

func newIssuer(t *testing.T, name string, secret byte, above *Issuer) *Issuer {
	t.Helper()
	i, err := NewIssuer(name, bytes.Repeat([]byte{secret}, IssuerSecret), above)
	if err != nil {
		t.Fatal(err)
	}
	return i
}

// TestIssuer: certificates verify with the chain of their own issuer, until they are revoked.
func TestIssuer(t *testing.T) { // cases 52 and 53
	t.Parallel()
	estate := newIssuer(t, "estate", 1, nil)
	physics, other := newIssuer(t, "/project/physics", 2, estate), newIssuer(t, "/project/other", 3, estate)
	if again := newIssuer(t, "/project/physics", 2, newIssuer(t, "estate", 1, nil)); !bytes.Equal(again.CertificatesPEM(), physics.CertificatesPEM()) {
		t.Error("the same secret makes another issuer")
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	made := time.Date(2028, time.February, 29, 10, 20, 30, 0, time.UTC)
	text, err := physics.Issue(key.Public(), Member{
		Principal: "/user/bo", Project: "/project/physics", Serial: "10AB", From: made, Until: made.Add(366 * 24 * time.Hour),
	})
	if err != nil {
		t.Fatal(err)
	}
	certificate := parse(t, text)
	if want := time.Date(2029, time.March, 1, 10, 20, 30, 0, time.UTC); !certificate.NotAfter.Equal(want) {
		t.Errorf("it ends at %s, want %s", certificate.NotAfter, want)
	}
	if got := certificate.URIs; len(got) != 2 || got[0].String() != "am://user/bo" || got[1].String() != "am://project/physics" {
		t.Errorf("it is of %v", got)
	}
	if _, err := IdentityOf(certificate); err == nil {
		t.Error("it says who somebody is to the cluster")
	}
	for _, test := range []struct {
		of   *Issuer
		good bool
	}{{physics, true}, {other, false}} {
		roots, between := x509.NewCertPool(), x509.NewCertPool()
		roots.AddCert(estate.certificate)
		between.AddCert(test.of.certificate)
		_, err := certificate.Verify(x509.VerifyOptions{
			Roots: roots, Intermediates: between, CurrentTime: made, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		})
		if (err == nil) != test.good {
			t.Errorf("with the chain of %s: %v, want it good: %t", test.of.certificate.Subject, err, test.good)
		}
	}
	der, err := physics.RevocationList([]Revoked{{"10AB", made}}, 7, made)
	if err != nil {
		t.Fatal(err)
	}
	list, err := x509.ParseRevocationList(der)
	if err != nil || list.CheckSignatureFrom(physics.certificate) != nil || list.CheckSignatureFrom(other.certificate) == nil {
		t.Fatalf("the list is not signed by its issuer alone: %v", err)
	}
	if entries := list.RevokedCertificateEntries; len(entries) != 1 || entries[0].SerialNumber.Cmp(certificate.SerialNumber) != 0 {
		t.Errorf("%v are revoked, want %v", entries, certificate.SerialNumber)
	}
}

func TestPublicKeyOf(t *testing.T) {
	t.Parallel()
	weak, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Skip(err) // this Go makes none
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, weak)
	if err != nil {
		t.Fatal(err)
	}
	changed := bytes.Clone(request)
	changed[len(changed)-1]++
	for _, bad := range [][]byte{nil, []byte("x"), request, changed} {
		if _, err := PublicKeyOf(bad); !errors.Is(err, fault.Invalid) {
			t.Errorf("a request of %d bytes: %v, want fault.Invalid", len(bad), err)
		}
	}
}
