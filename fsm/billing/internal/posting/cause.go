package posting

import (
	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// A posting is a row of the monthly file for the finance office: one payment, refund or write-off. Commands add postings
// through a Cause, which also collects them for the command's response.

// Cause is a command that moves money, with the postings that it has made. Background work uses nil.
type Cause struct {
	Reason string
	// Jobs has the ids of the jobs or records that are being corrected.
	Jobs []string
	// CreditedJob is the id by which its user knows a job that is refunded in part.
	CreditedJob string
	// RefundTo takes the refunds of frozen and closed accounts. It may be zero.
	RefundTo project.Paying

	made      []Posting
	positions map[Key]int
	// passedTo has the account that got the remainder of each ended allocation.
	passedTo map[project.Paying]project.Paying
}

// NewCause returns the cause of a command. refundTo is empty, or the path of an account that the caller
// may View.
func NewCause(tx *command.Tx, reason, refundTo string) (*Cause, error) {
	if refundTo == "" {
		return &Cause{Reason: reason}, nil
	}
	p, err := path.ParseBelow(tree.Accounts, "account", refundTo)
	if err != nil {
		return nil, err
	}
	if err := acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.View, Path: p}}); err != nil {
		return nil, err
	}
	id, _, _, err := ledger.AccountAt(tx, p)
	if err != nil {
		return nil, err
	}
	return &Cause{Reason: reason, RefundTo: project.Paying{ID: id, Path: p}}, nil
}

// Post adds a posting to the file of its usage month or, if that is closed, to the first open file.
func (c *Cause) Post(tx *command.Tx, p Posting) {
	if !p.prepare(tx) {
		return
	}
	if p.Kind.isFiled() {
		p.FileMonth = max(p.UsageMonth, firstOpenFile(tx))
		p.store(tx)
	}
	if c != nil {
		c.remember(p)
	}
}

// PostUnbilled is Post for jobs, claims and prepaid storage. It does nothing until Files is first stored after the
// upgrade, because all earlier payments get opening postings, which are made from the ledger's journal.
func (c *Cause) PostUnbilled(tx *command.Tx, p Posting) {
	if tx.Format < Format {
		return
	}
	files, started := LoadFiles(tx)
	if !started {
		return
	}
	c.Post(tx, p)
	if p.Kind == Refund || p.Kind == Payment && p.Reason != "" {
		p.FileMonth = max(p.UsageMonth, files.FirstOpen)
		p.Note(UnbilledChanged).Record(tx)
	}
}

func (c *Cause) remember(p Posting) {
	if c.positions == nil {
		c.positions = make(map[Key]int)
	}
	key, amount := p.Key(), p.Amount
	i, ok := c.positions[key]
	if !ok {
		i = len(c.made)
		c.positions[key] = i
		p.Amount = nil
		c.made = append(c.made, p)
	}
	c.made[i].Amount = schema.Add(c.made[i].Amount, amount)
}

// NotePassedOn records that an ended allocation has passed its money on to another account, so that the response can say
// where a refund went. It records nothing, and forgets an earlier recipient, unless the money left in full.
func (c *Cause) NotePassedOn(allocation, to project.Paying, inFull bool) {
	if c == nil {
		return
	}
	if !inFull {
		delete(c.passedTo, allocation)
		return
	}
	if c.passedTo == nil {
		c.passedTo = make(map[project.Paying]project.Paying)
	}
	c.passedTo[allocation] = to
}

// finalRecipient follows a refund through the renewals that have also ended. It returns "" if the refund stayed.
func (c *Cause) finalRecipient(refunded project.Paying) (last path.Path) {
	for range len(c.passedTo) {
		next, ok := c.passedTo[refunded]
		if !ok {
			break
		}
		refunded, last = next, next.Path
	}
	return last
}

// Describe returns the postings for the command's response.
func (c *Cause) Describe(tx *command.Tx) (rows []*pb.Recharge) {
	if c == nil || len(c.made) == 0 {
		return nil
	}
	names := acl.NamesFor(tx, &tx.Caller, tx.Time)
	for _, p := range c.made {
		if p.Amount.Sign() == 0 {
			continue
		}
		row := p.Describe(names)
		if p.Kind == Refund {
			row.PassedTo = names.Of(c.finalRecipient(p.Account))
		}
		rows = append(rows, row)
	}
	return rows
}

// IsClosed reports whether the postings for the usage of a month go to a later file.
func IsClosed(tx *command.Tx, month int64) bool { return month < firstOpenFile(tx) }
