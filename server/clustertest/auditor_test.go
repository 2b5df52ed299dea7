package clustertest

import (
	"strings"
	"testing"
	"testing/synctest"

	"acquired/proto/api"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// TestTheAuditorReadsAndChangesNothing calls every method that requires a permission, as a principal
// with View and Audit on the root and nothing else.
func TestTheAuditorReadsAndChangesNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		operator := cluster.Dial()
		prepareForEveryCall(t, cluster, operator)
		cluster.Clause("/", "Audit", roleFor("Audit"))
		auditor := newCallers(t, cluster, leaderOf(t, operator)).holder(t, cluster, "View", "Audit")

		table, calls, reads := accessOf(), 0, 0
		for name, m := range methodsIn("acquired.v1") {
			a := table[name]
			if a.operation == "" || a.operation == "View" || a.operation == "Audit" { // the role adds nothing to these
				continue
			}
			calls++
			call, _ := api.Find(name)
			err := auditor.call(t.Context(), name, m, a.request(calls))
			isContent := strings.HasPrefix(a.path, "/data") || strings.HasPrefix(a.path, "/drive")
			if call.Read && a.operation == "Read" && len(a.also) == 0 && !isContent {
				if reads++; !a.granted.is(err) {
					t.Errorf("%s: got %v, want %v", name, err, a.granted)
				}
			} else if fault.KindOf(err) != fault.Denied {
				t.Errorf("%s: got %v, want it denied", name, err)
			}
		}
		if reads < 20 {
			t.Errorf("only %d of %d methods read", reads, calls)
		}
	})
}
