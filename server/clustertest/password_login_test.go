//go:build !quick

package clustertest

import (
	"encoding/base64"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/metadata"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// withPassword starts a cluster in which rosa has a password.
func withPassword(t *testing.T, nodes int) *servertest.Cluster {
	t.Helper()
	cluster := servertest.Start(t, servertest.Options{Nodes: nodes})
	cluster.Make(rosa)
	setPassword(t, cluster.Operator(), rosa, rosasWords)
	return cluster
}

func setPassword(t *testing.T, c *client.Client, principal, words string) {
	t.Helper()
	if _, err := c.Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: principal, Password: words}); err != nil {
		t.Fatal(err)
	}
}

func passwordLogin(t *testing.T, cluster *servertest.Cluster, node, principal, words string) (*pb.Credential, error) {
	t.Helper()
	credential, err := pb.NewIdentityClient(wireTo(t, cluster, node, nil)).LoginPassword(t.Context(), &pb.LoginPasswordRequest{Principal: principal, Password: words})
	return credential, fault.FromGRPC(err)
}

func useCredential(t *testing.T, cluster *servertest.Cluster, credential *pb.Credential) error {
	t.Helper()
	ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+credential.Token)
	_, err := pb.NewIdentityClient(wireTo(t, cluster, "node1", nil)).Whoami(ctx, &pb.WhoamiRequest{})
	return fault.FromGRPC(err)
}

func wantRefusal(t *testing.T, what string, err error, want fault.Kind) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && fault.KindOf(err) != want {
		t.Errorf("%s: %v, want the fault %q", what, err, want)
	}
}

// TestLockoutIsClusterWide: failures add up over all nodes, for known and unknown names alike.
func TestLockoutIsClusterWide(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := withPassword(t, 3)
		for _, name := range []string{"/user/nobody", rosa} {
			for i := range 5 {
				_, err := passwordLogin(t, cluster, cluster.IDs()[i%3], name, "a wrong guess")
				wantRefusal(t, "a guess at "+name, err, fault.Unauthenticated)
			}
			for _, node := range cluster.IDs() {
				_, err := passwordLogin(t, cluster, node, name, rosasWords)
				wantRefusal(t, name+" during the lockout at "+node, err, fault.Exhausted)
			}
		}
		time.Sleep(30 * time.Second) // of virtual time
		_, err := passwordLogin(t, cluster, "node1", rosa, rosasWords)
		wantRefusal(t, "after the lockout", err, "")
		shown, err := cluster.Operator().Identity.Password(client.WithRead(t.Context(), client.Latest), &pb.PasswordRequest{Principal: rosa})
		if err != nil || shown.FailedLogins != 0 {
			t.Errorf("after a login: %v, %v, want no failures", shown, err)
		}
	})
}

// TestConcurrentLogins: waiting logins are not failures, and parallel guesses get no extra tries.
func TestConcurrentLogins(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := withPassword(t, 1)
		accepted := func(words string, want fault.Kind) (count int) {
			errs := make([]error, 12)
			var group sync.WaitGroup
			for i := range errs {
				group.Go(func() { _, errs[i] = passwordLogin(t, cluster, "node1", rosa, words) })
			}
			group.Wait()
			for _, err := range errs {
				if err == nil && want == "" || err != nil && fault.KindOf(err) == want {
					count++
				}
			}
			return count
		}
		if got := accepted(rosasWords, ""); got != 12 {
			t.Errorf("%d of 12 right passwords were accepted", got)
		}
		if got := accepted("a wrong guess", fault.Unauthenticated); got != 5 {
			t.Errorf("%d of 12 guesses were checked, want 5", got)
		}
	})
}

// TestSprayingIsLimitedByAddress: one guess each at many names.
func TestSprayingIsLimitedByAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := withPassword(t, 1)
		for i := range 10 {
			_, err := passwordLogin(t, cluster, "node1", fmt.Sprint("/user/guess", i), rosasWords)
			wantRefusal(t, "a guess", err, fault.Unauthenticated)
		}
		_, err := passwordLogin(t, cluster, "node1", rosa, rosasWords)
		wantRefusal(t, "one guess more", err, fault.Exhausted)
	})
}

// deviceLogin returns the credential of a program whose login the client approves.
func deviceLogin(t *testing.T, by *client.Client) *pb.Credential {
	t.Helper()
	asked, err := by.Identity.AskLogin(t.Context(), &pb.AskLoginRequest{Label: "laptop"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := by.Identity.AnswerLogin(t.Context(), &pb.AnswerLoginRequest{Code: asked.Code}); err != nil {
		t.Fatal(err)
	}
	credential, err := by.Identity.TakeLogin(t.Context(), &pb.TakeLoginRequest{Secret: asked.Secret})
	if err != nil {
		t.Fatal(err)
	}
	return credential
}

// TestPasswordChangeRevokesDerivedLogins: at any depth, even within the same second.
func TestPasswordChangeRevokesDerivedLogins(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := withPassword(t, 1)
		cluster.Principal(rosa, "/role/voucher")
		cluster.Make("/workload/ci")
		cluster.Clause("/", "View", "/role/voucher")
		cluster.Clause("/workload/ci", "VouchFor", "/role/voucher")
		as := func(c *pb.Credential) *client.Client { return cluster.DialConfig(cluster.Bearer(c.Token)) }
		login, err := passwordLogin(t, cluster, "node1", rosa, rosasWords)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second) // of virtual time
		device := deviceLogin(t, as(login))
		if device.ExpiresUnix != login.ExpiresUnix {
			t.Errorf("the device login expires at %d, its approver at %d", device.ExpiresUnix, login.ExpiresUnix)
		}
		vouched, err := as(device).Identity.Vouch(t.Context(), &pb.VouchRequest{Subject: "/workload/ci"})
		if err != nil {
			t.Fatal(err)
		}
		last, err := passwordLogin(t, cluster, "node1", rosa, rosasWords)
		if err != nil {
			t.Fatal(err)
		}
		all := map[string]*pb.Credential{"login": last, "device": device, "second device": deviceLogin(t, as(device)), "vouched": vouched}
		for _, want := range []fault.Kind{"", fault.Unauthenticated} {
			for name, credential := range all {
				wantRefusal(t, name, useCredential(t, cluster, credential), want)
			}
			setPassword(t, cluster.Operator(), rosa, "four other words entirely")
		}
	})
}

