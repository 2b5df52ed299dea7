package project

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A change of payer closes one period and opens the next, so that usage can be charged to the payer
// of its own time.

const (
	// maxPayers is how many periods a project has. At the limit, those that ended more than
	// payerMemory ago make room: bills keep their own copy of a payer.
	maxPayers   = 400
	payerMemory = 400 * calendar.Day
	// latestPayerEnd is in the year 2243.
	latestPayerEnd = 100_000 * calendar.Day
	// wholeCost is 100 % in the unit of Payer.Shares.
	wholeCost = 10_000
)

// OwnPayers returns the payers that the project itself had, has and will have, oldest first. The
// caller must not change them.
func OwnPayers(r kv.Reader, project path.Path) []Payer {
	of, _ := payers.Get(r, project)
	return of.all
}

// begin adds a payer, which replaces all others from its start on, and returns that start.
func (p *payersOf) begin(next Payer, now int64) (from int64, err error) {
	if last := len(p.all) - 1; last >= 0 && next.From == 0 && p.all[last].at(now) && p.all[last].differsOnlyInBudget(&next) {
		p.all[last].Most = next.Most // a budget is for a whole month, and a script may set it every hour
		return p.all[last].From, nil
	}
	next.From, next.Created = cmp.Or(next.From, p.defaultStart(now)), now
	switch {
	case next.From < 0 || next.Until < 0 || max(next.From, next.Until) > latestPayerEnd:
		return 0, fault.Invalid.New("the period of a payer must be between 1970 and %s", calendar.Format(latestPayerEnd))
	case next.Until != 0 && next.Until <= next.From:
		return 0, fault.Invalid.New("the end of the payer, %s, must be after its start, %s", calendar.Format(next.Until), calendar.Format(next.From))
	}
	if err := p.rememberBudgetsReplacedBy(&next, now); err != nil {
		return 0, err
	}
	replaced := p.replacedBy(&next, now)
	p.cut(next.From)
	p.all = append(p.all, replaced...)
	if len(p.all) >= maxPayers {
		p.all = slices.DeleteFunc(p.all, func(one Payer) bool { return one.Until < now-payerMemory })
	}
	if len(p.all) >= maxPayers {
		return 0, fault.Exhausted.New("%s has had %d payers in the last %d days, which is the limit", p.project, maxPayers, payerMemory/calendar.Day)
	}
	p.all = append(p.all, next)
	return next.From, nil
}

func (p *Payer) differsOnlyInBudget(other *Payer) bool {
	return p.Until == other.Until && slices.Equal(p.Accounts, other.Accounts) && slices.Equal(p.Shares, other.Shares) && slices.Equal(p.Resources, other.Resources)
}

// replacedBy returns the payers that have begun, that next replaces entirely, and that paid for other
// resources, each with an empty period. They show that those resources have had funds, and are not free.
func (p *payersOf) replacedBy(next *Payer, now int64) (replaced []Payer) {
	for _, one := range p.all {
		dropped := slices.ContainsFunc(one.Resources, func(resource path.Path) bool { return !next.PaysFor(resource) })
		namesTheBudget := one.Created == 0 && one.Asset != next.Asset // a budget of format 3 does not know its asset
		if (dropped || namesTheBudget) && next.From <= one.From && one.From <= now {
			one.From, one.Until = next.From, next.From
			replaced = append(replaced, one)
		}
	}
	return replaced
}

// defaultStart is now or, if no payer is valid now, as far back in this month as none was.
func (p *payersOf) defaultStart(now int64) int64 {
	start, _ := calendar.Month(now)
	for _, one := range p.all {
		if one.at(now) {
			return now
		}
		if one.From <= now {
			start = max(start, one.Until)
		}
	}
	return start
}

// end leaves the project without a payer from a time on, which is now if it is 0, and returns that time.
// It ends only the payers that mayEnd accepts.
func (p *payersOf) end(at, now int64, mayEnd func(*Payer) bool) (from int64, err error) {
	at = cmp.Or(at, now)
	if at < now || at > latestPayerEnd {
		return 0, fault.Invalid.New("a payer cannot end at %s: the end must be between now and %s", calendar.Format(at), calendar.Format(latestPayerEnd))
	}
	ends := func(one Payer) bool { return (one.Until == 0 || one.Until > at) && mayEnd(&one) }
	if !slices.ContainsFunc(p.all, ends) {
		if at > now {
			return 0, fault.NotFound.New("%s has no payer after %s", p.project, calendar.Format(at))
		}
		return 0, p.noPayer()
	}
	isRemoved := func(one Payer) bool { return ends(one) && one.From >= at }
	for _, one := range p.all {
		if isRemoved(one) {
			p.rememberBudget(&one, now)
		}
	}
	p.all = slices.DeleteFunc(p.all, isRemoved)
	for i := range p.all {
		if ends(p.all[i]) {
			p.all[i].Until = at
		}
	}
	return at, nil
}

func (p *payersOf) noPayer() error { return fault.NotFound.New("%s has no payer", p.project) }

// cut removes what the periods have from a time on.
func (p *payersOf) cut(at int64) {
	p.all = slices.DeleteFunc(p.all, func(one Payer) bool { return one.From >= at })
	if last := len(p.all) - 1; last >= 0 && p.all[last].at(at) {
		p.all[last].Until = at
	}
}

// parseShares reads a percentage for each account.
func parseShares(percentages []string, accounts int) (shares []uint32, err error) {
	if len(percentages) == 0 {
		return nil, nil
	}
	if len(percentages) != accounts {
		return nil, fault.Invalid.New("%d shares for %d accounts: give each account a share, or none", len(percentages), accounts)
	}
	var total uint32
	for _, text := range percentages {
		share, err := money.ParseUpTo(money.Amount{Lo: wholeCost}, text, 2)
		if err != nil || share.IsZero() {
			return nil, fault.Invalid.New("share %s: it must be a percentage from 0.01 to 100, with at most two digits after the point", fault.Quote(text))
		}
		shares = append(shares, uint32(share.Lo))
		total += uint32(share.Lo)
	}
	if total != wholeCost {
		return nil, fault.Invalid.New("the shares add up to %s %%: they must add up to 100", formatShare(total))
	}
	return shares, nil
}

func formatShare(share uint32) string {
	if share%100 == 0 {
		return strconv.Itoa(int(share / 100))
	}
	return money.Amount{Lo: uint64(share)}.Format(2)
}

// describeShares and describePeriod return the ends of an audit line.
func describeShares(req *pb.SetPayerRequest) string {
	if len(req.Shares) == 0 {
		return ""
	}
	return ", in shares of " + strings.Join(req.Shares, ", ") + " %"
}

func describePeriod(req *pb.SetPayerRequest) (text string) {
	if req.StartUnixNanos != 0 {
		text += ", start " + calendar.Format(req.StartUnixNanos)
	}
	if req.EndUnixNanos != 0 {
		text += ", end " + calendar.Format(req.EndUnixNanos)
	}
	return text
}
