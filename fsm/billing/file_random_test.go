package billing_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"acquired/fsm/billing"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
)

// The office books each file once, when it is final. Its books and the open files must then explain
// every balance, whatever was corrected, upgraded or restored.
func TestFilesExplainTheBalancesOfRandomHistories(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runRandomFiles(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

// fileAccounts start with 1000.00 each.
var fileAccounts = []string{ownAccount, "/account/a", "/account/b"}

func runRandomFiles(t *testing.T, draw *rand.Rand) {
	e := estateAt(t, 4)
	for _, account := range fileAccounts[1:] {
		e.account(account, "1000.00")
	}
	e.pays(physics, "20", ownAccount)
	backup, upgradeAt := e.Save(), draw.IntN(40)
	sent := make(map[string]string)
	for step := range 100 {
		switch {
		case step == upgradeAt:
			e.Upgrade()
		case draw.IntN(20) == 0:
			backup = e.Save()
		case draw.IntN(40) == 0:
			e.Restore(backup)
		default:
			e.changeBooksAtRandom(draw, step)
		}
		e.wait(2)
		if step >= upgradeAt {
			e.compareFilesWithBalances(sent)
		}
	}
	e.verify()
}

// changeBooksAtRandom ignores refusals of corrections, which must leave the files in balance too.
func (e *estate) changeBooksAtRandom(draw *rand.Rand, step int) {
	now := time.Unix(0, e.Position().Time).UTC()
	past := now.AddDate(0, 0, -draw.IntN(40)).UnixNano()
	account, amount := fileAccounts[draw.IntN(len(fileAccounts))], dollars(1+draw.Int64N(900))
	var refundTo string
	if e.Position().Format >= 5 && draw.IntN(2) == 0 {
		refundTo = account
	}
	switch draw.IntN(15) {
	case 0, 1:
		e.Wait(draw.Int64N(25*24) * hour)
	case 2:
		e.setFrozen(account, draw.IntN(3) == 0)
		e.setCostCode(path.Path(account), fmt.Sprint(step))
	case 3:
		e.setFrozen(account, false)
		e.setPayer(&pb.SetPayerRequest{Project: physics, Accounts: []string{account}, Resources: []string{"/resource"}, Most: "20", StartUnixNanos: past})
	case 4:
		ids := []string{fmt.Sprint(step - draw.IntN(6))}
		_, _ = fsmtest.Do(e.Operator, billing.Void, &pb.VoidUsageRequest{Resource: store, Ids: ids, Reason: "void", RefundTo: refundTo})
	case 5:
		req := marchCredit(amount, refundTo)
		req.MonthUnixNanos = past
		_, _ = fsmtest.Do(e.Operator, billing.Credit, req)
	case 6:
		_, _ = fsmtest.Do(e.Operator, billing.WriteOff, &pb.WriteOffRequest{Project: physics, Resource: store, MonthUnixNanos: past, Reason: "off", Undo: draw.IntN(3) == 0})
	case 7:
		_, _ = fsmtest.Do(e.Operator, billing.PayDebts, &pb.PayDebtsRequest{Project: physics, Account: account})
	case 8:
		_, _ = fsmtest.Do(e.Operator, billing.Reassign, &pb.ReassignRequest{Project: physics, Resource: store, MonthUnixNanos: past, Reason: "dates", RefundTo: refundTo})
	case 9:
		_, _ = fsmtest.Do(e.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{
			Resource: store, Name: "basic", Metric: "calls", Price: dollars(1 + draw.Int64N(9)), FromUnixNanos: past, Reason: "price",
		})
	case 10:
		_, _ = fsmtest.Do(e.Operator, billing.Settle, &pb.SettleUsageRequest{Project: physics, RefundTo: refundTo})
	case 11:
		e.submit(fmt.Sprintf("vm %s gib=%d", time.Unix(0, past).UTC().Format(time.RFC3339), draw.IntN(3)))
	default:
		e.submit(fmt.Sprintf("store %s calls=%d id=%d", now.Format(time.RFC3339), draw.IntN(200_000), step))
	}
}

func (e *estate) compareFilesWithBalances(sent map[string]string) {
	e.t.Helper()
	booked := make(map[string]int64)
	for month := instant("2026-01-01T00:00:00Z"); month.UnixNano() <= e.Position().Time; month = month.AddDate(0, 1, 0) {
		file := e.file(month.Format("2006-01"))
		if before, ok := sent[file.Month]; ok {
			wantText(e.t, "the file that was sent", file.String(), before)
		} else if !file.Provisional {
			sent[file.Month] = file.String()
		}
		for _, row := range file.Rows {
			booked[row.Account] += centsOf(row.Amount)
		}
	}
	for _, account := range fileAccounts {
		balance := ask(e, e.Operator, ledger.Balance, &pb.BalanceRequest{Path: account}).Balance
		wantText(e.t, "the balance of "+account+" by the files", dollars(100_000-booked[account]), balance)
	}
}
