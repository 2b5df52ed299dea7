package ledger

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func maySeeBalance(r kv.Reader, req *pb.BalanceRequest) ([]command.Need, error) {
	if err := checkInstant("at_unix_nanos", req.AtUnixNanos); err != nil {
		return nil, err
	}
	return mayReadPastAccount(r, req.Path)
}

// checkInstant refuses times before 1970.
func checkInstant(what string, nanos int64) error {
	if nanos < 0 {
		return fault.Invalid.New("invalid %s %d: a time is in nanoseconds since 1970, and must not be negative", what, nanos)
	}
	return nil
}

// balance is the body of the Balance query. It returns an account's counters, now or at a past time.
func balance(v *command.ReadView, req *pb.BalanceRequest) (*pb.BalanceResponse, error) {
	p, err := accountPath(req.Path)
	if err != nil {
		return nil, err
	}
	a, err := accountAtTime(v, p, req.AtUnixNanos)
	if err != nil {
		return nil, err
	}
	scale := mustAsset(v, a.asset).scale
	if req.AtUnixNanos == 0 && !req.Effective {
		return balanceNow(a, scale, v.Time), nil
	}
	at := boundaryAfter(v, req.AtUnixNanos, req.Effective)
	return balanceAt(v, &a, scale, &at), nil
}

// boundaryAfter returns the boundary after all entries up to and including a time. Zero or a future time
// means now.
func boundaryAfter(v *command.ReadView, nanos int64, effective bool) boundary {
	if nanos == 0 || nanos >= v.Time {
		return boundaryAtEnd(v, effective)
	}
	return boundaryAt(v, position{at: nanos + 1}, effective)
}

func balanceNow(a account, scale uint8, now int64) *pb.BalanceResponse {
	res := describeBalance(&a, &a.counters, scale)
	res.Available = Unlimited
	a.resetIfNewDay(now)
	if amount, bounded := a.spendable(); bounded {
		res.Available = amount.Format(scale)
	}
	return res
}

func balanceAt(r kv.Reader, a *account, scale uint8, at *boundary) *pb.BalanceResponse {
	c := countersAt(r, a.id, at)
	res := describeBalance(a, &c, scale)
	if at.effective {
		res.DebitsPending, res.CreditsPending = "", ""
	}
	return res
}

// countersAt returns an account's counters at a boundary. Pending amounts have no effective time, so
// they are zero in that order.
func countersAt(r kv.Reader, account command.ID, at *boundary) counters {
	if !at.effective {
		return countersBefore(r, account, at.journalID)
	}
	p := postedBefore(r, account, at)
	return counters{debitsPosted: p.debits, creditsPosted: p.credits}
}

func describeBalance(a *account, c *counters, scale uint8) *pb.BalanceResponse {
	return &pb.BalanceResponse{
		Path: string(a.path), Asset: a.asset,
		DebitsPosted:   c.debitsPosted.Format(scale),
		CreditsPosted:  c.creditsPosted.Format(scale),
		DebitsPending:  c.debitsPending.Format(scale),
		CreditsPending: c.creditsPending.Format(scale),
		Balance:        money.Net(c.creditsPosted, c.debitsPosted).Format(scale),
	}
}

func readAccount(v *command.ReadView, s string) (account, asset, error) {
	p, err := accountPath(s)
	if err != nil {
		return account{}, asset{}, err
	}
	return findAccount(v, p)
}
