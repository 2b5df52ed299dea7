package billing_test

import (
	"testing"

	pb "acquired/proto/acquired/v1"
)

func withTokenPlan(e *estate) *estate {
	plan := &pb.UsagePlan{Resource: vm, Name: "llm", WithoutPrice: "free", Revenue: []string{"/account/cloud"}}
	for _, m := range [][2]string{{"input_tokens", "1"}, {"output_tokens", "4"}, {"gpu1", "2"}, {"retries", "0"}} {
		plan.Metrics = append(plan.Metrics, &pb.UsageMetric{Name: m[0], Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: m[1]}}})
	}
	e.put(plan)
	return e
}

const tokenRecord = "vm 2026-03-01T10:00:00Z plan=llm input_tokens=1 "

func TestAMisspeltMeasureFails(t *testing.T) {
	t.Parallel()
	e := withTokenPlan(funded(t))
	for _, measure := range []string{"outputTokens", "OUTPUT-TOKENS", "output.tokens", "output_token", "outputs_tokens", "ouptut_tokens"} {
		e.wantSubmit("failed misspelt", tokenRecord+measure+"=500")
	}
	for _, measures := range []string{
		"latency=17", "outputTokens=0", "outputTokens=5 output_tokens=0", "cached_output_tokens=5", "cpu1=2", "gpu12=2", "Retries=3",
	} {
		e.wantSubmit("counted", tokenRecord+measures)
	}
	e.wantSubmit("failed misspelt", tokenRecord+"id=again outputTokens=5")
	e.wantSubmit("counted", tokenRecord+"id=again output_tokens=5")
	e.settle()
	e.wantBalance("/account/physics", "972.00")
}

func TestAMisspeltMeasureIsFreeAtFormat9(t *testing.T) {
	t.Parallel()
	withTokenPlan(estateAt(t, 9)).wantSubmit("counted", tokenRecord+"outputTokens=500")
}
