package connector

import (
	"math/rand/v2"
	"strings"
	"testing"

	pb "acquired/proto/acquired/v1"
)

// doubtedKinds turn a job of 5 minutes into one that Slurm can refuse although it has its money.
var doubtedKinds = map[string]func(*job){
	"heterogeneous":          func(j *job) { j.shownID = "7+0" },
	"unaffordable partition": func(j *job) { j.costs = []int64{60 * 400, j.cost} },
	"partition above the cap": func(j *job) {
		j.costs = []int64{60 * 90, j.cost}
		j.ruleOutCostsAbove(60 * 50)
	},
}

// forEachDoubtedJob runs a test on a model with a running connector, and a job that has just been submitted.
func forEachDoubtedJob(t *testing.T, test func(*testing.T, *fundsModel, *modelJob)) {
	for name, makeDoubted := range doubtedKinds {
		t.Run(name, func(t *testing.T) {
			m := newFundsModel(t, rand.New(rand.NewPCG(0, 0)), 1, 1)
			m.restart(false)
			j := m.submit(0, 0, limitReason, 5, false)
			j.id = "7"
			makeDoubted(&j.job)
			test(t, m, j)
		})
	}
}

func (m *fundsModel) wantHeld(when string, minutes int64) {
	m.t.Helper()
	if got := m.projects[0].held / 60; got != minutes {
		m.t.Fatalf("%s: %d minutes are held, want %d", when, got, minutes)
	}
}

func TestADoubtedJobGetsMoreThanTwiceItsCostOnlyInTheUncappedTurn(t *testing.T) {
	for _, once := range []bool{false, true} {
		forEachDoubtedJob(t, func(t *testing.T, m *fundsModel, _ *modelJob) {
			m.restart(once)
			for range 2 {
				m.run(40)
				m.wantHeld("before the turn", 10)
				m.run(10)
				m.wantHeld("in the turn", modelFunds)
				m.run(2)
				m.wantHeld("after the turn", 10)
				m.run(8)
			}
		})
	}
}

func TestADoubtedJobThatCostsFarMoreStartsWithinAnHour(t *testing.T) {
	forEachDoubtedJob(t, func(t *testing.T, m *fundsModel, j *modelJob) {
		j.realCost, j.canStart = 60*45, true
		m.wantStart(j, 50)
	})
}

func TestADoubtedJobKeepsTheRoomThatSlurmAccepted(t *testing.T) {
	for realCost, want := range map[int64]int64{5: 5, 8: 10, 30: 40} {
		forEachDoubtedJob(t, func(t *testing.T, m *fundsModel, j *modelJob) {
			j.realCost = 60 * realCost
			m.run(130)
			m.wantHeld("while it waits for nodes", want)
		})
	}
}

func TestTheDoubledRoomLeavesWithItsJob(t *testing.T) {
	forEachDoubtedJob(t, func(t *testing.T, m *fundsModel, j *modelJob) {
		m.submit(0, 0, "Priority", 3, false)
		m.run(48)
		m.cancel(j)
		m.run(2)
		m.wantHeld("for the other job", 3)
	})
}

func TestAJobForAFreePartitionLeavesTheFundsFree(t *testing.T) {
	m := newFundsModel(t, rand.New(rand.NewPCG(0, 0)), 1, 1)
	j := m.submit(0, 0, limitReason, 400, false)
	j.costs = []int64{j.cost, 0}
	m.run(40)
	m.wantHeld("before the turn", 2)
}

func TestTheReportSaysWhenAJobWaitsForTheTurn(t *testing.T) {
	waitsAfter := func(m *fundsModel, j *modelJob, rounds int) bool {
		m.run(rounds - 1)
		j.waitsForTurn = false // each round reads the queue again
		m.round()
		return strings.Contains(j.describe(&project{RosterProject: &pb.RosterProject{}}).Reason, "hourly turn")
	}
	forEachDoubtedJob(t, func(t *testing.T, m *fundsModel, j *modelJob) {
		for _, step := range []struct {
			when   string
			rounds int
			want   bool
		}{{"before it has twice its cost", 2, false}, {"afterwards", 1, true}, {"in the turn", 40, false}, {"after the turn", 12, true}} {
			if got := waitsAfter(m, j, step.rounds); got != step.want {
				t.Errorf("%s: got %t, want %t", step.when, got, step.want)
			}
		}
	})
	for _, test := range []struct {
		reason, partitions string
		cost               int64
		want               bool
	}{
		{"PartitionConfig", "main,owners", 70, true},
		{"PartitionConfig", "main,owners", 30, false},
		{"PartitionConfig", "main,owners", 170, false},
		{"PartitionConfig", "main", 70, false},
		{"Dependency", "main,owners", 70, false},
	} {
		m := newFundsModel(t, rand.New(rand.NewPCG(0, 0)), 1, 1)
		j := m.submit(0, 0, test.reason, test.cost, false)
		j.key.partition = test.partitions
		if got := waitsAfter(m, j, 1); got != test.want {
			t.Errorf("got %t, want %+v", got, test)
		}
	}
}
