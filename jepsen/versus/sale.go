package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"acquired/jepsen/versus/internal/harness"
)

const (
	// shopProjects is the number of projects. Each has one member, who has one key.
	shopProjects = 1000
	// A sale reserves reservedTokens and uses usedTokens. A token costs 1.
	reservedTokens, usedTokens = 100, 7
	// projectFunds outlast any run.
	projectFunds = 1_000_000_000
)

const (
	saleInOneProject  = "sale, one project"
	saleInAllProjects = "sale, 1000 projects"
)

// saleLoads only call the leader, as the Go client and PostgreSQL's callers do.
var saleLoads = []row{
	{work: saleInOneProject, callers: 1, atLeader: true},
	{work: saleInOneProject, callers: 16, atLeader: true},
	{work: saleInOneProject, callers: 256, atLeader: true},
	{work: saleInAllProjects, callers: 1, atLeader: true},
	{work: saleInAllProjects, callers: 16, atLeader: true},
	{work: saleInAllProjects, callers: 256, atLeader: true},
}

// A seller is a system with a paid service and its customers.
type seller interface {
	// sell reserves and finishes a sale to the member of a project, and checks both responses.
	sell(ctx context.Context, caller, project int, order string) error
	// checkBooks checks that the books show this number of sales, and no reserved money.
	checkBooks(ctx context.Context, sales int64) error
	stop() error
}

// A shop is a peer for the sale's rows. It gives each system the same orders.
type shop struct {
	seller
	sales atomic.Int64
}

// sellTo makes the next sale, in one of the first projects.
func (s *shop) sellTo(ctx context.Context, caller, projects int) error {
	number := s.sales.Add(1)
	return s.sell(ctx, caller, int(number)%projects, fmt.Sprint("order-", number))
}

// warmUp makes one sale in each project, so that no row measures a project's first.
func (s *shop) warmUp(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(64)
	for caller := range shopProjects {
		group.Go(func() error { return s.sellTo(ctx, caller, shopProjects) })
	}
	return group.Wait()
}

func (s *shop) rate(ctx context.Context, r row, duration time.Duration) (float64, error) {
	projects := shopProjects
	if r.work == saleInOneProject {
		projects = 1
	}
	rate, err := harness.Drive(ctx, r.callers, duration, func(ctx context.Context, caller, _ int) error {
		return s.sellTo(ctx, caller, projects)
	})
	if err != nil {
		return 0, err
	}
	return rate, s.checkBooks(ctx, s.sales.Load())
}
