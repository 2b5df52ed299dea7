package features

import (
	"fmt"
	"os"
	"strconv"
	"testing"

	"google.golang.org/grpc/metadata"

	"acquired/client"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/pricing"
)

// The workshop is the member's second project. It has what needs format 11, so that the lab is the same in all builds.

const (
	workshopFormat = 11
	workshop       = "/project/workshop"
	// grant is the account of the workshop's payer.
	grant = "/account/mia/grant"
	// tiered has a free amount and a tier, and slurm has Slurm's weights.
	tiered = "/resource/render"
	slurm  = "/resource/hpc"

	preconditionHeader = "acquired-unchanged-since"
)

// workshopState is what the rows need to know of a site's workshop.
type workshopState struct {
	// beforePayer is the log index before the payer was set. Only pageSize transfers follow beforeTransfers.
	beforePayer, beforeTransfers uint64
	budget                       int
	membersVersion               string
	// settings is the workshop's export.
	settings string
}

func (s *site) whoami(t *testing.T) *pb.WhoamiResponse {
	identity, err := s.operator.Identity.Whoami(client.WithRead(s.ctx, client.Latest), &pb.WhoamiRequest{})
	testutil.NoError(t, err)
	return identity
}

func (s *site) fillWorkshop(t *testing.T, asMember *client.Client) {
	s.mustRun(t, "operator",
		"project create workshop --manager "+member,
		"account create "+grant+" --asset EUR --overdraft unlimited",
		"resource create "+tiered,
		"resource create "+slurm,
		"permission grant "+tiered+" --op Meter --to "+member,
		"price set "+tiered+" 2%20EUR%20per%20token --metric tokens --free 100 --above 777=1 --revenue "+revenue,
		"request policy set --project-review-months 12",
	)
	s.beforePayer = s.whoami(t).Index
	s.budget = 1_000_000
	s.mustRun(t, "operator", "project payer set workshop --resource /resource --account "+grant+" --most BUDGET")
	s.priceSlurm(t)
	inLists(t, s.size, func(n int) *pb.UsageRecord { return tieredRecord(numbered("tiered", n)) }, func(records []*pb.UsageRecord) error {
		_, err := asMember.Usage.Submit(s.ctx, &pb.SubmitUsageRequest{Records: records})
		return err
	})

	reviews, err := asMember.Project.ListReviews(s.ctx, &pb.ListProjectReviewsRequest{Project: workshop})
	testutil.NoError(t, err)
	s.membersVersion = reviews.Reviews[0].MembersVersion
	s.mustRun(t, "member", "project review submit workshop --members-version VERSION --summary first")

	exported, err := asMember.Config.Export(s.ctx, &pb.ExportConfigRequest{Under: []string{workshop}})
	testutil.NoError(t, err)
	s.settings = exported.File
	testutil.NoError(t, os.WriteFile(s.localFile("settings.yaml"), []byte(s.settings), 0o600))

	s.beforeTransfers = s.whoami(t).Index
	for n := range pageSize {
		transfer := &pb.Transfer{Id: numbered("recent", n), Debit: wallet, Credit: account(n), Amount: "1"}
		_, err := asMember.Ledger.Transfer(s.ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}})
		testutil.NoError(t, err)
	}
}

func (s *site) priceSlurm(t *testing.T) {
	weights := &pb.SlurmWeights{Cluster: "hpc", Partitions: []*pb.SlurmPartition{
		{Name: "main", IsDefault: true, Weights: []*pb.SlurmWeight{{Tres: "cpu", Weight: "10"}}},
		{Name: "gpu", Weights: []*pb.SlurmWeight{{Tres: "gres/gpu:a100", Weight: "300"}}},
	}}
	_, err := s.operator.Usage.SetPrice(s.ctx, &pb.SetPriceRequest{
		Resource: slurm, Reporter: pricing.ForSlurm, CoreWeight: 10, SlurmWeights: weights,
		Revenue: revenue, Prices: []*pb.PriceChange{{Price: "2 EUR"}},
	})
	testutil.NoError(t, err)
}

func tieredRecord(id string) *pb.UsageRecord {
	record := usageRecord(id, "farm")
	record.Project, record.Resource = workshop, tiered
	return record
}

// nextBudget returns a budget that is one higher than the last.
func (s *site) nextBudget() string {
	s.budget++
	return strconv.Itoa(s.budget)
}

func budgetOfWorkshop(s *site) (int, error) {
	listed, err := s.operator.Project.Payers(s.ctx, &pb.PayersRequest{Project: workshop})
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(listed.Payers[0].Most)
}

// tieredRecords counts the workshop's records.
func tieredRecords(s *site) (count int, err error) {
	report, err := s.operator.Usage.Report(s.ctx, &pb.UsageReportRequest{Project: workshop, By: []string{"resource"}, Count: true})
	for _, r := range report.GetRows() {
		if !r.Discount {
			count += int(r.Records)
		}
	}
	return count, err
}

func (c *caller) submitTieredRecord() (answer, error) {
	return pb.NewUsageClient(c.conn).Submit(c.ctx, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{tieredRecord(c.newID())}})
}

func (c *caller) recentChanges() (answer, error) {
	return c.allChanges(&pb.FeedChangesRequest{Cursor: strconv.FormatUint(c.beforeTransfers, 10), Kinds: []string{"journal"}})
}

func (c *caller) changesOfAccount() (answer, error) {
	return c.allChanges(&pb.FeedChangesRequest{Cursor: "oldest", Kinds: []string{"journal"}, Under: account(7)})
}

// allChanges reads the feed to its end, because a page can be empty although more follow.
func (c *caller) allChanges(request *pb.FeedChangesRequest) (answer, error) {
	var all []*pb.FeedChange
	for {
		page, err := pb.NewFeedClient(c.conn).Changes(c.ctx, request)
		if err != nil {
			return nil, err
		}
		all = append(all, page.Changes...)
		if page.Done {
			return all, nil
		}
		request.Cursor = page.Cursor
	}
}

// checkSettings fails if there is a difference, as "apply --check" does.
func (c *caller) checkSettings() (answer, error) {
	plan, err := pb.NewConfigClient(c.conn).Plan(c.ctx, &pb.PlanConfigRequest{File: c.settings})
	if err == nil && plan.DifferenceCount != 0 {
		return nil, fmt.Errorf("got %s, want no differences", plan.Differences)
	}
	return plan, err
}

func (c *caller) replaceReview() (answer, error) {
	review := &pb.CreateProjectReviewRequest{Project: workshop, MembersVersion: c.membersVersion, Summary: c.newID(), Replace: true}
	return pb.NewProjectClient(c.conn).CreateReview(c.ctx, review)
}

func (c *caller) changePayer() (answer, error) {
	return pb.NewProjectClient(c.conn).ChangePayer(c.ctx, &pb.ChangePayerRequest{Project: workshop, Most: new(c.nextBudget())})
}

// changePayerIfUnchanged has the precondition that a node has not changed since before the payer was set.
func changePayerIfUnchanged(path string) func(*caller) (answer, error) {
	return func(c *caller) (answer, error) {
		ctx := metadata.AppendToOutgoingContext(c.ctx, preconditionHeader, fmt.Sprint(c.beforePayer, " ", path))
		if _, isGoClient := c.conn.(*client.Client); isGoClient {
			ctx = client.IfUnchanged(c.ctx, c.beforePayer, path)
		}
		return pb.NewProjectClient(c.conn).ChangePayer(ctx, &pb.ChangePayerRequest{Project: workshop, Most: new(c.nextBudget())})
	}
}
