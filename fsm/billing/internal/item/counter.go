package item

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
)

// An item is the usage of a bill with the same days and funds. Sums and maxima go to the item of their record. Levels
// (gauges and intervals) go to stretches, which are periods of at most a day. Sealing fixes the stretches up to now.

// Counter adds the usage of one command to the items of one bill. It reads and writes only the items that
// change. It must not be used once the bill has been settled or reassigned.
type Counter struct {
	// IsHistory says that the bill was imported. A record from before the first funds then gets the import's payer.
	IsHistory bool

	tx *command.Tx
	// header may be out of date, except for the funds that it has and, once sealed, its stretches.
	header   Header
	isSealed bool
	// changed are the items to which the command has added.
	changed map[Key]bool
	// buffered are the items that wait for Flush. Their positions are nil unless Buffer was called.
	buffered  []*Item
	positions map[Key]int
}

// NewCounter returns a counter for a bill that has no state from before format 5, or has been converted.
func NewCounter(tx *command.Tx, key schema.BillKey) *Counter {
	return &Counter{tx: tx, header: HeaderOf(tx, key), changed: make(map[Key]bool)}
}

// Add adds the sums of a new record to its item, and sets r.Item. The caller adds maxima with AddMaximum.
func (c *Counter) Add(r *bill.Record, version *priceplan.Version, timeline funds.Timeline) {
	it := c.itemFor(r, timeline)
	it.AddTime(r)
	if r.Month != 0 {
		it.recordIDs = addIDs(it.recordIDs, []string{r.ID}, maxLateIDs)
	}
	it.Quantities = slices.Clone(it.Quantities)
	for i := range version.Metrics {
		switch m, quantity := &version.Metrics[i], r.Quantities[i]; {
		case !r.Counts(m, i):
		case m.Function == priceplan.Sum:
			it.Quantities.addInPlace(r.LineOf(m), quantity)
		default:
			it.Quantities.addInPlace(r.LineOf(m), new(big.Int))
		}
	}
	c.changed[it.Key] = true
	c.put(it)
}

// itemFor returns the item for a record's days and funds, which may be new. It sets r.Item to its serial number.
func (c *Counter) itemFor(r *bill.Record, timeline funds.Timeline) Item {
	validFunds, _ := bill.FundsOfRecord(timeline, r)
	if !validFunds.IsCharged() && c.IsHistory {
		validFunds = c.header.firstChargedOr(validFunds)
	}
	position := c.positionOfFunds(validFunds)
	for r.Item = 1; ; r.Item++ {
		key := c.header.DailyKey(r)
		it, exists := c.get(key)
		if !exists {
			return Item{Key: key, Funds: position, Time: r.Used()}
		}
		if it.Funds == position {
			return it
		}
	}
}

func (header *Header) firstChargedOr(free funds.Snapshot) funds.Snapshot {
	for _, ownFunds := range header.Funds {
		if ownFunds.IsCharged() {
			return ownFunds.Snapshot
		}
	}
	return free
}

// positionOfFunds returns the position of some funds in the header. It stores them if they are new.
func (c *Counter) positionOfFunds(validFunds funds.Snapshot) uint32 {
	if i := c.header.findFunds(&validFunds); i >= 0 {
		return uint32(i)
	}
	c.header = HeaderOf(c.tx, c.header.Key)
	position := c.header.addFunds(validFunds)
	headers.Put(c.tx.Tx, c.header)
	return position
}

// Remove takes the sums and intervals of a record out of the items. For an interval, the bill must be sealed.
func (c *Counter) Remove(r *bill.Record, version *priceplan.Version) {
	it, exists := c.get(c.header.KeyOf(r))
	for i := range version.Metrics {
		switch m := &version.Metrics[i]; {
		case m.Function == priceplan.Sum && r.Quantities[i].Sign() != 0:
			it.Quantities.Add(r.LineOf(m), schema.Sub(nil, r.Quantities[i]))
		case m.Function == priceplan.Interval && r.Month == 0:
			levelChange := schema.Sub(r.Quantities[version.BeforeIndex(i)], r.Quantities[i])
			c.ChangeLevel(r.LineOf(m), levelChange, r.Start)
		}
	}
	if exists {
		it.noteRemoval(r, version)
		c.put(it)
	}
}

// IsCharged reports whether a counted record costs money.
func (c *Counter) IsCharged(r *bill.Record) bool {
	header := HeaderOf(c.tx, c.header.Key)
	it, exists := c.get(header.KeyOf(r))
	return exists && header.Funds[it.Funds].IsCharged()
}

// Seal must be called before the points or lines of a gauge or an interval change.
func (c *Counter) Seal(paths schema.Paths, versions priceplan.Versions, timeline funds.Timeline) {
	if c.isSealed {
		return
	}
	c.isSealed = true
	c.header = HeaderOf(c.tx, c.header.Key)
	header := &c.header
	beginsStretch := func(at int64) bool {
		validFunds := timeline.ForAccrual(versions, at, max(at, header.Known))
		return !header.continuesAt(at, &validFunds)
	}
	if slices.ContainsFunc(header.undecidedTimes(timeline, c.tx.Time), beginsStretch) {
		row := bill.StoredOrEmpty(c.tx, header.Key, paths)
		b := Load(c.tx, &row, versions, c.tx.Time)
		if len(b.Stretches) == 0 {
			b.Known = c.tx.Time
			b.sealStretches()
		}
		b.Store(c.tx)
		c.header = b.Header
	}
	c.changed[header.emptyItemOf(len(header.Stretches)-1).Key] = true
}

// IsInLastStretch reports whether a time is in the last stretch, where ChangeLevel has nothing to do.
func (c *Counter) IsInLastStretch(at int64) bool {
	return at >= c.header.Stretches[len(c.header.Stretches)-1].From
}

// ChangeLevel changes the level of a gauge or an interval from a time on. The bill must be sealed.
func (c *Counter) ChangeLevel(line bill.LineID, by *big.Int, from int64) {
	later := c.header.Stretches[1:]
	i := slices.IndexFunc(later, func(s Stretch) bool { return s.From > from })
	// The last stretch needs no update, because Load gives it whatever the other stretches lack of the line.
	if i < 0 || by.Sign() == 0 {
		return
	}
	it := c.header.emptyItemOf(i)
	if row, exists := c.get(it.Key); exists {
		it = row
	}
	it.Quantities.Add(line, Accrual(by, from, later[i].From))
	it.levels.Add(line, by)
	c.put(it)
	allTotals.Delete(c.tx.Tx, c.header.Key)
}

// HasChanged reports whether the command has added a record to an item, or a level that accrues in it now.
func (c *Counter) HasChanged(it *Item) bool { return c.changed[it.Key] }
