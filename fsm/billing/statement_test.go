package billing_test

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// statementIn returns the USD part of a statement.
func (e *estate) statementIn(by *fsmtest.Client, month string) *pb.UsageAssetStatement {
	e.t.Helper()
	res, err := fsmtest.Ask(by, billing.Statement, &pb.UsageStatementRequest{Project: physics, MonthUnixNanos: instant(month + "-01T00:00:00Z").UnixNano()})
	if err != nil || len(res.Assets) != 1 {
		e.t.Fatalf("the statement of %s: %v, %v", month, res, err)
	}
	return res.Assets[0]
}

func centsOf(amounts ...string) int64 {
	total := new(big.Int)
	for _, a := range amounts {
		n, _ := new(big.Int).SetString("0"+strings.NewReplacer(".", "", "-", "").Replace(a), 10)
		if strings.HasPrefix(a, "-") {
			n.Neg(n)
		}
		total.Add(total, n)
	}
	return total.Int64()
}

// TestStatementsAgreeWithTheLedger sends random usage over three months, with late records, voids,
// price corrections, write-offs, allocations, changes of payer and an account that runs dry.
func TestStatementsAgreeWithTheLedger(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(12) {
		e, random := newEstate(t), rand.New(rand.NewPCG(seed, 1))
		e.account("/account/grant", "3.00")
		e.pays(physics, "1000", "/account/grant")
		e.project(physics + "/lab")
		if e.account(pool, "100.00"); seed%2 == 0 {
			e.grant(grantOf("4", "03-01", "04-10"))
			e.grant(grantOf("2", "03-20", "05-20"))
		}
		closed := make(map[string]*pb.UsageAssetStatement)
		var sent []*pb.UsageRecord
		for now := instant("2026-03-05T00:00:00Z"); now.Month() < time.June; now = now.Add(time.Duration(1+random.IntN(60)) * time.Hour) {
			e.at(now.Format(time.RFC3339))
			end := now.Add(-time.Duration(random.IntN(40)) * time.Hour).Format(time.RFC3339)
			r := e.record(fmt.Sprintf("store %s calls=%d", end, random.IntN(30000)-9000))
			if random.IntN(4) == 0 {
				r = e.record(fmt.Sprintf("vm %s gib=%d", end, random.IntN(3)))
			}
			r.Consumer = []string{"", "ada", "bo"}[random.IntN(3)]
			r.Project += []string{"", "/lab"}[random.IntN(2)]
			fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{r}})
			sent = append(sent, r)
			old := sent[random.IntN(len(sent))]
			switch random.IntN(14) { // there may be nothing to void or write off
			case 0:
				e.fund("/account/grant", "9.00")
			case 1, 2:
				_, _ = fsmtest.Do(e.cloud, billing.Void, &pb.VoidUsageRequest{Resource: old.Resource, Ids: []string{old.Id}, Reason: "wrong"})
			case 3, 4:
				_, _ = fsmtest.Do(e.Operator, billing.WriteOff, &pb.WriteOffRequest{
					Project: old.Project, Resource: old.Resource, MonthUnixNanos: old.EndUnixNanos, Reason: "no money", Undo: random.IntN(3) == 0,
				})
			case 5:
				fsmtest.Must(e.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{
					Resource: store, Name: "basic", Metric: "calls", Price: fmt.Sprint("0.0", random.IntN(9)), FromUnixNanos: monthOf(time.Unix(0, old.EndUnixNanos).UTC()).UnixNano(), Reason: "typo",
				})
			case 6:
				e.pays(physics, "1000", []string{"/account/grant", "/account/physics"}[random.IntN(2)])
			}
			if last := now.AddDate(0, 0, -now.Day()).Format("2006-01"); now.Day() > 3 && last >= "2026-03" && closed[last] == nil {
				closed[last] = e.statementIn(e.Operator, last)
			}
		}
		journal, err := fsmtest.Ask(e.Operator, ledger.Statement, &pb.StatementRequest{Path: "/account/cloud", Limit: 1000})
		if err != nil || journal.Cursor != "" {
			t.Fatalf("the ledger's statement: %v, cursor %q", err, journal.GetCursor())
		}
		moved := make(map[string]int64)
		for _, l := range journal.Lines {
			moved[time.Unix(0, l.UnixNanos).UTC().Format("2006-01")] += centsOf(l.Credit) - centsOf(l.Debit)
			if refund := centsOf(l.Debit) > 0; !strings.Contains(l.Description, " by "+physics) || strings.HasPrefix(l.Description, "Refund") != refund {
				t.Errorf("seed %d: the entry %v has a wrong description", seed, l)
			}
		}
		var balance, due int64
		for _, month := range []string{"2026-03", "2026-04", "2026-05"} {
			s := e.statementIn(e.Operator, month)
			if centsOf(s.OpeningBalance) != balance || centsOf(s.Payments) != moved[month] {
				t.Errorf("seed %d, %s: opening %s and payments %s, want %d and %d cents", seed, month, s.OpeningBalance, s.Payments, balance, moved[month])
			}
			if was := closed[month]; was != nil && !proto.Equal(was, s) {
				t.Errorf("seed %d: the statement of the closed month %s changed from %v to %v", seed, month, was, s)
			}
			for _, l := range s.Lines {
				balance += centsOf(l.Amount)
			}
			if want := centsOf(s.OpeningBalance, s.Charges, s.Corrections) - centsOf(s.WrittenOff, s.Payments); centsOf(s.ClosingBalance) != balance || balance != want {
				t.Errorf("seed %d, %s: closing %s; the lines give %d cents, and the totals %d", seed, month, s.ClosingBalance, balance, want)
			}
			for _, subtotals := range [][]*pb.UsageSubtotal{s.ByPerson, s.ByResource} {
				rest := centsOf(s.Charges)
				for _, one := range subtotals {
					rest -= centsOf(one.Amount)
				}
				if rest != 0 {
					t.Errorf("seed %d, %s: %v do not add up to %s", seed, month, subtotals, s.Charges)
				}
			}
			bills, err := fsmtest.Ask(e.Operator, billing.Bills, &pb.UsageBillsRequest{Project: physics, MonthUnixNanos: instant(month + "-01T00:00:00Z").UnixNano()})
			if err != nil {
				t.Fatal(err)
			}
			for _, b := range bills.Bills {
				due += centsOf(b.Due) - centsOf(b.RefundDue)
			}
		}
		if balance != due {
			t.Errorf("seed %d: the last closing balance is %d cents, and the bills leave %d", seed, balance, due)
		}
	}
}

