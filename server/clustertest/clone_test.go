//go:build !quick

package clustertest

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

func TestCloneReachesNobodyUntilItIsResumed(t *testing.T) {
	t.Parallel()
	mail, webhook := newTripwire(t), newTripwire(t)
	synctest.Test(t, func(t *testing.T) {
		const cloneHost = "node1-staging"
		ok, ctx := succeeds(t), t.Context()
		var original server.Config
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			if c.Node == cloneHost {
				c.Node, c.Credentials, c.DataDir = original.Node, original.Credentials, original.DataDir
			}
			original = *c
		}})
		c := cluster.Operator()
		cluster.Principal("/user/ada")
		cluster.Clause("/", "View")
		ok(c.Notify.PutMailServer(ctx, &pb.PutMailServerRequest{Address: mail.address, From: "hpc@example.org", Tls: "none"}))
		ok(c.Notify.PutWebhook(ctx, &pb.PutWebhookRequest{Name: "tickets", Url: "http://" + webhook.address}))
		ok(c.Notify.SetContact(ctx, &pb.SetContactRequest{Principal: "/user/ada", Email: new("ada@example.org")}))
		cluster.Principal("/user/mia")
		ok(c.Project.Create(ctx, &pb.CreateProjectRequest{Path: "/project/lab", Manager: "/user/mia"}))
		cluster.StopNode("node1")
		mail.connections.Store(0)
		webhook.connections.Store(0)

		cluster.StartNode(cloneHost)
		cluster.WaitReady(cloneHost)
		c = cluster.Dial(cloneHost)
		ok(c.Project.AddMember(ctx, &pb.AddMemberRequest{Project: "/project/lab", Principal: "/user/ada"}))
		refusals := make(map[string]error)
		_, refusals["a test message"] = c.Notify.SendTest(ctx, &pb.SendTestRequest{Name: "tickets"})
		_, refusals["a certificate"] = c.Project.IssueCertificate(ctx, &pb.IssueCertificateRequest{Project: "/project/lab"})
		_, refusals["a key that writes"] = c.Bucket.Lend(ctx, &pb.LendRequest{Path: "/data/scans", Operations: []string{"Write"}})
		_, refusals["a URL that deletes"] = c.Bucket.SignObjects(ctx, &pb.SignObjectsRequest{Path: "/data/scans", Method: "DELETE", Names: []string{"a"}})
		for what, err := range refusals {
			if f, isFault := errors.AsType[*fault.Fault](err); !isFault || f.Details["reason"] != "new_addresses" {
				t.Errorf("%s: got %v, want it paused", what, err)
			}
		}
		wait(t, time.Minute)
		if n := mail.connections.Load() + webhook.connections.Load(); n > 0 {
			t.Errorf("the clone made %d connections, want none", n)
		}
		paused, err := c.Cluster.Paused(ctx, &pb.PausedRequest{})
		if err != nil || !slices.Equal(pausedKinds(paused.Paused), []string{"deletions"}) {
			t.Errorf("got %v, %v; want doctor to show the pause", paused, err)
		}

		ok(c.Cluster.Resume(ctx, &pb.ResumeRequest{}))
		wait(t, time.Minute)
		if mail.connections.Load() == 0 || webhook.connections.Load() == 0 {
			t.Errorf("got %d mails and %d webhook calls after the resume, want both", mail.connections.Load(), webhook.connections.Load())
		}
	})
}
