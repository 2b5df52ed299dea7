package forward

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"acquired/client"
	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// refusal says why a job was not submitted to the partner, and never will be.
type refusal string

func (r refusal) Error() string { return string(r) }

// find returns the partner's job with a name, or nil. Submitting the job again would also find it, but only while the
// forwarder's flags, the job's security levels and the partner's prices stay as they were.
func (f *Forwarder) find(ctx context.Context, name string) (*pb.JobDescription, error) {
	found, err := retry(client.WithRead(ctx, client.Latest), f.Partner.Job.List, &pb.JobsRequest{Name: name})
	if err != nil || len(found.Jobs) == 0 {
		return nil, err
	}
	return found.Jobs[0], nil
}

// submit submits a job to the partner, and returns its id. If funds are short, it waits for as long as other forwarded
// jobs hold reservations, but not beyond the deadline or a cancellation of the task.
func (f *Forwarder) submit(callCtx, taskCtx context.Context, spec *pb.JobSpec, deadline int64) (id string, err error) {
	if id, err = f.submitOnce(callCtx, spec); !errors.Is(err, fault.Insufficient) || f.exceedsFunds(callCtx, spec) {
		return id, err
	}
	waiters := f.state()
	if deadline != 0 {
		var stop context.CancelFunc
		taskCtx, stop = context.WithDeadlineCause(taskCtx, time.Unix(0, deadline), refusal(tooLate))
		defer stop()
	}
	for {
		select {
		case waiters.turn <- struct{}{}:
		case <-taskCtx.Done():
			if context.Cause(taskCtx) == work.ErrCancelled {
				return "", refusal("the job was cancelled while it waited for funds at the partner")
			}
			return "", context.Cause(taskCtx)
		case <-callCtx.Done():
			return "", callCtx.Err()
		}
		id, wait, err := f.takeTurn(callCtx, spec)
		if wait {
			select {
			case <-waiters.ended:
			case <-time.After(lastPoll):
			case <-taskCtx.Done():
			case <-callCtx.Done():
			}
		}
		<-waiters.turn // a job that needs less may be next
		if !wait {
			return id, err
		}
	}
}

// takeTurn tries to submit a job. It returns wait if funds are short, but other forwarded jobs hold reservations.
func (f *Forwarder) takeTurn(ctx context.Context, spec *pb.JobSpec) (id string, wait bool, err error) {
	if id, err = f.submitOnce(ctx, spec); !errors.Is(err, fault.Insufficient) || f.exceedsFunds(ctx, spec) {
		return id, false, err
	}
	if reserved, err := f.hasReservations(ctx); reserved || err != nil {
		return "", reserved, err
	}
	id, err = f.submitOnce(ctx, spec) // our last job may have ended in between
	if errors.Is(err, fault.Insufficient) {
		if reserved, err := f.hasReservations(ctx); reserved || err != nil { // or another has begun
			return "", reserved, err
		}
	}
	return id, false, err
}

func (f *Forwarder) submitOnce(ctx context.Context, spec *pb.JobSpec) (id string, err error) {
	if err := f.checkPrice(ctx, spec); err != nil {
		return "", err
	}
	submitted, err := retry(ctx, f.submitToAnyFormat, spec)
	if err != nil {
		return "", err
	}
	return submitted.Jobs[0].Id, nil
}

// submitToAnyFormat leaves out discard_files if the partner is still at format 10, which does not have it.
func (f *Forwarder) submitToAnyFormat(ctx context.Context, spec *pb.JobSpec, options ...grpc.CallOption) (*pb.SubmitJobsResponse, error) {
	req := &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}
	res, err := f.Partner.Job.Submit(ctx, req, options...)
	if spec.DiscardFiles && fault.IsUnsupported(err) {
		spec.DiscardFiles = false
		return f.Partner.Job.Submit(ctx, req, options...)
	}
	return res, err
}

