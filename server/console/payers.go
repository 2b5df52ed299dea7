package console

import (
	"cmp"
	"errors"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

// This file has the logic of the forms that set, change and end a project's payers.

// payerView is a payer on a page.
type payerView struct{ *pb.Payer }

// IsFuture reports whether the payer has yet to start.
func (p payerView) IsFuture() bool { return p.FromUnixNanos > time.Now().UnixNano() }

// ChangeAddress returns the address of the form that changes the payer. A payer has no id, so the address describes it.
// It has no start for a payer that is in force, because a change can move that start. It is empty if the user cannot
// see all of the payer's accounts and resources, which a change must name again.
func (p payerView) ChangeAddress() string {
	if slices.ContainsFunc(slices.Concat(p.Accounts, p.Resources), isHiddenName) {
		return ""
	}
	var start string
	if p.IsFuture() {
		start = strconv.FormatInt(p.FromUnixNanos, 10)
	}
	return formAddress("change-payer", "project", p.Project, "source", strings.Join(p.Accounts, ","),
		"resources", strings.Join(p.Resources, ","), "start", start, "asset", p.Asset)
}

// maySetPayer requires Admin on the project, and Spend on the first account. The API checks the other accounts.
func maySetPayer(v *visit, vs values) (bool, error) {
	if ok, err := v.can("Admin", vs["project"]); !ok || vs["source"] == "" {
		return ok, err
	}
	first, _, _ := strings.Cut(vs["source"], ",")
	return v.can("Spend", first)
}

func payerFacts(v *visit, vs values) (facts []field, _ error) {
	res, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: vs["project"]})
	for _, payer := range res.GetPayers() {
		text := describePayer(payer)
		if payer.Most != "" {
			text += ", up to " + money(payer.Most, payer.Asset) + " a month"
		}
		facts = append(facts, field{"Payer", text})
	}
	return facts, err
}

// keepPayersOfSomeResources ticks "Keep the other payers" if there is one for only some resources, which changing the
// general payer would otherwise end.
func keepPayersOfSomeResources(v *visit, vs values) (values, error) {
	res, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: vs["project"]})
	for _, payer := range res.GetPayers() {
		if !slices.Contains(payer.Resources, "/resource") {
			return values{"keep_others": "on"}, nil
		}
	}
	return values{}, err
}

func describePayer(p *pb.Payer) string {
	text := strings.Join(p.Accounts, ", ") + " for " + resourceNames(p.Resources) + ", from " + day(p.FromUnixNanos)
	if p.UntilUnixNanos != 0 {
		text += " to " + lastDay(p.UntilUnixNanos)
	}
	return text
}

func warnOfReplacedPayers(replaced []*pb.Payer) (warnings []string) {
	for _, payer := range replaced {
		warnings = append(warnings, "this replaces "+describePayer(payer))
	}
	return warnings
}

func completeNewPayer(v *visit, vs values, m proto.Message) error {
	req := m.(*pb.SetPayerRequest)
	if len(req.Resources) == 0 {
		req.Resources = []string{"/resource"}
	}
	asset, err := v.assetOfForm(vs)
	if err != nil || asset == "" {
		return err
	}
	paysNothing, err := v.paysNothing(asset, req.Resources)
	if paysNothing {
		refusal := fault.Conflict.New("none of the resources that you can see has a price in %s, so their usage would fail: choose an account in another currency, or add a price first", asset)
		return refusal.With("field", "source")
	}
	return err
}

// maxCheckedResources limits the resources whose prices one check of a payer reads.
const maxCheckedResources = 100

// eachPlan calls keepGoing for the current and future versions of the visible plans at or below some resources, until
// it returns false. It reports whether it has reached all plans, as far as the user can tell.
func (v *visit) eachPlan(tops []string, keepGoing func(*pb.UsagePlan) bool) (isComplete bool, _ error) {
	visible := slices.DeleteFunc(slices.Clone(tops), isHiddenName)
	isComplete = len(visible) == len(tops)
	checked := 0
	for _, top := range visible {
		res, err := v.claim.Resources(v.Context(), &pb.ResourcesRequest{Under: top, Limit: maxCheckedResources + 1})
		if err != nil && !isHidden(err) && !isInvalid(err) && !isTooLarge(err) {
			return false, err
		}
		isComplete = isComplete && err == nil
		for _, resource := range res.GetResources() {
			if checked++; checked > maxCheckedResources {
				return false, nil
			}
			plans, err := pricing.VersionsFrom(v.Context(), v.usage, resource.Path, time.Now().UnixNano())
			if err != nil && !isHidden(err) {
				return false, err
			}
			isComplete = isComplete && err == nil
			for _, plan := range plans {
				if !keepGoing(plan) {
					return false, nil
				}
			}
		}
	}
	return isComplete, nil
}

// paysNothing reports whether none of the resources has a price in an asset, and usage would fail for lack of one.
func (v *visit) paysNothing(asset string, resources []string) (bool, error) {
	fails := false
	hasNoPrice, err := v.eachPlan(resources, func(plan *pb.UsagePlan) bool {
		fails = fails || plan.WithoutPrice == "fail"
		return !hasPriceIn(plan, asset)
	})
	return fails && hasNoPrice, err
}

