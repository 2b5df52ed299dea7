//go:build unix

package configapi_test

import (
	"fmt"
	"runtime"
	"syscall"
	"testing"
	"time"

	"acquired/fsm/acl"
	"acquired/fsm/claim"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// BenchmarkCheck compares a centre with its own export, as "apply --check --prune" does. It reports the CPU time of
// the process, which includes the garbage collector. The larger centre does not fit into one file.
func BenchmarkCheck(b *testing.B) {
	for _, projects := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(projects), func(b *testing.B) {
			m := largeCentre(b, projects)
			files := []string{m.export(operator, "/project"), m.export(operator, "/account", "/resource", "/user")}
			runtime.GC()
			start := cpuTime(b)
			for b.Loop() {
				for _, file := range files {
					m.checkMatches(operator, file)
				}
			}
			b.ReportMetric((cpuTime(b)-start).Seconds()/float64(b.N), "cpu-s/op")
			b.ReportMetric(float64(len(files[0])+len(files[1]))/1e6, "file-MB")
		})
	}
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// largeCentre gives each project ten users, an account, a grant, a payer and a quota.
func largeCentre(b *testing.B, projects int) bareMachine {
	at := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	m := newBareMachine(b, at)
	m.run(at, operator, ledger.CreateAsset.Name, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	for i := range projects {
		name, account := fmt.Sprint("/project/p", i), fmt.Sprint("/account/p", i)
		var users []string
		created := &pb.ChangeRequest{}
		for j := range 10 {
			users = append(users, fmt.Sprint("/user/u", 10*i+j))
			created.Changes = append(created.Changes, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: users[j], Parents: true}}})
		}
		m.run(at, operator, acl.Change.Name, created)
		m.run(at, operator, project.Create.Name, &pb.CreateProjectRequest{Path: name, Manager: users[0], Members: users, Quiet: true})
		m.run(at, operator, ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: account, Asset: "USD"})
		m.run(at, operator, acl.Grant.Name, &pb.GrantPermissionRequest{Path: account, Operations: []string{"Read"}, To: []string{name}})
		m.run(at, operator, claim.SetLimit.Name, &pb.SetLimitRequest{Project: name, Resource: "/resource/cores", Total: "64"})
		m.run(at, operator, project.SetPayer.Name, &pb.SetPayerRequest{Project: name, Accounts: []string{account}, Resources: []string{"/resource"}, Most: "500"})
	}
	return m
}
