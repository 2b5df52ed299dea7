package posting

import (
	"cmp"
	"crypto/sha256"
	"math/big"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// Format is the first format that has postings.
const Format = 5

// Kind says what a posting did. The numbers are stored.
type Kind uint8

const (
	// Payment moved money from an account to a revenue account.
	Payment Kind = iota
	// Refund moved money back.
	Refund
	// WriteOff gave up a debt.
	WriteOff
	// Credit cancelled a debt without moving money.
	Credit
	// RefundOwed is a refund that could not move yet.
	RefundOwed
)

// isFiled reports whether postings of this kind are stored in monthly files. The other two kinds appear only in
// responses, because a credit shrinks with the cost that it covers, and an owed refund is posted when it is paid.
func (k Kind) isFiled() bool { return k != Credit && k != RefundOwed }

var kindNames = [...]string{Payment: "payment", Refund: "refund", WriteOff: "write-off", Credit: "credit", RefundOwed: "refund-owed"}

// Posting is a row of the monthly file for the finance office. Postings that differ only in Amount and Step are merged.
type Posting struct {
	// UsageMonth is the start of the month of the usage.
	UsageMonth int64
	// Project is zero for a job outside projects.
	Project  tree.Ref
	Resource path.Path
	// Account paid or was refunded. It is zero for a write-off or a credit. InPlaceOf is the account that
	// had paid, if the refund went to another.
	Account, InPlaceOf project.Paying
	Asset              string
	// Amount is negative for a refund, and for a write-off or a credit that is reversed.
	Amount *big.Int
	Kind   Kind
	Reason string
	// Jobs has the ids of the jobs or records that were corrected.
	Jobs []string
	// Step is the latest ledger step that moved the money, if that is known.
	Step string

	// FileMonth, CostCode and the asset's Scale are set when the posting is made.
	FileMonth int64
	CostCode  string
	Scale     uint8
	// Allocation is set only by a restore, after which the account's allocation may no longer exist.
	Allocation string
	// closingCode replaces an empty CostCode once the file closes. It is not part of the key, so a restore
	// still recognizes the posting in an earlier backup.
	closingCode string
}

func (p *Posting) identity(f kv.Fields) kv.Fields {
	f = f.Int(&p.FileMonth, &p.UsageMonth).With(p.Project.Fields).Path(&p.Resource).With(p.Account.Fields, p.InPlaceOf.Fields)
	return f.Uint8((*uint8)(&p.Kind), &p.Scale).Text(&p.Asset, &p.CostCode, &p.Reason).Texts(&p.Jobs, schema.MaxStored)
}

func (p *Posting) fields(f kv.Fields) kv.Fields {
	f = schema.BigField(&p.Amount, f.With(p.identity)).Text(&p.Step, &p.Allocation)
	if f.End(p.closingCode == "") {
		return f
	}
	return f.Text(&p.closingCode)
}

// Key is the position of a posting. It has no names, because cursors contain it.
type Key struct {
	fileMonth int64
	project   uint64
	hash      [16]byte
}

// Key returns the posting's position.
func (p Posting) Key() Key {
	hash := sha256.Sum256(kv.Append(nil, p.identity))
	return Key{p.FileMonth, p.Project.NodeID, [16]byte(hash[:])}
}

// Fields is the [kv.Layout] of its position within the file.
func (k *Key) Fields(f kv.Fields) kv.Fields { return f.Uint(&k.project).Array(k.hash[:]) }

// AppendKey implements kv.Key.
func (k Key) AppendKey(b []byte) []byte {
	b = kv.AppendUint64Key(b, uint64(k.fileMonth))
	b = kv.AppendUint64Key(b, k.project)
	return append(b, k.hash[:]...)
}

// Table has the postings of all files.
var Table = kv.NewTable(&schema.Tables, "usage/posting", (*Posting).fields, Posting.Key, 0)

var _ = facts.Ignore(schema.ChargesReason, Table, filesTable, notes, erasedReasons)

// PostOpening records what was paid or written off before there were postings. It goes into the file of
// its usage month, or its FileMonth if that is later, even if the month is closed.
func PostOpening(tx *command.Tx, p Posting) {
	if !p.prepare(tx) {
		return
	}
	p.FileMonth = max(p.FileMonth, p.UsageMonth)
	files, _ := LoadFiles(tx)
	if p.FileMonth < files.KeptBefore {
		files.postDifference(tx, p)
		return
	}
	p.store(tx)
}

// prepare completes a new posting, and reports whether there is anything to post.
func (p *Posting) prepare(tx *command.Tx) bool {
	if tx.Format < Format || schema.OrZero(p.Amount).Sign() == 0 {
		return false
	}
	p.Scale = ledger.ScaleOf(tx, p.Asset)
	if p.InPlaceOf == p.Account {
		p.InPlaceOf = project.Paying{}
	}
	if p.Account.Path != "" {
		p.CostCode = CostCodeOf(tx, p.Account, tx.Time)
	}
	return true
}

// store adds the posting to its file.
func (p Posting) store(tx *command.Tx) {
	key := p.Key()
	before, _ := Table.Get(tx, key)
	p.Amount = schema.Add(before.Amount, p.Amount)
	if p.Amount.Sign() == 0 {
		Table.Delete(tx.Tx, key)
		return
	}
	Table.Put(tx.Tx, p)
}

// Describe returns the posting without the names that the caller may not View.
func (p *Posting) Describe(names *acl.Names) *pb.Recharge {
	row := &pb.Recharge{
		Project: names.Of(p.Project.Path), Resource: names.Of(p.Resource),
		Account: names.Of(p.Account.Path), InPlaceOf: names.Of(p.InPlaceOf.Path),
		Amount: schema.FormatSigned(p.Amount, p.Scale), Asset: p.Asset,
		Kind: kindNames[p.shownKind()], UsageMonth: schema.MonthName(p.UsageMonth), Reason: p.Reason, Jobs: p.Jobs,
	}
	if p.Kind.isFiled() {
		row.FileMonth = schema.MonthName(p.FileMonth)
	}
	if row.Account == string(p.Account.Path) {
		row.CostCode = cmp.Or(p.CostCode, p.closingCode)
	}
	return row
}

// shownKind makes the kind follow the sign. A restore stores a difference under the kind of the posting
// that it corrects, so that opposite differences cancel out.
func (p *Posting) shownKind() Kind {
	switch {
	case p.Kind == Payment && p.Amount.Sign() < 0:
		return Refund
	case p.Kind == Refund && p.Amount.Sign() > 0:
		return Payment
	}
	return p.Kind
}
