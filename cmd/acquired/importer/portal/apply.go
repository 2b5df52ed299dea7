package portal

import (
	"context"
	"fmt"
	"slices"

	"acquired/client"
	"acquired/cmd/acquired/cli"
)

// rowsPerTransaction keeps a transaction within the limit of 100 steps, because a row has up to two.
const rowsPerTransaction = 50

// Apply makes the changes in order, and stops at the first error.
func (p *Plan) Apply(ctx context.Context) error {
	for _, start := range p.starts {
		if err := start(ctx); err != nil {
			return err
		}
	}
	pending := slices.DeleteFunc(slices.Clone(p.Rows), func(o Outcome) bool { return o.write == nil && o.addition == nil })
	for done := 0; done < len(pending); {
		written, err := writeRows(ctx, p.client, nextGroup(pending[done:]))
		done += written
		if err != nil {
			failed := pending[done]
			err = fmt.Errorf("%s: %s: %w", failed.Place(), failed.Detail, err)
			return cli.WithHint(err, "%d of %d changes were made; to continue, run the same command again", done, p.Count(toChange))
		}
	}
	return nil
}

// nextGroup returns the additions at the start of rows, or else the first row.
func nextGroup(rows []Outcome) []Outcome {
	size := 0
	for size < min(len(rows), rowsPerTransaction) && rows[size].addition != nil {
		size++
	}
	return rows[:max(size, 1)]
}

// writeRows returns how many of the rows it has written. If the cluster refuses them as one transaction, it
// writes them one by one: that finds the row at fault, and accepts a member whom somebody else has just added.
func writeRows(ctx context.Context, c *client.Client, rows []Outcome) (written int, err error) {
	if len(rows) > 1 {
		err := addTogether(ctx, c, rows)
		if err == nil {
			return len(rows), nil
		}
		if isFatal(ctx, err) {
			return 0, err
		}
	}
	for i, o := range rows {
		if o.addition != nil {
			err = o.addition(ctx, c.Project)
		} else {
			err = o.write(ctx)
		}
		if err != nil {
			return i, err
		}
	}
	return len(rows), nil
}

func addTogether(ctx context.Context, c *client.Client, rows []Outcome) error {
	tx := client.NewTransaction(c)
	for _, o := range rows {
		if err := o.addition(ctx, tx.Project); err != nil {
			return err
		}
	}
	return tx.Commit(ctx)
}
