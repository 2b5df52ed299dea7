//go:build !quick

package clustertest

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/client"
	"acquired/fsm"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// TestTransactionWithEveryCall sends the request of every call and of every command as a step.
func TestTransactionWithEveryCall(t *testing.T) {
	t.Parallel()
	// The manual names these, because their options do not show that they are refused.
	documented := []string{"bucket.place", "drive.destroy", "identity.answer_login", "job.answers", "usage.allow", "usage.save_associations"}
	synctest.Test(t, func(t *testing.T) {
		batch := pb.NewBatchClient(servertest.Start(t, servertest.Options{Nodes: 1}).Dial())
		try := func(request protoreflect.FullName) string {
			_, err := batch.Transact(t.Context(), &pb.TransactRequest{Steps: []*anypb.Any{{TypeUrl: string(request)}}, DryRun: true})
			return fmt.Sprint(err)
		}
		writes := make(map[protoreflect.FullName]string)
		for name, m := range methodsIn("acquired.v1") {
			if call, _ := api.Find(name); !call.Read {
				if other := writes[m.Input().FullName()]; other != "" {
					t.Errorf("%s and %s have one type of request, so a step cannot tell them apart", name, other)
				}
				writes[m.Input().FullName()] = name
			}
		}
		for name, m := range methodsIn("acquired.v1") {
			call, _ := api.Find(name)
			if call.Read && writes[m.Input().FullName()] != "" {
				continue // the step is that write
			}
			got := try(m.Input().FullName())
			refused := strings.Contains(got, "cannot be in a transaction")
			if want := call.Read || call.Unbatched || slices.Contains(documented, call.Command); refused != want {
				t.Errorf("%s: got %s, want it refused by name: %t", name, got, want)
			}
			if secret := secretIn(m.Input(), nil) + secretIn(m.Output(), nil); secret != "" && !refused {
				t.Errorf("%s can be a step despite its secret %s", name, secret)
			}
		}
		for _, domain := range fsm.Domains {
			for _, d := range domain.Commands.Commands {
				empty, _ := d.Decode(nil)
				request := proto.MessageName(empty)
				got := try(request)
				if writes[request] == "" && !strings.Contains(got, "unknown step type") && !strings.Contains(got, "cannot be in a transaction") {
					t.Errorf("%s has no call: got %s, want it refused by name", d.Name, got)
				}
			}
		}
	})
}

func TestTransactionKeepsSecretsOutOfTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		password, _ := anypb.New(&pb.SetPasswordRequest{Principal: "/user/ada", Password: theSecret})
		forApproval, _ := anypb.New(&pb.MakeRequestRequest{Command: password})
		nested, _ := anypb.New(&pb.TransactRequest{Steps: []*anypb.Any{password}})
		for _, step := range []*anypb.Any{password, forApproval, nested} {
			_, err := pb.NewBatchClient(cluster.Operator()).Transact(t.Context(), &pb.TransactRequest{Steps: []*anypb.Any{step}})
			if !errors.Is(err, fault.Invalid) {
				t.Errorf("%s: got %v, want it invalid", step.TypeUrl, err)
			}
		}
		node := cluster.IDs()[0]
		cluster.StopNode(node)
		data := os.DirFS(cluster.DataDir(node))
		err := fs.WalkDir(data, ".", func(name string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			content, err := fs.ReadFile(data, name)
			if bytes.Contains(content, []byte(theSecret)) {
				t.Errorf("%s contains the password", name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	})
}

func TestTransactionOnboardsAUser(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		cluster.Make("/user/pat")
		c := cluster.Dial(followerOf(t, cluster, cluster.Operator()))
		ctx := t.Context()
		once := client.WithRequestID(ctx, "onboard-ada")
		tx := client.NewTransaction(c)
		tx.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/user/ada"}}}}})
		tx.Project.Create(ctx, &pb.CreateProjectRequest{Path: "/project/lhc", Manager: "/user/pat"})
		tx.Project.AddMember(ctx, &pb.AddMemberRequest{Project: "/project/lhc", Principal: "/user/ada"})
		tx.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "EUR", Scale: 2})
		tx.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/pool", Asset: "EUR", Overdraft: "unlimited"})
		tx.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: "/resource/hpc"})
		tx.Project.SetPayer(ctx, &pb.SetPayerRequest{Project: "/project/lhc", Accounts: []string{"/account/pool"}, Resources: []string{"/resource/hpc"}})
		granted, _ := tx.Allocation.Grant(ctx, &pb.GrantAllocationRequest{
			Project: "/project/lhc", Source: "/account/pool", Amount: "500", EndUnixNanos: time.Now().AddDate(1, 0, 0).UnixNano(),
		})
		if err := tx.DryRun(once); err != nil || granted.Allocation.GetProject() != "/project/lhc" {
			t.Fatalf("the dry run returned %v, %v", granted, err)
		}
		for range 2 {
			if err := tx.Commit(once); err != nil || granted.Allocation.GetId() == "" {
				t.Fatalf("Commit returned %v, %v", granted, err)
			}
		}
		if pool, err := c.Ledger.Balance(t.Context(), &pb.BalanceRequest{Path: "/account/pool"}); pool.GetBalance() != "-500.00" {
			t.Errorf("the pool has %v, %v; want -500.00", pool, err)
		}
		if err := tx.Commit(client.WithRequestID(ctx, "again")); !errors.Is(err, fault.Exists) || granted.Allocation != nil {
			t.Errorf("with a new request id: got %v, %v; want only a refusal", granted, err)
		}
		for _, fingerprint := range []string{"", "times"} {
			retry := client.WithRequestID(t.Context(), "open"+fingerprint)
			if fingerprint != "" {
				retry = client.WithRequestFingerprint(retry, fingerprint)
			}
			open := client.NewTransaction(c)
			open.Ledger.OpenAccount(retry, &pb.OpenAccountRequest{Path: "/account/a" + fingerprint, Asset: "EUR"})
			if err := errors.Join(open.Commit(retry), open.DryRun(retry)); err != nil {
				t.Errorf("a dry run after Commit, with the fingerprint %q: %v", fingerprint, err)
			}
		}
		tx.Usage.PreviewReassign(ctx, &pb.ReassignRequest{})
		if err := tx.Commit(ctx); !strings.Contains(fmt.Sprint(err), "step 8: usage.preview_reassign cannot be") {
			t.Errorf("with a preview: got %v, want it refused", err)
		}
	})
}
