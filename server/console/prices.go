package console

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

// This file defines the forms for a resource's prices and failed usage records. A plan is a price list with one metric
// for each thing that it charges for. A change normally adds a version of the plan, which starts on a given day.

var (
	ofResource = input{field: "resource", fixed: true}
	toResource = func(vs values) string { return resourcePage(vs["resource"]) }
	priceInput = input{field: "prices.0.price", label: "Price of one unit"}
	// ofVersionStart identifies a future version by its start, because its number changes with each edit.
	ofVersionStart = input{as: "start", fixed: true}
	// These remember what a form's facts showed, so that only a change of that is a conflict.
	scheduledPrices = input{as: "scheduled", fixed: true, optional: true}
	shownVersion    = input{as: "shown-version", fixed: true, optional: true}
)

func changedPriceInputs(start input) []input {
	return []input{
		ofResource, {field: "plan", fixed: true}, {field: "prices.0.metric", fixed: true}, {field: "prices.0.asset", fixed: true},
		scheduledPrices, priceInput, start,
	}
}

var resourceActions = map[string]action{
	"add-price": {
		title: "Add a price for {resource}", call: pb.Usage_SetPrice_FullMethodName, allowed: requires("Admin", "resource"),
		inputs: []input{
			ofResource,
			{field: "plan", label: "Price list", help: "Such as basic. An existing one keeps its other prices. Once it has been used, it changes tomorrow (UTC)."},
			{field: "prices.0.metric", label: "Metric", help: "The measure that your own records report, such as seconds. Leave it empty for a queue.", optional: true},
			{field: "prices.0.function", label: "Counted as", help: "The sum of the records (the default), their monthly maximum, or a level over time, such as stored data or a monthly fee.", choices: []string{"sum", "max", "gauge"}, optional: true},
			{field: "prices.0.unit", label: "Unit", help: "Such as core-hour, GPU-day, TiB-month or 1000 requests."},
			{field: "prices.0.per", label: "Per", help: "The measured quantity in one unit, such as 96 samples in a plate. Leave it empty to derive it from the unit.", optional: true},
			{field: "prices.0.round_up", label: "Round up to", help: "A step for each record, such as hour, 15 minutes or 5 TB. Leave it empty to charge the exact quantity.", optional: true},
			{field: "prices.0.free", label: "Free each month", help: "For each project, such as 0.5 TB or 1000 core-hours.", optional: true},
			priceInput,
			{field: "prices.0.asset", label: "Currency", help: "Such as EUR."},
			{field: "revenue", label: "Revenue account", under: "/account", suggest: suggestNodes("/account", isAllocationAccount)},
		},
		prepare: func(_ *visit, req proto.Message) error {
			req.(*pb.SetPriceRequest).AddPlan = true
			return nil
		},
		initial: initialPrice, send: blamingPer(sendPrice), forApproval: blamingPer(priceForApproval), answer: priceAnswer, next: toResource,
	},
	"change-price": {
		title: "Change the price of {metric} in {asset}", call: pb.Usage_SetPrice_FullMethodName, allowed: requires("Admin", "resource"),
		inputs: changedPriceInputs(
			input{field: "from_unix_nanos", label: "First day", help: "In UTC. The default is tomorrow, or at once if nothing has used the price list and no later price is scheduled.", optional: true, onlySchedules: true},
		),
		detour:  correctionDetour,
		current: currentPrice, facts: planFacts, complete: completePrice,
		send: sendPrice, forApproval: priceForApproval, answer: priceAnswer, next: toResource,
	},
	"change-future-price": {
		title: "Change the future price of {metric} in {asset}", call: pb.Usage_SetPrice_FullMethodName, allowed: requires("Admin", "resource"),
		intro:   "The price keeps its first day. For another day, withdraw it and then change today's price.",
		inputs:  changedPriceInputs(ofVersionStart),
		detour:  obstacleFinder(obstacleToChange).detour,
		current: currentPrice, facts: planFacts, complete: completePrice,
		send: sendPrice, forApproval: priceForApproval, answer: priceAnswer, next: toResource,
	},
	"correct-price":   correctPrice,
	"set-tiers":       setTiers,
	"remove-resource": removeResource,
	"withdraw-prices": {
		title: "Withdraw future prices of {resource}", call: pb.Usage_WithdrawPlan_FullMethodName, allowed: requires("Admin", "resource"), button: "Withdraw",
		inputs:  []input{ofResource, {field: "name", as: "plan", fixed: true}, ofVersionStart, shownVersion},
		current: currentVersion,
		warning: "All of these prices are withdrawn, and the price list keeps those that it has before their first day. Later changes stay.",
		detour:  obstacleFinder(obstacleToWithdrawal).detour,
		facts:   withdrawalFacts, complete: completeWithdrawal, answer: withdrawalAnswer, next: toResource,
	},
	"retry-usage": {
		title: "Retry the failed records of {resource}", call: pb.Usage_Retry_FullMethodName, allowed: requires("Admin", "resource"), button: "Retry",
		inputs: []input{ofResource, {field: "into_open", label: "Bill records of closed months as corrections"}},
		answer: retryAnswer, next: toResource,
	},
	"discard-usage": {
		title: "Discard a failed record", call: pb.Usage_Discard_FullMethodName, allowed: requires("Admin", "resource"), button: "Discard record",
		inputs:  []input{ofResource, {field: "source", fixed: true}, {field: "ids", as: "id", fixed: true}, {field: "reason", label: "Note for the audit log"}},
		warning: "The record {id} of {source} is deleted, and its usage of {resource} is never charged.",
		done:    "Discarded the record {id}.", answer: discardAnswer, next: toResource,
	},
}

