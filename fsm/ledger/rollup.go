package ledger

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// maySeeRollUp requires Read on the path. accountSubtree checks the accounts below it.
func maySeeRollUp(_ kv.Reader, req *pb.RollUpRequest) ([]command.Need, error) {
	under, err := parseAccountSubtree(req.Under)
	if err != nil {
		return nil, err
	}
	return needs(command.Read, under), checkInstant("at_unix_nanos", req.AtUnixNanos)
}

// sums adds up the counters of accounts with the same asset.
type sums struct {
	counters
	accounts uint64
}

// rollUp returns the totals of a subtree's accounts for each asset, now or at a past time.
func rollUp(v *command.ReadView, req *pb.RollUpRequest) (*pb.RollUpResponse, error) {
	under, err := parseAccountSubtree(req.Under)
	if err != nil {
		return nil, err
	}
	if tree.Find(v, under) == nil {
		return nil, command.NotFound(under)
	}
	at := boundaryAfter(v, req.AtUnixNanos, req.Effective)
	isPast := req.AtUnixNanos != 0 && req.AtUnixNanos < v.Time
	// Include removed accounts, except those that were already removed at the requested time. Skipping those
	// does not change the balance, even in a query by effective time (which counts backdated entries at
	// their earlier date), because a removed account's debits and credits cancel out.
	subtree := accountSubtree{v: v, under: under, since: at.journalID.Index}
	byAsset := make(map[string]*sums)
	err = subtree.each(func(a *account) error {
		c := a.counters
		if isPast {
			c = countersAt(v, a.id, &at)
		}
		if isPast && a.opened > req.AtUnixNanos && c == (counters{}) {
			return nil // opened later, and nothing was backdated to the requested time
		}
		s := byAsset[a.asset]
		if s == nil {
			s = &sums{}
			byAsset[a.asset] = s
		}
		s.add(&c)
		return nil
	})
	if err != nil {
		return nil, err
	}
	res := &pb.RollUpResponse{}
	for unit := range assets.All(v) {
		if s := byAsset[unit.code]; s != nil {
			res.Assets = append(res.Assets, describeTotals(&unit, &s.counters, s.accounts, 0, req.Effective))
		}
	}
	return res, nil
}

// add adds one account's counters. The sums cannot overflow, because the totals of the whole asset have
// never exceeded maxTotal.
func (s *sums) add(c *counters) {
	s.accounts++
	s.debitsPosted, _ = s.debitsPosted.Add(c.debitsPosted)
	s.creditsPosted, _ = s.creditsPosted.Add(c.creditsPosted)
	s.debitsPending, _ = s.debitsPending.Add(c.debitsPending)
	s.creditsPending, _ = s.creditsPending.Add(c.creditsPending)
}

func maySeeTrialBalance(kv.Reader, *pb.TrialBalanceRequest) ([]command.Need, error) {
	return needs(command.Read, Accounts), nil
}

func trialBalance(v *command.ReadView, _ *pb.TrialBalanceRequest) (*pb.TrialBalanceResponse, error) {
	res := &pb.TrialBalanceResponse{}
	for a := range assets.All(v) {
		res.Assets = append(res.Assets, describeTotals(&a, &a.totals, a.accounts, a.transfers, false))
	}
	return res, nil
}

func describeTotals(unit *asset, c *counters, accounts, transfers uint64, effective bool) *pb.AssetTotals {
	t := &pb.AssetTotals{
		Asset: unit.code, Scale: uint32(unit.scale),
		DebitsPosted:  c.debitsPosted.Format(unit.scale),
		CreditsPosted: c.creditsPosted.Format(unit.scale),
		Accounts:      accounts,
		Transfers:     transfers,
		Balance:       money.Net(c.creditsPosted, c.debitsPosted).Format(unit.scale),
	}
	if !effective {
		t.DebitsPending, t.CreditsPending = c.debitsPending.Format(unit.scale), c.creditsPending.Format(unit.scale)
	}
	return t
}
