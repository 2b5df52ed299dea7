package machinetest

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Two groups share /account/centre. The one below has a name that nobody else may View, and
// its people write that name into all that they say.
const (
	aSecret       = "indigo"
	anotherSecret = "ultramarine"
)

// shared gives books in which a group with the secret name has done everything with
// /account/centre that one can do with an account. Blue may Read the centre, the clerk may
// Spend from it too, and the auditor may Read all accounts that it may View.
func shared(t *testing.T, secret string) (m *fsmtest.Machine, askers map[string]*fsmtest.Client) {
	t.Helper()
	m = newBooks(t)
	m.Clause("/", command.View)
	group, people, role := path.Path("/account/"+secret), path.Path("/user/"+secret), path.Path("/role/group")
	m.Clause(group, command.View, role)
	m.Clause(people, command.View, role)
	m.Clause("/account", command.Read, "/role/auditor", "/role/clerk", "/role/blue", role)
	m.Clause("/account/a", command.Read, "/role/auditor")
	m.Clause("/account/b", command.Read, "/role/auditor")
	m.Clause("/account/bank", command.Read, "/role/auditor")
	open(m, "/account/centre", "USD", "1000", "")
	open(m, "/account/euro", "EUR", "1000", "")
	open(m, string(group)+"/main", "USD", "1000", "")
	open(m, string(group)+"/euro", "EUR", "1000", "")
	m.Clause("/account/centre", command.Spend, "/role/clerk", role)
	m.Clause(group, command.Spend, role)
	m.Clause("/account/euro", command.Spend, role)
	rita := m.Principal(people+"/rita", role)
	askers = map[string]*fsmtest.Client{
		"blue": m.Principal("/user/blue", "/role/blue"), "clerk": m.Principal("/user/clerk", "/role/clerk"),
		"auditor": m.Principal("/user/auditor", "/role/auditor"),
	}
	main, about := string(group)+"/main", "for "+secret
	fsmtest.Must(m.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: "/account/centre", Owner: ptr(string(people) + "/rita")})
	fsmtest.Must(rita, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{
		{Id: "t1", Debit: main, Credit: "/account/centre", Amount: "9", Description: about},
		{Id: "t2", Debit: "/account/centre", Credit: main, Amount: "1", Description: about},
	}})
	pay(m, "funds", "/account/bank", main, "500")
	for _, steps := range [][]*pb.Step{
		{holding(&pb.PlaceHold{Id: "h1", Debit: main, Credit: "/account/centre", Amount: "5", Delegate: string(people) + "/rita", Description: about})},
		{holding(&pb.PlaceHold{Id: "h2", Debit: "/account/centre", Credit: main, Amount: "5", Delegate: "/user/blue"})},
		{capturing(&pb.CaptureHold{Id: "c1", Hold: "h1", Amount: "2", Description: about}), {Step: &pb.Step_IssueReceipt{IssueReceipt: &pb.IssueReceipt{Id: "r1", Hold: "h1"}}}},
		{refunding(&pb.Refund{Id: "back", Of: "c1", Amount: "1", Description: about})},
		{writing(&pb.WriteCheque{Id: "q1", Account: "/account/centre", Recipient: string(people) + "/rita", Resource: about, Ceiling: "9", Description: about})},
		{writing(&pb.WriteCheque{Id: "q2", Account: main, Recipient: string(people) + "/rita", Resource: about, Ceiling: "9"})},
		{invoicing(&pb.IssueInvoice{Id: "i1", Receivable: main, Revenue: string(group) + "/main2", Payer: "/account/centre", Lines: []*pb.InvoiceLine{{Description: about, Amount: "3"}}})},
		{invoicing(&pb.IssueInvoice{Id: "i2", Receivable: "/account/centre", Revenue: main, Payer: main, Description: about, Lines: []*pb.InvoiceLine{{Description: about, Amount: "3"}}})},
		{{Step: &pb.Step_Exchange{Exchange: &pb.Exchange{
			Id: "x1", Debit: main, BrokerCredit: "/account/centre", BrokerDebit: "/account/euro", Credit: string(group) + "/euro",
			Amount: "1", RateNumerator: 1, RateDenominator: 1, Description: about,
		}}}},
	} {
		if steps[0].GetIssueInvoice().GetId() == "i1" {
			open(m, string(group)+"/main2", "USD", "", "")
		}
		if _, err := opAs(rita, steps...); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := opAs(rita, transferring(&pb.Transfer{Id: "refused", Debit: main, Credit: "/account/centre", Amount: "99999", Description: about})); err == nil {
		t.Fatal("99999 were paid of 1000")
	}
	return m, askers
}

