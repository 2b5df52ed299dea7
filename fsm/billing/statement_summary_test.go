package billing_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/statement"
)

var summaryHistories = flag.Uint64("summaries", 12, "how many random histories check the summaries of statements")

func (e *estate) summaries(first, last string) []statement.Summary {
	req := &pb.UsageStatementRequest{Project: physics, MonthUnixNanos: monthStart(first), LastMonthUnixNanos: monthStart(last), FromPostings: true}
	return statement.Summarize(ask(e, e.Operator, billing.Statement, req))
}

// wantSummary looks for phrases, whatever their spacing. One that begins with "!" must be absent.
func (e *estate) wantSummary(month string, phrases ...string) {
	e.t.Helper()
	text := fmt.Sprint(e.summaries(month, month))
	words := strings.Join(strings.Fields(text), " ")
	for _, phrase := range phrases {
		sought, isUnwanted := strings.CutPrefix(phrase, "!")
		if strings.Contains(words, sought) == isUnwanted {
			e.t.Fatalf("the statement of %s is\n%s\nwant %q", month, text, phrase)
		}
	}
}

func TestSummaryOfAFundedProject(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.at("2026-03-31T00:00:00Z")
	e.spend(60, "03-05", "id=j1")
	e.spend(30, "03-06", "id=j2")
	e.spend(10, "03-07", "id=j3")
	e.void(store, "j3")
	e.submit("vm 2026-03-30T23:40:00Z gib=1")
	e.at("2026-03-31T12:00:00Z")
	e.wantSummary("2026-03", "owes nothing", "12.33 ", "!Not paid")

	// The last hours are paid, and the credit is given, after the month has ended.
	e.at("2026-04-02T00:00:00Z")
	e.creditMarch("5")
	e.at("2026-04-10T00:00:00Z")
	e.void(store, "j2")
	e.submit("store 2026-03-08T10:00:00Z calls=40000 id=j4")
	fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true})
	e.wantSummary("2026-04", "owes nothing", "Covered by funds", "!Not paid")
	e.settle()
	e.at("2026-05-10T00:00:00Z")
	e.wantSummary("2026-03", "owes nothing", "Usage 90.24 Corrections -5.00 Total 85.24 Paid 85.24 Paid by",
		"a mistake j3 store 2026-03 -10.00", "!j2")
	e.wantSummary("2026-04", "owes nothing", "a mistake j2 store 2026-03 -",
		"usage was reported late j4 store 2026-03 2.00", "!outage", "!Not paid", "!Brought forward", "!excess")
}

func TestSummaryOfADebt(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.pays(physics, "20", ownAccount)
	e.at("2026-03-20T00:00:00Z")
	e.spend(60, "03-05")
	e.at("2026-09-10T00:00:00Z")
	e.wantSummary("2026-09", "owes 40.00 USD")
	e.wantSummary("2026-03", "Not paid in this period 40.00")
	e.creditMarch("5")
	fsmtest.Must(e.Operator, billing.PayDebts, &pb.PayDebtsRequest{Project: physics, Account: ownAccount})
	e.wantSummary("2026-03", "owes nothing", "Total 60.00 Paid 20.00 Settled in other months 40.00")
	e.wantSummary("2026-09", "Corrections -5.00 Brought forward from earlier months 40.00 Total 35.00 Paid 35.00 Paid by")
}

// summaryFigures has cents by the title of a table, and by its title and the first cell of a row.
type summaryFigures map[string]int64

func (f summaryFigures) add(summaries []statement.Summary) summaryFigures {
	for _, summary := range summaries {
		for _, table := range summary.Tables {
			for _, row := range table.Rows {
				f[table.Title] += centsOf(row.Amount)
				f[table.Title+": "+row.Cells[0]] += centsOf(row.Amount)
			}
		}
	}
	return f
}

func TestSummariesOfRandomHistoriesEqualTheLedger(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range *summaryHistories {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			draw := rand.New(rand.NewPCG(seed, 1))
			e, isFunded := estateAt(t, uint32(5+seed/2%2)), seed%2 == 0
			for _, account := range fileAccounts[1:] {
				e.account(account, "1000.00")
			}
			if isFunded {
				e.pays(physics, "1000", ownAccount)
			} else {
				e.pays(physics, "20", ownAccount)
			}
			closed := make(map[string]string)
			for step := range 80 {
				if isFunded {
					e.changeFundedBooks(draw, step)
				} else {
					e.changeBooksAtRandom(draw, step)
				}
				e.wait(2)
				if step%10 == 9 {
					e.compareSummariesWithLedger(closed, isFunded)
				}
			}
		})
	}
}

