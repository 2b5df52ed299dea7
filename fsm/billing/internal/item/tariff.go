package item

import (
	"iter"
	"slices"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
)

// SharedTariff is the tariff (asset and price class) of a bill whose usage all has the same one. The asset is empty if
// the usage is free. It is derived from the bill's header, and stored so that a report need not decode thousands of
// headers.
type SharedTariff struct {
	Bill schema.BillKey
	priceplan.Tariff
}

func (t *SharedTariff) fields(f kv.Fields) kv.Fields {
	return t.Bill.Fields(f).Text(&t.Asset, &t.Class)
}

var sharedTariffs = kv.NewTable(&schema.Tables, "usage/item_tariff", (*SharedTariff).fields,
	func(t SharedTariff) schema.MonthFirstKey { return schema.MonthFirstKey(t.Bill) }, 0).Filtered()

func init() { headers.OnChange(updateSharedTariff) }

func updateSharedTariff(tx *kv.Tx, _ kv.RawKey, before, after *Header) {
	old, _ := before.sharedTariff()
	current, isShared := after.sharedTariff()
	switch {
	case current == old:
	case isShared:
		sharedTariffs.Put(tx, current)
	default:
		sharedTariffs.Delete(tx, schema.MonthFirstKey(old.Bill))
	}
}

// sharedTariff returns the zero value if the header is nil, or its usage may have several tariffs.
func (header *Header) sharedTariff() (SharedTariff, bool) {
	if header == nil || len(header.Funds) == 0 {
		return SharedTariff{}, false
	}
	_, end := calendar.Month(header.Key.Month)
	isAccruing := len(header.Stretches) > 0 && header.Sealed < end
	first := header.Funds[0].Tariff
	if isAccruing || slices.ContainsFunc(header.Funds, func(ownFunds Funds) bool { return ownFunds.Tariff != first }) {
		return SharedTariff{}, false
	}
	return SharedTariff{header.Key, first}, true
}

// SharedTariffs returns the shared tariffs of a range of bills. It leaves out bills that may have several tariffs.
func SharedTariffs(r kv.Reader, span schema.Span) iter.Seq[SharedTariff] {
	from, until := span.Bounds()
	return sharedTariffs.Between(r, from, until)
}

// HasWrongSharedTariff reports whether the stored tariff of a bill disagrees with its header.
func HasWrongSharedTariff(r kv.Reader, key schema.BillKey) bool {
	stored, _ := sharedTariffs.Get(r, schema.MonthFirstKey(key))
	want, _ := headers.Ref(r, key).sharedTariff()
	return stored != want
}
