package cluster

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

// example is a small demo data set, an observatory, for a first look at the console. It is created only when somebody
// opens the URL that agent --dev prints, because the other ways to try the product expect an empty cluster.
type example struct {
	// key is the secret in that URL.
	key string

	mu       sync.Mutex
	operator cli.ContextFile
	password string // vera's password; empty until the example exists
}

const (
	vera, henrietta, caroline = "/user/observatory/vera", "/user/observatory/henrietta", "/user/observatory/caroline"
	accounts                  = "/account/observatory"
	survey                    = "/project/sky-survey"
)

// logIn checks the key from the URL, creates the example if necessary, and returns a credential for vera, the head of
// the observatory.
func (e *example) logIn(ctx context.Context, key string) (string, error) {
	if subtle.ConstantTimeCompare([]byte(key), []byte(e.key)) != 1 {
		return "", fault.NotFound.New("invalid link: use the URL that the node printed when it started")
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	c, err := cli.DefaultGlobals().DialAs(ctx, e.operator, "")
	if err != nil {
		return "", err
	}
	defer c.Close()
	if e.password == "" {
		if err := e.ensureCreated(ctx, c); err != nil {
			return "", fmt.Errorf("cannot create the example: %w", err)
		}
	}
	credential, err := c.Identity.LoginPassword(ctx, &pb.LoginPasswordRequest{Principal: vera, Password: e.password})
	if err != nil {
		return "", err
	}
	return credential.Token, nil
}

// ensureCreated creates the example, unless an earlier run of the node did, and gives vera a new password.
func (e *example) ensureCreated(ctx context.Context, c *client.Client) error {
	_, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: vera})
	if fault.KindOf(err) == fault.NotFound {
		err = e.fill(ctx, c)
	}
	if err != nil {
		return err
	}
	password := rand.Text()
	if _, err := c.Identity.SetPassword(ctx, &pb.SetPasswordRequest{Principal: vera, Password: password}); err != nil {
		return err
	}
	e.password = password
	return nil
}

func (e *example) fill(ctx context.Context, c *client.Client) error {
	for _, step := range []func(context.Context, *client.Client) error{fillTree, fillBooks, fillProjects, e.fillWork, e.fillRequests} {
		if err := step(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// fillTree creates the users, roles and data, and their permissions.
func fillTree(ctx context.Context, c *client.Client) error {
	var changes []*pb.Change
	create := func(directory bool, paths ...string) {
		for _, path := range paths {
			changes = append(changes, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: path, Directory: directory, Parents: true}}})
		}
	}
	annotate := func(path string, a *pb.Annotation) {
		changes = append(changes, &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: path, Annotation: a}}})
	}
	assignRoles := func(path string, roles ...string) {
		for _, role := range roles {
			annotate(path, &pb.Annotation{Tag: "applied-role", Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: role}}})
		}
	}
	allow := func(path string, roles []string, operations ...string) {
		set := &pb.RoleSet{}
		for _, role := range roles {
			set.Roles = append(set.Roles, &pb.RoleName{Path: role})
		}
		for _, operation := range operations {
			annotate(path, &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: operation, Sets: []*pb.RoleSet{set}}}})
		}
	}
	create(false, "/role/observatory/astronomer", "/role/observatory/head")
	create(true, "/data/observatory/plates")
	create(false, vera, henrietta, caroline, "/user/observatory/edwin", "/workload/telescope",
		"/data/observatory/plates/1912", "/data/observatory/plates/1913", "/data/observatory/catalogue")
	create(true, accounts)
	assignRoles("/user/observatory", "/role/observatory/astronomer")
	assignRoles(vera, "/role/observatory/head", "/role/admin", "/role/cloudadmin")
	allow("/data/observatory", []string{"/role/observatory/astronomer", "/role/admin"}, "Read")
	allow("/data/observatory/catalogue", []string{"/role/observatory/head"}, "Write")
	allow(accounts, []string{"/role/observatory/astronomer"}, "Read")
	allow(accounts, []string{"/role/observatory/head"}, "Spend")
	_, err := c.Acl.Change(ctx, &pb.ChangeRequest{Changes: changes})
	return err
}

