//go:build !quick

package clustertest

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
)

// slowDown makes a query work for some virtual time before it answers. The channel gets the duration of
// each run. The test must not be parallel, because all nodes share the definition.
func slowDown(t *testing.T, query *command.Definition, by time.Duration) <-chan time.Duration {
	ask, runs := query.Ask, make(chan time.Duration, 100)
	t.Cleanup(func() { query.Ask = ask })
	query.Ask = func(v *command.ReadView, req proto.Message) (proto.Message, error) {
		began := time.Now()
		defer func() { runs <- time.Since(began) }()
		for time.Since(began) < by {
			time.Sleep(time.Second)
			kv.MeterOf(v).Charge(11_000)
		}
		return ask(v, req)
	}
	return runs
}

func TestQueryRunsAsLongAsItsCallerWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const whole, patience = server.DefaultTimeout + 10*time.Second, 4500 * time.Millisecond
		runs := slowDown(t, billing.Report.Definition, whole)
		wantRun := func(caller string, want time.Duration) {
			t.Helper()
			select {
			case took := <-runs:
				if took != want.Round(time.Second) {
					t.Errorf("%s: the query ran for %s, want %s", caller, took, want.Round(time.Second))
				}
			case <-time.After(2 * whole):
				t.Errorf("%s: the query did not run", caller)
			}
		}
		cluster, _ := startWithConsole(t)
		cluster.Principal(rosa)
		c := cluster.Dial()

		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if _, err := c.Usage.Report(ctx, &pb.UsageReportRequest{}); err != nil {
			t.Error(err)
		}
		wantRun("a client that waits", whole)

		time.AfterFunc(patience, cancel)
		_, _ = c.Usage.Report(ctx, &pb.UsageReportRequest{})
		wantRun("a client that cancels", patience)

		ctx, cancel = context.WithTimeout(t.Context(), patience)
		defer cancel()
		_, _ = c.Usage.Report(ctx, &pb.UsageReportRequest{})
		wantRun("a client that times out", patience)

		ctx = withHeaders(t.Context(), bearer(cluster.Credential(rosa).Token)...)
		_, _ = pb.NewUsageClient(wireTo(t, cluster, "node1", nil)).Report(ctx, &pb.UsageReportRequest{Project: "/project/a"})
		wantRun("gRPC without a deadline", whole)

		headers, body := authorization(cluster, rosa)+"Content-Type: application/json\r\nContent-Length: 24\r\n", `{"project":"/project/a"}`
		conn := sendHTTP1(t, cluster, "POST /v1/usage/report", headers, body)
		time.AfterFunc(patience, func() { conn.Close() })
		wantRun("REST that disconnects", patience)

		sendHTTP1(t, cluster, "POST /v1/usage/report", headers, body)
		wantRun("REST without a timeout", whole)
	})
}