// told is an answer or all that a refusal says, in bytes.
func told(res proto.Message, err error) []byte {
	if lines, ok := res.(*pb.AuditResponse); ok && err == nil {
		res = proto.CloneOf(lines)
		for _, l := range res.(*pb.AuditResponse).Lines {
			l.Hash = "" // it is chained to lines that others see
		}
	}
	if err == nil {
		b, _ := proto.MarshalOptions{Deterministic: true}.Marshal(res)
		return b
	}
	f, ok := err.(*fault.Fault)
	if !ok {
		return fmt.Append(nil, err)
	}
	b := fmt.Appendf(nil, "%s: %s", f.Kind, f.Message)
	for _, key := range f.DetailKeys() {
		b = fmt.Appendf(b, "; %s=%s", key, f.Details[key])
	}
	return b
}

// trial is something to ask or to try.
type trial struct {
	name string
	do   func(*fsmtest.Client) (proto.Message, error)
}

func asking[Req, Res proto.Message](q command.Query[Req, Res], req Req) trial {
	return trial{fmt.Sprintf("%s{%v}", q.Name, req), func(c *fsmtest.Client) (proto.Message, error) { return fsmtest.Ask(c, q, req) }}
}

func trying[Req, Res proto.Message](of command.Command[Req, Res], req Req) trial {
	return trial{fmt.Sprintf("%s{%v}", of.Name, req), func(c *fsmtest.Client) (proto.Message, error) { return fsmtest.Do(c, of, req) }}
}

