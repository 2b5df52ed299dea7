package award

import (
	"cmp"
	"context"
	"errors"
	"math/big"
	"path"
	"slices"
	"strings"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	monthLayout = "2006-01"
	// historySuffix ends the plan of usage that was imported without a charge.
	historySuffix = "#uncharged"
	// maxReads limits the attempts to get a consistent view of a project that is being charged.
	maxReads = 10
)

// Books is this cluster's side of a comparison: a project's allocations and usage, including the usage of
// subprojects that spend its funds.
type Books struct {
	Project     string
	Allocations []*pb.ProjectAllocation
	Annotations []*pb.Annotation
	// AsOf is the time of the other system's export, or zero if unknown. Its figures include all usage that
	// ended before then.
	AsOf time.Time
	// Funded has the projects that get their own funds from this import.
	Funded map[string]bool
	// Warnings has the differences that a comparison could not explain.
	Warnings []string

	debts []charge
	// free has the uncharged bills of open months, which the project's first allocation would pay.
	free []charge
	// later has the usage since AsOf.
	later []charge
	// expected has the jobs in the export that the connector has yet to charge.
	expected []EndedJob
}

// A charge is all or part of a bill. Its amount is nil if unknown.
type charge struct {
	project, resource, asset string
	amount                   *big.Rat
	decimals                 int
	monthEnd                 int64
}

func chargeOf(bill *pb.UsageBill, amount *big.Rat) charge {
	month, _ := time.Parse(monthLayout, bill.Month)
	_, fraction, _ := strings.Cut(bill.Amount, ".")
	return charge{
		project:  bill.Project,
		resource: bill.Resource,
		asset:    bill.Asset,
		amount:   amount,
		decimals: len(fraction),
		monthEnd: month.AddDate(0, 1, 0).UnixNano(),
	}
}

// Read loads the allocations and usage of an existing project, and retries if the project is charged
// meanwhile. It changes nothing in the cluster.
func (b *Books) Read(ctx context.Context, c *client.Client) error {
	var before []string
	for attempt := range maxReads + 1 {
		after, err := b.readStanding(ctx, c)
		if err != nil || attempt > 0 && slices.Equal(before, after) {
			return err
		}
		before = after
		if err := b.dropCharged(ctx, c); err != nil {
			return err
		}
		if err := b.readUsage(ctx, c); err != nil {
			return err
		}
	}
	return fault.Conflict.New("cannot read a stable balance for %s: it was charged during each of %d attempts; import again", b.Project, maxReads)
}

// readStanding reads the allocations and the debts. It returns the figures that a charge would change.
func (b *Books) readStanding(ctx context.Context, c *client.Client) (figures []string, err error) {
	b.Allocations, err = List(ctx, c, b.Project)
	if err != nil {
		return nil, err
	}
	for _, a := range b.Allocations {
		figures = append(figures, a.Used)
	}
	unpaid, err := b.readBills(ctx, c, &pb.UsageBillsRequest{Unpaid: true})
	b.debts = nil
	for _, bill := range unpaid {
		b.debts = append(b.debts, chargeOf(bill, amountOf(bill.Due)))
		figures = append(figures, bill.Due)
	}
	return figures, err
}

func (b *Books) readBills(ctx context.Context, c *client.Client, req *pb.UsageBillsRequest) (bills []*pb.UsageBill, _ error) {
	req.Project, req.Limit = b.Project, 1000
	for page, err := range client.Pages(ctx, c.Usage.Bills, req) {
		if err != nil {
			return nil, err
		}
		bills = append(bills, slices.DeleteFunc(page.Bills, b.isPaidElsewhere)...)
	}
	return bills, nil
}

// isPaidElsewhere reports whether a bill is not paid from this project's funds, now or after the import.
func (b *Books) isPaidElsewhere(bill *pb.UsageBill) bool {
	if !bill.Uncharged {
		return cmp.Or(bill.Payer, bill.Project) != b.Project
	}
	return b.isFundedBelow(bill.Project) || strings.HasSuffix(bill.Plan, historySuffix)
}

// isFundedBelow reports whether the import funds a subproject, or one of its ancestors below b.Project.
func (b *Books) isFundedBelow(subproject string) bool {
	for below := subproject; len(below) > len(b.Project); below = path.Dir(below) {
		if b.Funded[below] {
			return true
		}
	}
	return false
}

// Settle pays the project's debts now instead of at the next hourly payment, where the caller may, so that the
// import's own writes do not trigger that payment. It reports whether the books must be read again.
func (b *Books) Settle(ctx context.Context, c *client.Client) (bool, error) {
	for _, debt := range b.debts {
		_, err := c.Usage.Settle(ctx, &pb.SettleUsageRequest{Project: debt.project})
		if err != nil && !errors.Is(err, fault.Denied) && !errors.Is(err, fault.NotFound) {
			return false, err
		}
	}
	return len(b.debts) > 0, nil
}