// changeFundedBooks never takes the funds away, and often acts between a month's end and its closing.
func (e *estate) changeFundedBooks(draw *rand.Rand, step int) {
	now := time.Unix(0, e.Position().Time).UTC()
	past := now.Add(-time.Duration(draw.Int64N(int64(now.Sub(instant("2026-03-02T00:00:00Z"))))))
	reason := fmt.Sprint("reason ", step)
	switch draw.IntN(12) {
	case 0:
		e.at(now.AddDate(0, 1, 1-now.Day()).Format(time.RFC3339))
	case 1:
		e.Wait(draw.Int64N(10*24) * hour)
	case 2, 3:
		_, _ = fsmtest.Do(e.Operator, billing.Void, &pb.VoidUsageRequest{Resource: store, Ids: []string{fmt.Sprint(draw.IntN(step + 1))}, Reason: reason})
	case 4:
		undo := e.Position().Format >= 6 && draw.IntN(3) == 0
		_, _ = fsmtest.Do(e.Operator, billing.Credit, &pb.CreditRequest{Project: physics, Resource: store, MonthUnixNanos: past.UnixNano(), Amount: "0.50", Reason: reason, Undo: undo})
	case 5:
		_, _ = fsmtest.Do(e.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{
			Resource: store, Name: "basic", Metric: "calls", Price: dollars(1 + draw.Int64N(9)), FromUnixNanos: past.UnixNano(), Reason: reason,
		})
	case 6:
		e.submit(fmt.Sprintf("vm %s gib=%d", now.Format(time.RFC3339), draw.IntN(3)))
	case 7:
		e.submit(fmt.Sprintf("store %s calls=%d id=%d", past.Format(time.RFC3339), draw.IntN(200_000), step))
		_, _ = fsmtest.Do(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true})
	default:
		e.submit(fmt.Sprintf("store %s calls=%d id=%d", now.Format(time.RFC3339), draw.IntN(200_000), step))
	}
}

func (e *estate) compareSummariesWithLedger(closed map[string]string, isFunded bool) {
	const first = "2026-01"
	monthly, last := summaryFigures{}, first
	for month := instant(first + "-01T00:00:00Z"); month.UnixNano() <= e.Position().Time; month = month.AddDate(0, 1, 0) {
		last = month.Format("2006-01")
		summaries := e.summaries(last, last)
		monthly.add(summaries)
		if isFunded {
			e.wantSummary(last, "!USD.", "!USD for", "!Not paid", "!excess")
		}
		if e.Position().Format >= 6 {
			e.wantSummary(last, "!lower price", "!higher price")
			if isFunded {
				e.wantSummary(last, "!Brought forward", "!other months")
			}
		}
		figures := summaryFigures{}.add(summaries)
		for _, a := range ask(e, e.Operator, billing.Statement, &pb.UsageStatementRequest{Project: physics, MonthUnixNanos: month.UnixNano()}).Assets {
			wantText(e.t, "the corrections of "+last, fmt.Sprint(figures["Corrections"]), fmt.Sprint(centsOf(a.Corrections)))
		}
		if e.file(last).Provisional {
			continue
		}
		// The label of the remainder follows what is owed today.
		figures["Summary in USD: Not paid in this period"] += figures["Summary in USD: Settled in other months"]
		figures["Summary in USD: Paid in excess"] += figures["Summary in USD: Paid towards other months"]
		maps.DeleteFunc(figures, func(name string, _ int64) bool { return strings.HasSuffix(name, "other months") })
		maps.DeleteFunc(figures, func(name string, cents int64) bool { return cents == 0 || strings.HasPrefix(name, "Not charged") })
		if before, ok := closed[last]; ok {
			wantText(e.t, "the closed statement of "+last, fmt.Sprint(figures), before)
		}
		closed[last] = fmt.Sprint(figures)
	}
	byDate := ask(e, e.Operator, billing.Statement, &pb.UsageStatementRequest{Project: physics, MonthUnixNanos: monthStart(first), LastMonthUnixNanos: monthStart(last)})
	for _, f := range []summaryFigures{monthly, summaryFigures{}.add(e.summaries(first, last))} {
		for _, account := range fileAccounts {
			balance := ask(e, e.Operator, ledger.Balance, &pb.BalanceRequest{Path: account}).Balance
			wantText(e.t, "the balance of "+account+" by the statements", dollars(100_000-f["Paid by: "+account]), balance)
		}
		for _, a := range byDate.Assets {
			want := fmt.Sprint(centsOf(a.Charges), centsOf(a.Corrections), -centsOf(a.WrittenOff), centsOf(a.Payments))
			wantText(e.t, "the tables", fmt.Sprint(f["Usage"], f["Corrections"], f["Written off"], f["Paid by"]), want)
			const in = "Summary in USD: "
			wantText(e.t, "the totals", fmt.Sprint(f[in+"Usage"], f[in+"Corrections"], f[in+"Written off"], f[in+"Paid"]), want)
		}
	}
}
