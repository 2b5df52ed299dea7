package features

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"acquired/client"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
)

const (
	// pageSize is the length of the lists that the rows ask for. Every size has enough to fill them, so that the answers
	// of two sizes are equally long.
	pageSize = 20
	// rarity is how many users there are for each project, hold and grant.
	rarity  = 10
	minSize = pageSize * rarity
)

const (
	member   = "/user/staff/mia"
	password = "four-or-five-long-words"
	// colleague is in no project, and comes last among the users.
	colleague = "/user/visitors/zoe"
	lab       = "/project/lab"
	// The member pays from the wallet to the shop.
	wallet  = "/account/mia/wallet"
	shop    = "/account/mia/shop"
	revenue = "/account/centre/revenue/llm"
	// savings has a long history, and many open holds.
	savings  = "/account/mia/savings"
	service  = "/resource/llm"
	machines = "/resource/vm"
	queue    = "/queue/batch"
	// folder has many files, and inbox receives the uploads.
	folder   = "/drive/lab/data/many"
	inbox    = "/drive/lab/data/inbox"
	document = "/drive/lab/data/document"
)

// content is that of every file.
var content = strings.Repeat("some text ", 100)

var workerSize = &pb.JobSize{CoreThousandths: 1000, MemoryMib: 1 << 16}

// setUp creates the things that exist only once.
func (s *site) setUp(t *testing.T) {
	const pool = "/account/centre/pool/eur"
	s.mustRun(t, "operator",
		"acl load DIR/universe.yaml",
		"acl create --parents "+member,
		"acl create --parents "+colleague,
		"role grant /role/member "+member,
		"ledger create-asset EUR --scale 0",
		"project create lab --manager "+member,
		"drive store put main --folder",
	)
	for _, account := range []string{pool, wallet, savings, shop, revenue} {
		_, err := s.operator.Ledger.OpenAccount(s.ctx, &pb.OpenAccountRequest{Path: account, Asset: "EUR", Overdraft: "unlimited", HoldOverdraft: true})
		testutil.NoError(t, err)
	}
	testutil.Run(t, s.command("operator", "allocation grant lab 1000000000 --end +30d --from "+pool))
	for line, price := range map[string]string{
		"queue create batch --submitters member":                                                      "3600 EUR per core-hour",
		"service create llm --metric tokens --revenue " + revenue + " --context-file DIR/llm.context": "1 EUR per token",
	} {
		cmd := s.command("operator", s.expand(line))
		cmd.Args = append(cmd.Args, "--price", price)
		testutil.Run(t, cmd)
	}
	s.mustRun(t, "operator",
		"quota set lab "+machines+" 100000000",
		"role grant /role/llm "+member,
		"permission grant /account/mia --op Read,Spend,Admin --to "+member,
		"permission grant "+machines+" --op Meter --to "+member,
		"permission grant "+queue+" --op Work --to "+member,
	)
}

// fill creates the things whose number depends on the size.
func (s *site) fill(t *testing.T, asMember *client.Client) {
	s.fillPeople(t)
	s.fillLedger(t)
	s.fillUsage(t, asMember)
	s.fillJobs(t, asMember)
	s.fillDrive(t, asMember)
	if s.format >= workshopFormat {
		s.fillWorkshop(t, asMember)
	}
}

func numbered(prefix string, n int) string { return fmt.Sprintf("%s%06d", prefix, n) }

func user(n int) string { return numbered("/user/campus/u", n) }

func account(n int) string { return numbered("/account/mia/many/a", n) }

// forEach makes count concurrent calls, which the client batches.
func forEach(t *testing.T, count int, call func(n int) error) {
	t.Helper()
	var group errgroup.Group
	group.SetLimit(256)
	for n := range count {
		group.Go(func() error { return call(n) })
	}
	testutil.NoError(t, group.Wait())
}

// inLists builds count items, and sends them in lists.
func inLists[T any](t *testing.T, count int, item func(n int) T, send func([]T) error) {
	t.Helper()
	items := make([]T, count)
	for n := range items {
		items[n] = item(n)
	}
	for list := range slices.Chunk(items, 500) {
		testutil.NoError(t, send(list))
	}
}