// fillBooks creates the ledger accounts, three months of transfers and one hold.
func fillBooks(ctx context.Context, c *client.Client) error {
	if _, err := c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "CREDIT", Scale: 2}); err != nil {
		return err
	}
	for _, account := range []*pb.OpenAccountRequest{
		{Path: accounts + "/foundation", Overdraft: "unlimited"}, {Path: accounts + "/grant"}, {Path: accounts + "/computing", Overdraft: "500"},
		{Path: accounts + "/telescope"}, {Path: accounts + "/travel", DailyLimit: "1000"},
	} {
		account.Asset = "CREDIT"
		if _, err := c.Ledger.OpenAccount(ctx, account); err != nil {
			return err
		}
	}
	request := &pb.TransferRequest{}
	today := time.Now().Truncate(24 * time.Hour)
	for i, t := range []struct {
		daysAgo          int
		from, to, amount string
		what             string
	}{
		{92, "foundation", "grant", "48000", "Grant for the sky survey, first year"},
		{85, "grant", "telescope", "9600", "Nights in autumn"},
		{80, "grant", "computing", "12500", "Reduction of the plates"},
		{71, "grant", "travel", "2400", "Travel"},
		{58, "travel", "foundation", "318.40", "Train to the meeting in Leiden"},
		{44, "computing", "foundation", "2204.75", "Cores in October"},
		{33, "telescope", "foundation", "1150", "Two nights, one of them clear"},
		{14, "computing", "foundation", "3518.20", "Cores in November"},
		{6, "travel", "foundation", "96.10", "Taxi up the mountain"},
		{2, "telescope", "foundation", "575", "One night"},
	} {
		request.Transfers = append(request.Transfers, &pb.Transfer{
			Id: fmt.Sprintf("observatory-%02d", i+1), Debit: accounts + "/" + t.from, Credit: accounts + "/" + t.to, Amount: t.amount,
			Description: t.what, EffectiveUnixNanos: today.AddDate(0, 0, -t.daysAgo).Add(10 * time.Hour).UnixNano(),
		})
	}
	if _, err := c.Ledger.Transfer(ctx, request); err != nil {
		return err
	}
	_, err := c.Ledger.Op(ctx, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{
		Id: "observatory-night", Debit: accounts + "/telescope", Credit: accounts + "/foundation", Amount: "575", Description: "The night of the new moon",
	}}}}})
	return err
}

// fillProjects creates the resources and projects, with quotas, funding and reservations.
func fillProjects(ctx context.Context, c *client.Client) error {
	const cores, plates = "/resource/cores", "/resource/plate-scanner"
	for _, resource := range []*pb.PutResourceRequest{{Path: cores}, {Path: plates, Ranges: []string{"1-4"}}} {
		if _, err := c.Claim.PutResource(ctx, resource); err != nil {
			return err
		}
	}
	for _, project := range []*pb.CreateProjectRequest{
		{Path: survey, Title: "Sky survey", Description: "Every star down to the sixteenth magnitude", Manager: vera, Members: []string{henrietta, caroline}},
		{Path: survey + "/plates", Title: "Plates", Description: "Scans of the glass plates", Manager: henrietta},
	} {
		if _, err := c.Project.Create(ctx, project); err != nil {
			return err
		}
	}
	for _, limit := range []*pb.SetLimitRequest{{Project: survey, Resource: cores, Total: "640"}, {Project: survey, Resource: plates, Total: "2"}} {
		if _, err := c.Claim.SetLimit(ctx, limit); err != nil {
			return err
		}
	}
	if _, err := c.Project.SetPayer(ctx, &pb.SetPayerRequest{Project: survey, Accounts: []string{accounts + "/computing"}, Resources: []string{cores}, Most: "4000"}); err != nil {
		return err
	}
	if _, err := c.Allocation.Grant(ctx, &pb.GrantAllocationRequest{
		Project: survey, Source: accounts + "/grant", Amount: "2000", Description: "Plate reduction",
		StartUnixNanos: time.Now().AddDate(0, -1, 0).UnixNano(), EndUnixNanos: time.Now().AddDate(1, 0, 0).UnixNano(),
	}); err != nil {
		return err
	}
	for _, claim := range []*pb.PlaceClaimsRequest{
		{Project: survey, Principal: vera, Ids: []string{"reduction"}, Items: []*pb.ClaimItem{{Resource: cores, Amount: 384}}, LifetimeSeconds: 20 * 24 * 3600},
		{Project: survey, Principal: henrietta, Ids: []string{"scans"}, Items: []*pb.ClaimItem{{Resource: cores, Amount: 64}, {Resource: plates, Amount: 1}}},
	} {
		if _, err := c.Claim.Place(ctx, claim); err != nil {
			return err
		}
	}
	return nil
}

