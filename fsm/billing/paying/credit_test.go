package paying

import (
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/system"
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

// wantPaid checks the payments in USD.
func (r *run) wantPaid(a, b, c cents) {
	want := map[string]cents{accountPath("usd-a"): a, accountPath("usd-b"): b, accountPath("usd-c"): c}
	want[accountPath("eur-a")] = r.centre.paid[accountPath("eur-a")]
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

func forMonth(amount cents) credit { return credit{Bill: slurmBill, Asset: "USD", Amount: amount} }

var forLastDay = credit{Bill: slurmBill, Asset: "USD", Amount: 400, Day: firstDay}

// creditCase has the steps that follow threeJobs, and what usd-a, usd-b and usd-c have then paid.
type creditCase struct {
	steps   []step
	refused step
	a, b, c cents
}

func TestCreditsAndPartialRefunds(t *testing.T) {
	testCredits(t, map[string]creditCase{
		"a refund returns the rest of a job":      {[]step{refundOf("1", 200), refundOf("1", 0)}, refundOf("1", 1), 501, 1003, 0},
		"parts add up to the cost of a job":       {[]step{refundOf("1", 200), refundOf("1", 301)}, refundOf("1", 1), 502, 1003, 0},
		"a part survives another job's refund":    {[]step{refundOf("1", 200), refundOf("2", 0)}, nil, 301, 1003, 0},
		"a part moves with its job":               {[]step{refundOf("1", 200), moveSlurmJob{void{ID: "1"}, solo}}, nil, 501, 1003, 301},
		"a month's credit survives a refund":      {[]step{forMonth(500), refundOf("3", 0)}, nil, 503, 0, 0},
		"a day's credit falls with its day":       {[]step{forLastDay, refundOf("3", 0)}, nil, 1003, 0, 0},
		"a month's credit makes room for a day's": {[]step{forMonth(1003), forLastDay}, nil, 603, 0, 0},
		"undoing the excess corrects a credit":    {[]step{forMonth(1500), undoCredit(forMonth(1350))}, undoCredit(forMonth(151)), 1003, 853, 0},
		"undoing a month leaves a day's credit":   {[]step{forMonth(1500), forLastDay, undoCredit(forMonth(0))}, undoCredit(forMonth(0)), 1003, 603, 0},
		"a credit of everything spares later jobs": {
			[]step{forMonth(0), importJob{use{ID: "4", Project: lab, Quantity: 10}}, refundOf("1", 0)}, nil, 0, 1003, 0,
		},
	})
}

func TestCreditsFollowTheirCharges(t *testing.T) {
	laterJob := importJob{use{ID: "4", Project: lab, Quantity: 10}}
	lowerPrice := correctPrice{Resource: slurm, Metric: "amount", Asset: "USD", Month: march, Price: 500}
	inEuros := setPayer{Project: lab, Accounts: []string{"eur-a"}, Budget: unlimited, Start: march + 3*day}
	withGPU := func(steps ...step) []step {
		return append([]step{addGPUPlan{}, wait{day}, gpuJob{use{ID: "9", Quantity: 6}}}, steps...)
	}
	testCredits(t, map[string]creditCase{
		"a part falls with its job's price":    {[]step{refundOf("1", 400), lowerPrice}, refundOf("1", 1), 250, 500, 0},
		"a credited job is not refunded again": {[]step{forMonth(0), laterJob, refundOf("3", 0)}, nil, 0, 1003, 0},
		"a later job is refunded":              {[]step{forMonth(0), laterJob, refundOf("4", 0)}, nil, 0, 0, 0},
		"a part counts towards everything":     {[]step{refundOf("1", 200), forMonth(0), refundOf("1", 0)}, nil, 0, 0, 0},
		"a month's credit stays in its asset":  {[]step{forMonth(500), inEuros, reassign{Bill: slurmBill}}, nil, 503, 0, 0},
		"it moves to another plan":             {withGPU(forMonth(500), unmodelled{refundOf("9", 0)}), nil, 1003, 503, 0},
		"it makes room in another plan":        {withGPU(forMonth(600), unmodelled{refundOf("9", 200)}), nil, 1003, 803, 0},
	})
}

func TestCreditsAreTakenBack(t *testing.T) {
	undoOf := func(job string, amount cents) step { return undoRefund{void{ID: job}, amount} }
	diverted := forMonth(900)
	diverted.RefundTo = "usd-c"
	testCredits(t, map[string]creditCase{
		"the excess, after a refund":  {[]step{forMonth(1800), refundOf("3", 0), undoCredit(forMonth(1620))}, nil, 823, 0, 0},
		"all, after a refund":         {[]step{forMonth(1800), refundOf("3", 0), undoCredit(forMonth(1800))}, nil, 1003, 0, 0},
		"of one job":                  {[]step{refundOf("1", 300), refundOf("2", 200), undoOf("1", 0)}, undoOf("1", 0), 803, 1003, 0},
		"of one job, in part":         {[]step{refundOf("1", 300), undoOf("1", 270)}, undoOf("1", 31), 973, 1003, 0},
		"of a day, and not its jobs":  {[]step{refundOf("3", 400)}, undoCredit(forLastDay), 1003, 603, 0},
		"and the month's returns":     {[]step{forMonth(1003), forLastDay, undoCredit(forLastDay)}, nil, 1003, 0, 0},
		"and the month's is complete": {[]step{forMonth(2006), refundOf("3", 400), undoOf("3", 0)}, nil, 0, 0, 0},
		"from the fallback account":   {[]step{freeze{"usd-b"}, diverted, undoCredit(forMonth(810))}, nil, 1003, 1003, -90},
	})
}

func TestACreditOfEverythingNeverCoversLaterUsage(t *testing.T) {
	laterJob := importJob{use{ID: "4", Project: lab, Quantity: 10}}
	lastJob := importJob{use{ID: "5", Project: lab, Quantity: 20}}
	lowerPrice := correctPrice{Resource: slurm, Metric: "amount", Asset: "USD", Month: march, Price: 500}
	all := forMonth(0)
	testCredits(t, map[string]creditCase{
		"a void before the settlement": {[]step{
			use{ID: "early", Project: lab, Resource: slurm, Quantity: 10}, all,
			unsettled{laterJob}, void{ID: "early"},
		}, nil, 0, 1003, 0},
		"a move before the settlement": {[]step{all, unsettled{laterJob}, moveSlurmJob{void{ID: "3"}, solo}}, nil, 0, 1003, 1003},
		"a lower price first":          {[]step{all, lowerPrice, laterJob}, nil, 0, 500, 0},
		"a lower price afterwards":     {[]step{all, laterJob, lowerPrice}, nil, 0, 500, 0},
		"with a partial refund":        {[]step{refundOf("3", 200), all, laterJob, lowerPrice}, nil, 0, 500, 0},
		"two credits and a price":      {[]step{all, laterJob, all, lastJob, lowerPrice}, nil, 0, 1000, 0},
		"two credits and a refund":     {[]step{all, laterJob, all, lastJob, refundOf("3", 0)}, nil, 0, 2006, 0},
	})
}

func TestAFallbackAccountReturnsOnlyWhatIsUndone(t *testing.T) {
	diverted := forMonth(900)
	diverted.RefundTo = "usd-c"
	laterJob := importJob{use{ID: "4", Project: lab, Quantity: 10}}
	undo := undoCredit(forMonth(100))
	testCredits(t, map[string]creditCase{
		"with a debt":          {[]step{freeze{"usd-b"}, diverted, laterJob, undo, undo}, nil, 1003, 1003, -700},
		"with unsettled usage": {[]step{freeze{"usd-b"}, diverted, unfreeze{"usd-b"}, unsettled{laterJob}, undo}, nil, 1003, 2006, -800},
	})
}

func testCredits(t *testing.T, cases map[string]creditCase) {
	for name, test := range cases {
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

func TestUndoDoesNotGuessAmongCreditsOfFormat5(t *testing.T) {
	afterThreeJobs(t, itemsFormat, func(r *run) {
		outage := credit{Bill: slurmBill, Asset: "USD", Amount: 200, Day: firstDay - 3*day}
		r.takeAll([]step{outage, forMonth(400), upgradeItems{}})
		if r.take(undoCredit(forMonth(400))) || r.take(undoCredit(forMonth(0))) {
			r.Fatalf("the last step is accepted")
		}
		r.takeAll([]step{undoCredit(forLastDay), forMonth(400), refundOf("3", 0)})
		r.wantPaid(403, 0, 0)
	})
}

func TestUndoDoesNotChargeARefundedJobAgain(t *testing.T) {
	afterThreeJobs(t, system.Format, func(r *run) {
		mistyped := credit{Bill: billName{lab, cluster, march}, Asset: "USD", Amount: 50}
		r.takeAll([]step{startJob{"j", lab, 6}, wait{day}, endJob{"j", 6}, mistyped, refundJob{ID: "j"}, undoCredit(mistyped)})
		r.wantPaid(1003, 1003, 0)
	})
}

func TestACreditMovesFromABillToPrepaidStorage(t *testing.T) {
	afterThreeJobs(t, system.Format, func(r *run) {
		r.takeAll([]step{prepay{"d", lab, 10 * day}, wait{14 * day}, removeDrive{"d"}})
		prepaid := total(r.model.purchases, (*purchase).paid)
		r.takeAll([]step{
			credit{Bill: billName{lab, storage, march}, Asset: "USD", Amount: 5},
			setPayer{Project: lab, Accounts: []string{"eur-a"}, Budget: unlimited, Start: march},
			reassign{Bill: billName{lab, storage, march}},
		})
		r.wantPaid(1003, 1003+prepaid-5, 0)
	})
}

func TestAPartialRefundIsListedInTheAssetOfItsJob(t *testing.T) {
	inEuros := func(project string) step {
		return setPayer{Project: project, Accounts: []string{"eur-a"}, Budget: unlimited, Start: march}
	}
	for _, steps := range [][]step{nil, {inEuros(solo), moveSlurmJob{void{ID: "3"}, solo}}, {inEuros(lab), reassign{Bill: slurmBill}}} {
		afterThreeJobs(t, system.Format, func(r *run) {
			r.take(refundOf("3", 400))
			r.takeAll(steps)
			job := ask(r.centre, billing.SlurmJobs(func(uint64) *billing.Queue { return nil }), &pb.SlurmJobsRequest{Resource: slurm, Job: "3", All: true}).Jobs[0]
			want := (r.centre.parse(job.Cost) * 400 / 1003).String()
			if job.RefundedPart != want || !strings.HasSuffix(job.Note, want+" "+job.Asset+" refunded: a faulty node") {
				r.Fatalf("the job is listed as %v, want %s refunded", job, want)
			}
		})
	}
}

func TestErasureReachesTheReasonOfAPartialRefund(t *testing.T) {
	afterThreeJobs(t, system.Format, func(r *run) {
		const clerk = "/user/office0/okafor"
		r.take(hireClerk{Login: "okafor", Name: "Kim Lee"})
		refund := &pb.RefundSlurmJobsRequest{Resource: slurm, Jobs: []string{"3"}, Amount: "4", Reason: "asked for by " + clerk}
		if err := do(r.centre, billing.RefundSlurmJobs, refund); err != nil {
			r.Fatalf("%v", err)
		}
		r.take(eraseClerks{})
		job := ask(r.centre, billing.SlurmJobs(func(uint64) *billing.Queue { return nil }), &pb.SlurmJobsRequest{Resource: slurm, Job: "3", All: true}).Jobs[0]
		if job.RefundedPart != "4.00" || strings.Contains(job.Note, clerk) {
			r.Fatalf("the job is listed as %v", job)
		}
	})
}

func TestAPartialRefundFreesTheMembersCap(t *testing.T) {
	afterThreeJobs(t, system.Format, func(r *run) {
		c := r.centre
		fsmtest.Must(c.Operator, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: lab, Amount: "100", Asset: "USD"})
		r.take(wait{day})
		job := newRecord(runOf("4"), lab, slurm, span{r.model.now, r.model.now}, measure("amount", 10))
		job.Source, job.Consumer = "slurm/hpc", manager
		if err := c.importCharged(job); err != nil {
			r.Fatalf("%v", err)
		}
		wantUsedAfter := func(s step, want string) {
			r.take(unmodelled{s})
			if got := ask(c, billing.MemberCaps, &pb.MemberCapsRequest{Project: lab, Member: manager}).Members[0].Used; got != want {
				r.Fatalf("the member has used %s, want %s", got, want)
			}
		}
		wantUsedAfter(refundOf("4", 400), "6.03")
		wantUsedAfter(undoRefund{void{ID: "4"}, 100}, "7.03")
		wantUsedAfter(refundOf("4", 0), "0.00")
	})
}
