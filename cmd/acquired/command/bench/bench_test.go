package bench

import (
	"strings"
	"testing"
	"time"

	"acquired/server/servertest"
)

func TestWorkloadsKeepTheBooks(t *testing.T) {
	cluster := servertest.Start(t, servertest.Options{Nodes: 1})
	c := cluster.Operator()
	for _, workload := range workloadNames() {
		t.Run(workload, func(t *testing.T) {
			f := flags{workload: workload, list: 10, workers: 3, load: load{callers: 4, duration: 300 * time.Millisecond}}
			if workload == "transfer" {
				f.stored = 20
			}
			b := f.newBooks(c)
			b.crew.authority, b.crew.config = cluster.Authority(), cluster.Config()
			r, err := f.measure(t.Context(), b)
			if err != nil {
				t.Fatal(err)
			}
			if r.Calls == 0 || r.Nodes != 1 || r.P50 <= 0 || r.Max < r.P50 || r.ClientCPU <= 0 {
				t.Errorf("got %+v, want calls to one node, with their times", r)
			}
			if workload == "sale" && (r.Transfers.Calls == 0 || b.verifySales(t.Context(), r.Calls+1) == nil) {
				t.Errorf("got %d transfers, want some, and an error for a sale that was not paid", r.Transfers.Calls)
			}
			if _, err := b.verify(t.Context(), 1<<40); err == nil || !strings.Contains(err.Error(), "but 1099511627776 was transferred") {
				t.Errorf("books that lack an amount: got %v, want that they do", err)
			}
		})
	}
}
