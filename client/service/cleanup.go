package service

import (
	"context"
	"crypto/rand"
	"log/slog"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// cleanupTimeout is less than the 15 minutes for which the cluster recognizes a retry.
	cleanupTimeout = 10 * time.Minute
	// cleanupWait lets a cleanup finish before its caller exits or its user retries, unless the cluster is slow.
	cleanupWait = 500 * time.Millisecond
	maxCleanups = 10_000
)

// cleanups has an element for each one that is running.
type cleanups chan struct{}

// Charges have their own limit, because a release that is dropped loses no money.
var (
	charges  = make(cleanups, maxCleanups)
	releases = make(cleanups, maxCleanups)
)

// start ends a sale in the background, where the client's retries can outlast an outage.
func (running cleanups) start(ctx context.Context, log *slog.Logger, end func(context.Context) error) {
	select {
	case running <- struct{}{}:
	default:
		log.Error("a sale is left to expire, because too many others are waiting for the cluster", "limit", maxCleanups)
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	go func() {
		defer cancel()
		if err := end(ctx); err != nil {
			log.Error("a sale is left to expire", "error", err)
		}
		<-running
	}()
	select {
	case <-ctx.Done():
	case <-time.After(cleanupWait):
	}
}

// reserve sends an order, and abandons it if it gets no answer.
func (s *Service) reserve(ctx context.Context, req *pb.ReserveRequest) (*pb.ReserveResponse, error) {
	if _, ok := client.RequestID(ctx); ok { // the caller can still get the answer
		return s.client.Usage.Reserve(ctx, req)
	}
	ctx = client.WithRequestID(ctx, rand.Text())
	res, err := s.client.Usage.Reserve(ctx, req)
	if err != nil && fault.OutcomeOf(err) == fault.Unknown {
		log := slog.With("resource", req.Resource, "order", req.Id)
		releases.start(ctx, log, func(ctx context.Context) error { return s.abandon(ctx, req) })
	}
	return res, err
}

// abandon repeats an order under its request id, and withdraws it. If the original is still on
// its way, it will get the stored answer and reserve nothing.
func (s *Service) abandon(ctx context.Context, req *pb.ReserveRequest) error {
	res, err := s.client.Usage.Reserve(ctx, req)
	if err != nil && !isRefusal(err) {
		return err
	}
	if err != nil { // this request has reserved nothing
		return nil
	}
	// Nobody can share or retry an order without an id. So a release will do, which older clusters have too.
	end := &pb.FinishRequest{Id: res.Sale.Id}
	if req.Id != "" {
		requestID, _ := client.RequestID(ctx)
		end = &pb.FinishRequest{Abandon: &pb.AbandonedOrder{Sale: res.Sale.Id, RequestId: requestID}}
	}
	_, err = s.client.Usage.Finish(client.WithRequestID(ctx, rand.Text()), end)
	return err
}
