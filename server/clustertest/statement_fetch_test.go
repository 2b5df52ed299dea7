//go:build !quick

package clustertest

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
	"acquired/server/shared/frontend/statement"
)

// withoutRanges refuses every range of months, as a node does if a project has too many lines for one.
type withoutRanges struct{ pb.UsageClient }

func (u withoutRanges) Statement(ctx context.Context, req *pb.UsageStatementRequest, _ ...grpc.CallOption) (*pb.UsageStatementResponse, error) {
	if req.LastMonthUnixNanos != 0 {
		return nil, fault.Exhausted.New("too many lines")
	}
	return u.UsageClient.Statement(ctx, req)
}

// withoutPostings answers as a node does while it converts the bills of format 4.
type withoutPostings struct{ pb.UsageClient }

func (u withoutPostings) Statement(ctx context.Context, req *pb.UsageStatementRequest, _ ...grpc.CallOption) (*pb.UsageStatementResponse, error) {
	plain := proto.CloneOf(req)
	plain.FromPostings = false
	return u.UsageClient.Statement(ctx, plain)
}

// TestFetchAddsUp compares pages and months that were added up with the cluster's statement in one piece.
func TestFetchAddsUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testFetchAddsUp) // in real time, its queries time out on a busy machine
}

func testFetchAddsUp(t *testing.T) {
	const top, projects, managers = "/project/top", 520, 8
	cluster, ctx := servertest.Start(t, servertest.Options{Nodes: 1}), t.Context()
	c := cluster.Operator()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	now := time.Now().UTC()
	month := func(i int) time.Time {
		return time.Date(now.Year(), now.Month()+time.Month(i), 1, 0, 0, 0, 0, time.UTC)
	}
	for i := range managers {
		cluster.Make(fmt.Sprint("/user/u", i))
	}
	must(c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "EUR", Scale: 2}))
	must(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/grant", Asset: "EUR", Overdraft: "100"}))
	must(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/cloud", Asset: "EUR"}))
	must(c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: "/resource/api"}))
	must(c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/api", Name: "basic", WithoutPrice: "fail", Revenue: []string{"/account/cloud"},
		Metrics: []*pb.UsageMetric{{Name: "calls", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: "1.25"}}}},
	}}))
	must(c.Project.Create(ctx, &pb.CreateProjectRequest{Path: top, Manager: "/user/u1"}))
	must(c.Project.SetPayer(ctx, &pb.SetPayerRequest{
		Project: top, Accounts: []string{"/account/grant"}, Resources: []string{"/resource"}, StartUnixNanos: month(-6).UnixNano(),
	}))
	history := &pb.ImportUsageRequest{Charge: true}
	for i := range projects {
		project := fmt.Sprintf("%s/p%d", top, i)
		must(c.Project.Create(ctx, &pb.CreateProjectRequest{Path: project, Manager: fmt.Sprint("/user/u", i%managers)}))
		if i%10 == 9 {
			history.Records = append(history.Records, &pb.UsageRecord{
				Id: project, Project: project, Resource: "/resource/api", Plan: "basic", Instance: "i", Consumer: fmt.Sprint("person", i%3),
				EndUnixNanos: month(-2 - i/10%4).UnixNano(), Measures: []*pb.UsageMeasure{{Name: "calls", Quantity: fmt.Sprint(i)}},
			})
		}
	}
	must(c.Usage.Import(ctx, history))
	must(c.Usage.Settle(ctx, &pb.SettleUsageRequest{Project: top + "/p19"}))

	first, last := month(-4), month(2)
	req := &pb.UsageStatementRequest{Project: top, MonthUnixNanos: first.UnixNano(), LastMonthUnixNanos: last.UnixNano(), Paged: true}
	if page, err := c.Usage.Statement(ctx, req); err != nil || page.Cursor == "" {
		t.Fatalf("the statement has a single page: %v", err)
	}
	req.Paged = false
	want, err := c.Usage.Statement(ctx, req)
	if err != nil || len(want.Assets) != 1 || want.Assets[0].OpeningBalance == "0.00" || want.Assets[0].Payments == "0.00" {
		t.Fatalf("got %v, %v; want a statement with an opening balance and payments", want, err)
	}
	for name, usage := range map[string]pb.UsageClient{"in pages": c.Usage, "by month": withoutRanges{c.Usage}} {
		got, err := statement.Fetch(ctx, usage, top, first, last)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got, protocmp.Transform()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}

	req.FromPostings = true
	posted, err := c.Usage.Statement(ctx, req)
	if err != nil || !posted.FromPostings {
		t.Fatalf("got %v, %v; want a statement from postings", posted, err)
	}
	wantOf := map[pb.UsageClient]*pb.UsageStatementResponse{c.Usage: posted, withoutRanges{c.Usage}: posted, withoutPostings{c.Usage}: want}
	for usage, want := range wantOf {
		got, err := statement.FetchPosted(ctx, usage, top, first, last)
		if diff := cmp.Diff(want, got, protocmp.Transform()); err != nil || diff != "" {
			t.Errorf("FetchPosted with %T: %v (-want +got):\n%s", usage, err, diff)
		}
	}
}
