package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"acquired/client"
	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
	"acquired/server/transport/pki"
)

const (
	// workersPerPrincipal is the number of workers that share a principal.
	workersPerPrincipal = 100
	// concurrentDials limits the workers that connect at once.
	concurrentDials = 64
)

// crew manages the workers of the workload "workers".
type crew struct {
	size int
	// authority issues the workers' certificates, and config is their base client configuration.
	authority *pki.Authority
	config    client.Config

	running sync.WaitGroup
	takes   atomic.Uint64
	// failed is the error of a worker that exited.
	failed atomic.Pointer[error]
	// started maps each job that has not started yet to a channel, which is closed when it does.
	started sync.Map
}

// workers creates a queue and starts the workers, each with its own connection. It returns a call that submits
// a job and waits until a worker starts it.
func workers(ctx context.Context, b *books) (call, error) {
	queue, crew := "/queue/bench/"+b.run, &b.crew
	if _, err := b.client.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}); err != nil {
		return nil, err
	}
	for _, operation := range []string{"View", "Work"} { // for everybody
		clause := &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: operation}}}
		annotate := &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: queue, Annotation: clause}}}
		if _, err := b.client.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{annotate}}); err != nil {
			return nil, err
		}
	}
	if err := crew.startAll(ctx, b, queue); err != nil {
		return nil, err
	}
	return func(ctx context.Context, caller, n int) (uint64, error) {
		id, started := b.id(caller, n), make(chan struct{})
		crew.started.Store(id, started)
		_, err := pb.NewJobClient(b.conn).Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Payload: []byte(id)}}})
		if err != nil {
			return 0, err
		}
		select {
		case <-started:
			return 0, nil
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}, nil
}

// startAll starts the workers, and returns once all are waiting for jobs. They run until ctx is cancelled.
func (c *crew) startAll(ctx context.Context, b *books, queue string) error {
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentDials)
	var config client.Config
	for i := 0; i < c.size && groupCtx.Err() == nil; i++ {
		if i%workersPerPrincipal == 0 {
			var err error
			if config, err = c.createPrincipal(ctx, b, i/workersPerPrincipal); err != nil {
				return errors.Join(err, group.Wait())
			}
		}
		own, at := config, i%len(config.Addresses)
		own.Addresses = slices.Concat(own.Addresses[at:], own.Addresses[:at])
		group.Go(func() error { return c.startWorker(ctx, own, queue) })
	}
	return group.Wait()
}

// startWorker starts one worker, and returns once it is waiting for jobs.
func (c *crew) startWorker(ctx context.Context, config client.Config, queue string) error {
	waiting := make(chan struct{})
	ended := make(chan error, 1)
	interceptor := c.watch(sync.OnceFunc(func() { close(waiting) }))
	config.DialOptions = append(slices.Clip(config.DialOptions), grpc.WithChainUnaryInterceptor(interceptor))
	connected, err := client.Dial(ctx, config)
	if err != nil {
		return err
	}
	c.running.Go(func() {
		defer connected.Close()
		err := work.Run(ctx, connected, work.Worker{Queues: []string{queue}, Size: &pb.JobSize{CoreThousandths: 1000}}, c.run)
		if err != nil {
			c.failed.Store(&err)
		}
		ended <- err
	})
	select {
	case <-waiting:
		return nil
	case err := <-ended:
		return cmp.Or(err, context.Cause(ctx))
	}
}

// failure returns an error if a worker has exited.
func (c *crew) failure() error {
	if err := c.failed.Load(); err != nil {
		return fmt.Errorf("a worker exited: %w", *err)
	}
	return nil
}

// createPrincipal creates the nth principal, and returns the client configuration for its workers.
func (c *crew) createPrincipal(ctx context.Context, b *books, n int) (config client.Config, err error) {
	path := fmt.Sprintf("%s/%d", b.program(), n)
	_, err = b.client.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: path, Parents: true}}}}})
	if err != nil {
		return config, err
	}
	pair, err := c.authority.IssuePrincipal(path, time.Now())
	config = c.config
	config.Certificate, config.Key = pair.CertificatePEM, pair.KeyPEM
	return config, err
}

// watch returns an interceptor that counts a worker's requests for a job, and calls onWait when it waits for
// one.
func (c *crew) watch(onWait func()) grpc.UnaryClientInterceptor {
	return func(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		switch method {
		case pb.Job_Wait_FullMethodName:
			onWait()
		case pb.Job_Take_FullMethodName:
			c.takes.Add(1)
		}
		return invoke(ctx, method, req, reply, conn, options...)
	}
}

// run handles a job by signalling its submitter.
func (c *crew) run(_ context.Context, task *work.Task) error {
	if started, ok := c.started.LoadAndDelete(string(task.Payload)); ok {
		close(started.(chan struct{}))
	}
	return nil
}
