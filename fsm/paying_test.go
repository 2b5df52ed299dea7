package fsm_test

import (
	"errors"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/visittest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	visitpb "acquired/proto/visittest"
)

// TestDomainThatPays: the rights are those of the caller, the refusal is in terms of what it
// knows, and the audit log says which command it was.
func TestDomainThatPays(t *testing.T) {
	fsmtest.WithDomain(t, visittest.Domain)
	enter := func(id string) *visitpb.EnterRequest { return &visitpb.EnterRequest{Account: "/account/guest", Id: id} }
	m := fsmtest.New(t)
	m.Upgrade()
	m.Clause("/account", command.View, "/role/reader")
	m.Clause("/account", command.Read, "/role/reader")
	fsmtest.Must(m.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	fsmtest.Must(m.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/guest", Asset: "USD", Overdraft: "10", HoldOverdraft: true})
	fsmtest.Must(m.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/house", Asset: "USD"})
	if res := fsmtest.Must(m.Operator, visittest.Enter, enter("1")); res.Paid != "2.00" {
		t.Errorf("the entrance is %s, want 2.00", res.Paid)
	}
	audit, err := fsmtest.Ask(m.Operator, ledger.Audit, &pb.AuditRequest{Account: "/account/guest"})
	if err != nil {
		t.Fatal(err)
	}
	last := audit.Lines[len(audit.Lines)-1]
	if last.Command != "visit.enter" || last.What != "hold visit:1, capture entrance:1, enter 1" || last.Entries != 2 {
		t.Errorf("the last line is %v, want the visit", last)
	}
	for _, test := range []struct {
		by   *fsmtest.Client
		want fault.Kind
		says string
	}{
		{m.Operator, fault.Insufficient, "insufficient funds: account /account/guest has 4.00 USD available, but 6.00 is needed"},
		{m.Principal("/user/stranger"), fault.NotFound, "nothing at /account/guest"},
		{m.Principal("/user/reader", "/role/reader"), fault.Denied, "debit: /user/reader may not Spend /account/guest"},
	} {
		before := m.Hash()
		_, err := fsmtest.Do(test.by, visittest.Enter, enter("2"))
		if !errors.Is(err, test.want) || err.Error() != test.says {
			t.Errorf("the second visit gives %v, want a fault %s: %s", err, test.want, test.says)
		}
		if m.Hash() != before {
			t.Error("a visit that was refused changed the state")
		}
	}
}

// TestNewCommandWaitsForTheUpgrade: a node of the older release would stop at a command that
// it does not know. The refusal changes nothing, and is no answer that is kept.
func TestNewCommandWaitsForTheUpgrade(t *testing.T) {
	fsmtest.WithDomain(t, visittest.Domain)
	m := fsmtest.New(t)
	fsmtest.Must(m.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	fsmtest.Must(m.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/guest", Asset: "USD", Overdraft: "10", HoldOverdraft: true})
	fsmtest.Must(m.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/house", Asset: "USD"})
	enter := fsmtest.Command(m.Operator, visittest.Enter, &visitpb.EnterRequest{Account: "/account/guest", Id: "1"})
	enter.RequestId = "early"
	before := m.Hash()
	err := m.Apply(enter)[0].Err
	if !errors.Is(err, fault.Unavailable) || fault.OutcomeOf(err) != fault.Definite || err.Error() != "visit.enter needs format 2, the cluster is at 1: upgrade it" {
		t.Errorf("before the upgrade: %v, want a definite refusal that names both formats", err)
	}
	if m.Hash() != before {
		t.Error("a command that was refused for its format changed the state")
	}
	m.Upgrade()
	if err := m.Apply(enter)[0].Err; err != nil {
		t.Errorf("the same request after the upgrade: %v", err)
	}
}