// questions are all queries, about what is shared and about what is or is not hidden.
func questions() (all []trial) {
	for _, id := range []string{"t1", "t2", "h1", "h2", "c1", "r1", "back", "q1", "q2", "i1", "i2", "x1", "refused", "nothing"} {
		all = append(all, asking(ledger.Hold, &pb.HoldRequest{Id: id}), asking(ledger.Document, &pb.DocumentRequest{Id: id}))
	}
	ids := []string{"t1", "t2", "c1", "back", "i1", "i2", "x1", "nothing"}
	for _, at := range []string{
		"/account", "/account/centre", "/account/euro", "/account/" + aSecret, "/account/" + aSecret + "/main", "/account/" + aSecret + "/none",
		"/account/" + anotherSecret, "/account/" + anotherSecret + "/main",
	} {
		all = append(all,
			asking(ledger.Lookup, &pb.LookupRequest{Ids: ids, Under: at}),
			asking(ledger.Lookup, &pb.LookupRequest{Ids: append([]string{"h1", "h2"}, ids...), Under: at, Unposted: true}),
			asking(ledger.Account, &pb.AccountRequest{Path: at}),
			asking(ledger.ListAccounts, &pb.AccountsRequest{Under: at}),
			asking(ledger.Balance, &pb.BalanceRequest{Path: at}),
			asking(ledger.RollUp, &pb.RollUpRequest{Under: at}),
			asking(ledger.Statement, &pb.StatementRequest{Path: at}),
			asking(ledger.Statement, &pb.StatementRequest{Path: at, NewestFirst: true, Effective: true}),
			asking(ledger.Statement, &pb.StatementRequest{Path: at, Subtree: true, Asset: "USD"}),
			asking(ledger.Holds, &pb.HoldsRequest{Account: at, Closed: true}),
			asking(ledger.Documents, &pb.DocumentsRequest{Account: at}),
			asking(ledger.Holds, &pb.HoldsRequest{Under: at}),
			asking(ledger.Documents, &pb.DocumentsRequest{Under: at}),
			asking(ledger.Journal, &pb.JournalRequest{Under: at}),
			asking(ledger.Journal, &pb.JournalRequest{Under: at, OpenHolds: true}),
			asking(ledger.Audit, &pb.AuditRequest{Account: at}),
			asking(ledger.Audit, &pb.AuditRequest{Account: at, All: true}),
		)
	}
	for _, who := range []string{"", "/user/blue", "/user/" + aSecret + "/rita", "/user/" + anotherSecret + "/rita", "/user/" + aSecret + "/nobody"} {
		all = append(all, asking(ledger.Audit, &pb.AuditRequest{Principal: who}), asking(ledger.Audit, &pb.AuditRequest{Principal: who, All: true}), asking(ledger.Audit, &pb.AuditRequest{Principal: who, Account: "/account/centre"}))
	}
	return append(all,
		asking(ledger.Documents, &pb.DocumentsRequest{Invoices: &pb.InvoiceFilter{}}),
		asking(ledger.Asset, &pb.AssetRequest{Code: "USD"}),
		asking(ledger.TrialBalance, &pb.TrialBalanceRequest{}), asking(ledger.Periods, &pb.PeriodsRequest{}),
		asking(ledger.DocumentKeys, &pb.DocumentKeysRequest{}), asking(ledger.MayVerify, &pb.VerifyRequest{}))
}

