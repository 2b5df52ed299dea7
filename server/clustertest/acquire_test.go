//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// The acceptance cases of Acquire about money that need several nodes, and clients
// that race. The others are in fsm/ledger/machinetest.

// race is three nodes, each with a client, and accounts in USD.
type race struct {
	t        *testing.T
	cluster  *servertest.Cluster
	operator *client.Client
	nodes    []*client.Client
}

// racing runs the test on a cluster in virtual time.
func racing(t *testing.T, accounts []string, test func(*testing.T, *race)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		r := &race{t: t, cluster: cluster, operator: cluster.Operator()}
		seed(t, r.operator, accounts...)
		for _, id := range cluster.IDs() {
			r.nodes = append(r.nodes, cluster.Dial(id))
		}
		test(t, r)
		wantEqualHashes(t, r.operator, 3)
	})
}

// together does n things at once, spread over the nodes, and gives their errors.
func (r *race) together(n int, do func(i int, c *client.Client) error) []error {
	errs := make([]error, n)
	start := make(chan struct{})
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() {
			<-start
			errs[i] = do(i, r.nodes[i%len(r.nodes)])
		})
	}
	close(start)
	running.Wait()
	return errs
}

// wantKinds counts how many ended with each kind of fault; "" is none.
func (r *race) wantKinds(errs []error, want map[fault.Kind]int) {
	r.t.Helper()
	got := make(map[fault.Kind]int)
	for _, err := range errs {
		if err == nil {
			got[""]++
			continue
		}
		got[fault.KindOf(err)]++
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		r.t.Errorf("it ended with %v, want %v: %v", got, want, errs)
	}
}

func (r *race) setOverdraft(account, overdraft string) {
	r.t.Helper()
	_, err := r.operator.Ledger.ChangeAccount(r.t.Context(), &pb.ChangeAccountRequest{Path: account, Overdraft: &overdraft})
	if err != nil {
		r.t.Fatal(err)
	}
}

// wants compares the balance, what is pending and what is available of an account,
// as every node says.
func (r *race) wants(account, want string) {
	r.t.Helper()
	for i, c := range r.nodes {
		b, err := c.Ledger.Balance(client.WithRead(r.t.Context(), client.Latest), &pb.BalanceRequest{Path: account})
		if err != nil {
			r.t.Errorf("the balance of %s through node%d: %v", account, i+1, err)
			continue
		}
		if got := fmt.Sprintf("%s -%s +%s %s", b.Balance, b.DebitsPending, b.CreditsPending, b.Available); got != want {
			r.t.Errorf("%s has %s through node%d, want %s", account, got, i+1, want)
		}
	}
}

func move(ctx context.Context, c *client.Client, id, debit, credit, amount string) error {
	_, err := c.Ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: id, Debit: debit, Credit: credit, Amount: amount}}})
	return err
}

// TestAcquireL8: threads that transfer both ways at once end in the sum of what
// each did.
func TestAcquireL8(t *testing.T) {
	racing(t, []string{"/account/a", "/account/b"}, func(t *testing.T, r *race) {
		r.setOverdraft("/account/a", "unlimited")
		r.setOverdraft("/account/b", "unlimited")
		var mu sync.Mutex
		sum := int64(0)
		r.wantKinds(r.together(5, func(thread int, c *client.Client) error {
			random := rand.New(rand.NewPCG(8, uint64(thread)))
			for i := range 10 {
				cents := random.Int64N(100_000)
				from, to, sign := "/account/a", "/account/b", int64(1)
				if random.IntN(2) == 0 {
					from, to, sign = to, from, -1
				}
				if err := move(t.Context(), c, fmt.Sprintf("%d-%d", thread, i), from, to, decimalOf(cents)); err != nil {
					return err
				}
				mu.Lock()
				sum += sign * cents
				mu.Unlock()
			}
			return nil
		}), map[fault.Kind]int{"": 5})
		r.wants("/account/a", decimalOf(-sum)+" -0.00 +0.00 unlimited")
		r.wants("/account/b", decimalOf(sum)+" -0.00 +0.00 unlimited")
	})
}

// decimalOf writes hundredths as an amount.
func decimalOf(hundredths int64) string {
	return new(big.Rat).SetFrac64(hundredths, 100).FloatString(2)
}