func (v *visit) plansOf(resource, name string) fetchFunc[*pb.UsagePlan] {
	return func(cursor string, limit uint32) ([]*pb.UsagePlan, string, error) {
		res, err := v.usage.Plans(v.Context(), &pb.PlansRequest{Resource: resource, Name: name, Cursor: cursor, Limit: limit})
		return res.GetPlans(), res.GetCursor(), err
	}
}

func retryAnswer(_ *visit, _ values, m proto.Message) (done string, warnings []string) {
	res := m.(*pb.RetryUsageResponse)
	failed := 0
	var warned []*pb.RetriedUsage
	for _, r := range res.Results {
		if r.State == "failed" {
			failed++
		}
		if r.State == "counted" && r.Reason != "" {
			warned = append(warned, r)
		}
	}
	if len(warned) > 0 {
		warnings = append(warnings, fmt.Sprintf("%d of them got a warning, such as %s: %s", len(warned), warned[0].Id, warned[0].Reason))
	}
	if failed > 0 {
		warnings = append(warnings, fmt.Sprintf("%d of them failed again", failed))
	}
	if res.Next != "" {
		warnings = append(warnings, "there are more failed records than one retry covers")
	}
	return fmt.Sprintf("Records retried: %d.", len(res.Results)), warnings
}

func discardAnswer(_ *visit, _ values, m proto.Message) (done string, warnings []string) {
	if m.(*pb.DiscardUsageResponse).Discarded == 0 {
		return "Nothing was discarded: the record is no longer among the failed ones.", nil
	}
	return "", nil
}

// initialPrice returns the defaults of the price form. For a storage tier, they are the plan and metric that drives are
// charged by.
func initialPrice(_ *visit, vs values) (values, error) {
	if !pricing.IsTier(vs["resource"]) {
		return nil, nil
	}
	return values{"plan": pricing.DrivePlan, "metric": "storage", "unit": "GiB-month"}, nil
}

func sendPrice(v *visit, req proto.Message) (proto.Message, error) {
	res, err := v.usage.SetPrice(v.once(), req.(*pb.SetPriceRequest))
	return res, explainLaterPrices(err)
}

// explainLaterPrices names scheduled prices by their first day, as the resource's page does, and not by their version.
func explainLaterPrices(err error) error {
	refusal := formRefusal(err)
	if refusal == nil {
		return err
	}
	start, notLater := time.Parse(time.RFC3339, refusal.Details[pricing.LaterStartDetail])
	if notLater != nil {
		return err
	}
	const advice = "the prices that are scheduled for %s would undo this change: start it on that day, or withdraw them first"
	return fault.Conflict.New(advice, start.Format(dayLayout)).With("field", "from")
}

func priceForApproval(v *visit, req proto.Message) (proto.Message, error) {
	put, err := pricing.ForApproval(v.Context(), v.Caller, req.(*pb.SetPriceRequest))
	return put, explainLaterPrices(err)
}

// blamingPer wraps a call, so that a refusal that asks for a per appears beside that input.
func blamingPer(call func(*visit, proto.Message) (proto.Message, error)) func(*visit, proto.Message) (proto.Message, error) {
	return func(v *visit, req proto.Message) (proto.Message, error) {
		res, err := call(v, req)
		if refusal := formRefusal(err); refusal != nil && refusal.Details[pricing.NeedsPerDetail] != "" {
			return nil, aboutInput(err, "per")
		}
		return res, err
	}
}

// priceAnswer says when the price applies, and what it charges.
func priceAnswer(_ *visit, _ values, m proto.Message) (done string, warnings []string) {
	return describeSaved(m.(*pb.SetPriceResponse), "price", "It applies"), nil
}

// describeSaved confirms a change of a price or of its discounts. applies starts the sentence about its first day.
func describeSaved(res *pb.SetPriceResponse, what, applies string) (done string) {
	if len(res.Prices) == 0 { // the form was submitted again, and the plan has changed since
		return "Saved the " + what + "."
	}
	done = "Saved the " + what + " of " + res.Prices[0].Metric + "."
	if res.Unchanged {
		done = "The price list already has the same " + what + " of " + res.Prices[0].Metric + "."
	}
	if res.FromUnixNanos > time.Now().UnixNano() {
		done += " " + applies + " from " + at(res.FromUnixNanos, "2 Jan 2006") + " (UTC)."
	}
	// A later version without a start time has replaced a plan that nothing had used.
	if res.Version > 1 && res.FromUnixNanos == 0 {
		done += " It also applies to usage that has not been reported yet."
	}
	return done + " " + res.Prices[0].Example + "."
}

func (v *visit) failedUsage(resource string) fetchFunc[*pb.FailedUsage] {
	return func(cursor string, limit uint32) ([]*pb.FailedUsage, string, error) {
		res, err := v.usage.Failed(v.Context(), &pb.FailedUsageRequest{Resource: resource, Cursor: cursor, Limit: limit})
		return res.GetFailed(), res.GetCursor(), err
	}
}

// failureReasons explain the reasons of failed usage records.
var failureReasons = map[string]string{
	"no-project": "The project does not exist.", "old-project": "The usage is older than the project.", "no-plan": "The price list does not exist.",
	"no-price": "The price list has no price in the payer's currency.", "no-metric": "The price list counts none of its measures.",
	"misspelt": "A measure's name is close to a priced one that is missing. Correct it, and send the record again.",
	"negative": "It would make a total negative.", "late": "Its month is closed.", "future": "It ends in the future.",
	"digits": "A measure has too many decimals. Round it, or use a new price list with more digits.", "too-large": "A quantity is too large.",
}