// trials are all commands, on what is or is not hidden.
func trials() (all []trial) {
	id := 0
	step := func(s *pb.Step) {
		id++
		all = append(all, trying(ledger.Op, &pb.OpRequest{Steps: []*pb.Step{renamed(s, fmt.Sprint("try", id))}}))
	}
	for _, secret := range []string{aSecret, anotherSecret} {
		for _, at := range []string{"/account/" + secret, "/account/" + secret + "/main", "/account/" + secret + "/none/x"} {
			all = append(all,
				trying(ledger.OpenAccount, &pb.OpenAccountRequest{Path: at, Asset: "USD"}),
				trying(ledger.OpenAccount, &pb.OpenAccountRequest{Path: at, Asset: "USD", Overdraft: "1"}),
				trying(ledger.OpenAccount, &pb.OpenAccountRequest{Path: at + "/below", Asset: "USD"}),
				trying(ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: at, Frozen: proto.Bool(true)}),
				trying(ledger.CloseAccount, &pb.CloseAccountRequest{Path: at}),
			)
			for _, pair := range [][2]string{{at, "/account/centre"}, {"/account/centre", at}} {
				id++
				all = append(all, trying(ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{of(fmt.Sprint("try", id), pair[0], pair[1], "1")}}))
				step(transferring(of("", pair[0], pair[1], "1")))
				step(holding(&pb.PlaceHold{Debit: pair[0], Credit: pair[1], Amount: "1"}))
				step(invoicing(&pb.IssueInvoice{Receivable: pair[0], Revenue: pair[1], Lines: []*pb.InvoiceLine{{Description: "x", Amount: "1"}}}))
			}
			step(invoicing(&pb.IssueInvoice{Receivable: "/account/centre", Revenue: "/account/bank", Payer: at, Lines: []*pb.InvoiceLine{{Description: "x", Amount: "1"}}}))
			step(writing(&pb.WriteCheque{Account: at, Recipient: "/user/blue", Resource: "r", Ceiling: "1"}))
			step(capturing(&pb.CaptureHold{Hold: "h1", Shares: []*pb.Share{{Credit: at, Weight: 1}}}))
			step(refunding(&pb.Refund{Of: "t1", Debit: at}))
			step(refunding(&pb.Refund{Of: "t1", Credit: at}))
			step(&pb.Step{Step: &pb.Step_Exchange{Exchange: &pb.Exchange{
				Debit: "/account/centre", BrokerCredit: at, BrokerDebit: "/account/euro", Credit: at, Amount: "1", RateNumerator: 1, RateDenominator: 1,
			}}})
			for _, g := range []*pb.Guard{
				{Guard: &pb.Guard_Balance{Balance: &pb.BalanceGuard{Account: at, AtLeast: "0"}}},
				{Guard: &pb.Guard_Version{Version: &pb.VersionGuard{Account: at, Version: 1}}},
			} {
				all = append(all, trying(ledger.Op, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Guard{Guard: g}}}}))
			}
		}
		rita := "/user/" + secret + "/rita"
		step(writing(&pb.WriteCheque{Account: "/account/centre", Recipient: rita, Resource: "r", Ceiling: "1"}))
		step(holding(&pb.PlaceHold{Debit: "/account/centre", Credit: "/account/bank", Amount: "1", Delegate: rita}))
		step(invoicing(&pb.IssueInvoice{Receivable: "/account/centre", Revenue: "/account/bank", Payer: rita, Lines: []*pb.InvoiceLine{{Description: "x", Amount: "1"}}}))
	}
	step(capturing(&pb.CaptureHold{Hold: "h1", Amount: "99"}))
	step(&pb.Step{Step: &pb.Step_Release{Release: &pb.ReleaseHold{Hold: "h1", Amount: "99"}}})
	step(&pb.Step{Step: &pb.Step_Extend{Extend: &pb.ExtendHold{Hold: "h1", Amount: "1"}}})
	step(&pb.Step{Step: &pb.Step_Extend{Extend: &pb.ExtendHold{Hold: "h2", Amount: "99999"}}})
	step(refunding(&pb.Refund{Of: "t1", Amount: "99"}))
	step(refunding(&pb.Refund{Of: "t1", Amount: "9"}))
	step(refunding(&pb.Refund{Of: "nothing"}))
	step(&pb.Step{Step: &pb.Step_IssueReceipt{IssueReceipt: &pb.IssueReceipt{Hold: "h1"}}})
	for _, d := range []string{"q1", "q2", "i1", "i2", "r1", "nothing"} {
		hash := strings.Repeat("0", 64)
		step(cashing(&pb.CashCheque{Cheque: d, Hash: hash, Resource: "r", Amount: "1", Credit: "/account/centre"}))
		step(&pb.Step{Step: &pb.Step_CancelCheque{CancelCheque: &pb.CancelCheque{Cheque: d}}})
		step(payingInvoice(&pb.PayInvoice{Invoice: d, Hash: hash, Debit: "/account/centre"}))
		step(&pb.Step{Step: &pb.Step_CreditInvoice{CreditInvoice: &pb.CreditInvoice{Invoice: d, Amount: "1", Description: "x"}}})
		step(&pb.Step{Step: &pb.Step_VoidInvoice{VoidInvoice: &pb.VoidInvoice{Invoice: d}}})
		all = append(all, trying(ledger.Op, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Guard{Guard: &pb.Guard{
			Guard: &pb.Guard_Document{Document: &pb.DocumentGuard{Document: d, State: "void"}},
		}}}}}))
	}
	return append(all,
		trying(ledger.CreateAsset, &pb.CreateAssetRequest{Code: "GBP"}),
		trying(ledger.ClosePeriod, &pb.ClosePeriodRequest{Name: "x", UntilUnixNanos: 1}),
		asking(ledger.ExportAudit, &pb.ExportAuditRequest{UntilUnixNanos: 1 << 62}),
		trying(ledger.CheckpointAudit, &pb.CheckpointAuditRequest{Through: &pb.AuditPosition{Lines: 1, Hash: strings.Repeat("0", 64)}}),
		trying(ledger.DropAudit, &pb.DropAuditRequest{Through: &pb.AuditPosition{Lines: 1, Hash: strings.Repeat("0", 64)}}),
		trying(ledger.RotateDocumentKey, &pb.RotateDocumentKeyRequest{}))
}

