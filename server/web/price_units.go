package web

import (
	"slices"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/pricing"
)

// initialPrice fills in the plan and metric that drives read.
func initialPrice(_ *visit, vs values) (values, error) {
	if !pricing.IsTier(vs["resource"]) {
		return nil, nil
	}
	metric := pricing.Drives.Metric("storage")
	return values{"plan": pricing.DrivePlan, "metric": metric.Name, "unit": metric.Unit}, nil
}

func sendPlan(v *visit, req proto.Message) (proto.Message, error) {
	return pricing.Put(v.once(), v.usage, req.(*pb.PutPlanRequest).Plan)
}

func (v *visit) openPlan(version *pb.UsagePlan) (*pricing.Plan, error) {
	cluster := pricing.Cluster{ACL: v.acl, Job: v.job}
	return cluster.Open(v.Context(), version)
}

// setPrice puts a typed metric, which has one price, into a plan.
func (v *visit) setPrice(vs values, version *pb.UsagePlan, typed *pb.UsageMetric) error {
	plan, err := v.openPlan(version)
	if err != nil {
		return err
	}
	old, price := pricing.FindMetric(version, typed.Name), typed.Prices[0]
	switch {
	case old == nil:
		if err := readPrice(vs, price, typed.Unit); err != nil {
			return err
		}
		if err := plan.Add(typed); err != nil {
			return aboutInput(err, "unit")
		}
		return nil
	case typed.Function != "" && typed.Function != old.Function:
		return fault.Conflict.New("the plan already counts %s as the %s", old.Name, old.Function).With("field", "metric")
	case len(old.Prices) == 0:
		if err := plan.CheckNewPrice(); err != nil {
			return aboutInput(err, "metric")
		}
	}
	text := price.Amount
	if _, unitName := pricing.Split(text); unitName == "" && typed.Unit != "" {
		text += " per " + typed.Unit
	}
	old.Prices = append(slices.DeleteFunc(old.Prices, func(p *pb.UsagePrice) bool { return p.Asset == price.Asset }), price)
	if err := plan.Reprice(old, price, text, typed.Per); err != nil {
		return aboutInput(err, "price")
	}
	vs["price"] = price.Amount
	return nil
}

// explainPrice returns a sentence with an example of a saved price, and the problems of its plan.
func (v *visit) explainPrice(version *pb.UsagePlan, vs values) (example string, warnings []string) {
	metric := pricing.FindMetric(version, vs["metric"])
	if metric == nil {
		return "", nil
	}
	plan, err := v.openPlan(version)
	if err != nil {
		return "", []string{"could not check the units of the plan: " + err.Error()}
	}
	metric.CorrectedPrices = nil
	return " " + plan.Example(metric, vs["asset"]) + ".", plan.Problems()
}
