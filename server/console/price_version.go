package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

// This file finds the version of a plan that a form changes or withdraws.

// editedVersion returns the version with the form's start. Without a start, it returns the earliest that still applies.
func (v *visit) editedVersion(vs values) (*pb.UsagePlan, error) {
	versions, edited, err := v.versionsOfForm(vs)
	if err != nil {
		return nil, err
	}
	return versions[edited], nil
}

// versionsOfForm returns the current and future versions of the form's plan, and the index of editedVersion.
func (v *visit) versionsOfForm(vs values) (versions []*pb.UsagePlan, edited int, _ error) {
	versions, err := pricing.VersionsFrom(v.Context(), v.usage, vs["resource"], time.Now().UnixNano())
	if err != nil {
		return nil, 0, err
	}
	versions = slices.DeleteFunc(versions, func(version *pb.UsagePlan) bool { return version.Name != vs["plan"] })
	for i, version := range versions {
		if vs["start"] == "" || vs["start"] == strconv.FormatInt(version.FromUnixNanos, 10) {
			return versions, i, nil
		}
	}
	return nil, 0, outdated("this price has been withdrawn or replaced: go back to see the current prices")
}

// An obstacle is a later version that a form advises to withdraw first. The API decides whether it must be.
type obstacle struct {
	version *pb.UsagePlan
	reason  string
}

// An obstacleFinder returns the obstacle to editing versions[edited], or nil.
type obstacleFinder func(price priceRef, versions []*pb.UsagePlan, edited int) *obstacle

// obstacleToChange returns the last version if the next one repeats the price, and so would undo a change.
func obstacleToChange(price priceRef, versions []*pb.UsagePlan, edited int) *obstacle {
	if edited == len(versions)-1 || price.amountIn(versions[edited+1]) != price.amountIn(versions[edited]) {
		return nil
	}
	return &obstacle{versions[len(versions)-1], "This price cannot be changed while later prices repeat it."}
}

// obstacleToWithdrawal returns the last version that repeats a price which the edited one has changed. Each version
// copies the prices that it does not change, so that price would take effect in spite of the withdrawal.
func obstacleToWithdrawal(_ priceRef, versions []*pb.UsagePlan, edited int) *obstacle {
	var before []pricing.Listed
	if edited > 0 {
		before = pricesOf(versions[edited-1])
	}
	changed := slices.DeleteFunc(pricesOf(versions[edited]), func(price pricing.Listed) bool { return containsPrice(before, price) })
	for _, later := range slices.Backward(versions[edited+1:]) {
		for _, price := range pricesOf(later) {
			if containsPrice(changed, price) {
				reason := "After this withdrawal, the price of " + price.Metric.Name + " would still apply from " + day(later.FromUnixNanos) + "."
				return &obstacle{later, reason}
			}
		}
	}
	return nil
}

func pricesOf(version *pb.UsagePlan) []pricing.Listed {
	listed := pricing.List([]*pb.UsagePlan{version}, version.FromUnixNanos)
	return slices.DeleteFunc(listed, func(price pricing.Listed) bool { return price.OnlyCorrected })
}

func containsPrice(prices []pricing.Listed, want pricing.Listed) bool {
	return slices.ContainsFunc(prices, func(p pricing.Listed) bool {
		hasSameMetric := p.Metric.Name == want.Metric.Name && pricing.ChargedUnit(p.Metric) == pricing.ChargedUnit(want.Metric)
		return hasSameMetric && p.Class == want.Class && p.Asset == want.Asset && p.Amount == want.Amount
	})
}

// detour links to the form that withdraws the obstacle.
func (find obstacleFinder) detour(v *visit, vs values) *detour {
	versions, edited, err := v.versionsOfForm(vs)
	if err != nil { // the form's facts report it
		return nil
	}
	o := find(priceRefOf(vs), versions, edited)
	if o == nil {
		return nil
	}
	start := strconv.FormatInt(o.version.FromUnixNanos, 10)
	return &detour{
		Text:    o.reason,
		Link:    "Withdraw the prices from " + day(o.version.FromUnixNanos) + " first",
		Address: formAddress("withdraw-prices", "resource", vs["resource"], "plan", vs["plan"], "start", start),
	}
}

