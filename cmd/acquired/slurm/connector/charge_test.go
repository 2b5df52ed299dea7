package connector

import (
	"math/big"
	"testing"

	pb "acquired/proto/acquired/v1"
)

func TestARunWithoutBillingFailsUnlessItIsKnownToBeFree(t *testing.T) {
	const physics = "/project/physics"
	d := &database{
		qos: map[string]qos{"free": {usageFactor: new(big.Rat)}},
		partitions: []partition{
			{"PartitionName": "half", "TRESBillingWeights": "CPU=0.5"},
			{"PartitionName": "gift", "TRESBillingWeights": "CPU=0"},
			{"PartitionName": "gpu", "TRESBillingWeights": "GRES/gpu=8"},
		},
	}
	for _, test := range []struct{ policy, account, partition, qos, wantProject, wantBilling string }{
		{"", "physics", "half", "normal", missingBilling, "0"},
		{"", "physics", "removed", "normal", missingBilling, "0"},
		{"", "unknown", "half", "normal", unknownAccounts, "0"},
		{"", "physics", "half", "free", physics, "0"},
		{"", "physics", "gift", "normal", physics, "0"},
		{"", "physics", "gpu", "normal", physics, "0"},
		{"zero", "physics", "half", "normal", physics, "0"},
		{"cpus", "physics", "half", "normal", physics, "60"},
	} {
		r := (&connector{Config: Config{MissingBilling: test.policy}}).newRound()
		r.database, r.snapshot = d, &snapshot{}
		r.layout = newLayout([]*pb.RosterProject{{Path: physics}}, siteOf())
		record := r.recordOf([]string{"7", "1000", "2000", "2060", "60", "10", "COMPLETED", test.account, "rosa", test.partition, test.qos, "cpu=1,mem=1G,node=1", "7"})
		if record.Project != test.wantProject || record.Measures[0].Quantity != test.wantBilling {
			t.Errorf("got %s and the billing %s, want %+v", record.Project, record.Measures[0].Quantity, test)
		}
	}
}
