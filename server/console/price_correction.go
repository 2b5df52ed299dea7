package console

import (
	"cmp"
	"net/url"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

// This file defines the form that corrects a price at which usage has already been charged.

var monthKind = &kind{adjust: showAsMonth}

var correctPrice = action{
	title: "Correct the price of {metric} in {asset}", call: pb.Usage_CorrectPrice_FullMethodName, allowed: requires("Admin", "resource"),
	intro: "Use this if usage was charged at a wrong price. Every project is refunded or charged the difference. " +
		"For a closed month, the difference appears on this month's bill.",
	inputs: []input{
		ofResource, {field: "name", as: "plan", fixed: true}, {field: "metric", fixed: true}, {field: "asset", fixed: true},
		{field: "class", fixed: true, optional: true},
		{field: "version", label: "Wrong price", listed: true, options: correctableVersions},
		{field: "price", label: "Right price of one unit", kind: &kind{read: readCorrectedPrice}},
		{as: "first-month", label: "First month", help: "Earlier months keep the wrong price.", kind: monthKind},
		{as: "last-month", label: "Last month", help: "Leave it empty to correct one month.", kind: monthKind, optional: true},
		{field: "reason", label: "Reason", help: "For the audit log and the monthly file."},
	},
	initial: func(*visit, values) (values, error) { return values{"first-month": thisMonth()}, nil },
	facts:   correctedPriceFacts, complete: completeCorrectedPrice, answer: correctedPriceAnswer, button: "Correct the price", next: toResource,
}

func thisMonth() string { return time.Now().UTC().Format(monthLayout) }

// typedMonth returns the start of the month in an input.
func typedMonth(vs values, name string) (time.Time, error) {
	month, err := monthIn(url.Values{name: {vs[name]}}, name)
	if err != nil {
		return month, aboutInput(err, name)
	}
	return month, nil
}

// A priceRef names one price in all versions of a plan. class is empty for the standard price.
type priceRef struct{ resource, plan, metric, asset, class string }

func priceRefOf(vs values) priceRef {
	return priceRef{resource: vs["resource"], plan: vs["plan"], metric: vs["metric"], asset: vs["asset"], class: vs["class"]}
}

// amountIn returns the price in a version, or "".
func (p priceRef) amountIn(version *pb.UsagePlan) string {
	for _, price := range pricing.AllPrices(pricing.FindMetric(version, p.metric)) {
		if price.Asset == p.asset && price.Class == p.class {
			return price.Amount
		}
	}
	return ""
}

// describeIn returns the price in a version that has it, such as "25 EUR per hour".
func (p priceRef) describeIn(version *pb.UsagePlan) string {
	return unit.Price(p.amountIn(version), p.asset, pricing.ChargedUnit(pricing.FindMetric(version, p.metric)))
}

// nextVersion returns the version on which a change without a first day is based.
func (p priceRef) nextVersion(v *visit) (*pb.UsagePlan, error) { return p.versionAt(v, 0) }

// versionAt returns the version on which a change is based. A start of 0 is tomorrow.
func (p priceRef) versionAt(v *visit, start int64) (*pb.UsagePlan, error) {
	start = cmp.Or(start, calendar.NextDay(time.Now().UnixNano()))
	versions, err := pricing.VersionsFrom(v.Context(), v.usage, p.resource, start)
	if err != nil {
		return nil, err
	}
	for _, version := range versions {
		if version.Name == p.plan && p.amountIn(version) != "" {
			return version, nil
		}
	}
	return nil, outdated("this price has been withdrawn or replaced: go back to see the current prices")
}

// correctAddress returns the address of the form that corrects the price of a version.
func (p priceRef) correctAddress(version *pb.UsagePlan) string {
	number := strconv.Itoa(int(version.Version))
	return formAddress("correct-price", "resource", p.resource, "plan", p.plan, "metric", p.metric, "asset", p.asset, "class", p.class, "version", number)
}

// correctableVersions offers the versions that have started, because a month can have a right price beside the wrong one.
func correctableVersions(v *visit, vs values) (options []option, _ error) {
	price := priceRefOf(vs)
	versions, err := fetchAll("prices", v.plansOf(price.resource, price.plan))
	for _, version := range versions {
		if version.FromUnixNanos > time.Now().UnixNano() || price.amountIn(version) == "" {
			continue
		}
		label := price.describeIn(version)
		if version.FromUnixNanos != 0 {
			label += ", from " + day(version.FromUnixNanos)
		}
		options = append(options, option{strconv.Itoa(int(version.Version)), label})
	}
	return append(options, option{"0", "Every price of these months"}), err
}

func readCorrectedPrice(_ *visit, vs values, typed string) (string, error) {
	if err := pricing.CheckDecimalMark(typed); err != nil {
		return "", err
	}
	return unit.ParseAmount(typed, priceRefOf(vs).asset)
}

func correctedPriceFacts(_ *visit, vs values) ([]field, error) {
	price := priceRefOf(vs)
	return []field{{"Resource", resourceName(price.resource)}, {"Price list", price.plan}, {"Class", price.class}}, nil
}

// correctedMonths returns the starts of the first and the last month of the form.
func correctedMonths(vs values) (first, last time.Time, err error) {
	first, err = typedMonth(vs, "first-month")
	if err != nil || vs["last-month"] == "" {
		return first, first, err
	}
	last, err = typedMonth(vs, "last-month")
	if err == nil && last.Before(first) {
		err = fault.Invalid.New("the last month must not be before the first").With("field", "last-month")
	}
	return first, last, err
}

func completeCorrectedPrice(_ *visit, vs values, m proto.Message) error {
	first, last, err := correctedMonths(vs)
	if err != nil {
		return err
	}
	req := m.(*pb.CorrectPriceRequest)
	req.FromUnixNanos, req.UntilUnixNanos = first.UnixNano(), last.AddDate(0, 1, 0).UnixNano()
	return nil
}

func monthName(month time.Time) string { return month.Format("January 2006") }

// warnOfEarlierMonths returns a warning if the corrected version started before the first corrected month.
func warnOfEarlierMonths(v *visit, vs values, first time.Time) []string {
	price := priceRefOf(vs)
	versions, _ := fetchAll("prices", v.plansOf(price.resource, price.plan)) // a failed lookup only drops the warning
	for _, version := range versions {
		if strconv.Itoa(int(version.Version)) != vs["version"] || version.FromUnixNanos >= first.UnixNano() {
			continue
		}
		since := "the start"
		if version.FromUnixNanos != 0 {
			since = day(version.FromUnixNanos)
		}
		return []string{"this price has applied since " + since + ", but this correction leaves out the months before " + monthName(first) +
			": if they were charged wrongly too, correct it again with an earlier first month"}
	}
	return nil
}

// correctedPriceAnswer names the months, and warns if earlier or later usage may have another price than the corrected one.
func correctedPriceAnswer(v *visit, vs values, res proto.Message) (done string, warnings []string) {
	price := priceRefOf(vs)
	corrected := money(vs["price"], price.asset)
	first, last, _ := correctedMonths(vs) // the request was made from them
	months := monthName(first)
	if last.After(first) {
		months += " to " + monthName(last)
	}
	done = "Corrected the price of " + price.metric + " to " + corrected + " for " + months + "."
	warnings = warnOfEarlierMonths(v, vs, first)
	if res.(*pb.CorrectPriceResponse).Continues {
		done += " The remaining projects are being corrected in the background."
	}
	// The correction has already succeeded, so a failed lookup only drops the warning.
	if next, err := price.nextVersion(v); err == nil && money(price.amountIn(next), price.asset) != corrected {
		warnings = append(warnings, "later months still cost "+price.describeIn(next)+`: if that is wrong too, choose "Change" beside the price`)
	}
	return done, warnings
}

// correctionDetour leads from the form that changes a price to the one that corrects it.
func correctionDetour(v *visit, vs values) *detour {
	version, err := v.editedVersion(vs)
	if err != nil || version.FromUnixNanos > time.Now().UnixNano() { // the form's facts report an error
		return nil
	}
	return &detour{"A new price does not change what has been charged.", "Correct a price that was wrong", priceRefOf(vs).correctAddress(version)}
}
