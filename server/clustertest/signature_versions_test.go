package clustertest

import (
	"crypto/sha256"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/auth/signature"
	"acquired/server/servertest"
)

// signedWithVersion returns a request as a service passes it on. A POST has its parameters in a form.
func signedWithVersion(t *testing.T, version, method string, key *pb.CreateAccessKeyResponse) *pb.SignedRequest {
	t.Helper()
	const parameters = "Action=RunInstances&Tag~=a+b" // the tilde tells v2-nova from v2
	r := &signature.Request{Method: method, Host: "ec2.example.org", Path: "/", Query: parameters}
	if method == http.MethodPost {
		r.Query, r.Form = "", []byte(parameters)
	}
	hash := sha256.Sum256(r.Form)
	r.BodySHA256 = hash[:]
	if _, err := signature.SignLegacy(r, version, key.Id, key.Secret, time.Now()); err != nil {
		t.Fatal(err)
	}
	sent, err := http.NewRequest(method, "https://"+r.Host+"/?"+r.Query, nil)
	if err != nil {
		t.Fatal(err)
	}
	if method == http.MethodPost {
		sent.Header.Set("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")
	}
	for _, h := range r.Headers {
		sent.Header.Add(h.Name, h.Value)
	}
	return client.SignedWithBody(sent, r.Form)
}

// TestSignatureVersions: version 2 is refused by default, and version 1 even with all switches on
// (projects: case 48).
func TestSignatureVersions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			c.Timing = server.Timing{Heartbeat: 10 * time.Second, Commit: 400 * time.Millisecond} // few messages in many minutes
		}})
		cluster.Principal(rosa)
		operator := cluster.Operator()
		key := newAccessKey(t, operator, rosa)
		var nodes []*client.Client
		for _, id := range cluster.IDs() {
			nodes = append(nodes, cluster.Dial(id))
		}
		want := func(what, service string, r *pb.SignedRequest, want answer, credential bool) {
			t.Helper()
			for _, node := range nodes {
				res, err := node.Identity.LoginSigned(t.Context(), &pb.LoginSignedRequest{Request: r, Service: service})
				if !want.is(err) || err == nil && (res.Principal != rosa || (res.Credential != nil) != credential) {
					t.Errorf("%s: got %s, %v; want %v, with a credential: %t", what, res.GetPrincipal(), err, want, credential)
				}
			}
		}
		refused := func(text string) answer { return answer{fault.Unauthenticated, text} }
		off, mismatch := refused("is turned off"), refused("invalid signature")
		for _, test := range []struct {
			versions     string
			v2, nova, s3 answer
		}{
			{"", off, off, off},
			{"v2", served, mismatch, off},
			{"v2-nova", served, served, off},
			{"s3-v2", off, off, served},
			{"v4", off, off, off},
			{"v4 v2 v2-nova s3-v2", served, served, served},
		} {
			if test.versions != "" {
				if _, err := operator.Identity.SetSignatureVersions(t.Context(), &pb.SetSignatureVersionsRequest{Versions: strings.Fields(test.versions)}); err != nil {
					t.Fatal(err)
				}
			}
			with := " with [" + test.versions + "]"
			want("v4"+with, "ec2", signedBy(t, key.Id, key.Secret, false), served, true)
			want("v2 in a form"+with, "ec2", signedWithVersion(t, "v2", "POST", key), test.v2, true)
			want("v2 in a URL"+with, "", signedWithVersion(t, "v2", "GET", key), test.v2, false)
			want("v2-nova"+with, "ec2", signedWithVersion(t, "v2-nova", "POST", key), test.nova, true)
			want("s3-v2"+with, "s3", signedWithVersion(t, "s3-v2", "GET", key), test.s3, true)
			want("v1"+with, "ec2", signedWithVersion(t, "v1", "GET", key), refused("different requests have the same signature"), false)
			want("v0"+with, "ec2", signedWithVersion(t, "v0", "POST", key), refused("covers only Action and Timestamp"), false)
		}
		want("s3-v2 at any service", "", signedWithVersion(t, "s3-v2", "GET", key), refused(`only for the service "s3"`), false)
		want("v2 at S3", "s3", signedWithVersion(t, "v2", "GET", key), refused(`not accepted for the service "s3"`), false)
		want("another secret", "", signedWithVersion(t, "v2", "GET", &pb.CreateAccessKeyResponse{Id: key.Id, Secret: "x"}), mismatch, false)
		want("another project", "", signedWithVersion(t, "v2", "GET", &pb.CreateAccessKeyResponse{Id: key.Id + ":/project/x", Secret: key.Secret}), mismatch, false)
		replayed := signedWithVersion(t, "v2", "POST", key)
		time.Sleep(5*time.Minute + 2*time.Second)
		want("a replay", "", replayed, refused("the clocks may differ"), false)
	})
}
