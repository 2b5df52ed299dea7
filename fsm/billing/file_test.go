package billing_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const ownAccount = "/account/physics"

// file returns all pages of a month's final file.
func (e *estate) file(month string) *pb.RechargesResponse {
	e.t.Helper()
	req := &pb.RechargesRequest{Final: true, MonthUnixNanos: monthStart(month)}
	whole := proto.CloneOf(ask(e, e.Operator, billing.Recharges, req))
	for whole.Cursor != "" {
		req.Cursor = whole.Cursor
		page := ask(e, e.Operator, billing.Recharges, req)
		whole.Rows, whole.Cursor = append(whole.Rows, page.Rows...), page.Cursor
	}
	return whole
}

func describePostings(rows []*pb.Recharge) string {
	var lines []string
	for _, r := range rows {
		words := append([]string{r.UsageMonth, r.Kind, r.Account, r.Amount, r.CostCode, r.Allocation, r.InPlaceOf, r.Reason}, r.Jobs...)
		lines = append(lines, strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), " "))
	}
	slices.Sort(lines)
	return strings.ReplaceAll(strings.Join(lines, ", "), "/account/", "")
}

func (e *estate) wantFile(month, want string) {
	e.t.Helper()
	file, state := e.file(month), "final: "
	if file.Provisional {
		state = "open: "
	}
	wantText(e.t, "the file of "+month, state+describePostings(file.Rows), want)
}

func (e *estate) setCostCode(account path.Path, code string) {
	e.Annotate(account, &pb.Annotation{Tag: "cost-code", Content: &pb.Annotation_Text{Text: code}})
}

func (e *estate) setFrozen(account string, frozen bool) {
	fsmtest.Must(e.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: account, Frozen: &frozen})
}

func marchCredit(amount, refundTo string) *pb.CreditRequest {
	return &pb.CreditRequest{Project: physics, Resource: store, MonthUnixNanos: monthStart("2026-03"), Amount: amount, Reason: "outage", RefundTo: refundTo}
}

// payClaim places a claim that the project's account pays by a ledger step with the same id.
func (e *estate) payClaim(id, amount string) {
	e.t.Helper()
	transfer := &pb.Transfer{Id: id, Debit: ownAccount, Credit: "/account/cloud", Amount: amount}
	fsmtest.Must(e.Operator, claim.Place, &pb.PlaceClaimsRequest{
		Project: physics, Ids: []string{id}, Items: []*pb.ClaimItem{{Resource: vm, Amount: 1}}, LifetimeSeconds: 60,
		Pay: []*pb.Step{{Step: &pb.Step_Transfer{Transfer: transfer}}},
	})
}

func (e *estate) refundClaim(id, amount string) {
	e.t.Helper()
	refund := &pb.Refund{Id: id + "-back-" + amount, Of: id, Amount: amount}
	fsmtest.Must(e.Operator, ledger.Op, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Refund{Refund: refund}}}})
}

func TestFileOfAClosedMonthNeverChanges(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.setCostCode(ownAccount, "OLD")
	e.at("2026-03-20T00:00:00Z")
	e.spend(60, "03-05")
	e.spend(40, "03-06", "id=j2")
	e.wantFile("2026-03", "open: 2026-03 payment physics 100.00 OLD")
	e.at("2026-04-05T00:00:00Z")
	e.setCostCode(ownAccount, "NEW")
	const voided = "2026-03 refund physics -40.00 NEW a mistake j2"
	wantText(t, "the postings of the void", describePostings(e.void(store, "j2").Postings), voided)
	fsmtest.Must(e.Operator, billing.Credit, marchCredit("30", ""))
	e.load(true, "store 2026-03-07T10:00:00Z calls=20000 id=j3")
	e.at("2026-04-06T00:00:00Z")
	fsmtest.Must(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: physics})
	e.project(physics)
	e.at("2026-05-05T00:00:00Z")
	e.wantFile("2026-03", "final: 2026-03 payment physics 100.00 OLD")
	e.wantFile("2026-04", "final: 2026-03 payment physics 1.00 NEW usage was imported j3, 2026-03 refund physics -30.00 NEW outage, "+voided)
	ofNamesake := ask(e, e.Operator, billing.Recharges, &pb.RechargesRequest{Project: physics, Final: true, MonthUnixNanos: monthStart("2026-03")})
	wantText(t, "the file of the new project", describePostings(ofNamesake.Rows), "")
	e.verify()
}

