package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"acquired/jepsen/versus/internal/harness"
)

//go:embed sale.sql
var saleSchema string

// pgx prepares each query once for each connection.
const (
	reserveQuery = "select sale_id, held from reserve(1, $1, $2, $3, $4)"
	finishQuery  = "select finish(1, $1, $2)"
	booksQuery   = `select
		(select sum(spent) from project), (select sum(reserved) from project),
		(select sum(cost) from usage), (select count(*) from usage), (select count(*) from audit),
		(select count(*) from pg_stat_replication where sync_state = 'quorum')`
)

// postgresSeller sells with the two functions of sale.sql.
type postgresSeller struct{ *postgres }

func startPostgresShop(ctx context.Context, s settings) (peer, error) {
	nodes, err := harness.NewProcesses()
	if err != nil {
		return nil, err
	}
	p := postgresSeller{&postgres{Processes: nodes, programs: s.postgres}}
	opened := &shop{seller: p}
	if err := p.begin(ctx, s, opened); err != nil {
		return nil, errors.Join(p.Explain("start", err), p.stop())
	}
	return opened, nil
}

func (p postgresSeller) begin(ctx context.Context, s settings, opened *shop) error {
	if err := p.postgres.begin(ctx, s); err != nil {
		return err
	}
	if _, err := p.client.Exec(ctx, saleSchema); err != nil {
		return err
	}
	if _, err := p.client.Exec(ctx, "call create_customers($1, $2)", shopProjects, projectFunds); err != nil {
		return err
	}
	if err := opened.warmUp(ctx); err != nil {
		return err
	}
	if _, err := p.client.Exec(ctx, "vacuum analyze"); err != nil {
		return err
	}
	return p.planOnEachConnection(ctx, slices.Max(s.callers))
}

// planOnEachConnection opens all connections, and makes sales on each until PostgreSQL keeps their plans. It rolls them back.
func (p postgresSeller) planOnEachConnection(ctx context.Context, connections int) error {
	const runsUntilPlanIsKept = 6
	var group errgroup.Group
	group.SetLimit(4)
	for project := range connections {
		conn, err := p.client.Acquire(ctx)
		if err != nil {
			return errors.Join(err, group.Wait())
		}
		defer conn.Release() // only at the end, so that the next one is new
		group.Go(func() error {
			tx, err := conn.Begin(ctx)
			if err != nil {
				return err
			}
			for run := range runsUntilPlanIsKept {
				err = errors.Join(err, sellThrough(ctx, tx, project, fmt.Sprint("warm-up-", run)))
			}
			return errors.Join(err, tx.Rollback(ctx))
		})
	}
	return group.Wait()
}

func (p postgresSeller) sell(ctx context.Context, _, project int, order string) error {
	return sellThrough(ctx, p.client, project, order)
}

// A querier is a pool, in which each query is a transaction, or one open transaction.
type querier interface {
	QueryRow(ctx context.Context, query string, args ...any) pgx.Row
}

func sellThrough(ctx context.Context, q querier, project int, order string) error {
	key, secret := fmt.Sprint("key-", project), fmt.Sprint("secret-", project)
	var sale, reserved, paid int64
	if err := q.QueryRow(ctx, reserveQuery, key, secret, order, reservedTokens).Scan(&sale, &reserved); err != nil {
		return err
	}
	if err := q.QueryRow(ctx, finishQuery, sale, usedTokens).Scan(&paid); err != nil {
		return err
	}
	if reserved != reservedTokens || paid != usedTokens {
		return fmt.Errorf("got %d reserved and %d paid, want %d and %d", reserved, paid, reservedTokens, usedTokens)
	}
	return nil
}

type postgresBooks struct{ spent, reserved, revenue, usageRows, auditRows, standbys int64 }

func (p postgresSeller) checkBooks(ctx context.Context, sales int64) error {
	var got postgresBooks
	err := p.client.QueryRow(ctx, booksQuery).Scan(&got.spent, &got.reserved, &got.revenue, &got.usageRows, &got.auditRows, &got.standbys)
	if err != nil {
		return err
	}
	want := postgresBooks{spent: sales * usedTokens, revenue: sales * usedTokens, usageRows: sales, auditRows: 2 * sales, standbys: 2}
	if got != want {
		return fmt.Errorf("the books show %+v, want %+v", got, want)
	}
	return nil
}
