package features

import (
	"fmt"
	"os"
	"time"

	"google.golang.org/grpc"

	pb "acquired/proto/acquired/v1"
)

// A caller uses the API as the member. Its methods are the operations that need more than one fixed request.
type caller struct {
	*site
	conn  grpc.ClientConnInterface
	files fileClient
}

// A fileClient copies a file between a local path and a drive.
type fileClient interface {
	upload(local, remote string) error
	download(remote, local string) error
}

var (
	oneMachine = []*pb.ClaimItem{{Resource: machines, Amount: 1}}
	shortJob   = &pb.JobSpec{Queue: queue, Project: lab, Command: []string{"true"}, TimeLimitSeconds: 60}
)

func (c *caller) authenticate(credential string) (answer, error) {
	return pb.NewIdentityClient(c.conn).Authenticate(c.ctx, &pb.AuthenticateRequest{Authorization: "Bearer " + credential, Resource: service})
}

func (c *caller) usageStatement() (answer, error) {
	return pb.NewUsageClient(c.conn).Statement(c.ctx, &pb.UsageStatementRequest{Project: lab, MonthUnixNanos: time.Now().UnixNano()})
}

func (c *caller) showJob() (answer, error) {
	return pb.NewJobClient(c.conn).Show(c.ctx, &pb.ShowJobRequest{Id: c.endedJob})
}

func (c *caller) upload() (answer, error) {
	return nil, c.files.upload(c.localFile("document"), inbox+"/"+c.newID())
}

func (c *caller) download() (answer, error) {
	local := c.localFile(c.newID())
	err := c.files.download(document, local)
	if err != nil {
		return nil, err
	}
	return savedFile(local), nil
}

// A savedFile is only read when its answer is checked.
type savedFile string

func (f savedFile) String() string {
	saved, err := os.ReadFile(string(f))
	if err != nil {
		return err.Error()
	}
	return string(saved)
}

func (c *caller) transfer() (answer, error) {
	payment := &pb.Transfer{Id: c.newID(), Debit: wallet, Credit: shop, Amount: "1"}
	return pb.NewLedgerClient(c.conn).Transfer(c.ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{payment}})
}

func (c *caller) holdAndCapture() (answer, error) {
	ledger := pb.NewLedgerClient(c.conn)
	hold := &pb.PlaceHold{Id: c.newID(), Debit: wallet, Credit: shop, Amount: "1"}
	_, err := ledger.Op(c.ctx, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Hold{Hold: hold}}}})
	if err != nil {
		return nil, err
	}
	capture := &pb.CaptureHold{Id: c.newID(), Hold: hold.Id}
	return ledger.Op(c.ctx, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Capture{Capture: capture}}}})
}

func (c *caller) claimAndRelease() (answer, error) {
	claims := pb.NewClaimClient(c.conn)
	ids := []string{c.newID()}
	_, err := claims.Place(c.ctx, &pb.PlaceClaimsRequest{Project: lab, Ids: ids, Items: oneMachine})
	if err != nil {
		return nil, err
	}
	return claims.Release(c.ctx, &pb.ReleaseClaimsRequest{Ids: ids})
}

func (c *caller) sell() (answer, error) {
	usage := pb.NewUsageClient(c.conn)
	reserved, err := usage.Reserve(c.ctx, &pb.ReserveRequest{
		Id: c.newID(), Authorization: "Bearer " + c.saleKey, Resource: service, AtMost: []*pb.SaleMeasure{{Name: "tokens", Quantity: "50"}},
	})
	if err != nil {
		return nil, err
	}
	return usage.Finish(c.ctx, &pb.FinishRequest{Id: reserved.Sale.Id, Measures: []*pb.SaleMeasure{{Name: "tokens", Quantity: "1"}}})
}

func (c *caller) submitRecord() (answer, error) {
	return pb.NewUsageClient(c.conn).Submit(c.ctx, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{usageRecord(c.newID(), "api")}})
}

func (c *caller) grantAndRevoke() (answer, error) {
	permissions := pb.NewPermissionClient(c.conn)
	operations, to := []string{"Read"}, []string{colleague}
	_, err := permissions.Grant(c.ctx, &pb.GrantPermissionRequest{Path: shop, Operations: operations, To: to})
	if err != nil {
		return nil, err
	}
	return permissions.Revoke(c.ctx, &pb.RevokePermissionRequest{Path: shop, Operations: operations, To: to})
}

func (c *caller) addAndRemoveMember() (answer, error) {
	projects := pb.NewProjectClient(c.conn)
	_, err := projects.AddMember(c.ctx, &pb.AddMemberRequest{Project: lab, Principal: colleague, Quiet: true})
	if err != nil {
		return nil, err
	}
	return projects.RemoveMember(c.ctx, &pb.RemoveMemberRequest{Project: lab, Principal: colleague})
}

func (c *caller) submitAndCancelJob() (answer, error) {
	jobs := pb.NewJobClient(c.conn)
	submitted, err := jobs.Submit(c.ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{shortJob}})
	if err != nil {
		return nil, err
	}
	return jobs.Cancel(c.ctx, &pb.CancelJobsRequest{Ids: []string{submitted.Jobs[0].Id}})
}

// runJob submits a job, and then takes and completes it as a worker.
func (c *caller) runJob() (answer, error) {
	jobs := pb.NewJobClient(c.conn)
	if c.worker == 0 {
		joined, err := jobs.Join(c.ctx, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: workerSize, LeaseSeconds: 3600})
		if err != nil {
			return nil, err
		}
		c.worker = joined.Worker
	}
	_, err := jobs.Submit(c.ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{shortJob}})
	if err != nil {
		return nil, err
	}
	taken, err := jobs.Take(c.ctx, &pb.TakeJobsRequest{Worker: c.worker, Free: workerSize, Max: 1})
	if err != nil {
		return nil, err
	}
	if len(taken.Jobs) != 1 {
		return nil, fmt.Errorf("the worker got %d jobs, want 1", len(taken.Jobs))
	}
	return jobs.Complete(c.ctx, &pb.CompleteJobRequest{Id: taken.Jobs[0].Id, Token: taken.Jobs[0].Token, Milliseconds: 1000})
}
