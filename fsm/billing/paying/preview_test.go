package paying

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/correction"
)

func TestPropertyPreviewEqualsResult(t *testing.T) {
	previewHistories(t, func(r *run, seed uint64) { r.takeRandom(newDrawer(seed), stepsPerHistory) })
}

// Random histories have few late records, and no corrections of Slurm jobs or imports.
func TestPropertyPreviewEqualsResultInAFundedMonth(t *testing.T) {
	counts := previewHistories(t, func(r *run, seed uint64) {
		s := newScript(seed)
		how := pick(s.drawer, byDates, backdated, withGap, datedAllocation, inTurn, smallAllocation)
		f := drawFundedMonth(s, how, drawResource(s, how))
		f.add(f.drawForDay().step)
		for _, id := range []string{"late-1", "late-2"} {
			end := march + hours(1+f.IntN(28))*day
			f.add(use{ID: id, Project: lab, Resource: calls, Ago: max(f.m.now-end, 0), Quantity: f.quantity(400)})
		}
		r.predicted = false
		for _, next := range oneRun(s.history, false) {
			r.take(next)
		}
	})
	for _, what := range []string{"forecast", "CorrectSlurmJobsResponse"} {
		if want := int(*pairs / 40); !t.Failed() && counts[what] < want {
			t.Errorf("%d histories count %q %d times, want at least %d", *pairs, what, counts[what], want)
		}
	}
}

// previewHistories checks the preview of each correction in random histories, and counts what it has checked.
func previewHistories(t *testing.T, takeSteps func(r *run, seed uint64)) map[string]int {
	return forEachSeed(t, firstSeed(t, 1), *pairs, func(seed uint64, counts map[string]int) string {
		steps, failure := play(system.Format, func(r *run) {
			if seed%replayEvery != 0 {
				r.cleanups = nil
			}
			r.centre.previewed = counts
			takeSteps(r, seed)
		})
		if failure == "" {
			return ""
		}
		return describe(steps) + failure
	})
}

// A preview is the dry run of a correction, with the books as they were then.
type preview struct {
	response        correction.Response
	refusal         error
	paid, due, owed map[string]cents
	// wasSettled is set if no other bill was waiting for the money of a forecast.
	wasSettled bool
}

// preview returns nil unless the history checks previews, and the response is that of a correction.
func (c *centre) preview(req, response proto.Message) *preview {
	if _, isCorrection := response.(correction.Response); !isCorrection || c.previewed == nil {
		return nil
	}
	c.goTo(hoursOf(time.Unix(0, c.Position().Time))) // background work would otherwise share the entry of the dry run
	p := &preview{response: response.ProtoReflect().New().Interface().(correction.Response), paid: maps.Clone(c.paid)}
	p.due, p.owed = c.openAmounts()
	before := c.Hash()
	step, _ := anypb.New(req)
	res, err := fsmtest.Do(c.Operator, fsm.Transact, &pb.TransactRequest{Steps: []*anypb.Any{step}, DryRun: true})
	if c.Hash() != before {
		c.t.Fatalf("the preview of %v changes the state", req)
	}
	p.refusal = err
	if err == nil {
		p.refusal = res.Responses[0].UnmarshalTo(p.response)
	}
	p.wasSettled = len(forecastOf(p.response)) > 0 && len(c.trySettlement()) == 0
	return p
}

func forecastOf(res correction.Response) (postings []*pb.Recharge) {
	for _, b := range res.GetDueChanges().GetBills() {
		postings = append(postings, filter(b.NextSettlement.GetPostings(), movesMoney)...)
	}
	return postings
}

// trySettlement returns the payments and refunds that settling all projects would make.
func (c *centre) trySettlement() (postings []*pb.Recharge) {
	req := &pb.TransactRequest{DryRun: true}
	for _, project := range projectPaths {
		step, _ := anypb.New(&pb.SettleUsageRequest{Project: project})
		req.Steps = append(req.Steps, step)
	}
	for _, packed := range fsmtest.Must(c.Operator, fsm.Transact, req).Responses {
		res, _ := packed.UnmarshalNew()
		postings = append(postings, filter(res.(*pb.SettleUsageResponse).Postings, movesMoney)...)
	}
	return postings
}

