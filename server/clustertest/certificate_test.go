package clustertest

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"testing"
	"testing/synctest"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// certificateRequest gives one for a new key.
func certificateRequest() []byte {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		panic(err)
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		panic(err)
	}
	return request
}

// TestCertificateComesAgain: who lost the answer gets the same certificate, of which one is on
// record.
func TestCertificateComesAgain(t *testing.T) { // case 50
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		cluster.Principal("/user/ada", "/role/any")
		cluster.Change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}})
		operator := cluster.Operator()
		if _, err := operator.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/ada"}); err != nil {
			t.Fatal(err)
		}
		ctx := client.WithRequestID(t.Context(), "same")
		issue := &pb.IssueCertificateRequest{Project: "/project/physics", Principal: "/user/ada", Request: certificateRequest()}
		first, err := operator.Project.IssueCertificate(ctx, issue)
		if err != nil {
			t.Fatal(err)
		}
		makeLeader(t, operator, followerOf(t, cluster, operator))
		again, err := operator.Project.IssueCertificate(ctx, issue)
		if err != nil || again.Serial != first.Serial || again.Authorities != first.Authorities {
			t.Errorf("the certificate %s comes again as %s, %v", first.Serial, again.GetSerial(), err)
		}
		res, err := operator.Project.Certificates(t.Context(), &pb.CertificatesRequest{Project: "/project/physics", Principal: "/user/ada"})
		if err != nil || len(res.Certificates) != 1 {
			t.Errorf("on record are %v, %v", res, err)
		}
		if _, err := operator.Project.RevokeCertificates(t.Context(), &pb.RevokeCertificatesRequest{Project: "/project/physics"}); err != nil {
			t.Fatal(err)
		}
		if _, err := operator.Project.IssueCertificate(ctx, issue); !(answer{fault.Conflict, "already been revoked"}).is(err) {
			t.Errorf("one that was revoked: %v", err)
		}
	})
}

// certifiedMember creates a project that ada manages, and returns her certificate and its chain.
func certifiedMember(t *testing.T, cluster *servertest.Cluster, project string) (leaf *x509.Certificate, chain *x509.CertPool) {
	t.Helper()
	operator := cluster.Operator()
	if _, err := operator.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: project, Manager: "/user/ada"}); err != nil {
		t.Fatal(err)
	}
	res, err := operator.Project.IssueCertificate(t.Context(), &pb.IssueCertificateRequest{Project: project, Principal: "/user/ada", Request: certificateRequest()})
	if err != nil {
		t.Fatal(err)
	}
	block, rest := pem.Decode([]byte(res.Certificate))
	if leaf, err = x509.ParseCertificate(block.Bytes); err != nil {
		t.Fatal(err)
	}
	chain = x509.NewCertPool()
	chain.AppendCertsFromPEM(append(rest, res.Authorities...))
	return leaf, chain
}

// TestPublishedAuthorities: a project's authority accepts only its own certificates, the port does
// not reveal which projects exist, and a node without a majority signs nothing.
func TestPublishedAuthorities(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const authority, crl = "/.well-known/acquired-authority/", "/.well-known/acquired-crl/"
		cluster := servertest.Start(t, servertest.Options{Configure: withHTTP})
		cluster.Principal("/user/ada", "/role/any")
		cluster.Change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}})
		certifiedMember(t, cluster, "/project/other")
		leaf, chain := certifiedMember(t, cluster, "/project/physics")
		follower := followerOf(t, cluster, cluster.Operator())
		for name, want := range map[string]bool{"physics": true, "": true, "other": false, "missing": false} {
			wantStatus(t, cluster, follower, crl+name, http.StatusOK, "")
			_, text := get(t, cluster, follower, authority+name)
			roots := x509.NewCertPool()
			if !roots.AppendCertsFromPEM([]byte(text)) {
				t.Fatalf("the authority of %q is %q, want a certificate", name, text)
			}
			_, err := leaf.Verify(x509.VerifyOptions{Roots: roots, Intermediates: chain, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
			if got := err == nil; got != want {
				t.Errorf("the authority of %q accepts a certificate of physics: %v (%v), want %v", name, got, err, want)
			}
		}
		for _, node := range []string{follower, leaderOf(t, cluster.Operator())} {
			cluster.Cut(node)
			wantStatus(t, cluster, node, crl+"physics", http.StatusServiceUnavailable, "majority")
		}
	})
}
