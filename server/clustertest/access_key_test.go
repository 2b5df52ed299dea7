package clustertest

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// signedBy gives a request that the Go SDK signed, as a service hands it on.
func signedBy(t testing.TB, id, secret string, inAddress bool) *pb.SignedRequest {
	t.Helper()
	r, err := http.NewRequest("GET", "https://ec2.example.org/?Action=RunInstances", nil)
	if err != nil {
		t.Fatal(err)
	}
	body := sha256.Sum256(nil)
	credentials := aws.Credentials{AccessKeyID: id, SecretAccessKey: secret}
	if inAddress {
		r.URL.RawQuery += "&X-Amz-Expires=60"
		address, _, err := v4.NewSigner().PresignHTTP(t.Context(), credentials, r, hex.EncodeToString(body[:]), "ec2", "here", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		if r, err = http.NewRequest("GET", address, nil); err != nil {
			t.Fatal(err)
		}
		return client.Signed(r, body[:])
	}
	if err := v4.NewSigner().SignHTTP(t.Context(), credentials, r, hex.EncodeToString(body[:]), "ec2", "here", time.Now()); err != nil {
		t.Fatal(err)
	}
	return client.Signed(r, body[:])
}

func newAccessKey(t testing.TB, c *client.Client, principal string) *pb.CreateAccessKeyResponse {
	t.Helper()
	key, err := c.Identity.CreateAccessKey(t.Context(), &pb.CreateAccessKeyRequest{Principal: principal})
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// wantSigns says whether a request that the key signed is to prove somebody.
func wantSigns(t *testing.T, c *client.Client, when string, key *pb.CreateAccessKeyResponse, want bool) {
	t.Helper()
	_, err := c.Identity.LoginSigned(t.Context(), &pb.LoginSignedRequest{Request: signedBy(t, key.Id, key.Secret, false)})
	if refused := (answer{fault.Unauthenticated, "invalid signature"}); want && err != nil || !want && !refused.is(err) {
		t.Errorf("%s: %v, want an answer: %t", when, err, want)
	}
}

// TestLoginSigned: a service learns who signed, on any node, and acts for them.
func TestLoginSigned(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		govern(t, cluster)
		const alice = "/user/outside/alice"
		cluster.Principal(alice)
		operator, all := cluster.Operator(), newBearers(t, cluster)
		gateway := workload(t, cluster, "/workload/gateway", "View", "VouchFor")
		create := func() *pb.CreateAccessKeyResponse {
			t.Helper()
			ctx := client.WithRequestID(t.Context(), "same")
			key, err := operator.Identity.CreateAccessKey(ctx, &pb.CreateAccessKeyRequest{Principal: alice})
			if err != nil {
				t.Fatal(err)
			}
			return key
		}
		key := create()
		if again := create(); again.Id != key.Id || again.Secret != key.Secret || len(key.Secret) != 40 {
			t.Errorf("the answer that was lost is %q, %q, and comes again as %q, %q", key.Id, key.Secret, again.Id, again.Secret)
		}
		login := func(node, token string, r *pb.SignedRequest) (*pb.LoginSignedResponse, error) {
			c := cluster.DialConfig(cluster.Bearer(token, node))
			defer c.Close()
			return c.Identity.LoginSigned(t.Context(), &pb.LoginSignedRequest{Request: r})
		}
		for _, node := range cluster.IDs() {
			res, err := login(node, gateway, signedBy(t, key.Id, key.Secret, false))
			if err != nil || res.Principal != alice {
				t.Fatalf("%s: %v, %v, want %s", node, res, err, alice)
			}
			if left := time.Until(time.Unix(res.Credential.ExpiresUnix, 0)); left > 30*time.Minute {
				t.Errorf("the credential is valid for %s, want 30m at most", left)
			}
			all.wantGood(t, "who signed", res.Credential.Token, alice)
		}
		if res, err := login("node1", gateway, signedBy(t, key.Id, key.Secret, true)); err != nil || res.Principal != alice || res.Credential != nil {
			t.Errorf("signed in the address: %v, %v, want %s without a credential", res, err, alice)
		}
		c := cluster.DialConfig(cluster.Bearer(gateway, "node1"))
		defer c.Close()
		for service, want := range map[string]answer{"ec2": served, "s3": {fault.Unauthenticated, `signed for the service "ec2", not "s3"`}} {
			_, err := c.Identity.LoginSigned(t.Context(), &pb.LoginSignedRequest{Request: signedBy(t, key.Id, key.Secret, false), Service: service})
			if !want.is(err) {
				t.Errorf("to %s: %v, want %v", service, err, want)
			}
		}
		changed := signedBy(t, key.Id, key.Secret, false)
		changed.Query += "s"
		for what, test := range map[string]struct {
			token   string
			request *pb.SignedRequest
			want    answer
		}{
			"a request that was changed":  {gateway, changed, answer{fault.Unauthenticated, "invalid signature"}},
			"another secret":              {gateway, signedBy(t, key.Id, key.Secret+"x", false), answer{fault.Unauthenticated, "invalid signature"}},
			"another key":                 {gateway, signedBy(t, "A"+key.Id, key.Secret, false), answer{fault.Unauthenticated, "invalid signature"}},
			"no request":                  {gateway, nil, answer{fault.Unauthenticated, "not signed"}},
			"a service without VouchFor":  {workload(t, cluster, "/workload/reader", "View"), signedBy(t, key.Id, key.Secret, false), answer{fault.Denied, "VouchFor"}},
			"a service that sees nothing": {workload(t, cluster, "/workload/blind"), signedBy(t, key.Id, key.Secret, false), answer{fault.NotFound, ""}},
		} {
			if _, err := login("node2", test.token, test.request); !test.want.is(err) {
				t.Errorf("%s: %v, want %v", what, err, test.want)
			}
		}
		cluster.Change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}})
		if _, err := operator.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/physics", Manager: alice}); err != nil {
			t.Fatal(err)
		}
		for name, want := range map[string]string{"/project/physics": "/project/physics", "/project/other": ""} {
			res, err := login("node2", gateway, signedBy(t, key.Id+":"+name, key.Secret, false))
			if refused := (answer{fault.Unauthenticated, "invalid signature"}); res.GetProject() != want || want == "" && !refused.is(err) {
				t.Errorf("for %s: %v, %v, want the project %q", name, res, err, want)
			}
		}
		if _, err := operator.Cluster.ReplaceRootKey(t.Context(), &pb.ReplaceRootKeyRequest{}); err != nil {
			t.Fatal(err)
		}
		if _, err := login("node3", gateway, signedBy(t, key.Id, key.Secret, false)); err != nil {
			t.Errorf("with another root key: %v", err)
		}
		if _, err := operator.Identity.Revoke(t.Context(), &pb.RevokeRequest{Principal: alice}); err != nil {
			t.Fatal(err)
		}
		if _, err := login("node3", gateway, signedBy(t, key.Id, key.Secret, false)); !(answer{fault.Unauthenticated, "invalid signature"}).is(err) {
			t.Errorf("with all of alice revoked: %v", err)
		}
		next := newAccessKey(t, operator, alice)
		if _, err := operator.Cluster.ReplaceRootKey(t.Context(), &pb.ReplaceRootKeyRequest{EndAccessKeys: true}); err != nil {
			t.Fatal(err)
		}
		wantSigns(t, operator, "with all access keys ended", next, false)
		last := newAccessKey(t, operator, alice)
		wantSigns(t, operator, "a key made after that", last, true)
		wantEqualHashes(t, operator, 3)
		for _, id := range cluster.IDs() {
			cluster.StopNode(id)
		}
		for _, id := range cluster.IDs() {
			if !onDisk(t, cluster.DataDir(id), alice) || onDisk(t, cluster.DataDir(id), last.Secret) {
				t.Errorf("%s has not the name alone on its disk", id)
			}
		}
	})
}
