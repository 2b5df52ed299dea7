package workload

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"acquired/client"
	"acquired/jepsen/internal/history"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// salesBooks is the cluster's account of the sales at the end of a run.
type salesBooks struct {
	// sales has those of the orders that were reserved and got no answer, by key.
	sales             map[string]*pb.Sale
	records           []*pb.CountedUsage
	revenue, reserved int
}

// period is a part of the run.
type period struct{ from, to time.Duration }

// audit compares what the buyers saw with the cluster's books.
func (s *shop) audit(ctx context.Context, p *Process) error {
	// Even the shortest run has each scenario, and tries a cap that is partly used.
	for _, scenario := range []func(context.Context, *Process){s.killDuringWork, s.killDuringFinish, s.buyTwice, s.exceedCap, s.exceedCap} {
		scenario(ctx, p)
	}
	for _, replica := range s.replicas {
		replica.Kill()
	}
	if s.overCap != nil {
		return s.overCap
	}
	books, err := s.readBooks(client.WithRead(ctx, client.Latest), p)
	if err != nil {
		return err
	}
	var undone []period
	p.load.recorder.Update(func(h *history.History) { undone = undonePeriods(h) })
	if err := books.check(s.orders, undone); err != nil {
		return err
	}
	return books.summarize(s.orders)
}

// undonePeriods returns for each restore the period whose writes it may have undone. That starts when the
// last write was sent that the backup is known to contain.
func undonePeriods(h *history.History) (periods []period) {
	for _, r := range h.Restores {
		undone := period{to: r.Return}
		for _, op := range h.Ops {
			if op.Write() && op.Accepted() && !op.Repeat && op.Index <= r.Backup {
				undone.from = max(undone.from, op.Call)
			}
		}
		periods = append(periods, undone)
	}
	return periods
}

func (s *shop) readBooks(ctx context.Context, p *Process) (*salesBooks, error) {
	c, err := client.Open(ctx, p.load.cluster.Path("cluster", "operator.context"))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	books := &salesBooks{sales: make(map[string]*pb.Sale)}
	// Wait first, because looking a sale up would also expire it.
	if err := books.awaitExpiry(ctx, c); err != nil {
		return nil, err
	}
	for _, b := range buyers {
		// A sale that finished after its expiry is still due.
		if _, err := c.Usage.Settle(ctx, &pb.SettleUsageRequest{Project: b.project()}); err != nil {
			return nil, err
		}
		if err := books.readRecords(ctx, c, b); err != nil {
			return nil, err
		}
	}
	if err := books.readRevenue(ctx, c); err != nil {
		return nil, err
	}
	for _, o := range s.orders {
		if !o.got(http.StatusContinue) || o.got(http.StatusOK) {
			continue
		}
		books.sales[o.key], err = s.findSale(ctx, c, o)
		if err != nil {
			return nil, err
		}
	}
	return books, nil
}

func (b *salesBooks) awaitExpiry(ctx context.Context, c *client.Client) error {
	for {
		if err := b.readRevenue(ctx, c); err != nil {
			return fmt.Errorf("wait for reservations of %d to expire: %w", b.reserved, err)
		}
		if b.reserved == 0 {
			return nil
		}
		time.Sleep(retryPause)
	}
}

func (b *salesBooks) readRevenue(ctx context.Context, c *client.Client) error {
	res, err := c.Ledger.Balance(ctx, &pb.BalanceRequest{Path: salesRevenue})
	if err != nil {
		return err
	}
	b.revenue, b.reserved = number(res.Balance), number(res.CreditsPending)
	return nil
}

func (b *salesBooks) readRecords(ctx context.Context, c *client.Client, of buyer) error {
	req := &pb.UsageRecordsRequest{Project: of.project(), Limit: wholePage}
	for {
		res, err := c.Usage.Records(ctx, req)
		if err != nil {
			return err
		}
		b.records = append(b.records, res.Records...)
		if res.Cursor == "" {
			return nil
		}
		req.Cursor = res.Cursor
	}
}

