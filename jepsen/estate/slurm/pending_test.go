package slurm_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
)

// hiddenReasons has a Slurm of its own, because the oldest pending job of a cluster decides when money is shared.
func hiddenReasons(t *testing.T, _ *estate.Server) {
	slurm := estate.StartSlurm(t, `PartitionName=owners Nodes=localhost TRESBillingWeights="CPU=100,Mem=25G"`)
	b := newFundedBank(t, slurm, "hidden", 6000)
	b.setUp("")
	b.sacctmgr("add qos owner")
	poll.Await(t, func() error {
		_, err := b.try("scontrol", "update", "PartitionName=owners", "AllowQos=owner")
		return err
	})

	either := b.submit(b.name, 20, "true", "--partition=main,owners")
	poll.Await(t, func() error {
		b.once("--ahead 0")
		return differs("the job for two partitions", b.state(either), "COMPLETED None")
	})
	b.wantPipelineToShareMoney()
}

func (b *bank) wantPipelineToShareMoney() {
	first := b.submit(b.name, 40, forever, "--hold")
	after := "--dependency=afterok:" + first
	steps := []string{b.submit(b.name, 10, forever, after, "--array=1-1000"), b.submit(b.name, 20, forever, after)}
	later := b.submit(b.name, 30, forever, after, "--begin=now+30days", "--partition=main,owners")
	expensive := b.submit(b.name, 55, forever, after)
	b.awaitState("PENDING Dependency", append(steps, later, expensive)...)
	poll.Await(b.t, func() error {
		b.once("--ahead 0")
		return differs("the reserved money", b.held(), 1200)
	})

	planLine := "slurm plan " + resource + " --top " + b.name + "-top"
	var plan struct {
		UnfundedJobs []struct{ ID, Reason string } `json:"unfunded_jobs"`
	}
	if err := json.Unmarshal([]byte(b.do(planLine+" -o json")), &plan); err != nil {
		b.t.Fatal(err)
	}
	var got []string
	for _, j := range plan.UnfundedJobs {
		got = append(got, j.ID+" "+j.Reason)
	}
	want := []string{first + " JobHeldUser", later + " Dependency", expensive + " Dependency"}
	slices.Sort(got)
	slices.Sort(want)
	wantEqual(b.t, "the jobs without money", fmt.Sprint(got), fmt.Sprint(want))
	table := strings.Join(strings.Fields(b.do(planLine)), " ")
	testutil.WantContains(b.t, table, "No money is reserved", first+" hidden games JobHeldUser")
}
