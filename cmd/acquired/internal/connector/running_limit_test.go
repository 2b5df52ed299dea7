package connector

import "testing"

func TestAJobBehindRunningOnesGetsMoney(t *testing.T) {
	others := map[string]job{
		"user":    {state: "RUNNING", key: associationKey{account: "other", user: "ada"}, qos: "normal"},
		"account": {state: "RUNNING", key: associationKey{account: "lab", user: "bo"}, qos: "normal"},
		"qos":     {state: "RUNNING", key: associationKey{account: "other", user: "bo"}, qos: "condo"},
		"ended":   {state: "COMPLETED", key: associationKey{account: "lab", user: "ada"}, qos: "condo"},
		"pending": {state: "PENDING", key: associationKey{account: "lab", user: "ada"}, qos: "condo"},
	}
	for reason, waitsFor := range map[string]string{
		"QOSMaxJobsPerUserLimit": "user", "QOSMaxGRESPerUser": "user", "AssocMaxJobsLimit": "user",
		"AssocGrpCpuLimit": "account", "AssocGrpCPURunMinutesLimit": "account", "MaxJobsPerAccount": "account",
		"QOSGrpCpuLimit": "qos", "QOSGrpGRES": "qos",
		"AssocGrpCPUMinutesLimit": "", "QOSGrpWallLimit": "", "QOSMaxCpuPerJobLimit": "", "PartitionTimeLimit": "", "Dependency": "",
	} {
		for shares, other := range others {
			jobs := []job{{state: "PENDING", reason: reason, key: associationKey{account: "lab", user: "ada"}, qos: "long,Condo"}, other}
			markJobsBehindRunning(jobs)
			if got, want := jobs[0].eligible(), shares == waitsFor; got != want {
				t.Errorf("%s, beside the job %q: got %t, want %t", reason, shares, got, want)
			}
		}
	}
}
