package usage

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/importer/accounting"
	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A cloud's FOCUS file has all charges of its billing accounts for its period. So if it lacks a row of an earlier import of
// the same account, the cloud has revised that row, however little the two files resemble each other. Records do not keep
// their account, so the import's label does.

// billingAccountOf returns a row's billing account in the form that an import keeps, or "". Providers vary the case of
// their ids. An id that a label cannot hold is replaced by its hash.
//
// The month of the bill is part of it, because the rows of two bills overlap in time: a bill has usage that was reported
// too late for the last one, and purchases that last for a year.
func billingAccountOf(l *accounting.Line) string {
	account := strings.ToLower(l.BillingAccount)
	if account != "" && l.BillingMonth != "" {
		account += " (" + l.BillingMonth + ")"
	}
	if len(account) > billing.MaxLabel || !utf8.ValidString(l.BillingAccount) || strings.ContainsFunc(account, unicode.IsControl) {
		return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(account)))
	}
	return account
}

// sendLines sends the records of some lines, with their billing accounts in the label.
func (im *importer) sendLines(ctx context.Context, c *client.Client, lines []accounting.Line) (*pb.SubmitUsageResponse, error) {
	records := cli.Described(lines, func(l accounting.Line) *pb.UsageRecord { return l.Record })
	var accounts []string
	for i := range lines {
		account := billingAccountOf(&lines[i])
		if account != "" && len(accounts) < billing.MaxBillingAccounts && !slices.Contains(accounts, account) {
			accounts = append(accounts, account)
		}
	}
	if len(accounts) == 0 || im.keepsNoAccounts.Load() {
		return im.send(ctx, c, records)
	}
	withAccounts := im.destination
	withAccounts.label = proto.CloneOf(im.label)
	withAccounts.label.BillingAccounts = accounts
	res, err := withAccounts.send(ctx, c, records)
	if !fault.IsUnsupported(err) {
		return res, err
	}
	if !im.keepsNoAccounts.Swap(true) {
		im.warn("the cluster is not upgraded yet, and cannot keep the billing account: undo this import before you import a revised file")
	}
	return im.send(ctx, c, records)
}

// cloudBill is what a FOCUS file covers.
type cloudBill struct {
	accounts map[string]bool
	// first and last are when its first and last rows end. They leave out corrections, which are dated in an earlier
	// bill's period without repeating that bill.
	first, last int64
	// start is when its first row starts.
	start int64
	// hasStart has a key for each earlier row that ends before first. It is set if a new row starts in the same way.
	hasStart map[slot]bool
}

func newCloudBill() cloudBill {
	return cloudBill{accounts: make(map[string]bool), first: math.MaxInt64, start: math.MaxInt64, hasStart: make(map[slot]bool)}
}

func (b *cloudBill) add(l *accounting.Line) {
	b.accounts[billingAccountOf(l)] = true
	if !l.IsCorrection {
		b.start = min(b.start, cmp.Or(l.Record.StartUnixNanos, l.Record.EndUnixNanos))
		b.first, b.last = min(b.first, l.Record.EndUnixNanos), max(b.last, l.Record.EndUnixNanos)
	}
}

// withoutEnd is what stays the same when the row of a day or month that had only begun is completed.
func (s slot) withoutEnd() slot {
	s.end = 0
	return s
}

// covers reports whether the bill would have an earlier row of one of its accounts, had the row not changed.
func (b *cloudBill) covers(row slot) bool {
	return b.first <= row.end && row.end <= b.last || b.hasStart[row.withoutEnd()]
}

// sharedAccount returns a billing account that an earlier import has too, or "".
func (b *cloudBill) sharedAccount(earlier *pb.UsageImport) string {
	for _, account := range earlier.GetBillingAccounts() {
		if b.accounts[account] {
			return account
		}
	}
	return ""
}

// isOfOtherAccounts reports whether an earlier import is known to have none of the bill's accounts.
func (b *cloudBill) isOfOtherAccounts(earlier *pb.UsageImport) bool {
	kept := len(earlier.GetBillingAccounts())
	areAllKnown := 0 < kept && kept < billing.MaxBillingAccounts
	return len(b.accounts) > 0 && areAllKnown && b.sharedAccount(earlier) == ""
}
