package billing_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// cappedRun is a run with the price at which the caps have counted it.
type cappedRun struct {
	*pb.UsageRecord
	price  int
	isGone bool
}

// busyCaps is a naive model of the caps of a project that has too many records to count them at once.
type busyCaps struct {
	*estate
	random *rand.Rand
	runs   []*cappedRun
	start  int64
	// marchPrice can be corrected. From externalFrom on, runs cost 7.
	marchPrice   int
	externalFrom int64
}

func (m *busyCaps) priceOf(r *pb.UsageRecord) int {
	switch {
	case m.externalFrom != 0 && r.StartUnixNanos >= m.externalFrom:
		return 7
	case r.EndUnixNanos < midnight("04-01"):
		return m.marchPrice
	}
	return 1
}

// report sends runs that start between two values of marchHour.
func (m *busyCaps) report(count, from, until int, users ...string) {
	var records []*pb.UsageRecord
	for range count {
		start := from + m.random.IntN(until-from)
		r := taskRun(len(m.runs), "", 0, start, start+m.random.IntN(30))
		r.Consumer = randomOf(m.random, users...)
		records = append(records, r)
		m.runs = append(m.runs, &cappedRun{UsageRecord: r, price: m.priceOf(r)})
	}
	m.connectAll(records)
}

func (m *busyCaps) restart(start int64) {
	m.start = start
	fsmtest.Must(m.Operator, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: physics, Amount: "10", StartUnixNanos: start})
	for _, r := range m.runs {
		r.price = m.priceOf(r.UsageRecord)
	}
}

// change refunds some runs, moves one away and back, and reports more.
func (m *busyCaps) change() {
	var ids []string
	for range 20 {
		r := randomOf(m.random, m.runs...)
		ids, r.isGone = append(ids, r.Id), true
	}
	fsmtest.Must(m.Operator, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: ids, Reason: "a hang"})
	moved := randomOf(m.random, m.runs...)
	if !moved.isGone {
		m.move(moved.Id, chemistry)
		m.move(moved.Id, physics)
		moved.price = m.priceOf(moved.UsageRecord)
	}
	m.report(5, 0, 2000, "bo", "cy")
}

func (m *busyCaps) compare() {
	m.t.Helper()
	used := make(map[string]int)
	for _, r := range m.runs {
		if !r.isGone && r.EndUnixNanos >= m.start {
			used["/user/"+r.Consumer] += r.price
		}
	}
	res, err := fsmtest.Ask(m.Operator, billing.MemberCaps, &pb.MemberCapsRequest{Project: physics})
	if err != nil || res.Counting || len(res.Members) != 4 {
		m.t.Fatalf("got %v and %v, want the final caps of four members", res, err)
	}
	for _, member := range res.Members {
		wantText(m.t, member.Member, member.Used, fmt.Sprint(used[member.Member], ".00"))
	}
}

func TestCapsOfABusyProjectAgreeWithANaiveSum(t *testing.T) {
	fillsALimit(t)
	for seed, format := range []uint32{5, 4} {
		m := &busyCaps{estate: withSlurm(estateAt(t, format)), random: rand.New(rand.NewPCG(uint64(seed), 1)), marchPrice: 1}
		withClass := hpcPlan("1")
		withClass.Metrics[0].ClassPrices = []*pb.ClassPrice{{Class: "external", Asset: "USD", Amount: "7"}}
		m.put(withClass)
		for _, member := range []string{"/user/bo", "/user/cy", "/user/di"} {
			m.Leaf(path.Path(member))
			fsmtest.Must(m.Operator, project.AddMember, &pb.AddMemberRequest{Project: physics, Principal: member})
		}
		name := func(user string) {
			fsmtest.Must(m.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: "/user/" + user, Name: user})
		}
		name("bo")
		name("cy")
		m.at("2026-03-31T00:00:00Z")
		m.report(50, 0, 100, "di")
		m.report(3000, 0, 600, "bo", "cy", "stranger")
		name("di")
		m.at("2026-06-01T00:00:00Z")
		m.report(3500, 700, 2000, "bo", "cy", "di") // those of April are late
		m.Upgrade()
		for round, start := range []int{5, 150, -48, 168, 24} {
			if round == 4 {
				m.externalFrom = marchHour(100)
				fsmtest.Must(m.Operator, billing.SetClass, &pb.SetClassRequest{Project: physics, Class: "external", StartUnixNanos: m.externalFrom})
			}
			m.restart(marchHour(start))
			m.change()
			m.finishInShortSteps()
			m.compare()
			m.marchPrice++
			fsmtest.Must(m.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{
				Resource: hpc, Name: "basic", Metric: "billing", Price: fmt.Sprint(m.marchPrice), FromUnixNanos: midnight("03-01"), Reason: "a typo",
			})
			m.change()
			m.compare()
		}
		m.restart(marchHour(1))
		counting, err := fsmtest.Ask(m.Operator, billing.MemberCaps, &pb.MemberCapsRequest{Project: physics})
		wantText(t, "counting", fmt.Sprint(counting.GetCounting(), err), "true <nil>")
		fsmtest.Must(m.Operator, billing.RemoveMemberCap, &pb.RemoveMemberCapRequest{Project: physics})
		wantText(t, "the steps after the caps were removed", fmt.Sprint(m.finishInShortSteps()), "0")
	}
}