func currentPrice(v *visit, vs values) (values, error) {
	versions, edited, err := v.versionsOfForm(vs)
	if err != nil {
		return nil, err
	}
	stored := values{scheduledPrices.name(): describeLaterPrices(versions[edited:], priceRefOf(vs))}
	if amount := priceRefOf(vs).amountIn(versions[edited]); amount != "" {
		stored["price"] = amount
	}
	return stored, nil
}

// describeLaterPrices lists how a price changes after the first of the versions. It returns "" if it does not.
func describeLaterPrices(versions []*pb.UsagePlan, price priceRef) string {
	var changes []string
	for i := 1; i < len(versions); i++ {
		if amount := price.amountIn(versions[i]); amount != price.amountIn(versions[i-1]) {
			changes = append(changes, cmp.Or(amount, "none")+" from "+day(versions[i].FromUnixNanos))
		}
	}
	return strings.Join(changes, ", ")
}

// completePrice adds the price if only the first day was edited, and the start of a future version.
func completePrice(v *visit, vs values, m proto.Message) error {
	req := m.(*pb.SetPriceRequest)
	req.Prices[0].Price = vs["price"]
	if vs["start"] == "" {
		return nil
	}
	versions, edited, err := v.versionsOfForm(vs)
	if err != nil {
		return err
	}
	// The API refuses this too, but advises another first day, which this form does not offer.
	if o := obstacleToChange(priceRefOf(vs), versions, edited); o != nil {
		return fault.Conflict.New("nothing was changed: withdraw the prices from %s first", day(o.version.FromUnixNanos))
	}
	req.FromUnixNanos = versions[edited].FromUnixNanos
	return nil
}

func planFacts(v *visit, vs values) ([]field, error) {
	facts := []field{{"Resource", vs["resource"]}, {"Price list", vs["plan"]}}
	versions, edited, err := v.versionsOfForm(vs)
	if err != nil {
		return facts, err
	}
	if vs["start"] != "" {
		facts = append(facts, field{"First day", day(versions[edited].FromUnixNanos)})
	}
	if later := describeLaterPrices(versions[edited:], priceRefOf(vs)); later != "" {
		facts = append(facts, field{"Scheduled", later})
	}
	return facts, nil
}

func currentVersion(v *visit, vs values) (values, error) {
	version, err := v.editedVersion(vs)
	if err != nil {
		return nil, err
	}
	return values{shownVersion.name(): strconv.Itoa(int(version.Version))}, nil
}

func withdrawalFacts(v *visit, vs values) ([]field, error) {
	version, err := v.editedVersion(vs)
	if err != nil {
		return nil, err
	}
	facts := []field{{"Price list", version.Name}, {"First day", day(version.FromUnixNanos)}}
	for _, price := range pricesOf(version) {
		text := unit.Price(price.Amount, price.Asset, pricing.ChargedUnit(price.Metric))
		if price.Class != "" {
			text += ", for the class " + price.Class
		}
		if tiers := price.Tiers(); tiers != "" {
			text += "; " + tiers
		}
		facts = append(facts, field{price.Metric.Name, text})
	}
	return facts, nil
}

func completeWithdrawal(v *visit, vs values, req proto.Message) error {
	version, err := v.editedVersion(vs)
	req.(*pb.WithdrawPlanRequest).Version = version.GetVersion()
	return err
}

func withdrawalAnswer(_ *visit, _ values, res proto.Message) (done string, warnings []string) {
	return "Withdrew the prices that would have applied from " + day(res.(*pb.WithdrawPlanResponse).FromUnixNanos) + ".", nil
}