// findSale repeats an order, and returns its sale, or nil if the cluster had none.
func (s *shop) findSale(ctx context.Context, c *client.Client, o *order) (*pb.Sale, error) {
	res, err := c.Usage.Reserve(ctx, &pb.ReserveRequest{
		Id: o.key, Authorization: s.authorizations[o.buyer], Resource: soldResource, Action: soldAction,
		AtMost: []*pb.SaleMeasure{{Name: "tokens", Quantity: strconv.Itoa(reservedTokens)}},
	})
	if errors.Is(err, fault.Insufficient) {
		return nil, nil
	}
	if err != nil || !res.Repeated {
		return nil, err
	}
	return res.Sale, nil
}

func (o *order) got(status int) bool { return slices.Contains(o.statuses, status) }

// check returns an error unless each finished sale was charged once, nothing else was, and all other
// reservations have expired.
func (b *salesBooks) check(orders []*order, undone []period) error {
	charged, total := make(map[string]int), 0
	for _, record := range b.records {
		tokens := number(record.Quantities[0].Quantity)
		charged[record.Id] += tokens
		total += tokens
	}
	if b.revenue != total || b.reserved != 0 {
		return fmt.Errorf("the revenue is %d with %d reserved, want %d for the records and nothing reserved", b.revenue, b.reserved, total)
	}
	for _, o := range orders {
		mayBeUndone := slices.ContainsFunc(undone, func(p period) bool { return p.from <= o.lastAnswer && o.placed <= p.to })
		id, err := b.finishedSale(o, mayBeUndone)
		if err != nil {
			return fmt.Errorf("order %s with the responses %v: %w", o.key, o.statuses, err)
		}
		if id == "" || mayBeUndone && charged[id] == 0 {
			continue
		}
		if charged[id] != o.tokens {
			return fmt.Errorf("order %s used %d tokens, and %s was charged for %d", o.key, o.tokens, id, charged[id])
		}
		delete(charged, id)
	}
	if len(charged) > 0 {
		return fmt.Errorf("no finished order explains the charges %v", charged)
	}
	return nil
}

// finishedSale returns the id of the sale that must have been charged for an order, if any.
func (b *salesBooks) finishedSale(o *order, mayBeUndone bool) (string, error) {
	sale := b.sales[o.key]
	switch {
	case o.got(http.StatusBadRequest) || o.got(http.StatusUnauthorized) || o.got(http.StatusForbidden):
		return "", errors.New("a valid request was refused as the user's fault")
	case len(o.receipts) > 1:
		return "", errors.New("one payment bought several answers")
	case len(o.receipts) == 1:
		return o.receipts[0], nil
	case !o.got(http.StatusContinue), sale == nil && mayBeUndone:
		return "", nil
	case sale == nil:
		return "", errors.New("its reservation is lost")
	case sale.State == "finished" && o.prompted:
		return sale.Id, nil
	case sale.State != "expired":
		return "", fmt.Errorf("%s is %s, want it expired", sale.Id, sale.State)
	}
	return "", nil
}

// summarize prints what the run covered. A service that sells nothing is an error.
func (b *salesBooks) summarize(orders []*order) error {
	if len(b.records) == 0 {
		return fmt.Errorf("none of %d orders was charged: see the logs of the service", len(orders))
	}
	unanswered, capped := make(map[string]int), 0
	for _, o := range orders {
		unanswered[b.sales[o.key].GetState()]++
		if o.buyer == cappedBuyer && o.got(http.StatusPaymentRequired) {
			capped++
		}
	}
	fmt.Printf("sales: of %d orders, %d were charged once (%d without an answer), %d expired, and %d were refused at the cap\n",
		len(orders), len(b.records), unanswered["finished"], unanswered["expired"], capped)
	return nil
}