// fillWork records 25 days of usage for the survey, and submits three jobs as vera. One job fails, one keeps running
// and one stays queued.
func (e *example) fillWork(ctx context.Context, c *client.Client) error {
	const cores, queue = "/resource/cores", "/queue/nights"
	if _, err := c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: cores, Name: "basic", Revenue: []string{accounts + "/foundation"}, WithoutPrice: "fail",
		Metrics: []*pb.UsageMetric{pricing.QueueMetric(&pb.UsagePrice{Asset: "CREDIT", Amount: "0.04"})},
	}}); err != nil {
		return err
	}
	used := &pb.SubmitUsageRequest{}
	for day := range 25 { // the formula only makes the daily usage look irregular
		hours := 160 + (day*day*37+day*211)%620
		used.Records = append(used.Records, &pb.UsageRecord{
			Id: fmt.Sprint("plates-", day), Project: survey, Resource: cores, Plan: "basic", Instance: "plates",
			Consumer:     []string{henrietta, henrietta, vera}[day%3],
			EndUnixNanos: time.Now().AddDate(0, 0, -day).Truncate(time.Second).UnixNano(),
			Measures:     []*pb.UsageMeasure{{Name: "core", Quantity: fmt.Sprint(hours * 3_600_000_000)}},
		})
	}
	if _, err := c.Usage.Submit(ctx, used); err != nil {
		return err
	}
	if _, err := c.Usage.Settle(ctx, &pb.SettleUsageRequest{Project: survey}); err != nil {
		return err
	}
	if _, err := c.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue, Resource: cores, Plan: "basic", FreeFailures: true}); err != nil {
		return err
	}
	submit := &pb.Clause{Operation: "Submit", Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/observatory/astronomer"}}}}}
	if _, err := c.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{
		Path: queue, Annotation: &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: submit}},
	}}}}}); err != nil {
		return err
	}
	jobs := &pb.SubmitJobsRequest{}
	for _, name := range []string{"plate-1912-03", "plate-1912-04", "plate-1912-05"} {
		jobs.Jobs = append(jobs.Jobs, &pb.JobSpec{Queue: queue, Name: name, Project: survey, Command: []string{"reduce", "--magnitude", "16", name}})
	}
	if err := e.callAs(ctx, c, vera, func(c *client.Client) error {
		_, err := c.Job.Submit(ctx, jobs)
		return err
	}); err != nil {
		return err
	}
	worker, err := c.Job.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: &pb.JobSize{CoreThousandths: 2000}, LeaseSeconds: 7 * 24 * 3600})
	if err != nil {
		return err
	}
	taken, err := c.Job.Take(ctx, &pb.TakeJobsRequest{Worker: worker.Worker, Free: &pb.JobSize{CoreThousandths: 2000}, Max: 2})
	if err != nil || len(taken.Jobs) == 0 {
		return err
	}
	_, err = c.Job.Complete(ctx, &pb.CompleteJobRequest{
		Id: taken.Jobs[0].Id, Token: taken.Jobs[0].Token, Exit: 1, Final: true, Tail: "reduce: the glass of plate 1912-03 is cracked",
	})
	return err
}

// callAs runs do with a client that is logged in as the given principal.
func (e *example) callAs(ctx context.Context, c *client.Client, principal string, do func(*client.Client) error) error {
	credential, err := c.Identity.Vouch(ctx, &pb.VouchRequest{Subject: principal})
	if err != nil {
		return err
	}
	file := e.operator.Stranger()
	file.Token = credential.Token
	other, err := cli.DefaultGlobals().DialAs(ctx, file, "")
	if err != nil {
		return err
	}
	return errors.Join(do(other), other.Close())
}

// fillRequests creates two pending requests that vera can approve.
func (e *example) fillRequests(ctx context.Context, c *client.Client) error {
	for _, asked := range []struct {
		by, reason string
		command    proto.Message
	}{
		{henrietta, "He measures the variable stars from March on", &pb.AddMemberRequest{Project: survey, Principal: "/user/observatory/edwin"}},
		{caroline, "Two more nights for the comet", &pb.TransferRequest{Transfers: []*pb.Transfer{
			{Id: "observatory-comet", Debit: accounts + "/grant", Credit: accounts + "/telescope", Amount: "1150", Description: "Comet"},
		}}},
	} {
		command, err := anypb.New(asked.command)
		if err != nil {
			return err
		}
		if err := e.callAs(ctx, c, asked.by, func(c *client.Client) error {
			_, err := c.Request.Make(ctx, &pb.MakeRequestRequest{Command: command, Reason: asked.reason})
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}
