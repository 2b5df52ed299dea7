// Package accounting_test measures "usage import" with real agents.
package accounting_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"acquired/jepsen/cluster"
	pb "acquired/proto/acquired/v1"
)

func TestMain(m *testing.M) { os.Exit(cluster.Main(m)) }

const projects = 100

// writeJobs writes sacct rows of 2,000 users that ended in the last minutes.
func writeJobs(w io.WriteCloser, first, count int) {
	defer w.Close()
	out, now := bufio.NewWriter(w), time.Now().Unix()
	fmt.Fprintln(out, "JobIDRaw|Cluster|Account|User|Partition|State|Submit|Start|End|Elapsed|Timelimit|AllocTRES")
	for i := range count {
		end, user := now-600+int64(600*i/count), i*7919%2000
		fmt.Fprintf(out, "%d|hpc|p%d|u%d|batch|COMPLETED|%d|%d|%d|01:00:00|02:00:00|billing=8,cpu=8,mem=16G,node=1\n",
			first+i, user%projects, user, end-4000, end-3600, end)
	}
	_ = out.Flush() // if the importer has ended, its status tells why
}

// BenchmarkImport imports a million sacct rows into three nodes. It reports the importer's peak
// memory for them and for a tenth of them.
func BenchmarkImport(b *testing.B) {
	c := cluster.Start(b, cluster.Options{})
	plan := filepath.Join(b.TempDir(), "plan.yaml")
	text := "{resource: /resource/hpc, name: basic, without_price: free, revenue: [/account/revenue], metrics: [{name: billing, function: sum, per: 3600, prices: {EUR: 0.01}}]}"
	if err := os.WriteFile(plan, []byte(text), 0o600); err != nil {
		b.Fatal(err)
	}
	c.Run("acl", "load", filepath.Join(c.Dir, "universe.yaml"))
	for _, line := range []string{"ledger create-asset EUR --scale 2", "ledger open-account /account/revenue --asset EUR", "identity create /user/pi", "claim put-resource /resource/hpc"} {
		c.Run(strings.Fields(line)...)
	}
	c.Run("usage", "plan", "put", plan)
	operator := c.Dial()
	for i := range projects {
		if _, err := operator.Project.Create(b.Context(), &pb.CreateProjectRequest{Path: fmt.Sprint("/project/p", i), Manager: "/user/pi"}); err != nil {
			b.Fatal(err)
		}
	}
	next := 1
	load := func(rows int) (peakMiB float64) {
		cmd := c.Command(b.Context(), strings.Fields("usage import - --format sacct --resource /resource/hpc --plan basic --history --charge -o json")...)
		in, err := cmd.StdinPipe()
		if err != nil {
			b.Fatal(err)
		}
		go writeJobs(in, next, rows)
		next += rows
		cmd.Stderr = os.Stderr
		began := time.Now()
		out, err := cmd.Output()
		b.Logf("%d rows in %v", rows, time.Since(began))
		var summary struct{ Counted int }
		if err != nil || json.Unmarshal(out, &summary) != nil || summary.Counted != rows {
			b.Fatalf("counted %d of %d rows: %v", summary.Counted, rows, err)
		}
		return float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) / 1024
	}
	var full float64
	for b.Loop() {
		full = load(1_000_000)
	}
	b.ReportMetric(load(100_000), "MiB/100k-rows")
	b.ReportMetric(full, "MiB/1M-rows")
}