// TestAcquireX8: debits and holds that race, through all nodes, never pass the
// limit, and the account can be read at every moment and after.
func TestAcquireX8(t *testing.T) {
	racing(t, []string{"/account/a", "/account/b"}, func(t *testing.T, r *race) {
		if _, err := pay(t.Context(), r.operator, "funds", "/account/a", "50"); err != nil {
			t.Fatal(err)
		}
		errs := r.together(60, func(i int, c *client.Client) error {
			if i%6 == 5 {
				b, err := c.Ledger.Balance(t.Context(), &pb.BalanceRequest{Path: "/account/a"})
				if err == nil && b.Balance[0] == '-' {
					err = fmt.Errorf("the balance is %s", b.Balance)
				}
				return err
			}
			id := fmt.Sprint("x8-", i)
			if i%2 == 0 {
				return move(t.Context(), c, id, "/account/a", "/account/b", "3")
			}
			_, err := c.Ledger.Op(t.Context(), &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{
				Id: id, Debit: "/account/a", Credit: "/account/b", Amount: "3",
			}}}}})
			return err
		})
		// 50 bears 16 times 3; 10 of the 60 only read.
		r.wantKinds(errs, map[fault.Kind]int{"": 16 + 10, fault.Insufficient: 34})
		b, err := r.operator.Ledger.Balance(client.WithRead(t.Context(), client.Latest), &pb.BalanceRequest{Path: "/account/a"})
		if err != nil || b.Available != "2.00" {
			t.Errorf("of /account/a %s is available, %v; want 2.00", b.GetAvailable(), err)
		}
	})
}

// TestAcquireDefectOverspendRace: eight debits of 8 at once on a limit of 10 passed
// the check together there, and the entry that was to take one back made the account
// unreadable for ever.
func TestAcquireDefectOverspendRace(t *testing.T) {
	racing(t, []string{"/account/a", "/account/b"}, func(t *testing.T, r *race) {
		r.setOverdraft("/account/a", "10")
		r.wantKinds(r.together(8, func(i int, c *client.Client) error {
			return move(t.Context(), c, fmt.Sprint("race-", i), "/account/a", "/account/b", "8")
		}), map[fault.Kind]int{"": 1, fault.Insufficient: 7})
		r.wants("/account/a", "-8.00 -0.00 +0.00 2.00")
		r.wants("/account/b", "8.00 -0.00 +0.00 8.00")
		if err := move(t.Context(), r.nodes[2], "after", "/account/a", "/account/b", "2"); err != nil {
			t.Errorf("the account is of no use any more: %v", err)
		}
		statement, err := r.nodes[1].Ledger.Statement(client.WithRead(t.Context(), client.Latest), &pb.StatementRequest{Path: "/account/a"})
		if err != nil || len(statement.Lines) != 2 {
			t.Errorf("its statement is %v, %v; want two lines", statement, err)
		}
	})
}

// TestAcquireDefectHalfMadeAccount: an account could be fetched while it was being
// made, as a marker. Here it is there as it was asked for, or not at all.
func TestAcquireDefectHalfMadeAccount(t *testing.T) {
	racing(t, nil, func(t *testing.T, r *race) {
		errs := r.together(24, func(i int, c *client.Client) error {
			if i%2 == 0 {
				_, err := c.Ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/main", Asset: "USD", Overdraft: "5"})
				return err
			}
			b, err := c.Ledger.Balance(t.Context(), &pb.BalanceRequest{Path: "/account/main"})
			if errors.Is(err, fault.NotFound) {
				return nil
			}
			if err == nil && b.Available != "5.00" {
				err = fmt.Errorf("the account has %s available", b.Available)
			}
			return err
		})
		r.wantKinds(errs, map[fault.Kind]int{"": 1 + 12, fault.Exists: 11})
	})
}

// TestAcquireX22: a session can do no more than its scope allows, whoever it is of.
func TestAcquireX22(t *testing.T) {
	racing(t, []string{"/account/a", "/account/b"}, func(t *testing.T, r *race) {
		if _, err := pay(t.Context(), r.operator, "funds", "/account/a", "50"); err != nil {
			t.Fatal(err)
		}
		r.cluster.Clause("/", "View")
		r.cluster.Clause("/account/a", "Spend", "/role/payer")
		r.cluster.Principal("/user/outside/bob")
		o := outsiders(t)[2]
		trust := o.trust()
		trust.Issuer.Scopes = []*pb.ScopeRoles{{Scope: "billing", Roles: []string{"/role/payer"}}}
		putIssuer(t, r.cluster, "node1", trust)
		for _, id := range r.cluster.IDs() {
			catchUp(t, r.cluster, id)
			with := r.cluster.DialConfig(r.cluster.Bearer(o.token(t, "bob", "billing"), id))
			without := r.cluster.DialConfig(r.cluster.Bearer(o.token(t, "bob", "reading"), id))
			if err := move(t.Context(), without, "without-"+id, "/account/a", "/account/b", "1"); !errors.Is(err, fault.Denied) {
				t.Errorf("%s: a session without the scope pays: %v", id, err)
			}
			if err := move(t.Context(), with, "with-"+id, "/account/a", "/account/b", "1"); err != nil {
				t.Errorf("%s: a session with the scope may not pay: %v", id, err)
			}
		}
		r.wants("/account/b", "3.00 -0.00 +0.00 3.00")
	})
}

