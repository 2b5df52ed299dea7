//go:build !quick

package configapi_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// dialIntercepted returns a client that calls around in place of each transaction. send sends it.
func dialIntercepted(cluster *servertest.Cluster, config client.Config, around func(send func() error) error) *client.Client {
	intercept := func(ctx context.Context, method string, req, res any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		send := func() error { return invoke(ctx, method, req, res, conn, options...) }
		if method != pb.Batch_Transact_FullMethodName {
			return send()
		}
		return around(send)
	}
	config.DialOptions = append(config.DialOptions, grpc.WithChainUnaryInterceptor(intercept))
	return cluster.DialConfig(config)
}

func applyFile(t *testing.T, c *client.Client, file string) client.Applied {
	t.Helper()
	applied, err := c.Apply(t.Context(), &pb.PlanConfigRequest{File: file})
	if err != nil {
		t.Fatal(err)
	}
	return applied
}

func exportOf(t *testing.T, c *client.Client) string {
	t.Helper()
	exported, err := c.Config.Export(t.Context(), &pb.ExportConfigRequest{})
	if err != nil {
		t.Fatal(err)
	}
	return exported.File
}

// largeFile needs several transactions in most phases.
func largeFile(projects, members int) string {
	var file strings.Builder
	file.WriteString("nodes:\n  /account:\n    assets: {USD: {scale: 2}}\n  /resource/cores:\n")
	for i := range members {
		fmt.Fprintf(&file, "  /user/u%d:\n", i)
	}
	for i := range projects {
		fmt.Fprintf(&file, "  /account/p%d:\n    account: {asset: USD}\n    grants: [{allow: [Read, Spend], to: [/project/p%[1]d, /user/admin]}]\n", i)
		fmt.Fprintf(&file, "  /project/p%d:\n    project: {manager: /user/u0}\n    quotas: {/resource/cores: {total: 8}}\n", i)
		fmt.Fprintf(&file, "    payers: [{resources: [/resource], accounts: [/account/p%d], most: 5}]\n    members:\n", i)
		for j := range members {
			fmt.Fprintf(&file, "      - /user/u%d\n", j)
		}
	}
	return file.String()
}

func TestApplyContinuesAfterBeingKilledAtEachTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		cluster.Make("/user/admin")
		file := largeFile(105, 2)
		var kill context.CancelFunc
		transactions := 0
		c := dialIntercepted(cluster, cluster.Config(), func(send func() error) error {
			transactions++
			if err := send(); err != nil {
				t.Errorf("transaction %d: %v", transactions, err)
			}
			kill()
			return context.Canceled // the client never learns the outcome
		})
		for isDone := false; !isDone && !t.Failed(); {
			ctx, cancel := context.WithCancel(t.Context())
			kill = cancel
			_, err := c.Apply(ctx, &pb.PlanConfigRequest{File: file})
			isDone = err == nil
			if !isDone && ctx.Err() == nil {
				t.Fatal(err)
			}
			cancel()
		}
		uninterrupted := newCentre(t, node("/user/admin", ""), file).export()
		if got := exportOf(t, c); got != uninterrupted || transactions < 8 {
			t.Errorf("after %d transactions, the export is\n%s\nwant\n%s", transactions, got, uninterrupted)
		}
		before := transactions
		if applied := applyFile(t, c, file); len(applied.Changes) > 0 || transactions > before {
			t.Errorf("a second apply has written %v", applied.Changes)
		}
	})
}

func TestAnEditBesideApplyIsNotLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		rival := cluster.Operator()
		applyFile(t, rival, lab)
		var edit func()
		c := dialIntercepted(cluster, cluster.Config(), func(send func() error) error {
			edit()
			return send()
		})
		price := func(metric, amount string) string {
			return node("/resource/cores", "prices: [{name: basic, metrics: [{name: "+metric+", prices: {USD: "+amount+"}}]}]")
		}

		// A plan is stored whole, so the first attempt would put the old price of "start" back.
		edit = func() { applyFile(t, rival, price("start", "0.02")) }
		applyFile(t, c, price("core", "0.06"))
		edit = func() {
			applyFile(t, rival, node("/project/lab", "payers: [{resources: [/resource], accounts: [/account/other]}]"))
		}
		applyFile(t, c, node("/project/lab", "project: {title: New}"))
		got := exportOf(t, c)
		for _, want := range []string{"USD: 0.02", "USD: 0.06", "title: New", "accounts: [/account/other]"} {
			if !strings.Contains(got, want) {
				t.Errorf("the export lacks %q:\n%s", want, got)
			}
		}

		title := "x"
		edit = func() {
			title += "x"
			applyFile(t, rival, node("/project/lab", "project: {title: "+title+"}"))
		}
		_, err := c.Apply(t.Context(), &pb.PlanConfigRequest{File: node("/project/lab", "project: {title: Ours}")})
		if refusal, ok := errors.AsType[*fault.Fault](err); !ok || refusal.Details["reason"] != "no-progress" {
			t.Errorf("against an endless rival: got %v, want no-progress", err)
		}
	})
}

func TestARefusedStepNamesItsLineAndChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := servertest.Start(t, servertest.Options{Nodes: 1}).Operator()
		applyFile(t, c, lab)
		before := exportOf(t, c)
		req := &pb.PlanConfigRequest{Name: "lab.yaml", File: "nodes:\n  /user/dee:\n  /project/lab:\n    caps: {members: {/user/dee: 1}}\n"}
		plan, err := c.Config.Plan(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		tryErr := c.TryPlan(t.Context(), req, plan)
		_, applyErr := c.Apply(client.WithRequestID(t.Context(), "mine"), req)
		for _, err := range []error{tryErr, applyErr} {
			if !errors.Is(err, fault.NotFound) || !strings.HasPrefix(err.Error(), "lab.yaml:4: ") {
				t.Errorf("got %v, want a refusal of line 4", err)
			}
		}
		if after := exportOf(t, c); after != before {
			t.Errorf("the export has become\n%s", after)
		}
	})
}

// Adding a member costs more work with each role that she has.
func TestAnExpensiveTransactionIsDivided(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		cluster.Principal("/user/admin", "/role/cloudadmin")
		cluster.Clause("/", "View")
		for _, top := range []string{"/account", "/project", "/resource", "/user"} {
			applyFile(t, cluster.Operator(), node(top, "grants: [{allow: [Read, Write, Admin], to: /user/admin}]"))
		}
		refusals := 0
		admin := dialIntercepted(cluster, cluster.Bearer(cluster.Credential("/user/admin").Token), func(send func() error) error {
			err := send()
			if err != nil {
				refusals++
			}
			return err
		})
		applyFile(t, admin, largeFile(105, 12))
		if refusals == 0 {
			t.Error("no transaction was too expensive")
		}
	})
}
