package billing_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestImportIntoAClosedMonthNamesEachGrantsJobs(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 5)
	e.paysFrom("03-15", grantB)
	e.spend(10, "03-05", "id=on-time")
	e.at("2026-04-10T00:00:00Z")
	e.load(true, "store 2026-03-05T11:00:00Z calls=20000 id=first")
	e.load(true, "store 2026-03-20T10:00:00Z calls=40000 id=second", "store 2026-04-02T10:00:00Z calls=60000 id=open")
	e.settle()
	e.wantFile("2026-04", "open: 2026-03 payment a 1.00 usage was imported first, 2026-03 payment b 2.00 usage was imported second, 2026-04 payment b 3.00")
	e.verify()
}

func TestVoidBeforeAnImportIsSettledNamesItsOwnJob(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 5)
	e.paysFrom("03-15", grantB)
	e.spend(10, "03-05", "id=wrong")
	e.at("2026-04-10T00:00:00Z")
	e.load(true, "store 2026-03-06T10:00:00Z calls=20000 id=first", "store 2026-03-20T10:00:00Z calls=40000 id=second")
	wantPostedJobs(t, e.void(store, "wrong").Postings, "/account/a -9.00 2026-03 [wrong first], /account/b 2.00 2026-03 [second]")
}

func TestLargeImportNamesItsFirstJobs(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 5)
	e.at("2026-04-10T00:00:00Z")
	var records, ids []string
	for i := range 100 {
		ids = append(ids, fmt.Sprint("job", i))
		records = append(records, fmt.Sprintf("store 2026-03-20T10:%02d:%02dZ calls=20000 id=%s", i/60, i%60, ids[i]))
	}
	e.load(true, records...)
	e.load(true, "store 2026-03-05T10:00:00Z calls=20000 id=earlier", "store 2026-03-21T10:00:00Z calls=20000 id=later")
	e.settle()
	e.wantFile("2026-04", "open: 2026-03 payment a 102.00 usage was imported "+strings.Join(ids, " ")+" and others")
}

func TestRefundForALateStopHasAReason(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.at("2026-03-20T00:00:00Z")
	e.wantSubmit("counted", "vm 2026-03-10T00:00:00Z gib=1")
	e.settle()
	e.wantSubmit("counted", "vm 2026-03-15T00:00:00Z gib=0")
	e.settle()
	e.wantFile("2026-03", "open: 2026-03 payment physics 2.40, 2026-03 refund physics -1.20 the charge was reduced")
}

func TestVoidReportsTheCreditThatItReverses(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 5)
	e.spend(100, "03-05", "id=wrong")
	e.creditMarch("40")
	postings := describePostings(e.void(store, "wrong").Postings)
	wantText(t, "the postings", postings, "2026-03 credit -40.00 the charge was reduced, 2026-03 refund a -60.00 a mistake wrong")
	e.wantFile("2026-03", "open: 2026-03 payment a 100.00, 2026-03 refund a -40.00 an outage, 2026-03 refund a -60.00 a mistake wrong")
}
