//go:build !quick

package clustertest

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
)

// TestAFollowerRecordsLoginsAndQuestions asks about a time after the last log entry, which the follower
// knows only because the question itself is logged first.
func TestAFollowerRecordsLoginsAndQuestions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := withPassword(t, 3)
		cluster.Make(data)
		cluster.Clause("/", "View")
		cluster.Clause(data, "Read")
		node := followerOf(t, cluster, cluster.Operator())
		loggedIn := time.Now()
		if _, err := passwordLogin(t, cluster, node, rosa, rosasWords); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)

		follower := cluster.Dial(node)
		period := &pb.HistoryPeriod{FromUnixNanos: time.Now().Add(-time.Second).UnixNano()}
		res, err := follower.History.Review(t.Context(), &pb.AccessReviewRequest{Path: data, Period: period})
		if len(res.GetRows()) != 1 || time.Unix(0, res.Rows[0].LastLoginUnixNanos).Sub(loggedIn).Abs() > 10*time.Second {
			t.Fatalf("got %v, %v; want %s with a login at %v", res, err, rosa, loggedIn)
		}
		lines, err := follower.Ledger.Audit(t.Context(), &pb.AuditRequest{All: true, Account: data})
		isRead := func(l *pb.AuditLine) bool { return strings.Contains(l.What, "read the history of "+data) }
		if !slices.ContainsFunc(lines.GetLines(), isRead) {
			t.Errorf("got the audit lines %v, %v; want one for the question", lines, err)
		}
	})
}
