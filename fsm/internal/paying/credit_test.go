package paying

import (
	"testing"

	"acquired/fsm/fsmtest"
	"acquired/fsm/system"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// threeJobs has two of 5.015 for usd-a, and a later one of 10.03 for usd-b. usd-c pays for another project.
var threeJobs = []step{
	setPayer{Project: lab, Accounts: []string{"usd-a"}, Budget: unlimited, Start: march},
	setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, Start: march + 3*day},
	setPayer{Project: solo, Accounts: []string{"usd-c"}, Budget: unlimited, Start: march},
	importJob{use{ID: "1", Project: lab, Ago: 3 * day, Quantity: 5}},
	importJob{use{ID: "2", Project: lab, Ago: 3 * day, Quantity: 5}},
	importJob{use{ID: "3", Project: lab, Quantity: 10}},
}

var slurmBill = billName{lab, slurm, march}

func refundOf(job string, amount cents) step { return refundSlurmJob{void{ID: job}, amount} }

func (r *run) wantPaid(a, b, c cents) {
	want := map[string]cents{accountPath("usd-a"): a, accountPath("usd-b"): b, accountPath("usd-c"): c}
	wantAmounts(r.centre, "the payments", r.centre.paid, want)
}

func afterThreeJobs(t *testing.T, format uint32, history func(*run)) {
	t.Helper()
	steps, failure := play(format, func(r *run) {
		r.predicted = false
		r.takeAll(threeJobs)
		history(r)
	})
	if failure != "" {
		t.Errorf("\n%s%s", describe(steps), failure)
	}
}

func TestCreditsAndPartialRefunds(t *testing.T) {
	forMonth := func(amount cents) credit { return credit{Bill: slurmBill, Asset: "USD", Amount: amount} }
	forLastDay := credit{Bill: slurmBill, Asset: "USD", Amount: 400, Day: firstDay}
	for name, test := range map[string]struct {
		steps   []step
		refused step
		a, b, c cents
	}{
		"a refund returns the rest of a job":      {[]step{refundOf("1", 200), refundOf("1", 0)}, refundOf("1", 1), 501, 1003, 0},
		"parts add up to the cost of a job":       {[]step{refundOf("1", 200), refundOf("1", 301)}, refundOf("1", 1), 502, 1003, 0},
		"a part survives another job's refund":    {[]step{refundOf("1", 200), refundOf("2", 0)}, nil, 301, 1003, 0},
		"a part moves with its job":               {[]step{refundOf("1", 200), moveSlurmJob{void{ID: "1"}, solo}}, nil, 501, 1003, 301},
		"a part is undone with its day":           {[]step{refundOf("3", 400), undoCredit(forLastDay)}, nil, 1003, 1003, 0},
		"a month's credit survives a refund":      {[]step{forMonth(500), refundOf("3", 0)}, nil, 503, 0, 0},
		"a day's credit falls with its day":       {[]step{forLastDay, refundOf("3", 0)}, nil, 1003, 0, 0},
		"a month's credit makes room for a day's": {[]step{forMonth(1003), forLastDay}, nil, 603, 0, 0},
		"undoing the excess corrects a credit":    {[]step{forMonth(1500), undoCredit(forMonth(1350))}, undoCredit(forMonth(151)), 1003, 853, 0},
		"undoing a month leaves a day's credit":   {[]step{forMonth(1500), forLastDay, undoCredit(forMonth(0))}, undoCredit(forMonth(0)), 1003, 603, 0},
		"a credit of everything spares later jobs": {
			[]step{forMonth(0), importJob{use{ID: "4", Project: lab, Quantity: 10}}, refundOf("1", 0)}, nil, 0, 1003, 0,
		},
	} {
		t.Run(name, func(t *testing.T) {
			afterThreeJobs(t, system.Format, func(r *run) {
				r.takeAll(test.steps)
				if test.refused != nil && r.take(test.refused) {
					r.Fatalf("the last step is accepted")
				}
				r.wantPaid(test.a, test.b, test.c)
			})
		})
	}
}

func TestBillsOfFormat5AreCorrectedByTheNewRules(t *testing.T) {
	afterThreeJobs(t, itemsFormat, func(r *run) {
		mistyped := credit{Bill: slurmBill, Asset: "USD", Amount: 1600}
		r.takeAll([]step{importJob{use{ID: "4", Project: lab, Quantity: 5}}, mistyped, upgradeItems{}, undoCredit(mistyped)})
		r.wantPaid(1003, 1504, 0)
		r.take(refundOf("1", 0))
		r.wantPaid(501, 1504, 0)
	})
}

func TestAMonthsCreditMovesToAnotherPlan(t *testing.T) {
	afterThreeJobs(t, system.Format, func(r *run) {
		c := r.centre
		metric := &pb.UsageMetric{Name: "amount", Function: "sum", Per: 1, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}}}
		gpu := &pb.UsagePlan{Resource: slurm, Name: "gpu", Metrics: []*pb.UsageMetric{metric}, Revenue: []string{accountPath(incomeIn("USD"))}, WithoutPrice: "fail"}
		fsmtest.Must(c.Operator, usage.PutPlan, &pb.PutPlanRequest{Plan: gpu})
		r.take(wait{day})
		now := r.model.now.nanos()
		fsmtest.Must(c.Operator, usage.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
			Id: "gpu", Project: lab, Resource: slurm, Plan: "gpu", Instance: "one",
			StartUnixNanos: now, EndUnixNanos: now, Measures: []*pb.UsageMeasure{measure("amount", 6)},
		}}})
		r.take(credit{Bill: slurmBill, Asset: "USD", Amount: 500})
		if err := do(c, usage.Void, &pb.VoidUsageRequest{Resource: slurm, Ids: []string{"gpu"}, Reason: "wrong"}); err != nil {
			r.Fatalf("%v", err)
		}
		r.wantPaid(1003, 503, 0)
	})
}
