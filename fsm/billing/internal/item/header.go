package item

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
	"acquired/fsm/project"
)

// An item is the usage of a bill with the same days and funds. Its "own funds" are the allocations and payer recorded
// for it. A source is one allocation, payer or named account that can pay. A tariff is an asset and a price class.

// maxFunds limits the different sets of funds on a bill. Usage beyond the limit records no allocations or accounts.
const maxFunds = 256

// Header is what the items of a bill have in common.
type Header struct {
	Key schema.BillKey
	// Funds and Sources only grow, because items name them by position.
	Funds   []Funds
	Sources []fill.Source
	// Refunds are payments that cover nothing, and could not be returned yet.
	Refunds []Refund
	// BudgetedRefunds are the parts of the Refunds that still count against a budget.
	BudgetedRefunds []BudgetedRefund

	// Stretches divide the time in which gauges and intervals accrue. They are decided up to Sealed.
	Stretches []Stretch
	Sealed    int64
	// Known is when the first gauge was counted. The stretches before it use the funds as they were then.
	Known int64

	// IsClosed says that ClosedCharges has the bill's own lines as they were when its month closed.
	IsClosed      bool
	ClosedCharges []bill.Charge
	// WhyWrittenOff is the reason for the latest write-off.
	WhyWrittenOff string
	// explanation is for the postings of the next settlement.
	explanation Explanation

	// IsDividing is true while the records from before format 5 are being moved from Undivided items to daily items.
	IsDividing bool
	// DividedUntil is the last record that has been moved.
	DividedUntil bill.RecordKey
	// Cuts are the times at which the funds changed, as known at the conversion. They divide converted days,
	// because format 4 applied backdated funds record by record.
	Cuts []int64

	// isCorrected is true once a correction has made the items of each grant round separately. See rounding.go.
	isCorrected bool
	// UnusedCredits have found no charge to cover. diverted has the refunds of credits that went to a substitute.
	UnusedCredits []LooseCredit
	diverted      []funds.DivertedRefund
}

func (header *Header) fields(f kv.Fields) kv.Fields {
	f = kv.List(f.With(header.Key.Fields), &header.Funds, schema.MaxStored, (*Funds).fields)
	f = kv.List(f, &header.Sources, schema.MaxStored, sourceFields)
	f = kv.List(f, &header.Refunds, schema.MaxStored, (*Refund).fields)
	f = kv.List(f, &header.BudgetedRefunds, schema.MaxStored, (*BudgetedRefund).fields)
	f = kv.List(f, &header.Stretches, schema.MaxStored, (*Stretch).fields).Int(&header.Sealed, &header.Known)
	f = kv.List(f.Bool(&header.IsClosed), &header.ClosedCharges, schema.MaxStored, chargeFields)
	f = kv.List(f, &header.Cuts, schema.MaxStored, func(at *int64, f kv.Fields) kv.Fields { return f.Int(at) })
	f = f.Text(&header.WhyWrittenOff).With(header.explanation.fields).Bool(&header.IsDividing).With(header.DividedUntil.Fields)
	if f.End(!header.isCorrected) {
		return f
	}
	f = kv.List(f.Bool(&header.isCorrected), &header.UnusedCredits, funds.MaxCredits, (*LooseCredit).fields)
	return kv.List(f, &header.diverted, funds.MaxCredits, (*funds.DivertedRefund).Fields)
}

func chargeFields(c *bill.Charge, f kv.Fields) kv.Fields {
	f = schema.BigField(&c.Amount, schema.BigField(&c.Quantity, lineFields(&c.LineID, f)))
	return f.Amount(&c.Price).Int(&c.Corrects).Text(&c.Asset, &c.Class).Bool(&c.Uncharged)
}

var headers = kv.NewTable(&schema.Tables, "usage/item_header", (*Header).fields, func(h Header) schema.BillKey { return h.Key }, 0).Filtered()

// HasHeader reports whether a bill is divided into items.
func HasHeader(r kv.Reader, key schema.BillKey) bool { return headers.Ref(r, key) != nil }

// HeaderOf returns a copy of a bill's header, or an empty one.
func HeaderOf(r kv.Reader, key schema.BillKey) Header {
	header, _ := headers.Get(r, key)
	header.Key = key
	header.Funds, header.Sources = slices.Clip(header.Funds), slices.Clip(header.Sources)
	header.Stretches = slices.Clone(header.Stretches)
	return header
}

