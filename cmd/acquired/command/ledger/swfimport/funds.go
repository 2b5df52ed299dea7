package swfimport

import (
	"math/big"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
	"acquired/cmd/acquired/command/ledger/swf"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// need tracks the funds that the pending events require of an account, in minor units.
type need struct {
	// now is the running total of charges and holds, and most is its peak. reserved is the sum of all
	// reservations, which counts against the daily limit even after a release.
	now, most, reserved *big.Int
	// open counts the open holds, including those that exist already. mostOpen is its peak when a hold is placed.
	open, mostOpen int
}

func newNeed(open int) *need {
	return &need{now: new(big.Int), most: new(big.Int), reserved: new(big.Int), open: open}
}

func (n *need) add(c charge) {
	if c.event.ends() {
		n.reserved.Add(n.reserved, c.more)
		n.now.Sub(n.now, c.held)
		n.now.Add(n.now, c.used)
		n.open--
	} else {
		n.reserved.Add(n.reserved, c.held)
		n.now.Add(n.now, c.held)
		n.open++
		n.mostOpen = max(n.mostOpen, n.open)
	}
	if n.now.Cmp(n.most) > 0 {
		n.most.Set(n.now)
	}
}

// needs simulates the pending events, and returns the additional funds that each account needs, by path. It
// fails if the total exceeds 2^103-1 minor units, the most that an account can hold.
func (i *importer) needs() (map[string]*need, error) {
	users := make([]*need, len(i.log.users))
	payee := newNeed(0)
	for user := range users {
		users[user] = newNeed(i.found.users[user].open)
	}
	for c, err := range i.charges() {
		if err != nil {
			return nil, err
		}
		users[c.job.user].add(c)
		payee.add(c)
		if payee.most.Cmp(swf.MaxCharged()) > 0 {
			return nil, fault.Invalid.New("job %d: the charge is too large: more than 2^103-1 minor units of %s would be held and charged", c.job.number, i.flags.asset)
		}
	}
	needs := map[string]*need{i.flags.payee: payee}
	for user, n := range users {
		needs[i.account(i.log.users[user])] = n
	}
	return needs, nil
}

func (i *importer) checkAllFunds(accounts []*pb.AccountResponse) error {
	needs, err := i.needs()
	if err != nil {
		return err
	}
	for _, account := range accounts {
		if err := i.checkFunds(account, needs[account.Path]); err != nil {
			return err
		}
	}
	return nil
}

// checkFunds returns an error if an account cannot cover its need. The cluster would refuse the step too, but
// permanently: a step that is refused because of an account's state uses up its id.
func (i *importer) checkFunds(a *pb.AccountResponse, n *need) error {
	if n.most.Sign() == 0 && n.reserved.Sign() == 0 {
		return nil
	}
	if a.State != "open" {
		return fault.Conflict.New("account %s is %s", a.Path, a.State)
	}
	if a.Path != i.flags.payee && n.mostOpen > ledger.MaxOpenHolds {
		return cli.WithHint(fault.Exhausted.New("too many open holds on account %[2]s: the import needs up to %[1]d at once, and the limit is %[3]d",
			n.mostOpen, a.Path, ledger.MaxOpenHolds), "split the log into several files, and import each separately")
	}
	bounds, err := i.bounds(a, n)
	if err != nil {
		return err
	}
	for _, b := range bounds {
		if b.has == nil || b.need.Sign() == 0 || b.has.Cmp(b.need) >= 0 {
			continue
		}
		if b.has.Sign() < 0 {
			b.has.SetInt64(0)
		}
		return fault.Insufficient.New("account %s has %s %s %s, but up to %s is needed %s",
			a.Path, swf.FormatMinor(b.has, i.scale), i.flags.asset, b.what, swf.FormatMinor(b.need, i.scale), b.when)
	}
	return nil
}

// bound pairs an account's remaining room under one limit with the amount needed. has is nil if there is no
// limit. what and when are parts of the error message.
type bound struct {
	has, need  *big.Int
	what, when string
}

// bounds returns the limits that apply to a user's or the payee's account.
func (i *importer) bounds(a *pb.AccountResponse, n *need) ([]bound, error) {
	s, err := bookkeeping.StandingOf(a)
	if err != nil {
		return nil, err
	}
	if a.Path == i.flags.payee {
		return []bound{{s.Room(), n.most, "of room below its ceiling", "at once"}}, nil
	}
	return []bound{{s.Available(), n.most, "available", "at once"}, {s.Today, n.reserved, "left of its daily limit", "today"}}, nil
}
