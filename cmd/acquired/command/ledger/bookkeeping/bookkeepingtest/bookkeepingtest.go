// Package bookkeepingtest sets up ledgers for the tests of imports and exports.
package bookkeepingtest

import (
	"testing"

	"acquired/client"
	ledgercli "acquired/cmd/acquired/command/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// StartLedger starts one node, and returns an operator's client.
func StartLedger(t *testing.T) *client.Client {
	t.Helper()
	return servertest.Start(t, servertest.Options{Nodes: 1}).Operator()
}

// StartUSD starts one node with the asset USD, the accounts, and /account/bank, which can pay any amount.
func StartUSD(t *testing.T, accounts ...*pb.OpenAccountRequest) (*servertest.Cluster, *client.Client) {
	t.Helper()
	cluster := servertest.Start(t, servertest.Options{Nodes: 1})
	c := cluster.Operator()
	if _, err := c.Ledger.CreateAsset(t.Context(), &pb.CreateAssetRequest{Code: "USD", Scale: 2}); err != nil {
		t.Fatal(err)
	}
	bank := &pb.OpenAccountRequest{Path: "/account/bank", Overdraft: ledgercli.Unlimited, HoldOverdraft: true}
	for _, request := range append([]*pb.OpenAccountRequest{bank}, accounts...) {
		request.Asset = "USD"
		OpenAccount(t, c, request)
	}
	return cluster, c
}

// OpenAccount opens an account, or fails the test.
func OpenAccount(t *testing.T, c *client.Client, request *pb.OpenAccountRequest) {
	t.Helper()
	if _, err := c.Ledger.OpenAccount(t.Context(), request); err != nil {
		t.Fatal(err)
	}
}

// ChangeAccount changes an account, or fails the test.
func ChangeAccount(t *testing.T, c *client.Client, change *pb.ChangeAccountRequest) {
	t.Helper()
	if _, err := c.Ledger.ChangeAccount(t.Context(), change); err != nil {
		t.Fatal(err)
	}
}

// AllAccounts returns every account of the cluster.
func AllAccounts(t *testing.T, c *client.Client) (all []*pb.AccountResponse) {
	t.Helper()
	request := &pb.AccountsRequest{Limit: 7}
	for {
		page, err := c.Ledger.Accounts(client.WithRead(t.Context(), client.Latest), request)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, page.Accounts...)
		if page.Cursor == "" {
			return all
		}
		request.Cursor = page.Cursor
	}
}

// Holding returns the step that places a hold.
func Holding(h *pb.PlaceHold) *pb.Step { return &pb.Step{Step: &pb.Step_Hold{Hold: h}} }

// MustOp applies the steps atomically, or fails the test.
func MustOp(t *testing.T, c *client.Client, steps ...*pb.Step) *pb.OpResponse {
	t.Helper()
	answer, err := c.Ledger.Op(t.Context(), &pb.OpRequest{Steps: steps})
	if err != nil {
		t.Fatal(err)
	}
	return answer
}