func TestFilesCloseInTurnAfterADowntime(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.at("2026-03-31T00:00:00Z")
	e.wantSubmit("counted", "vm 2026-03-31T00:00:00Z gib=1")
	e.at("2026-06-10T00:00:00Z")
	e.wantFile("2026-03", "final: 2026-03 payment physics 0.24")
	e.wantFile("2026-04", "final: 2026-04 payment physics 7.20")
	e.wantFile("2026-05", "final: 2026-05 payment physics 7.44")
}

func TestFileOfAHeldMonthClosesAfterAllItsBills(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	const projects = 200
	e := funded(t)
	fsmtest.Must(e.Operator, billing.HoldMonth, &pb.HoldMonthRequest{UntilUnixNanos: midnight("04-20")})
	var records []string
	for i := range projects {
		manager := fmt.Sprint("/user/m", i)
		e.Principal(path.Path(manager))
		fsmtest.Must(e.Operator, project.Create, &pb.CreateProjectRequest{Path: fmt.Sprint(physics, "/p", i), Manager: manager})
		records = append(records, fmt.Sprint("store 2026-03-07T10:00:00Z calls=20000 project=", physics, "/p", i))
	}
	e.at("2026-04-19T23:59:00Z")
	e.submit(records...)
	e.wantFile("2026-03", "open: ")
	for second := 1; e.file("2026-03").Provisional; second++ {
		e.at(fmt.Sprintf("2026-04-20T00:00:%02dZ", second))
	}
	if got := len(e.file("2026-03").Rows); got != projects {
		t.Errorf("the file has %d postings, want %d", got, projects)
	}
}

func TestFilesOpenWithWhatWasPaidBeforeTheUpgrade(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 4)
	e.payClaim("c", "10")
	e.at("2026-04-05T00:00:00Z")
	e.refundClaim("c", "1")
	for range 1001 {
		e.fund(ownAccount, "1")
	}
	e.at("2026-05-05T00:00:00Z")
	e.Upgrade()
	e.refundClaim("c", "2")
	e.wantFile("2026-03", "open: ")
	e.payClaim("d", "5")
	e.wait(1)
	e.wantFile("2026-03", "final: 2026-03 payment physics 10.00")
	e.wantFile("2026-04", "final: 2026-03 refund physics -1.00")
	e.wantFile("2026-05", "open: 2026-03 refund physics -2.00, 2026-05 payment physics 5.00")
	e.verify()
}

func TestFilesOpenWithTheAccountThatGotAnOldRefund(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 4)
	e.account("/account/grant", "100")
	e.pays(physics, "1000", "/account/grant")
	e.spend(100, "03-02")
	e.at("2026-04-05T00:00:00Z")
	e.pays(physics, "1000", ownAccount)
	fsmtest.Must(e.Operator, ledger.CloseAccount, &pb.CloseAccountRequest{Path: "/account/grant"})
	fsmtest.Must(e.Operator, billing.Credit, marchCredit("30", ""))
	e.wantBalance(ownAccount, "1030.00")
	e.Upgrade()
	e.wait(2)
	e.wantFile("2026-03", "final: 2026-03 payment grant 100.00, 2026-03 refund physics -30.00")
	e.verify()
}

func TestFilesThatWereFinalSurviveARestore(t *testing.T) {
	t.Parallel()
	for _, format := range []uint32{4, 5} {
		e := estateAt(t, format)
		e.account(pool, "100")
		e.pays(physics, "1000", ownAccount)
		e.spend(10, "03-02")
		e.payClaim("c", "2")
		backup := e.Save()
		e.Upgrade()
		e.spend(5, "03-02")
		e.grant(grantOf("50", "03-03", "12-01"))
		e.at("2026-03-20T00:00:00Z")
		e.spend(7, "03-10")
		e.at("2026-04-05T00:00:00Z")
		sent := e.file("2026-03").String()
		for range 2 {
			e.Restore(backup)
			wantText(t, "March after the restore", e.file("2026-03").String(), sent)
			e.wait(2)
			wantText(t, "March later on", e.file("2026-03").String(), sent)
			april := ask(e, e.Operator, billing.Recharges, &pb.RechargesRequest{Final: true, Account: ownAccount})
			wantText(t, "April", describePostings(april.Rows), "2026-03 refund physics -5.00 a backup was restored")
			e.verify()
		}
	}
}

