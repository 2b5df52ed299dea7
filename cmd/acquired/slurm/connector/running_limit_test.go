package connector

import (
	"slices"
	"strings"
	"testing"
)

// limitedSite has two labs in a faculty, and a partition with a QOS.
func limitedSite() *database {
	s := siteOf("faculty<top", "lab<faculty", "sibling<faculty", "other<top")
	s.accounts["faculty"].setLimits(parseLimits("GrpTRES=cpu=64"))
	return &database{
		accounts:   s.accounts,
		qos:        map[string]qos{"condo": {resourceLimits: parseLimits("GrpTRES=gres/gpu=4 MaxTRESPU=mem=1.50T")}},
		partitions: []partition{{"PartitionName": "main", "QoS": "N/A"}, {"PartitionName": "gpu", "QoS": "gpus"}},
	}
}

func waitingJob(reason, tres string) job {
	return job{state: "PENDING", reason: reason, key: associationKey{"lab", "ada", "main,gpu"}, qos: "long,Condo", tres: tres}
}

func TestAJobBehindRunningOnesGetsMoney(t *testing.T) {
	others := map[string]job{
		"own":       {state: "RUNNING", key: associationKey{"lab", "ada", "main"}, qos: "condo"},
		"elsewhere": {state: "RUNNING", key: associationKey{"other", "ada", "main"}, qos: "normal"},
		"colleague": {state: "RUNNING", key: associationKey{"lab", "bo", "main"}, qos: "condo"},
		"sibling":   {state: "RUNNING", key: associationKey{"sibling", "cy", "main"}, qos: "normal"},
		"partition": {state: "RUNNING", key: associationKey{"other", "di", "gpu"}, qos: "normal"},
		"ended":     {state: "COMPLETED", key: associationKey{"lab", "ada", "main"}, qos: "condo"},
		"pending":   {state: "PENDING", key: associationKey{"lab", "ada", "main"}, qos: "condo"},
	}
	for reason, waitsFor := range map[string]string{
		"QOSMaxJobsPerUserLimit": "own", "QOSMaxGRESPerUser": "own", "AssocMaxJobsLimit": "own", "MaxJobsPerAccount": "own colleague",
		"AssocGrpCpuLimit": "own colleague sibling", "AssocGrpCPURunMinutesLimit": "own colleague sibling",
		"QOSGrpCpuLimit": "own colleague partition", "QOSGrpGRES": "own colleague partition",
		"AssocGrpCPUMinutesLimit": "", "QOSGrpWallLimit": "", "QOSMaxCpuPerJobLimit": "", "PartitionTimeLimit": "", "Dependency": "",
	} {
		for name, other := range others {
			jobs := []job{waitingJob(reason, "cpu=1"), other}
			limitedSite().markJobsBehindRunning(jobs)
			if got, want := jobs[0].eligible(), slices.Contains(strings.Fields(waitsFor), name); got != want {
				t.Errorf("%s, beside the job %q: got %t, want %t", reason, name, got, want)
			}
		}
	}
}

func TestAJobThatExceedsALimitAloneGetsNoMoney(t *testing.T) {
	running := job{state: "RUNNING", key: associationKey{"lab", "ada", "main"}, qos: "condo"}
	for _, test := range []struct{ reason, fits, exceeds string }{
		{"QOSGrpGRES", "cpu=8,gres/gpu=4", "cpu=8,gres/gpu=5"},
		{"QOSMaxMemoryPerUser", "mem=1536G", "mem=1537G"},
		{"AssocGrpCpuLimit", "cpu=64,mem=2T", "cpu=65"},
	} {
		jobs := []job{waitingJob(test.reason, test.fits), waitingJob(test.reason, test.exceeds), running}
		limitedSite().markJobsBehindRunning(jobs)
		if !jobs[0].eligible() || jobs[1].eligible() {
			t.Errorf("%+v: got %t and %t, want money for the first job only", test, jobs[0].eligible(), jobs[1].eligible())
		}
	}
}