// KeyOf returns the key of the item that has a counted record.
func (header *Header) KeyOf(r *bill.Record) Key {
	// A record from before format 5 stays in the Undivided item of its part until the division reaches it.
	if r.Item == 0 && r.Key.Compare(header.DividedUntil) > 0 {
		return Key{Bill: header.Key, Part: r.Part, Kind: Undivided}
	}
	return header.DailyKey(r)
}

// DailyKey returns the key of the item for a record's days. A record from before format 5 names no item, so
// its key follows from its part and its times.
func (header *Header) DailyKey(r *bill.Record) Key {
	start := max(r.Start, r.Key.End-maxDays*calendar.Day)
	k := Key{Bill: header.Key, Part: NoPart, Kind: Recorded, LastDay: dayOf(r.Key.End), FirstDay: dayOf(start), Serial: r.Item}
	if r.Item == 0 {
		// Records share an item only if they start between the same two cuts, and end between the same two cuts.
		beforeStart, _ := slices.BinarySearch(header.Cuts, r.Start+1)
		beforeEnd, _ := slices.BinarySearch(header.Cuts, r.Key.End+1)
		k.Part = r.Part
		k.Serial = uint32(beforeEnd*(len(header.Cuts)+1) + beforeStart)
	}
	return k
}

// Funds are the own funds of some items.
type Funds struct {
	funds.Snapshot
	// Inherited marks the funds of usage from before format 4, which list no allocations.
	Inherited bool
}

func (ownFunds *Funds) fields(f kv.Fields) kv.Fields {
	return f.With(ownFunds.Fields).Bool(&ownFunds.Inherited)
}

// matches reports whether the funds equal a snapshot. It ignores the budget, which can change at any time.
func (ownFunds *Funds) matches(s *funds.Snapshot) bool {
	return !ownFunds.Inherited && ownFunds.Project == s.Project && ownFunds.Tariff == s.Tariff && slices.Equal(ownFunds.Allocations, s.Allocations) &&
		slices.Equal(ownFunds.Accounts, s.Accounts) && slices.Equal(ownFunds.Shares, s.Shares)
}

func (header *Header) findFunds(s *funds.Snapshot) int {
	for i := range header.Funds {
		if header.Funds[i].matches(s) {
			return i
		}
	}
	return -1
}

// addFunds returns the position of some funds, and adds them if they are new.
func (header *Header) addFunds(s funds.Snapshot) uint32 {
	if i := header.findFunds(&s); i >= 0 {
		return uint32(i)
	}
	if len(header.Funds) >= maxFunds && !s.IsEmpty() {
		return header.addFunds(funds.Snapshot{Project: s.Project, Tariff: s.Tariff, Scale: s.Scale})
	}
	header.Funds = append(header.Funds, Funds{Snapshot: s})
	return uint32(len(header.Funds) - 1)
}

// Refund is money that has yet to be returned to an account.
type Refund struct {
	Account project.Paying
	Amount  *big.Int
	why     Explanation
	// IsConverted says that it has been owed since before format 5.
	IsConverted bool
}

func (r *Refund) fields(f kv.Fields) kv.Fields {
	return schema.BigField(&r.Amount, f.With(r.Account.Fields, r.why.fields).Bool(&r.IsConverted))
}

// HasFreeFunds reports whether some usage of the bill is free, or has been.
func (header *Header) HasFreeFunds() bool {
	return slices.ContainsFunc(header.Funds, func(ownFunds Funds) bool { return !ownFunds.IsCharged() })
}

// WasCharged reports whether some usage of the bill costs money, or has.
func (header Header) WasCharged() bool {
	return slices.ContainsFunc(header.Funds, func(ownFunds Funds) bool { return ownFunds.IsCharged() })
}

// IsFree reports whether the bill has usage, and none of it was ever charged.
func (header Header) IsFree() bool { return len(header.Funds) > 0 && !header.WasCharged() }

// OnlyTariff returns the tariff of a bill, if all its usage is certain to be charged in the same one, and
// each line is rounded once.
func (header *Header) OnlyTariff() (only priceplan.Tariff, ok bool) {
	shared, _ := header.sharedTariff()
	return shared.Tariff, shared.Asset != "" && header.isRoundedOnce()
}
