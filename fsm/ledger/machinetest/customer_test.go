package machinetest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func personalAccount(at, owner string) *pb.OpenAccountRequest {
	return &pb.OpenAccountRequest{Path: at, Asset: "USD", Overdraft: "100", Owner: owner, Personal: true}
}

// accountAccess returns the permissions that ann and ben have on some accounts.
func accountAccess(m *fsmtest.Machine, accounts []string) map[string]bool {
	all := make(map[string]bool)
	m.View(func(v *command.ReadView) {
		for _, user := range []path.Path{"/user/ann", "/user/ben"} {
			for _, o := range []command.Operation{command.Read, command.Spend} {
				may := acl.MayOne(v, &command.Caller{Principal: user}, v.Time, o)
				for _, at := range accounts {
					if may(path.Path(at)) {
						all[fmt.Sprintf("%s %s %s", user, o, at)] = true
					}
				}
			}
		}
	})
	return all
}

// Whatever the rules above, the owner alone gains access, to that account alone, or nothing changes.
func TestPersonalAccountsInRandomTrees(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	places := []string{"/account/x", "/account/x/y", "/account/x/y/z", "/account/w"}
	successes, refusals := 0, 0
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		m := invoiceBooks(t)
		m.Clause("/", command.View)
		m.Principal("/user/ann", "/role/a", "/role/both")
		m.Principal("/user/ben", "/role/both")
		for _, o := range []command.Operation{command.View, command.Read, command.Spend} {
			if random.IntN(2) == 0 {
				m.Clause("/account", o, []path.Path{"/role/a", "/role/both"}[random.IntN(2)])
			}
		}
		opened := []string{"/account/b"}
		for range 5 {
			at, owner := places[random.IntN(len(places))], []string{"/user/ann", "/user/ben"}[random.IntN(2)]
			want, hash := accountAccess(m, opened), m.Hash()
			if _, err := fsmtest.Do(m.Operator, ledger.OpenAccount, personalAccount(at, owner)); err != nil {
				refusals++
				if m.Hash() != hash {
					t.Fatalf("seed %d: %v, but the state changed", seed, err)
				}
				continue
			}
			successes++
			opened = append(opened, at)
			want[owner+" Read "+at], want[owner+" Spend "+at] = true, true
			if diff := cmp.Diff(want, accountAccess(m, opened)); diff != "" {
				t.Fatalf("seed %d: %s for %s: -want +got\n%s", seed, at, owner, diff)
			}
		}
	}
	if successes < 30 || refusals < 30 {
		t.Errorf("got %d successes and %d refusals, want at least 30 of each", successes, refusals)
	}
}

func TestPersonalAccountIsRefused(t *testing.T) {
	t.Parallel()
	m := invoiceBooks(t)
	m.Clause("/", command.View)
	m.Clause("/account", command.Write)
	m.Clause("/account", command.Admin)
	ann := m.Principal("/user/uni/ann")
	for owner, want := range map[string]error{"": fault.Invalid, "/user/uni": fault.Invalid, "/user/none": fault.NotFound, "/user/uni/ann": fault.Denied} {
		if _, err := fsmtest.Do(ann, ledger.OpenAccount, personalAccount("/account/new", owner)); !errors.Is(err, want) {
			t.Errorf("owner %q: got %v, want %v", owner, err, want)
		}
	}
}

func wantListedInvoices(t *testing.T, c *fsmtest.Client, filter *pb.InvoiceFilter, want string) {
	t.Helper()
	var ids []string
	for req := (&pb.DocumentsRequest{Invoices: filter, Limit: 1}); ; {
		page, err := fsmtest.Ask(c, ledger.Documents, req)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range page.Documents {
			ids = append(ids, d.Id)
		}
		if page.Cursor == "" {
			break
		}
		req = &pb.DocumentsRequest{Invoices: filter, Limit: 1, Cursor: page.Cursor}
	}
	if got := strings.Join(ids, " "); got != want {
		t.Errorf("invoices with {%v}: got %q, want %q", filter, got, want)
	}
}

