package paying

import (
	"strings"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// This file has the checks that need no model.

const (
	depositPrefix = "deposit-"
	// maxRounds bounds the loops that wait for the state machine to come to rest.
	maxRounds = 20
)

// books are what the test has read from the state machine. Amounts are by the paths of accounts.
type books struct {
	cursor         string
	balances, held map[string]cents
	// paid is what has gone to the revenue accounts, less refunds.
	paid map[string]cents
	// passedTo has the account that got each allocation's remainder, in the entries that were read last.
	passedTo map[string]string
	// holdName names the reservation that grew last.
	holdName   string
	closed     []*closedMonth
	statements map[statementKey]*pb.UsageStatementResponse
}

func newBooks() books {
	return books{
		balances: make(map[string]cents), held: make(map[string]cents), paid: make(map[string]cents),
		statements: make(map[statementKey]*pb.UsageStatementResponse),
	}
}

func isRevenue(path string) bool { return strings.HasPrefix(path, accountPath(incomeIn(""))) }

// readJournal reads the ledger's new entries, and returns what each account has paid in them.
func (c *centre) readJournal() map[string]cents {
	paid := make(map[string]cents)
	c.passedTo = make(map[string]string)
	for done := false; !done; {
		page := ask(c, ledger.Journal, &pb.JournalRequest{Cursor: c.cursor})
		for _, e := range page.Entries {
			c.book(e, paid)
		}
		c.cursor, done = page.Cursor, page.Done
	}
	for account, amount := range paid {
		c.paid[account] += amount
	}
	return paid
}

func (c *centre) book(e *pb.JournalEntry, paid map[string]cents) {
	amount := c.parse(e.Amount)
	switch e.Kind {
	case "hold":
		c.held[e.Debit] += amount
		c.holdName, _, _ = strings.Cut(e.Hold, "+")
		return
	case "release":
		c.held[e.Debit] -= amount
		return
	case "capture":
		c.held[e.Debit] -= amount
	}
	c.balances[e.Debit] -= amount
	c.balances[e.Credit] += amount
	if strings.HasPrefix(e.Description, "Remainder of") || strings.HasPrefix(e.Description, "Carried over from") {
		c.passedTo[e.Debit] = e.Credit
	}
	switch {
	case strings.HasPrefix(e.Id, depositPrefix):
	case isRevenue(e.Credit):
		paid[e.Debit] += amount
	case isRevenue(e.Debit):
		paid[e.Credit] -= amount
	}
}

func movesMoney(p *pb.Recharge) bool { return p.Kind == "payment" || p.Kind == "refund" }

func (c *centre) checkPostings(command string, postings []*pb.Recharge, moved map[string]cents) {
	if !c.hasItems() {
		return
	}
	posted := make(map[string]cents)
	for _, p := range filter(postings, movesMoney) {
		posted[p.Account] += c.parse(p.Amount)
	}
	wantAmounts(c, "the postings of "+command+" and the ledger", posted, moved)
	for _, p := range postings {
		var want string
		if p.Kind == "refund" {
			want = c.lastToReceive(p.Account)
		}
		if p.PassedTo != want {
			c.t.Fatalf("%s returns the posting %v, and the ledger passed it on to %q", command, p, want)
		}
	}
}

// lastToReceive follows an allocation's remainder through its renewals. It returns "" if none has left.
func (c *centre) lastToReceive(account string) (last string) {
	for next := c.passedTo[account]; next != ""; next = c.passedTo[next] {
		last = next
	}
	return last
}

// settle settles one project after another until nothing moves, and returns the postings. A project's
// second settlement may only move money if another project's settlement has done so in between.
func (c *centre) settle(paths []string) (all []*pb.Recharge) {
	var lastMoved string
	for range maxRounds {
		var commands []*statev1.Command
		for _, path := range paths {
			commands = append(commands, fsmtest.Command(c.Operator, billing.Settle, &pb.SettleUsageRequest{Project: path}))
		}
		var postings []*pb.Recharge
		for i, result := range c.Apply(commands...) {
			res, err := fsmtest.Answer(c.t, billing.Settle, result)
			if err != nil {
				c.t.Fatalf("settle %s: %v", paths[i], err)
			}
			own := filter(res.Postings, movesMoney)
			if len(own) == 0 {
				continue
			}
			if lastMoved == paths[i] {
				c.t.Fatalf("a second settlement moves money: %v", own)
			}
			lastMoved, postings = paths[i], append(postings, own...)
		}
		moved := c.readJournal()
		c.checkPostings(billing.Settle.Name, postings, moved)
		if len(moved) == 0 {
			return all
		}
		all = append(all, postings...)
	}
	if c.hasItems() { // format 4 may divide a budget again at each settlement
		c.t.Fatalf("money still moves after %d settlements", maxRounds)
	}
	return all
}

// file returns the postings of a month.
func (c *centre) file(month hours) *pb.RechargesResponse {
	file := ask(c, billing.Recharges, &pb.RechargesRequest{MonthUnixNanos: month.nanos(), Final: true})
	if file.Cursor != "" {
		c.t.Fatalf("the file of %s has more than one page", month)
	}
	return file
}

func (c *centre) sumFiles(now hours) map[fileKey]cents {
	sums := make(map[fileKey]cents)
	for month := march; month <= now; month = month.nextMonth() {
		for _, p := range filter(c.file(month).Rows, movesMoney) {
			sums[fileKey{month, c.parseMonth(p.UsageMonth), p.Project, p.Resource, p.Account}] += c.parse(p.Amount)
		}
	}
	return sums
}

// checkBooks checks what must hold after any history.
func (c *centre) checkBooks(now hours) {
	filed := make(map[string]cents)
	for key, amount := range c.sumFiles(now) {
		filed[key.Account] += amount
	}
	wantAmounts(c, "the monthly files and the ledger", filed, c.paid)
	c.checkClosedMonths()
	c.compareDepartments(march.nanos(), now.nextMonth().nanos())
	if findings := ask(c, billing.Verify, &pb.VerifyUsageRequest{}).Findings; len(findings) > 0 {
		c.t.Fatalf("usage verify finds %q", findings)
	}
}