func (s *site) fillPeople(t *testing.T) {
	inLists(t, s.size, func(n int) *pb.Change {
		return &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: user(n), Parents: true}}}
	}, func(changes []*pb.Change) error {
		_, err := s.operator.Acl.Change(s.ctx, &pb.ChangeRequest{Changes: changes})
		return err
	})
	forEach(t, s.size, func(n int) error {
		contact := &pb.SetContactRequest{Principal: user(n), DisplayName: new(numbered("Researcher ", n)), Email: new(numbered("u", n) + "@example.org")}
		_, err := s.operator.Notify.SetContact(s.ctx, contact)
		return err
	})
	forEach(t, s.size/rarity, func(n int) error {
		_, err := s.operator.Project.Create(s.ctx, &pb.CreateProjectRequest{Path: numbered("/project/group", n), Manager: user(n), Quiet: true})
		return err
	})
	forEach(t, pageSize, func(n int) error {
		_, err := s.operator.Project.AddMember(s.ctx, &pb.AddMemberRequest{Project: lab, Principal: user(n), Quiet: true})
		return err
	})
}

func (s *site) fillLedger(t *testing.T) {
	forEach(t, s.size, func(n int) error {
		_, err := s.operator.Ledger.OpenAccount(s.ctx, &pb.OpenAccountRequest{Path: account(n), Asset: "EUR"})
		return err
	})
	forEach(t, s.size/rarity, func(n int) error {
		_, err := s.operator.Permission.Grant(s.ctx, &pb.GrantPermissionRequest{Path: account(n), Operations: []string{"Read"}, To: []string{user(n)}})
		return err
	})
	// The holds come first, because a statement would have to skip them to reach the newest transfers.
	const maxOpenHolds = 10_000
	inLists(t, min(s.size/rarity, maxOpenHolds), func(n int) *pb.Step {
		return &pb.Step{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{Id: numbered("held", n), Debit: savings, Credit: account(n), Amount: "1"}}}
	}, func(steps []*pb.Step) error {
		_, err := s.operator.Ledger.Op(s.ctx, &pb.OpRequest{Steps: steps})
		return err
	})
	inLists(t, s.size, func(n int) *pb.Transfer {
		return &pb.Transfer{Id: numbered("old", n), Debit: savings, Credit: account(n), Amount: "1"}
	}, func(transfers []*pb.Transfer) error {
		_, err := s.operator.Ledger.Transfer(s.ctx, &pb.TransferRequest{Transfers: transfers})
		return err
	})
}

// usageRecord costs 1 EUR.
func usageRecord(id, instance string) *pb.UsageRecord {
	return &pb.UsageRecord{
		Id: id, Project: lab, Resource: service, Plan: "basic", Instance: instance,
		EndUnixNanos: time.Now().Truncate(time.Second).UnixNano(), Measures: []*pb.UsageMeasure{{Name: "tokens", Quantity: "1"}},
	}
}

func (s *site) fillUsage(t *testing.T, asMember *client.Client) {
	inLists(t, s.size, func(n int) *pb.UsageRecord {
		return usageRecord(numbered("used", n), numbered("model", n%pageSize))
	}, func(records []*pb.UsageRecord) error {
		_, err := asMember.Usage.Submit(s.ctx, &pb.SubmitUsageRequest{Records: records})
		return err
	})
	inLists(t, s.size, func(n int) string { return numbered("vm", n) }, func(ids []string) error {
		_, err := asMember.Claim.Place(s.ctx, &pb.PlaceClaimsRequest{Project: lab, Ids: ids, Items: oneMachine})
		return err
	})
}

// fillJobs leaves cancelled jobs, which the queue retains.
func (s *site) fillJobs(t *testing.T, asMember *client.Client) {
	inLists(t, s.size, func(int) *pb.JobSpec { return shortJob }, func(jobs []*pb.JobSpec) error {
		submitted, err := asMember.Job.Submit(s.ctx, &pb.SubmitJobsRequest{Jobs: jobs})
		if err != nil {
			return err
		}
		var ids []string
		for _, job := range submitted.Jobs {
			ids = append(ids, job.Id)
		}
		s.endedJob = ids[0]
		_, err = asMember.Job.Cancel(s.ctx, &pb.CancelJobsRequest{Ids: ids})
		return err
	})
}

func (s *site) fillDrive(t *testing.T, asMember *client.Client) {
	testutil.NoError(t, os.WriteFile(s.localFile("document"), []byte(content), 0o600))
	s.mustRun(t, "member", "drive create /drive/lab/data", "drive mkdir "+inbox, "drive put DIR/document "+document)
	inLists(t, s.size, func(n int) *pb.FileStep {
		return &pb.FileStep{Step: &pb.FileStep_Copy{Copy: &pb.MoveFile{From: document, To: numbered(folder+"/file", n)}}}
	}, func(steps []*pb.FileStep) error {
		_, err := asMember.Drive.Op(s.ctx, &pb.DriveOpRequest{Steps: steps})
		return err
	})
}
