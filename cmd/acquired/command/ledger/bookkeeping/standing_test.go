package bookkeeping

import (
	"math/big"
	"testing"

	ledgercli "acquired/cmd/acquired/command/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestStandings(t *testing.T) {
	t.Parallel()
	s, err := StandingOf(&pb.AccountResponse{State: "open", Ceiling: "10.00", Overdraft: "2.00", Balance: &pb.BalanceResponse{
		Available: "4.00", Balance: "3.00", DebitsPosted: "2.00", CreditsPosted: "5.00", DebitsPending: "1.00", CreditsPending: "1.00",
	}})
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		debit, credit int64
		kind          fault.Kind
	}{
		{debit: 401, kind: fault.Insufficient},
		{credit: 601, kind: fault.Insufficient},
		{debit: 400},
		{debit: 1, kind: fault.Insufficient},
		{credit: 1000},
		{credit: 1, kind: fault.Insufficient},
		{debit: 1000},
	} {
		refused := s.Pay(big.NewInt(step.debit), false)
		if step.credit > 0 {
			refused = s.Earn(big.NewInt(step.credit), false)
		}
		if got := refused != nil; got != (step.kind != "") || got && refused.Kind != step.kind {
			t.Errorf("%+v: got %v", step, refused)
		}
	}
	s.Status = "frozen"
	if refused := s.Earn(big.NewInt(0), false); refused == nil || refused.Kind != fault.Conflict {
		t.Errorf("frozen: got %v, want a conflict", refused)
	}
	var free Standing
	if refused := free.Pay(big.NewInt(1), true); refused != nil {
		t.Errorf("an account without limits: got %v", refused)
	}
	s, err = StandingOf(&pb.AccountResponse{State: "open", Overdraft: ledgercli.Unlimited, Balance: &pb.BalanceResponse{
		DebitsPosted: "0", CreditsPosted: "0", DebitsPending: "0", CreditsPending: "0",
	}})
	if err != nil || s.Available() != nil || s.Room() != nil || s.Pay(big.NewInt(1), true) != nil {
		t.Errorf("unlimited: got %+v, %v, want no bounds", s, err)
	}
}

// TestStandingsOfADay spends no more than the daily limit leaves, whatever comes in.
func TestStandingsOfADay(t *testing.T) {
	t.Parallel()
	answer := &pb.AccountResponse{State: "open", Overdraft: "1.00", DailyLimit: "10.00", SpentToday: "4.00", Balance: &pb.BalanceResponse{
		Available: "6.00", DebitsPosted: "4.00", CreditsPosted: "12.00", DebitsPending: "1.00", CreditsPending: "0.00",
	}}
	s, err := StandingOf(answer)
	if err != nil {
		t.Fatal(err)
	}
	if s.Available().Int64() != 800 || s.Own.Int64() != 700 || s.Today.Int64() != 600 {
		t.Errorf("got %s available, %s own, %s today, want 800, 700 and 600", s.Available(), &s.Own, s.Today)
	}
	for _, step := range []struct {
		do      func(*big.Int, bool) *fault.Fault
		amount  int64
		hold    bool
		refused bool
	}{
		{s.Pay, 601, false, true}, {s.Earn, 1000, false, false}, {s.Pay, 601, false, true}, {s.Pay, 200, true, false},
		{s.Pay, 401, false, true}, {s.Pay, 400, false, false}, {s.Pay, 0, false, false},
	} {
		if refused := step.do(big.NewInt(step.amount), step.hold); (refused != nil) != step.refused {
			t.Errorf("%d: got %v, want a refusal: %v", step.amount, refused, step.refused)
		}
	}
	answer.SpentToday = "11.00"
	if s, err = StandingOf(answer); err != nil || s.Today.Sign() != 0 {
		t.Errorf("a limit that was lowered: got %s today, %v, want 0", s.Today, err)
	}
}

func TestHoldsAndPaymentsShareTheOverdraft(t *testing.T) {
	t.Parallel()
	s := &Standing{Status: "open", Own: *big.NewInt(200), MaxDebt: big.NewInt(300)}
	for _, step := range []struct {
		reserve int64
		refused bool
	}{{501, true}, {150, false}, {351, true}, {100, false}} {
		if refused := s.Pay(big.NewInt(step.reserve), true); (refused != nil) != step.refused {
			t.Errorf("reserve %d: got %v, want a refusal: %v", step.reserve, refused, step.refused)
		}
	}
	if refused := s.Pay(big.NewInt(250), false); refused != nil || s.Available().Sign() != 0 || s.Own.Int64() != -300 {
		t.Errorf("debit the overdraft: got %v, %s available, %s own", refused, s.Available(), &s.Own)
	}
}
