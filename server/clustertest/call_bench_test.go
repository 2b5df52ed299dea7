//go:build !quick

package clustertest

import (
	"fmt"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// BenchmarkCall is a call of one node, over TLS in memory: a read over gRPC and over HTTPS, a write,
// batches of both, and a login by a signed request.
func BenchmarkCall(b *testing.B) {
	cluster := servertest.Start(b, servertest.Options{Nodes: 1, Configure: withHTTPS})
	pair, err := cluster.Authority().IssueOperator("operator", time.Now())
	if err != nil {
		b.Fatal(err)
	}
	seed(b, cluster.Dial(), "/account/a")
	ledger := pb.NewLedgerClient(wireTo(b, cluster, "node1", &pair))
	b.Run("Balance", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if _, err := ledger.Balance(b.Context(), &pb.BalanceRequest{Path: "/account/a"}); err != nil {
				b.Fatal(err)
			}
		}
	})
	web := overHTTPS(b, cluster, "node1", &pair)
	b.Run("BalanceHTTPS", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if got := web.ask("GET", "/v1/ledger/balance?path=/account/a", nil); got.status != 200 {
				b.Fatal(got)
			}
		}
	})
	b.Run("Transfer", func(b *testing.B) {
		b.ReportAllocs()
		for n := 0; b.Loop(); n++ {
			id := fmt.Sprint(b.N, "-", n, "-", time.Now().UnixNano())
			transfer := &pb.Transfer{Id: id, Debit: "/account/bank", Credit: "/account/a", Amount: "1.00"}
			if _, err := ledger.Transfer(b.Context(), &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}}); err != nil {
				b.Fatal(err)
			}
		}
	})
	batches := pb.NewBatchClient(wireTo(b, cluster, "node1", &pair))
	const batchSize = 64
	b.Run("BatchOfBalances", func(b *testing.B) {
		b.ReportAllocs()
		req := new(pb.BatchRequest)
		for range batchSize {
			req.Calls = append(req.Calls, batchCall(b, "ledger.balance", "", &pb.BalanceRequest{Path: "/account/a"}))
		}
		for b.Loop() {
			if res, err := batches.Read(b.Context(), req); err != nil || res.Answers[0].Fault != nil {
				b.Fatal(res, err)
			}
		}
	})
	b.Run("BatchOfTransfers", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			req := new(pb.BatchRequest)
			for i := range batchSize {
				id := fmt.Sprint(i, "-", time.Now().UnixNano())
				req.Calls = append(req.Calls, batchCall(b, "ledger.transfer", id, onePayment(id)))
			}
			if res, err := batches.Execute(b.Context(), req); err != nil || res.Answers[0].Fault != nil {
				b.Fatal(res, err)
			}
		}
	})
	cluster.Principal("/user/alice")
	key := newAccessKey(b, cluster.Dial(), "/user/alice")
	b.Run("LoginSigned", func(b *testing.B) { // from many callers at once
		signed := &pb.LoginSignedRequest{Request: signedBy(b, key.Id, key.Secret, false)}
		identity := pb.NewIdentityClient(wireTo(b, cluster, "node1", &pair))
		b.SetParallelism(64)
		b.ReportAllocs()
		b.RunParallel(func(p *testing.PB) {
			for p.Next() {
				if _, err := identity.LoginSigned(b.Context(), signed); err != nil {
					b.Error(err)
					return
				}
			}
		})
	})
}
