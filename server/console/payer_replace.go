package console

import (
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/calendar"
	pb "acquired/proto/acquired/v1"
)

// This file fills in the form that sets a payer, so that it replaces a wrong one. The form has whole days, but a payer
// can start and end at any instant, and the rest of those days belongs to other payers.

// ofWrongPayer has the id of the payer that is replaced, if there is one.
var ofWrongPayer = input{as: "wrong-payer", fixed: true, optional: true}

// ReplaceAddress returns the address of the form that gives the payer's period and resources to another account.
func (p payerView) ReplaceAddress() string {
	given := []string{
		"project", p.Project, ofWrongPayer.name(), payerRef{p.Project, p.Id}.number(),
		"start", dateInput(p.FromUnixNanos), "most", money(p.Most, ""), "keep_others", "on",
	}
	if !slices.Contains(p.Resources, "/resource") {
		given = append(given, "resources", resourceNames(p.Resources))
	}
	return formAddress("set-payer", given...)
}

// A replacedPeriod is what a new payer takes over from a wrong one. until is 0 if it has no end.
type replacedPeriod struct{ from, until int64 }

// findReplacedPeriod returns nil if the form replaces no particular payer.
func findReplacedPeriod(v *visit, vs values) (*replacedPeriod, error) {
	id := vs[ofWrongPayer.name()]
	if id == "" {
		return nil, nil
	}
	res, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: vs["project"], History: true})
	if err != nil {
		return nil, err
	}
	own := slices.DeleteFunc(res.Payers, func(p *pb.Payer) bool { return p.Project != vs["project"] })
	for _, payer := range own {
		if strconv.FormatUint(uint64(payer.Id), 10) != id {
			continue
		}
		period := &replacedPeriod{from: payer.FromUnixNanos}
		if hasPlannedEnd(payer) || hasSuccessor(payer, own) {
			period.until = payer.UntilUnixNanos
		}
		return period, nil
	}
	return nil, outdated("this payer has already been replaced or removed: go back to see the current payers")
}

// hasPlannedEnd tells a last day from the instant at which somebody stopped the payer.
func hasPlannedEnd(p *pb.Payer) bool {
	isMidnight := p.UntilUnixNanos%calendar.Day == 0
	return p.UntilUnixNanos != 0 && (isMidnight || p.UntilUnixNanos > time.Now().UnixNano())
}

// hasSuccessor reports whether a later payer pays for any resource of p. A resource that the user cannot see may be one.
func hasSuccessor(p *pb.Payer, all []*pb.Payer) bool {
	coversAny := func(top string) bool {
		return isHiddenName(top) || slices.ContainsFunc(p.Resources, func(resource string) bool { return isAtOrBelow(resource, top) })
	}
	return p.UntilUnixNanos != 0 && slices.ContainsFunc(all, func(other *pb.Payer) bool {
		return other.Id != p.Id && other.FromUnixNanos >= p.UntilUnixNanos && slices.ContainsFunc(other.Resources, coversAny)
	})
}

// lastDayInput returns the period's last day for a date input, or "".
func (p replacedPeriod) lastDayInput() string {
	if p.until == 0 {
		return ""
	}
	return dateInput(p.until - 1)
}

func (p replacedPeriod) String() string {
	const layout = dayLayout + ", 15:04 UTC"
	if p.until == 0 {
		return "from " + at(p.from, layout) + ", with no end"
	}
	return "from " + at(p.from, layout) + " to " + at(p.until, layout)
}

func newPayerDefaults(v *visit, vs values) (values, error) {
	period, err := findReplacedPeriod(v, vs)
	if err != nil {
		return nil, err
	}
	if period == nil {
		return keepPayersOfSomeResources(v, vs)
	}
	return values{"end": period.lastDayInput()}, nil
}

func newPayerFacts(v *visit, vs values) ([]field, error) {
	facts, err := payerFacts(v, vs)
	if err != nil {
		return nil, err
	}
	period, err := findReplacedPeriod(v, vs)
	if period != nil {
		facts = append(facts, field{"Period to replace", period.String() + ", unless you change the days below"})
	}
	return facts, err
}

// completeReplacedPeriod sends the exact instant for each date that the user has not edited.
func completeReplacedPeriod(v *visit, vs values, m proto.Message) error {
	period, err := findReplacedPeriod(v, vs)
	if period == nil {
		return err
	}
	req := m.(*pb.SetPayerRequest)
	if vs["start"] == dateInput(period.from) {
		req.StartUnixNanos = period.from
	}
	if vs["end"] == period.lastDayInput() {
		req.EndUnixNanos = period.until
	}
	return nil
}