// warnOfUnpriced names the resources of a new payer that have prices, but none in its currency.
func (v *visit) warnOfUnpriced(vs values) []string {
	// The payer has already been set, so a failed lookup only drops the warning.
	asset, _ := v.assetOfForm(vs)
	if asset == "" {
		return nil
	}
	var priced, unpriced []string
	_, _ = v.eachPlan(splitNames(cmp.Or(vs["resources"], "/resource")), func(plan *pb.UsagePlan) bool {
		if hasPriceIn(plan, asset) {
			priced = append(priced, plan.Resource)
		} else {
			unpriced = append(unpriced, plan.Resource)
		}
		return true
	})
	unpriced = slices.DeleteFunc(slices.Compact(unpriced), func(resource string) bool { return slices.Contains(priced, resource) })
	if len(unpriced) == 0 {
		return nil
	}
	return []string{"this payer cannot pay for resources that have no price in " + asset + ": " + resourceNames(unpriced)}
}

// payerRefusalInputs has the input that resolves each reason for which SetPayer is refused.
var payerRefusalInputs = map[string]string{
	"drops-budget": "most", "drops-resources": "keep_others", "repeats-payer": "keep_others", "ends-payer": "keep_others", "keeps-paying": "keep_others",
}

func sendPayer(v *visit, req proto.Message) (proto.Message, error) {
	res, err := v.project.SetPayer(v.once(), req.(*pb.SetPayerRequest))
	if refusal, ok := errors.AsType[*fault.Fault](err); ok && payerRefusalInputs[refusal.Details["reason"]] != "" {
		return nil, aboutInput(err, payerRefusalInputs[refusal.Details["reason"]])
	}
	return res, err
}

func newPayerAnswer(v *visit, vs values, res proto.Message) (done string, warnings []string) {
	warnings = warnOfReplacedPayers(res.(*pb.SetPayerResponse).Replaced)
	from := day(res.(*pb.SetPayerResponse).FromUnixNanos)
	done = "Set " + vs["source"] + " as a payer for " + sayProject(v, vs, vs["project"]) + ", from " + from + "."
	return done, append(warnings, v.warnOfUnpriced(vs)...)
}

func endedPayerAnswer(_ *visit, _ values, res proto.Message) (done string, warnings []string) {
	var ended []string
	for _, payer := range res.(*pb.SetPayerResponse).Replaced {
		ended = append(ended, strings.Join(payer.Accounts, ", ")+" for "+resourceNames(payer.Resources))
	}
	if len(ended) > 1 {
		return "Ended the payers " + strings.Join(ended, "; ") + ".", nil
	}
	return "Ended the payer " + strings.Join(ended, "") + ".", nil
}

// editedPayer returns the payer that ChangeAddress describes, and all of the project's own payers.
func (v *visit) editedPayer(vs values) (edited *pb.Payer, own []*pb.Payer, _ error) {
	res, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: vs["project"]})
	if err != nil {
		return nil, nil, err
	}
	own = slices.DeleteFunc(res.Payers, func(p *pb.Payer) bool { return p.Project != vs["project"] })
	for _, p := range own {
		isInForce := !payerView{p}.IsFuture()
		hasStart := vs["start"] == strconv.FormatInt(p.FromUnixNanos, 10) || vs["start"] == "" && isInForce
		if hasFundsOfForm(p, vs) && hasStart {
			return p, own, nil
		}
	}
	return nil, nil, outdated("this payer has ended or been changed: go back to see the current payers")
}

// hasFundsOfForm reports whether a payer has the accounts and resources that ChangeAddress names.
func hasFundsOfForm(p *pb.Payer, vs values) bool {
	return strings.Join(p.Accounts, ",") == vs["source"] && strings.Join(p.Resources, ",") == vs["resources"]
}

func currentPayer(v *visit, vs values) (values, error) {
	payer, _, err := v.editedPayer(vs)
	if err != nil {
		return nil, err
	}
	stored := values{"most": money(cmp.Or(payer.Most, "unlimited"), ""), "end": ""}
	if payer.UntilUnixNanos != 0 {
		stored["end"] = dateInput(payer.UntilUnixNanos - 1)
	}
	return stored, nil
}

func changedPayerFacts(v *visit, vs values) ([]field, error) {
	payer, _, err := v.editedPayer(vs)
	if err != nil {
		return nil, err
	}
	return []field{{"Paid from", strings.Join(payer.Accounts, ", ")}, {"For", resourceNames(payer.Resources)}, {"First day", day(payer.FromUnixNanos)}}, nil
}