// checkForecast compares a correction's forecast with what a settlement does to the same bills.
func (c *centre) checkForecast(res correction.Response) {
	isOfChangedBill := func(p *pb.Recharge) bool {
		return slices.ContainsFunc(res.GetDueChanges().GetBills(), func(b *pb.DueChange) bool {
			return b.Project == p.Project && b.Resource == p.Resource && b.Month == p.UsageMonth
		})
	}
	byAccount := func(postings []*pb.Recharge) map[string]cents {
		sums := make(map[string]cents)
		for _, p := range filter(postings, isOfChangedBill) {
			sums[p.Account] += c.parse(p.Amount)
		}
		return sums
	}
	wantAmounts(c, "the payments of the next settlement and of its forecast", byAccount(c.trySettlement()), byAccount(forecastOf(res)))
	c.previewed["forecast"]++
}

// openAmounts returns the debts and the unpaid refunds that the list of bills shows, by project and asset.
func (c *centre) openAmounts() (due, owed map[string]cents) {
	due, owed = make(map[string]cents), make(map[string]cents)
	for month := (march - day).month(); month.nanos() <= c.Position().Time; month = month.nextMonth() {
		for _, b := range ask(c, billing.Bills, &pb.UsageBillsRequest{MonthUnixNanos: month.nanos(), Limit: 1000}).Bills {
			due[b.Project+" "+b.Asset] += c.parse(cmp.Or(b.Due, "0.00"))
			owed[b.Project+" "+b.Asset] += c.parse(cmp.Or(b.RefundDue, "0.00"))
		}
	}
	return due, owed
}

// checkPreview compares a preview with the result of the correction, the ledger and the bills.
func (c *centre) checkPreview(p *preview, res proto.Message, err error) {
	if p == nil {
		return
	}
	if err != nil || p.refusal != nil {
		if err == nil || p.refusal == nil || fault.KindOf(err) != fault.KindOf(p.refusal) || !strings.HasSuffix(p.refusal.Error(), err.Error()) {
			c.t.Fatalf("the preview returns %v, and the correction %v", p.refusal, err)
		}
		c.previewed["refused"]++
		return
	}
	got, want := correction.Summarize(p.response), correction.Summarize(res.(correction.Response))
	if !slices.Equal(got.Effects, want.Effects) || got.Incomplete != "" || want.Incomplete != "" {
		c.t.Fatalf("the preview is %+v, and the result %+v: want them equal and complete", got, want)
	}
	c.previewed[string(proto.MessageName(res).Name())]++
	if p.wasSettled {
		c.checkForecast(p.response)
	}
	for _, b := range p.response.GetDueChanges().GetBills() {
		b.NextSettlement = nil // the books do not have it yet
	}
	for _, e := range correction.Summarize(p.response).Effects {
		c.previewed[e.Kind]++
		p.expect(e, c.parse(e.Amount))
	}
	due, owed := c.openAmounts()
	wantAmounts(c, "the payments in the ledger and by the preview", c.paid, p.paid)
	wantAmounts(c, "the debts on the bills and by the preview", due, p.due)
	for key, amount := range owed {
		if amount > p.owed[key] {
			c.t.Fatalf("%s is owed refunds of %s, and the preview %+v explains only %s", key, amount, got, p.owed[key])
		}
	}
}

// expect changes the preview's books as its reader would.
func (p *preview) expect(e correction.Effect, amount cents) {
	project := e.Project + " " + e.Asset
	switch e.Kind {
	case "charged":
		p.paid[e.Account] += amount
	case "refunded":
		p.paid[e.Account] -= amount
	case "becomes due":
		p.due[project] += amount
	case "no longer due":
		p.due[project] -= amount
	case "refund owed":
		p.owed[project] += amount
	}
}