func TestImportIntoACorrectedMonthKeepsItsPerson(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.at("2026-03-20T00:00:00Z")
	ofAda := func(texts ...string) (records []*pb.UsageRecord) {
		for _, text := range texts {
			r := e.record(text)
			r.Consumer = "ada"
			records = append(records, r)
		}
		return records
	}
	history := ofAda("store 2026-03-05T10:00:00Z calls=200000", "store 2026-03-06T10:00:00Z calls=400000 id=wrong")
	e.at("2026-04-10T00:00:00Z")
	e.importLate(history...)
	e.void(store, "wrong")
	for _, late := range [][]*pb.UsageRecord{
		ofAda("store 2026-03-07T10:00:00Z calls=20000", "store 2026-03-08T10:00:00Z calls=40000"),
		ofAda("store 2026-03-09T10:00:00Z calls=80000"),
	} {
		fsmtest.Must(e.Operator, billing.Import, &pb.ImportUsageRequest{Records: late, Charge: true})
	}
	var shares []string
	for _, p := range e.statementIn(e.Operator, "2026-03").ByPerson {
		shares = append(shares, p.Name+" "+p.Amount)
	}
	wantText(t, "the persons", strings.Join(shares, ", "), "ada 37.00")
	e.verify()
}

func TestStatementByPersonAndItsReaders(t *testing.T) {
	t.Parallel()
	e := funded(t)
	manager := e.Principal("/user/cy")
	fsmtest.Must(e.Operator, project.Create, &pb.CreateProjectRequest{Path: physics + "2", Manager: "/user/cy"})
	req := &pb.SubmitUsageRequest{}
	for _, consumer := range []string{"ada", "bo", ""} {
		r := e.record("store 2026-03-01T10:00:00Z calls=1100")
		r.Consumer = consumer
		req.Records = append(req.Records, r)
	}
	fsmtest.Must(e.cloud, billing.Submit, req)
	var got []string
	for _, p := range e.statementIn(e.Operator, "2026-03").ByPerson {
		got = append(got, p.Name+"="+p.Amount)
	}
	if want := "=0.06 ada=0.05 bo=0.05"; strings.Join(got, " ") != want {
		t.Errorf("by person: %q, want %s", got, want)
	}
	if res, err := fsmtest.Ask(manager, billing.Statement, &pb.UsageStatementRequest{Project: physics + "2"}); err != nil || len(res.Assets) != 0 {
		t.Errorf("a manager's own project: %v, %v; want an empty statement", res, err)
	}
	for _, stranger := range []*fsmtest.Client{manager, e.cloud} {
		_, err := fsmtest.Ask(stranger, billing.Statement, &pb.UsageStatementRequest{Project: physics})
		wantFault(t, err, fault.NotFound, physics)
	}
}

// warningOf submits a record, and returns the reason of its result.
func (e *estate) warningOf(text string) string {
	e.t.Helper()
	return fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{e.record(text)}}).Results[0].Reason
}

func TestHistoryCanBeChargedLater(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.at("2026-05-10T00:00:00Z")
	history := []string{"store 2026-03-03T10:00:00Z calls=20000 id=a", "vm 2026-03-03T10:00:00Z gib=1 id=b", "vm 2026-03-07T14:00:00Z gib=0 id=c"}
	e.load(false, history...)
	if got := e.warningOf(history[0]); !strings.Contains(got, "--history --charge") {
		t.Errorf("submitting uncharged history: got %q, want a hint", got)
	}
	for range 2 {
		e.load(true, history...)
		e.settle()
		e.wantBalance("/account/cloud", "2.00")
		e.verify()
	}
}

func TestStopWithoutStartEarnsNoCredit(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.put(&pb.UsagePlan{Resource: vm, Name: "old", WithoutPrice: "free", Revenue: []string{"/account/cloud"}, Metrics: []*pb.UsageMetric{{
		Name: "now", Function: "interval", Per: 3_600_000, Before: product("was"), Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}},
	}}})
	if got := e.warningOf("vm 2026-03-01T12:00:00Z plan=old now=0 was=1"); !strings.Contains(got, "missing start") {
		t.Errorf("a stop without a start: got %q, want a warning", got)
	}
	e.wantBill("2026-03", "0.00", "0.00")
	e.wantSubmit("counted", "vm 2026-03-01T08:00:00Z plan=old now=1 was=0")
	e.settle()
	e.wantBill("2026-03", "4.00", "4.00")
	if got := e.warningOf("vm 2026-03-01T13:00:00Z plan=old now=0 was=1"); !strings.Contains(got, "is a duplicate stop") {
		t.Errorf("a second stop: got %q, want a warning", got)
	}
}