// completeChangedPayer sets the stored payer again, with the edited budget and end. It chooses the start and KeepOthers
// so that nothing else changes: see "When a payer resumes" in docs/reference/payments.md.
func completeChangedPayer(v *visit, vs values, m proto.Message) error {
	stored, own, err := v.editedPayer(vs)
	if err != nil {
		return err
	}
	req := m.(*pb.SetPayerRequest)
	req.Accounts, req.Shares, req.Resources = stored.Accounts, stored.Shares, stored.Resources
	storedBudget := cmp.Or(stored.Most, "unlimited")
	req.Most = cmp.Or(req.Most, storedBudget)
	if !v.edited("end") {
		req.EndUnixNanos = stored.UntilUnixNanos
	}
	if next := nextPayer(stored, own); next != nil && earliest(req.EndUnixNanos, next.FromUnixNanos) != req.EndUnixNanos {
		const refusal = `this would overlap the payer %s: choose an earlier last day, change that payer, or replace it with "Set a payer"`
		return fault.Conflict.New(refusal, describePayer(next)).With("field", "end")
	}
	keepsEnd := req.EndUnixNanos == stored.UntilUnixNanos
	shortens := !keepsEnd && earliest(req.EndUnixNanos, stored.UntilUnixNanos) == req.EndUnixNanos
	changesBudget := money(req.Most, "") != money(storedBudget, "")
	hasStarted := !payerView{stored}.IsFuture()

	// With KeepOthers, a shortened payer would resume after its new end.
	req.StartUnixNanos, req.KeepOthers = stored.FromUnixNanos, !shortens
	if shortens && changesBudget {
		// The API takes this for a new payer. The stored one gives way for good only if it is in force and none follows.
		isFollowed := slices.ContainsFunc(own, func(p *pb.Payer) bool { return p.FromUnixNanos >= req.EndUnixNanos })
		if isFollowed || !hasStarted {
			return fault.Conflict.New("for this payer, save the earlier last day and the new budget one after the other").With("field", "end")
		}
	}
	if hasStarted && changesBudget && (keepsEnd || shortens) {
		req.StartUnixNanos = 0
	}
	vs[storedFirstDayValue], vs[storedBudgetValue] = day(stored.FromUnixNanos), stored.Most
	if changesBudget {
		// A bill is no longer overdue once the new budget can pay it. A failed lookup only shortens the answer.
		overdue, _ := v.overdueBills(vs["project"])
		vs[storedDebtValue] = billing.PayableDebt(overdue, stored.Asset, stored.Resources)
	}
	return nil
}

// completeChangedPayer leaves these values for changedPayerAnswer, which can no longer read the payer as it was.
const (
	storedFirstDayValue = "stored first day"
	storedBudgetValue   = "stored budget"
	storedDebtValue     = "stored debt"
)

// nextPayer returns the first payer that starts after p and shares a resource with it, or nil. own is sorted by start.
func nextPayer(p *pb.Payer, own []*pb.Payer) *pb.Payer {
	isShared := func(resource string) bool { return slices.Contains(p.Resources, resource) }
	for _, other := range own {
		if other.FromUnixNanos > p.FromUnixNanos && slices.ContainsFunc(other.Resources, isShared) {
			return other
		}
	}
	return nil
}

// changedPayerAnswer says what the payer pays now. The change has been made, so a failed lookup only shortens the answer.
func changedPayerAnswer(v *visit, vs values, m proto.Message) (done string, warnings []string) {
	res := m.(*pb.SetPayerResponse)
	others := slices.DeleteFunc(res.Replaced, func(p *pb.Payer) bool { return hasFundsOfForm(p, vs) })
	warnings = warnOfReplacedPayers(others)

	all, _ := v.project.Payers(v.Context(), &pb.PayersRequest{Project: vs["project"], History: true})
	i := slices.IndexFunc(all.GetPayers(), func(p *pb.Payer) bool {
		return p.Project == vs["project"] && hasFundsOfForm(p, vs) && p.FromUnixNanos == res.FromUnixNanos
	})
	if i < 0 {
		return "", warnings
	}
	payer := all.Payers[i]
	done = strings.Join(payer.Accounts, ", ") + " now pays " + describeTerms(payer) + "."
	if firstDay := day(payer.FromUnixNanos); firstDay != vs[storedFirstDayValue] {
		done += " Its first day is now " + firstDay + ", but the new budget also applies to its earlier usage."
	}
	if isHigherBudget(payer.Most, vs[storedBudgetValue]) && vs["start"] == "" && vs[storedDebtValue] != "" {
		done += " Debts that the old budget caused are paid with the next hourly payment (daily for closed months), as far as the funds go."
	}
	return done, warnings
}

func describeTerms(p *pb.Payer) string {
	text := "without a monthly limit"
	if p.Most != "" {
		text = "up to " + money(p.Most, p.Asset) + " a month"
	}
	if p.UntilUnixNanos != 0 {
		text += " until " + lastDay(p.UntilUnixNanos)
	}
	return text
}

// isHigherBudget reports whether a is higher than b. An empty budget is unlimited.
func isHigherBudget(a, b string) bool {
	amountA, limitsA := new(big.Rat).SetString(a)
	amountB, limitsB := new(big.Rat).SetString(b)
	return limitsB && (!limitsA || amountA.Cmp(amountB) > 0)
}