func TestARefundThatARestoreUndoesIsAPayment(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.spend(10, "03-02")
	backup := e.Save()
	fsmtest.Must(e.Operator, billing.Credit, marchCredit("3", ""))
	e.at("2026-04-05T00:00:00Z")
	e.Restore(backup)
	e.wait(2)
	e.wantFile("2026-04", "open: 2026-03 payment physics 3.00 a backup was restored")
}

// The second restore counts as a rebuild, because the first has dropped the time of its backup.
func TestFilesThatWereFinalSurviveAnOlderAndANewerBackup(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.spend(10, "03-02")
	older := e.Save()
	e.spend(5, "03-02")
	newer := e.Save()
	e.spend(7, "03-02")
	e.fund(ownAccount, "1")
	e.at("2026-04-05T00:00:00Z")
	e.Restore(older)
	if !e.Restore(newer).Rebuild {
		t.Fatal("the second restore is no rebuild")
	}
	e.wait(2)
	e.wantFile("2026-03", "final: 2026-03 payment physics 22.00")
	e.wantFile("2026-04", "open: 2026-03 refund physics -7.00 a backup was restored")
	e.verify()
}

func TestARebuiltClusterTakesTheFinalFilesOfANewerBackup(t *testing.T) {
	t.Parallel()
	lost := funded(t)
	lost.spend(10, "03-02")
	older := lost.Save()
	lost.spend(5, "03-02")
	lost.at("2026-04-05T00:00:00Z")
	newer := lost.Save()

	e := &estate{Machine: fsmtest.New(t), t: t}
	e.Upgrade()
	e.at("2026-04-06T00:00:00Z")
	e.Restore(older)
	e.wait(2)
	e.wantFile("2026-03", "final: 2026-03 payment physics 10.00")
	e.Restore(newer)
	e.wantFile("2026-03", "final: 2026-03 payment physics 15.00")
	e.wantFile("2026-04", "open: ")
	e.verify()
}

func TestFileComesInPages(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it voids thousands of records")
	}
	const voids, records = 6, 1000
	e := funded(t)
	for void := range voids {
		var ids, texts []string
		for i := range records {
			ids = append(ids, fmt.Sprintf("%0250d", void*records+i))
			texts = append(texts, "store 2026-03-02T00:00:00Z calls=200 id="+ids[i])
		}
		e.submit(texts...)
		e.settle()
		e.void(store, ids...)
	}
	first := ask(e, e.Operator, billing.Recharges, &pb.RechargesRequest{Final: true})
	if all := e.file("2026-03").Rows; first.Cursor == "" || len(all) != voids+1 {
		t.Errorf("the first page has %d of %d postings, want some of %d", len(first.Rows), len(all), voids+1)
	}
}

func TestFileFiltersAndHiddenNames(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.pays(physics, "1000", ownAccount)
	e.setCostCode(ownAccount, "SECRET")
	e.grant(grantOf("4", "03-01", "12-01"))
	e.spend(10, "03-02")
	member := e.join(physics, "/user/bo")
	for _, final := range []bool{false, true} {
		amounts := func(by *fsmtest.Client, account, allocation string) (all string) {
			req := &pb.RechargesRequest{Project: physics, Final: final, Account: account, Allocation: allocation}
			for _, r := range ask(e, by, billing.Recharges, req).Rows {
				all += r.Amount + r.CostCode
			}
			return all
		}
		wantText(t, "of the account", amounts(e.Operator, ownAccount, ""), "6.00SECRET")
		wantText(t, "of the allocation", amounts(e.Operator, "", "1"), "4.00")
		wantText(t, "of a hidden account", amounts(member, ownAccount, ""), "")
		if got := amounts(member, "", ""); !strings.Contains(got, "6.00") || strings.Contains(got, "SECRET") {
			t.Errorf("a member sees %q, want 6.00 without its cost code", got)
		}
	}
	for says, req := range map[string]*pb.RechargesRequest{
		"account": {Account: physics}, "valid allocation id": {Allocation: "x"}, "final": {Final: true, By: "day"}, "cursor": {Final: true, Cursor: "!"},
	} {
		_, err := fsmtest.Ask(e.Operator, billing.Recharges, req)
		wantFault(t, err, fault.Invalid, says)
	}
}

