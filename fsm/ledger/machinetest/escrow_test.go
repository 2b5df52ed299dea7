package machinetest

import (
	"fmt"
	"testing"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// TestEscrow has a domain set money aside, for a caller without any right to it.
func TestEscrow(t *testing.T) {
	const a, b, c, name = path.Path("/account/a"), path.Path("/account/b"), path.Path("/account/c"), "deal#1"
	cents := func(n uint64) money.Amount { return money.Amount{Lo: n} }
	var paid money.Amount
	steps := map[string]func(*command.Tx) error{
		"reserve 4.00":   func(tx *command.Tx) error { return ledger.Reserve(tx, name, a, b, cents(400)) },
		"reserve 100.00": func(tx *command.Tx) error { return ledger.Reserve(tx, name, a, b, cents(10000)) },
		"release 1.00":   func(tx *command.Tx) error { return ledger.Release(tx, name, cents(100)) },
		"capture 5.00":   func(tx *command.Tx) error { return ledger.Capture(tx, name, cents(500)) },
		"release none":   func(tx *command.Tx) error { return ledger.Release(tx, "deal#2", cents(100)) },
		"pay from a and c": func(tx *command.Tx) (err error) {
			paid, err = ledger.Pay(tx, "bill#1", []path.Path{a, c}, b, cents(900))
			return err
		},
	}
	commands := &command.Set{}
	do := command.Define(commands, "deal.do", command.Public, func(tx *command.Tx, req *pb.RemoveRequest) (*pb.RemoveResponse, error) {
		return &pb.RemoveResponse{}, steps[req.Id](tx)
	})
	fsmtest.WithDomain(t, fsm.Domain{Schema: &kv.Schema{}, Commands: commands})
	m := fsmtest.New(t)
	m.Upgrade()
	fsmtest.Must(m.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	for _, p := range []path.Path{"/account/bank", a, b, c} {
		fsmtest.Must(m.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: string(p), Asset: "USD", Overdraft: map[path.Path]string{"/account/bank": ledger.Unlimited}[p]})
	}
	for i, p := range []path.Path{a, c} {
		fsmtest.Must(m.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{
			{Id: fmt.Sprint(i), Debit: "/account/bank", Credit: string(p), Amount: "10.00"},
		}})
	}
	caller := m.Principal("/user/somebody")
	for _, test := range []struct {
		do   string
		want fault.Kind
		left string // what a has available, and b was paid
	}{
		{"reserve 4.00", "", "6.00 0.00"},
		{"reserve 100.00", fault.Insufficient, "6.00 0.00"},
		{"reserve 4.00", "", "2.00 0.00"},
		{"release 1.00", "", "3.00 0.00"},
		{"release none", fault.NotFound, "3.00 0.00"},
		{"capture 5.00", "", "5.00 5.00"},
		{"capture 5.00", fault.Conflict, "5.00 5.00"},
		{"pay from a and c", "", "0.00 14.00"},
	} {
		_, err := fsmtest.Do(caller, do, &pb.RemoveRequest{Id: test.do})
		if (err == nil) != (test.want == "") || err != nil && fault.KindOf(err) != test.want {
			t.Fatalf("%s: %v, want %q", test.do, err, test.want)
		}
		balance := func(p path.Path) *pb.BalanceResponse {
			res, err := fsmtest.Ask(m.Operator, ledger.Balance, &pb.BalanceRequest{Path: string(p)})
			if err != nil {
				t.Fatal(err)
			}
			return res
		}
		if got := balance(a).Available + " " + balance(b).CreditsPosted; got != test.left {
			t.Fatalf("after %s there is %s, want %s", test.do, got, test.left)
		}
	}
	if paid != cents(900) {
		t.Errorf("%v was paid, want %v", paid, cents(900))
	}
}