// TestAcquireX24: what was acknowledged is seen on every node by who asks for the
// latest; who does not is told how old the answer is.
func TestAcquireX24(t *testing.T) {
	racing(t, []string{"/account/a"}, func(t *testing.T, r *race) {
		for i := range 12 {
			res, err := pay(t.Context(), r.nodes[i%3], fmt.Sprint("x24-", i), "/account/a", "1")
			if err != nil {
				t.Fatal(err)
			}
			r.wants("/account/a", fmt.Sprintf("%d.00 -0.00 +0.00 %d.00", i+1, i+1))
			var header metadata.MD
			_, err = r.nodes[(i+1)%3].Ledger.Balance(client.WithRead(t.Context(), client.Any), &pb.BalanceRequest{Path: "/account/a"}, grpc.Header(&header))
			if err != nil || len(header.Get("acquired-index")) != 1 || len(header.Get("acquired-lag-milliseconds")) != 1 {
				t.Errorf("a read that may be old says %v, %v", header, err)
			}
			if got := r.nodes[i%3].Index(); got < res.Index {
				t.Errorf("who wrote at %d has seen %d", res.Index, got)
			}
		}
	})
}

// TestAcquireX26: a request that is sent again, or many times at once through all
// nodes, is made once and has one answer.
func TestAcquireX26(t *testing.T) {
	racing(t, []string{"/account/a"}, func(t *testing.T, r *race) {
		request := &pb.OpRequest{Steps: []*pb.Step{
			{Step: &pb.Step_Transfer{Transfer: &pb.Transfer{Id: "x26", Debit: "/account/bank", Credit: "/account/a", Amount: "5"}}},
		}}
		answers := make([]*pb.OpResponse, 9)
		r.wantKinds(r.together(9, func(i int, c *client.Client) (err error) {
			answers[i], err = c.Ledger.Op(client.WithRequestID(t.Context(), "one"), request)
			return err
		}), map[fault.Kind]int{"": 9})
		for _, answer := range answers {
			if !proto.Equal(answer, answers[0]) {
				t.Errorf("one request was answered %v and %v", answer, answers[0])
			}
		}
		// Other requests for the same step are told that it stands, and when it was made.
		r.wantKinds(r.together(9, func(_ int, c *client.Client) error {
			res, err := c.Ledger.Op(t.Context(), request)
			if err == nil && (!res.Results[0].Existing || res.Results[0].Index != answers[0].Index) {
				err = fmt.Errorf("the step is answered %v", res.Results[0])
			}
			return err
		}), map[fault.Kind]int{"": 9})
		r.wants("/account/a", "5.00 -0.00 +0.00 5.00")
	})
}

// TestAcquireDefectChequeSecondCashing: a cheque that is cashed through all nodes at
// once is cashed once, and the others move nothing: there the second one moved the
// money, found out, and left a hold behind.
func TestAcquireDefectChequeSecondCashing(t *testing.T) {
	racing(t, []string{"/account/a", "/account/b"}, func(t *testing.T, r *race) {
		if _, err := pay(t.Context(), r.operator, "funds", "/account/a", "50"); err != nil {
			t.Fatal(err)
		}
		r.cluster.Clause("/", "View")
		r.cluster.Principal("/user/bob")
		written, err := r.operator.Ledger.Op(t.Context(), &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_WriteCheque{WriteCheque: &pb.WriteCheque{
			Id: "cheque", Account: "/account/a", Recipient: "/user/bob", Resource: "job 1", Ceiling: "50",
		}}}}})
		if err != nil {
			t.Fatal(err)
		}
		for i, id := range r.cluster.IDs() {
			r.nodes[i] = r.cluster.As("/user/bob", id)
		}
		r.wantKinds(r.together(12, func(i int, c *client.Client) error {
			_, err := c.Ledger.Op(t.Context(), &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_CashCheque{CashCheque: &pb.CashCheque{
				Id: fmt.Sprint("cash-", i), Cheque: "cheque", Hash: written.Results[0].Hash, Resource: "job 1", Amount: "20",
				Credit: "/account/b", Hold: i%2 == 0,
			}}}}})
			return err
		}), map[fault.Kind]int{"": 1, fault.Conflict: 11})
		a, err := r.operator.Ledger.Balance(client.WithRead(t.Context(), client.Latest), &pb.BalanceRequest{Path: "/account/a"})
		if err != nil || a.Available != "30.00" {
			t.Errorf("who wrote it has %v, %v; want one cashing gone", a, err)
		}
		d, err := r.operator.Ledger.Document(client.WithRead(t.Context(), client.Latest), &pb.DocumentRequest{Id: "cheque"})
		if err != nil || d.State != "spent" || d.Uses != 1 || d.Cashed != "20.00" {
			t.Errorf("the cheque is %v, %v", d, err)
		}
	})
}