func invoiceTo(id, payer string) *pb.Step {
	step := anInvoice(id)
	step.GetIssueInvoice().Payer = payer
	return step
}

func TestCustomerFindsAndPaysInvoices(t *testing.T) {
	t.Parallel()
	m := invoiceBooks(t)
	m.Clause("/", command.View)
	ann, ben, clerk := m.Principal("/user/ann"), m.Principal("/user/ben"), m.Principal("/user/clerk", "/role/clerk")
	m.Clause("/account/owed", command.Spend, "/role/clerk")
	m.Clause("/account/owed", command.View, "/role/clerk") // so that customers see redacted invoices
	fsmtest.Must(m.Operator, ledger.OpenAccount, personalAccount("/account/ann", "/user/ann"))
	mustOp(m, invoiceTo("i1", "/user/ann"), invoiceTo("i2", "/user/ben"), invoiceTo("i3", "/account/ann"), invoiceTo("i4", ""))
	wantListedInvoices(t, ann, &pb.InvoiceFilter{}, "i1 i3")
	wantListedInvoices(t, ann, &pb.InvoiceFilter{Mine: true}, "i1 i3")
	wantListedInvoices(t, clerk, &pb.InvoiceFilter{}, "i1 i2 i3 i4")
	wantListedInvoices(t, clerk, &pb.InvoiceFilter{Mine: true}, "")

	shown, _ := fsmtest.Ask(ann, ledger.Document, &pb.DocumentRequest{Id: "i1"})
	pay := &pb.PayInvoice{Id: "p1", Invoice: "i1", Hash: shown.GetHash(), Debit: "/account/ann"}
	fsmtest.Must(ann, ledger.Op, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_PayInvoice{PayInvoice: pay}}}})
	wantListedInvoices(t, ann, &pb.InvoiceFilter{Unpaid: true}, "i3")
	for _, party := range []*fsmtest.Client{ann, clerk} {
		receipt, err := fsmtest.Ask(party, ledger.Document, &pb.DocumentRequest{Id: "p1"})
		if err != nil || receipt.Redacted {
			t.Fatalf("got the receipt %v, %v", receipt, err)
		}
		invoice, _ := fsmtest.Ask(party, ledger.Document, &pb.DocumentRequest{Id: "i1"})
		want := []string{
			"acquired receipt v1", "id: p1", "time: " + plainInstant(receipt.UnixNanos),
			"invoice: i1", "invoice_hash: " + invoice.GetHash(), "debit: /account/ann",
		}
		if party == clerk {
			want = append(want, "credit: /account/owed")
		}
		wantText(t, receipt, append(want, "revenue: /account/b", "asset: USD", "amount: 30.00")...)
	}
	if _, err := fsmtest.Ask(ben, ledger.Document, &pb.DocumentRequest{Id: "p1"}); !errors.Is(err, fault.NotFound) {
		t.Errorf("somebody else's receipt: got %v, want it not found", err)
	}

	m.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/user/ann", Name: "anna"}}})
	wantListedInvoices(t, m.Principal("/user/anna"), &pb.InvoiceFilter{Mine: true}, "i1 i3")
	wantListedInvoices(t, m.Principal("/user/ann"), &pb.InvoiceFilter{}, "")
}

func TestCustomerFindsInvoiceAmongThousands(t *testing.T) {
	t.Parallel()
	m := invoiceBooks(t)
	m.Clause("/", command.View)
	ann := m.Principal("/user/ann")
	for batch := range 21 {
		var others []*pb.Step
		for i := range 100 {
			others = append(others, anInvoice(fmt.Sprint("i", batch, "-", i)))
		}
		mustOp(m, others...)
	}
	mustOp(m, invoiceTo("last", "/user/ann"))
	wantListedInvoices(t, ann, &pb.InvoiceFilter{}, "last")
}