// TestHiddenNamesChangeNothing: in two worlds that differ only in how that is called which
// somebody may not View, all queries and commands of the ledger answer the same bytes to it,
// whether it asks for the one name or the other.
func TestHiddenNamesChangeNothing(t *testing.T) {
	t.Parallel()
	asked := make(map[string]bool)
	for _, who := range []string{"blue", "clerk", "auditor"} {
		_, one := shared(t, aSecret)
		_, other := shared(t, anotherSecret)
		for _, a := range append(append(questions(), trials()...), questions()...) {
			name, _, _ := strings.Cut(a.name, "{")
			asked[name] = true
			inOne, inOther := told(a.do(one[who])), told(a.do(other[who]))
			if !bytes.Equal(inOne, inOther) {
				at := 0
				for at < min(len(inOne), len(inOther)) && inOne[at] == inOther[at] {
					at++
				}
				from := max(0, at-80)
				t.Errorf("%s: %.200s\n\tis answered ...%.160q\n\tand in the other world ...%.160q", who, a.name, inOne[from:], inOther[from:])
			}
		}
	}
	for _, set := range [][]*command.Definition{ledger.Commands.Commands, ledger.Commands.Queries} {
		for _, d := range set {
			if !asked[d.Name] && !onlyTheCluster(d) {
				t.Errorf("%s is not asked: add it", d.Name)
			}
		}
	}
}

// onlyTheCluster says whether nobody else may do it.
func onlyTheCluster(d *command.Definition) bool {
	req, err := d.Decode(nil)
	if err != nil {
		return false
	}
	needs, _ := d.Needs(nil, req)
	return len(needs) == 1 && needs[0].Operation == command.ClusterItself
}

// TestWhatStandsForHiddenNames: the reader's side of an entry stays, and one path of the kind
// stands for all others.
func TestWhatStandsForHiddenNames(t *testing.T) {
	t.Parallel()
	_, askers := shared(t, aSecret)
	blue := askers["blue"]
	statement, err := fsmtest.Ask(blue, ledger.Statement, &pb.StatementRequest{Path: "/account/centre"})
	if err != nil {
		t.Fatal(err)
	}
	if l := statement.Lines[0]; l.Transfer != "t1" || l.Credit != "9.00" || l.Counterparty != "/account/~hidden/USD" || l.Description != "" {
		t.Errorf("the first line is %v", l)
	}
	held, err := fsmtest.Ask(blue, ledger.Holds, &pb.HoldsRequest{Account: "/account/centre"})
	if err != nil {
		t.Fatal(err)
	}
	if h := held.Holds[0]; h.Credit != "/account/centre" || h.Debit != "/account/~hidden/USD" || h.Delegate != "/user/~hidden" || h.Held != "5.00" {
		t.Errorf("the hold is %v", h)
	}
	documents, err := fsmtest.Ask(blue, ledger.Documents, &pb.DocumentsRequest{Account: "/account/centre"})
	if err != nil {
		t.Fatal(err)
	}
	var ids []string
	for _, d := range documents.Documents {
		ids = append(ids, d.Id)
		if !d.Redacted || strings.Contains(d.Text, aSecret) || !strings.Contains(d.Text, "by: /user/~hidden\n") {
			t.Errorf("blue is shown %v", d)
		}
	}
	if got := strings.Join(ids, " "); got != "r1 back q1 i2 x1" {
		t.Errorf("blue sees the documents %s: i1 demands for accounts that it may not View", got)
	}
}
