package year

import (
	"encoding/csv"
	"fmt"
	"math/big"
	"strings"
	"time"

	"acquired/jepsen/internal/testutil"
)

// books computes what the centre should have charged from the jobs alone, with none of acquired's code.
// Amounts are in hundredths.
type books struct {
	projects []string
	// billing has the billing-seconds of each bill. 100 of them are a core-second.
	billing map[bill]int64
	// prices has the months in which a core-hour did not cost 1.00 SU.
	prices map[string]int64
	// credits has what was given back of each bill, apart from whole jobs.
	credits map[bill]int64
	// charged has the bills as they were when their month closed, and corrections what changed
	// afterwards, under the month of the change.
	charged, corrections map[bill]int64
}

// A bill is of a project, such as "physics", and a month, such as "2027-01".
type bill struct{ project, month string }

func monthOf(at time.Time) string { return at.UTC().Format("2006-01") }

func newBooks() *books {
	return &books{
		projects: []string{"physics", "biology"}, prices: map[string]int64{},
		billing: map[bill]int64{}, credits: map[bill]int64{}, charged: map[bill]int64{}, corrections: map[bill]int64{},
	}
}

// cost rounds down once for the whole bill.
func (b *books) cost(of bill) int64 {
	price, corrected := b.prices[of.month]
	if !corrected {
		price = 100
	}
	return b.billing[of]*price/(100*3600) - b.credits[of]
}

func (b *books) charge(of bill, billingSeconds int64) {
	b.billing[of] += billingSeconds
	b.charged[of] = b.cost(of)
}

// correct records a change to a closed month that is made in a later one.
func (b *books) correct(closed, now string, change func()) {
	for _, project := range b.projects {
		b.corrections[bill{project, now}] -= b.cost(bill{project, closed})
	}
	change()
	for _, project := range b.projects {
		b.corrections[bill{project, now}] += b.cost(bill{project, closed})
	}
}

func (b *books) total(project string) int64 { return b.totalUntil(project, "9999-12") }

// totalUntil returns what a project pays for the months up to and including one.
func (b *books) totalUntil(project, month string) (sum int64) {
	for of := range b.billing {
		if of.project == project && of.month <= month {
			sum += b.cost(of)
		}
	}
	return sum
}

func amount(hundredths int64) string { return big.NewRat(hundredths, 100).FloatString(2) }

type statement struct {
	Provisional bool
	Assets      []struct {
		Asset, Charges, Corrections string
	}
}

// figures returns an asset's charges and corrections.
func (st statement) figures(asset string) string {
	for _, a := range st.Assets {
		if a.Asset == asset {
			return a.Charges + " " + a.Corrections
		}
	}
	return "0.00 0.00"
}

// wantStatements compares the projects' statements of a closed month with the books.
func (y *year) wantStatements(month string) {
	y.t.Helper()
	for _, project := range y.books.projects {
		of := bill{project, month}
		got := query[statement](y.site, "acquired usage statement /project/%s --month %s", project, month)
		want := amount(y.books.charged[of]) + " " + amount(y.books.corrections[of])
		if got.Provisional || got.figures("SU") != want {
			y.t.Fatalf("the statement of %v is %+v, want it final with the charges and corrections %s SU", of, got, want)
		}
	}
}

// closeBooks checks every statement and account, once the last month has closed.
func (y *year) closeBooks() {
	y.t.Log("the year has ended")
	for n := 1; monthOf(y.month(n)) < monthOf(y.now); n++ {
		y.wantStatements(monthOf(y.month(n)))
	}
	y.wantCancelledGrant()
	physics, biology, chemistry := y.books.total("physics"), y.books.total("biology"), y.books.total("chemistry")
	granted := 2*halfYearGrant + biology // biology's allocations have returned the rest
	want := map[string]string{
		pool + "/allocation-2":        y.leftToPhysics() + " SU",
		"/account/centre/revenue/hpc": amount(physics+biology+chemistry) + " SU",
	}
	if *wholeYear {
		granted += chemistryBalance
		want[pool+"/allocation-5"] = amount(chemistryBalance-chemistry) + " SU"
		storage := y.awaitStorageBills()
		want["/account/grant"] = amount(-storage) + " EUR"
		want["/account/centre/revenue/storage"] = amount(storage) + " EUR"
	}
	want[pool] = amount(-granted) + " SU"
	y.wantBalances(want)
}

func (y *year) leftToPhysics() string { return amount(2*halfYearGrant - y.books.total("physics")) }

// wantBalances compares accounts, given with an amount and asset, with both acquired and hledger.
// All other accounts must be empty.
func (y *year) wantBalances(want map[string]string) {
	y.t.Helper()
	y.write("books.journal", y.run("acquired ledger export --format hledger"))
	rows := testutil.Must(csv.NewReader(strings.NewReader(y.run("hledger -f books.journal balance --flat --no-total -O csv"))).ReadAll())[1:]
	if len(rows) != len(want) {
		y.t.Errorf("hledger has the balances %v, want %v", rows, want)
	}
	for _, row := range rows {
		account := "/" + strings.ReplaceAll(row[0], ":", "/")
		own := query[struct{ Balance, Asset string }](y.site, "acquired ledger balance %s", account)
		y.t.Logf("%-45s %s", account, row[1])
		if got := fmt.Sprint(own.Balance, " ", own.Asset); got != want[account] || row[1] != want[account] {
			y.t.Errorf("%s has %s in acquired and %s in hledger, want %q", account, got, row[1], want[account])
		}
	}
}
