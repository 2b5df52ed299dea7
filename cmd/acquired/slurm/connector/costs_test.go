package connector

import (
	"slices"
	"testing"

	pb "acquired/proto/acquired/v1"
)

func TestWeigh(t *testing.T) {
	const (
		mixed = "CPU=1.0,Mem=0.25G,GRES/gpu=2.0,License/Abaqus=1.5"
		job   = "cpu=1,mem=12G,node=1,billing=99,gres/gpu=1,gres/gpu:a100=1,license/Abaqus=2"
	)
	for _, test := range []struct {
		name, weights, flags, tres string
		want                       float64
	}{
		{"no weights bill the cores", "", "MAX_TRES", "cpu=6,mem=12G", 6},
		{"sum", mixed, "", job, 1 + 3 + 2 + 3},
		{"licences are added to the largest", mixed, "CALCULATE_RUNNING,MAX_TRES", job, 3 + 3},
		{"GPUs are added too", mixed, "MAX_TRES_GRES", job, 3 + 2 + 3},
		{"nodes can be the largest", "CPU=1,Node=8", "MAX_TRES", job, 8},
		{"a typed GPU also counts as a GPU", "GRES/gpu=2,GRES/gpu:a100=5,GRES/gpu:v100=3", "", job, 7},
		{"memory is in MiB", "Mem=.25", "", "mem=8G", 2048},
		{"a weight for MiB", "Mem=2M", "", "mem=500M", 1000},
		{"a weight for TiB", "mem=4t", "", "mem=1.50T", 6},
		{"a burst buffer", "BB/datawarp=1G", "", "bb/datawarp=100G", 100},
		{"a unit for a count", "CPU=256K", "", "cpu=8", 2},
		{"a negative weight", "CPU=4,GRES/gpu=-1", "", job, 3},
		{"billing has no weight", "CPU=0.5,Billing=1", "", job, 0.5},
	} {
		rule := slurmConfig{"PriorityFlags": test.flags}.billingRule()
		if got := (partition{"TRESBillingWeights": test.weights}).weigh(test.tres, rule); got != test.want {
			t.Errorf("%s: got %v, want %v", test.name, got, test.want)
		}
	}
}

func TestBillingsOfAPendingJob(t *testing.T) {
	d := &database{partitions: []partition{
		{"PartitionName": "main", "TRESBillingWeights": "CPU=1.5"},
		{"PartitionName": "dear", "TRESBillingWeights": "CPU=10"},
		{"PartitionName": "whole", "TRESBillingWeights": "CPU=2", "OverSubscribe": "EXCLUSIVE"},
	}}
	nodeCores := map[string]int64{"main": 16, "dear": 8, "whole": 32}
	for _, test := range []struct {
		partitions  string
		isExclusive bool
		// want has the shown billing, and then those of the partitions.
		want []int64
	}{
		{"main", false, []int64{4}},
		{"main", true, []int64{48}},
		{"main,dear", false, []int64{4, 4, 30}},
		{"main,dear", true, []int64{48, 48, 160}},
		{"main,whole", false, []int64{4, 4, 128}},
		{"whole,main", true, []int64{48, 4, 128}},
		{"removed", true, []int64{4}},
	} {
		request := pendingRequest{billing: 4, tres: "cpu=3,node=2", partitions: d.partitionsOf(test.partitions), nodes: 2, isExclusive: test.isExclusive}
		shown, inPartitions := request.billings(sumOfAll, nodeCores)
		if got := append([]int64{shown}, inPartitions...); !slices.Equal(got, test.want) {
			t.Errorf("%s, exclusive %t: got %v, want %v", test.partitions, test.isExclusive, got, test.want)
		}
	}
}

func TestAJobWithSeveralPartitionsGetsTheDearestThatItCanPay(t *testing.T) {
	for _, test := range []struct {
		name             string
		shown            int64
		funds, memberCap int64
		want             uint64
	}{
		{"the shown cost comes first", 5, 1000, maxQuantity, 5},
		{"the dearest", 400, 1000, maxQuantity, 400},
		{"the middle one", 400, 399, maxQuantity, 40},
		{"the cheapest", 400, 39, maxQuantity, 5},
		{"none", 400, 4, maxQuantity, 0},
		{"within the cap", 400, 1000, 60 * 100, 40},
		{"within the cap and the funds", 400, 39, 60 * 100, 5},
	} {
		j := &job{limit: 60, reason: limitReason}
		j.setCosts(test.shown, []int64{5, 400, 40}, nil)
		j.ruleOutCostsAbove(test.memberCap)
		g := &gate{}
		d := &demand{gates: []*gate{g}, pending: []*pendingJob{{job: j, gate: g, wanted: 1, elsewhere: maxQuantity}}}
		size := newSizing("", d, &pb.AllowanceState{Funds: uint64(60 * test.funds)}, 0).size
		if size.Want != 60*test.want {
			t.Errorf("%s: got %d minutes reserved, want %d", test.name, size.Want/60, test.want)
		}
	}
}
