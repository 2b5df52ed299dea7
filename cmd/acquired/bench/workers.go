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
	"acquired/server/pki"
)

const (
	// eachPrincipal is how many workers have the same principal.
	eachPrincipal = 100
	// hiring is how many workers connect at once.
	hiring = 64
)

// crew are the workers of the workload "workers".
type crew struct {
	size int
	// authority makes their certificates, and config is how they reach the nodes.
	authority *pki.Authority
	config    client.Config

	running sync.WaitGroup
	takes   atomic.Uint64
	// failed is the error of a worker that exited.
	failed atomic.Pointer[error]
	// started has a channel for each job that nobody runs yet.
	started sync.Map
}

// workers makes a queue and workers, each with a connection of its own, and gives a call that submits
// a job and waits until one of them runs it.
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
	if err := crew.hire(ctx, b, queue); err != nil {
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

// hire returns when all workers wait. They do so until ctx ends.
func (c *crew) hire(ctx context.Context, b *books, queue string) error {
	group, hired := errgroup.WithContext(ctx)
	group.SetLimit(hiring)
	var config client.Config
	for i := 0; i < c.size && hired.Err() == nil; i++ {
		if i%eachPrincipal == 0 {
			var err error
			if config, err = c.principal(ctx, b, i/eachPrincipal); err != nil {
				return errors.Join(err, group.Wait())
			}
		}
		own, at := config, i%len(config.Addresses)
		own.Addresses = slices.Concat(own.Addresses[at:], own.Addresses[:at])
		group.Go(func() error { return c.begin(ctx, own, queue) })
	}
	return group.Wait()
}

// begin returns when a worker waits.
func (c *crew) begin(ctx context.Context, config client.Config, queue string) error {
	waits, ended := make(chan struct{}), make(chan error, 1)
	config.DialOptions = append(slices.Clip(config.DialOptions), grpc.WithChainUnaryInterceptor(c.watch(sync.OnceFunc(func() { close(waits) }))))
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
	case <-waits:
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

// principal makes a principal, and gives the configuration of its workers.
func (c *crew) principal(ctx context.Context, b *books, n int) (config client.Config, err error) {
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

// watch counts how often workers ask for a job, and says when one waits.
func (c *crew) watch(waits func()) grpc.UnaryClientInterceptor {
	return func(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		switch method {
		case pb.Job_Wait_FullMethodName:
			waits()
		case pb.Job_Take_FullMethodName:
			c.takes.Add(1)
		}
		return invoke(ctx, method, req, reply, conn, options...)
	}
}

// run runs a job.
func (c *crew) run(_ context.Context, task *work.Task) error {
	if started, ok := c.started.LoadAndDelete(string(task.Payload)); ok {
		close(started.(chan struct{}))
	}
	return nil
}
