package project

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A payer is a list of accounts that pays for some of a project's resources during a period. A change of payer closes
// one period and opens the next, so that usage can be charged to the payer at the time of the usage.

const (
	// maxPayers is the maximum number of periods in a project. At the limit, periods that ended more than
	// payerMemory ago are deleted. That is safe because bills keep their own copy of a payer.
	maxPayers   = 400
	payerMemory = 400 * calendar.Day
	// latestPayerEnd is in the year 2243.
	latestPayerEnd = 100_000 * calendar.Day
	// totalShares is 100 % in the unit of Payer.Shares.
	totalShares = 10_000
)

// OwnPayers returns the project's own past, current and future payers, oldest first. The caller must not
// change them.
func OwnPayers(r kv.Reader, project path.Path) []Payer {
	record, _ := payers.Get(r, project)
	return record.all
}

// OwnPayersFor returns the periods in which the project's own payers pay for a resource, oldest first.
// They do not overlap: where two payers apply, the more specific match for the resource wins.
func OwnPayersFor(r kv.Reader, project, resource path.Path) []Payer {
	var periods []Payer
	var latestEnd int64
	overlap := false
	for _, payer := range OwnPayers(r, project) {
		if !payer.PaysFor(resource) {
			continue
		}
		periods = append(periods, payer)
		if !payer.isEmpty() {
			overlap = overlap || payer.From < latestEnd
			latestEnd = max(latestEnd, payer.end())
		}
	}
	if !overlap {
		return periods
	}
	empty, periods := partition(periods, func(payer Payer) bool { return payer.isEmpty() })
	// Lay the periods over each other from the least to the most specific, so that the most specific stays on top.
	slices.SortStableFunc(periods, func(a, b Payer) int { return cmp.Compare(a.matchLength(resource), b.matchLength(resource)) })
	var paying []Payer
	for _, moreSpecific := range periods {
		paying = overlay(paying, moreSpecific)
	}
	paying = append(empty, paying...)
	sortByStart(paying)
	return paying
}

// overlay inserts top into sorted, non-overlapping periods, and trims those that it overlaps.
func overlay(periods []Payer, top Payer) []Payer {
	first := sort.Search(len(periods), func(i int) bool { return periods[i].end() > top.From })
	after := sort.Search(len(periods), func(i int) bool { return periods[i].From >= top.end() })
	parts := []Payer{top}
	for _, covered := range periods[first:after] {
		parts = covered.appendOutside(parts, top.From, top.end())
	}
	sortByStart(parts)
	return slices.Replace(periods, first, after, parts...)
}

// matchLength returns the length of the payer's longest resource path that covers resource, or 0 if none does.
func (p *Payer) matchLength(resource path.Path) (length int) {
	for _, named := range p.Resources {
		if named.Covers(resource) {
			length = max(length, len(named))
		}
	}
	return length
}

func sortByStart(all []Payer) {
	slices.SortStableFunc(all, func(a, b Payer) int { return cmp.Compare(a.From, b.From) })
}

// never is the end of an open period, for comparisons.
const never = math.MaxInt64

func (p *Payer) end() int64 { return cmp.Or(p.Until, never) }

// isEmpty reports whether the period is only a marker that its resources have had funds. See markersFor.
func (p *Payer) isEmpty() bool { return p.From == p.end() }

// during returns the part of the payer's period between two times, and whether there is one.
func (p Payer) during(from, until int64) (part Payer, ok bool) {
	p.From = max(p.From, from)
	if until < p.end() {
		p.Until = until
	}
	return p, p.From < min(p.end(), until)
}

// appendOutside appends the parts of the payer's period that are not between two times.
func (p *Payer) appendOutside(parts []Payer, from, until int64) []Payer {
	if _, overlaps := p.during(from, until); !overlaps {
		return append(parts, *p)
	}
	if before, ok := p.during(0, from); ok {
		parts = append(parts, before)
	}
	if after, ok := p.during(until, never); ok {
		parts = append(parts, after)
	}
	return parts
}

func (p *Payer) checkPeriod() error {
	switch {
	case p.From < 0 || p.Until < 0 || max(p.From, p.Until) > latestPayerEnd:
		return fault.Invalid.New("the period of a payer must be between 1970 and %s", calendar.Format(latestPayerEnd))
	case p.Until != 0 && p.Until <= p.From:
		return fault.Invalid.New("the payer's end date (%s) must be after its start date (%s)", calendar.Format(p.Until), calendar.Format(p.From))
	}
	return nil
}

func (p *Payer) differsOnlyInBudget(other *Payer) bool {
	return p.Until == other.Until && slices.Equal(p.Accounts, other.Accounts) && slices.Equal(p.Shares, other.Shares) && slices.Equal(p.Resources, other.Resources)
}

// defaultStart returns the start of a new payer whose request has none. That is now if a payer is in force.
// Otherwise it is the start of this month or the end of the last payer, whichever is later.
func defaultStart(all []Payer, now int64) int64 {
	start, _ := calendar.Month(now)
	for _, payer := range all {
		if payer.at(now) {
			return now
		}
		if payer.From <= now {
			start = max(start, payer.Until)
		}
	}
	return start
}

func (p *payersOf) noPayer() error { return fault.NotFound.New("%s has no payer", p.project) }

// parseShares parses one percentage for each account. They must add up to 100.
func parseShares(percentages []string, accounts int) (shares []uint32, err error) {
	if len(percentages) == 0 {
		return nil, nil
	}
	if len(percentages) != accounts {
		return nil, fault.Invalid.New("%d shares for %d accounts: give either one share per account, or no shares", len(percentages), accounts)
	}
	var total uint32
	for _, text := range percentages {
		share, err := money.ParseUpTo(money.Amount{Lo: totalShares}, text, 2)
		if err != nil || share.IsZero() {
			return nil, fault.Invalid.New("share %s: it must be a percentage from 0.01 to 100, with at most two digits after the point", fault.Quote(text))
		}
		shares = append(shares, uint32(share.Lo))
		total += uint32(share.Lo)
	}
	if total != totalShares {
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

// describeShares and describePeriod return suffixes for the audit summary.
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
	if req.KeepOthers {
		text += ", only for " + strings.Join(req.Resources, ", ")
	}
	return text
}