// TestReusedRequestIDNeedsCurrentPassword: the id of the last change, which the audit log shows, is no proof.
func TestReusedRequestIDNeedsCurrentPassword(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := withPassword(t, 1)
		ctx := client.WithRequestID(t.Context(), "known")
		if _, err := cluster.Operator().Identity.SetPassword(ctx, &pb.SetPasswordRequest{Principal: rosa, Password: rosasWords}); err != nil {
			t.Fatal(err)
		}
		login, err := passwordLogin(t, cluster, "node1", rosa, rosasWords)
		if err != nil {
			t.Fatal(err)
		}
		_, err = cluster.DialConfig(cluster.Bearer(login.Token)).Identity.SetPassword(ctx, &pb.SetPasswordRequest{Principal: rosa, Password: "four other words entirely"})
		wantRefusal(t, "a change without the current password", err, fault.Denied)
	})
}

// TestCredentialsExpireWithTheirKey: logins by ssh key, and credentials that an access key vouches for.
func TestCredentialsExpireWithTheirKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		cluster.Principal(rosa, "/role/voucher")
		cluster.Make("/workload/ci")
		cluster.Clause("/", "View", "/role/voucher")
		cluster.Clause("/workload/ci", "VouchFor", "/role/voucher")
		operator, anybody := cluster.Operator(), pb.NewIdentityClient(wireTo(t, cluster, "node1", nil))
		end := time.Now().Add(5 * time.Minute)

		signer := sshKeys(t)["ed25519"]
		line := signer.PublicKey().Type() + " " + base64.StdEncoding.EncodeToString(signer.PublicKey().Marshal())
		temporary := servertest.Text(rosa, "ssh-pubkey", line)
		temporary.GetAnnotate().Annotation.EndUnixNanos = end.UnixNano()
		cluster.Change(temporary)
		login, err := anybody.Login(t.Context(), loginRequest(t, rosa, signer, ""))
		if err != nil || login.ExpiresUnix != end.Unix() {
			t.Fatalf("the ssh login expires at %d, %v, want %d", login.GetExpiresUnix(), err, end.Unix())
		}
		_, err = cluster.DialConfig(cluster.Bearer(login.Token)).Identity.CreateAccessKey(t.Context(), &pb.CreateAccessKeyRequest{Principal: rosa})
		if err == nil || !strings.Contains(err.Error(), "an ssh key cannot create") {
			t.Errorf("a permanent access key from a temporary ssh key: %v", err)
		}

		key, err := operator.Identity.CreateAccessKey(t.Context(), &pb.CreateAccessKeyRequest{Principal: rosa, ExpiresUnixNanos: end.UnixNano()})
		if err != nil {
			t.Fatal(err)
		}
		ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(key.Id+":"+key.Secret)))
		vouched, err := anybody.Vouch(ctx, &pb.VouchRequest{Subject: "/workload/ci"})
		if err != nil || vouched.ExpiresUnix != end.Unix() {
			t.Fatalf("the vouched credential expires at %d, %v, want %d", vouched.GetExpiresUnix(), err, end.Unix())
		}
		if _, err := operator.Identity.RemoveAccessKey(t.Context(), &pb.RemoveAccessKeyRequest{Principal: rosa, Id: key.Id}); err != nil {
			t.Fatal(err)
		}
		wantRefusal(t, "the vouched credential without its key", useCredential(t, cluster, vouched), fault.Unauthenticated)
	})
}

func TestDisabledUserCannotLogIn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := withPassword(t, 1)
		signer := sshKeys(t)["ed25519"]
		authorize(t, cluster, rosa, signer.PublicKey())
		want := func(when string, kind fault.Kind) {
			_, err := passwordLogin(t, cluster, "node1", rosa, rosasWords)
			wantRefusal(t, "a password login "+when, err, kind)
			_, err = cluster.Operator().Identity.Login(t.Context(), loginRequest(t, rosa, signer, ""))
			wantRefusal(t, "an ssh login "+when, err, kind)
		}
		if _, err := cluster.Operator().Identity.Disable(t.Context(), &pb.DisableRequest{Principal: rosa}); err != nil {
			t.Fatal(err)
		}
		want("while disabled", fault.Unauthenticated)
		unlock(t, cluster, rosa)
		want("after enable", "")
	})
}