// exceedsFunds reports whether a job costs more than our account would have without any reservation.
// That cannot be known for a project, or without Read on the account.
func (f *Forwarder) exceedsFunds(ctx context.Context, spec *pb.JobSpec) bool {
	if f.Payer == "" {
		return false
	}
	funds, err := f.Partner.Ledger.Balance(client.WithRead(ctx, client.Latest), &pb.BalanceRequest{Path: f.Payer})
	if err != nil || funds.Available == "unlimited" {
		return false
	}
	quote, err := f.Partner.Job.Quote(ctx, &pb.QuoteJobsRequest{Jobs: []*pb.JobSpec{spec}})
	if err != nil || len(quote.Held) == 0 {
		return false
	}
	return rational(quote.Held[0].Amount).Cmp(new(big.Rat).Add(rational(funds.Available), rational(funds.DebitsPending))) > 0
}

// hasReservations reports whether forwarded jobs hold money of the payer. It looks among the newest jobs
// of our login, and among the unfinished ones of the partner's queue.
func (f *Forwarder) hasReservations(ctx context.Context) (bool, error) {
	ctx = client.WithRead(ctx, client.Latest)
	me, err := retry(ctx, f.Partner.Identity.Whoami, &pb.WhoamiRequest{})
	if err != nil {
		return false, err
	}
	holds := func(j *pb.JobDescription) bool {
		samePayer := f.Payer == "" || j.Payer == f.Payer
		return j.Held != "" && samePayer && j.Submitter == me.Principal && strings.HasPrefix(j.Name, namePrefix)
	}
	// Search the states in the order in which a job passes through them, so that a job that changes state is not
	// missed.
	for _, req := range []*pb.JobsRequest{{}, {Queue: f.Queue, State: "ready"}, {Queue: f.Queue, State: "running"}} {
		for {
			page, err := retry(ctx, f.Partner.Job.List, req)
			if err != nil {
				return false, err
			}
			if slices.ContainsFunc(page.Jobs, holds) {
				return true, nil
			}
			if req.Cursor = page.Cursor; req.Cursor == "" || req.Queue == "" {
				break
			}
		}
	}
	return false, nil
}

const secondsPerHour = 3600

// checkPrice refuses a job whose core-hour costs more than MaxPrice. It asks for the cost of at least an
// hour, because that of a very short run is mostly rounding and the price of its start.
func (f *Forwarder) checkPrice(ctx context.Context, spec *pb.JobSpec) error {
	if f.MaxPrice == "" {
		return nil
	}
	found, err := retry(ctx, f.Partner.Job.Queues, &pb.QueuesRequest{Under: f.Queue, Limit: 1})
	if err != nil || len(found.Queues) == 0 {
		return err // without a queue, the submission fails
	}
	seconds := max(spec.TimeLimitSeconds, min(secondsPerHour, found.Queues[0].MaxTimeSeconds))
	sample := &pb.JobSpec{Queue: f.Queue, Payer: f.Payer, Project: f.Project, Size: spec.Size, TimeLimitSeconds: seconds}
	quote, err := retry(ctx, f.Partner.Job.Quote, &pb.QuoteJobsRequest{Jobs: []*pb.JobSpec{sample}})
	if err != nil || len(quote.Held) == 0 {
		return err
	}
	cost := quote.Held[0]
	coreHours := big.NewRat(int64(max(spec.Size.GetCoreThousandths(), 1000)*seconds), 1000*secondsPerHour)
	allowed := new(big.Rat).Mul(rational(f.MaxPrice), coreHours)
	minorUnit := rational(fmt.Sprintf("1e-%d", decimals(cost.Amount)))
	if rational(cost.Amount).Cmp(allowed.Add(allowed, minorUnit)) < 0 { // a quote is rounded up
		return nil
	}
	price := new(big.Rat).Quo(rational(cost.Amount), coreHours).FloatString(decimals(cost.Amount) + 2)
	return refusal(fmt.Sprintf("the partner asks %s %s a core-hour for this job, and the forwarder's --max-price is %s", price, cost.Asset, f.MaxPrice))
}