func TestRefundOfABlockedAccountNeedsASubstitute(t *testing.T) {
	t.Parallel()
	e := centre(t)
	fsmtest.Must(e.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/euros", Asset: "EUR"})
	e.grant(grantOf("50", "03-01", "11-01"))
	e.grant(grantOf("50", "03-01", "12-01"))
	e.spend(10, "03-02")
	paid, other := e.allocations()[0].Account, e.allocations()[1].Account
	e.setFrozen(paid, true)
	admin := e.Principal("/user/office", "/role/office")
	e.Clause(store, command.Admin, "/role/office")
	e.LocalClause("/account", command.View)
	e.Clause(ownAccount, command.View, "/role/office")
	for _, c := range []struct {
		by       *fsmtest.Client
		to, says string
		kind     fault.Kind
	}{
		{nil, "", paid + " is frozen", fault.Conflict},
		{nil, paid, "is frozen", fault.Conflict},
		{nil, other, "belongs to an allocation", fault.Invalid},
		{nil, "/account/euros", "holds EUR", fault.Invalid},
		{nil, "/account/cloud", "is the revenue account", fault.Invalid},
		{nil, "/account/typo", "typo", fault.NotFound},
		{admin, ownAccount, "requires Spend", fault.Denied},
	} {
		_, err := fsmtest.Do(cmp.Or(c.by, e.Operator), billing.Credit, marchCredit("3", c.to))
		wantFault(t, err, c.kind, c.says)
	}
	fsmtest.Must(e.Operator, billing.Credit, marchCredit("3", ownAccount))
	e.wantBalance(ownAccount, "1003.00")
	e.setFrozen(paid, false)
	e.wantAllocations("active 7.00 40.00, active 0.00 50.00")
	fsmtest.Must(e.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: "out", Debit: "/account/cloud", Credit: pool, Amount: "6"}}})
	_, err := fsmtest.Do(e.Operator, billing.Credit, marchCredit("3", ""))
	wantFault(t, err, fault.Insufficient, "/account/cloud cannot pay 3.00 USD")
	e.wantBalance("/account/cloud", "1.00")
	e.verify()
}

func TestRefundOfAClosedAllocationThatTheRevenueAccountGranted(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.fund("/account/cloud", "10")
	grant := grantOf("10", "03-01", "04-01")
	grant.Source = "/account/cloud"
	e.grant(grant)
	e.spend(10, "03-02")
	e.at("2026-04-05T00:00:00Z")
	paid := e.allocations()[0].Account
	fsmtest.Must(e.Operator, ledger.CloseAccount, &pb.CloseAccountRequest{Path: paid})
	fsmtest.Must(e.Operator, billing.Credit, marchCredit("3", ownAccount))
	e.wantBalance(ownAccount, "1003.00")
	_, err := fsmtest.Do(e.Operator, billing.Credit, marchCredit("3", ""))
	wantFault(t, err, fault.Conflict, paid+" is closed: name another account")
	e.verify()
}

func TestARemovedProjectKeepsItsFile(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.spend(10, "03-02")
	fsmtest.Must(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: physics})
	req := &pb.RechargesRequest{Project: physics, Final: true}
	wantText(t, "its file", describePostings(ask(e, e.Operator, billing.Recharges, req).Rows), "2026-03 payment physics 10.00")
	_, err := fsmtest.Ask(e.Principal("/user/outsider"), billing.Recharges, req)
	wantFault(t, err, fault.NotFound, physics)
	_, err = fsmtest.Ask(e.Operator, billing.Recharges, &pb.RechargesRequest{Project: "/project/typo", Final: true})
	wantFault(t, err, fault.NotFound, "typo")
}

func TestFileHasARefundInAClaimsOwnSteps(t *testing.T) {
	fromFormats4And5(t, func(_ *testing.T, e *estate) {
		pay := []*pb.Step{
			{Step: &pb.Step_Transfer{Transfer: &pb.Transfer{Id: "fee", Debit: grantA, Credit: "/account/cloud", Amount: "10"}}},
			{Step: &pb.Step_Refund{Refund: &pb.Refund{Id: "rebate", Of: "fee", Amount: "3"}}},
		}
		for _, id := range []string{"first", "repeats-the-steps"} {
			fsmtest.Must(e.Operator, claim.Place, &pb.PlaceClaimsRequest{
				Project: physics, Ids: []string{id}, Items: []*pb.ClaimItem{{Resource: vm, Amount: 1}}, LifetimeSeconds: 60, Pay: pay,
			})
			e.finishConversion()
			e.wantFile("2026-03", "open: 2026-03 payment a 10.00, 2026-03 refund a -3.00")
		}
	})
}
