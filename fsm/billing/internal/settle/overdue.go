package settle

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/format4"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/system"
	"acquired/fsm/tree"
)

// Overdue returns a month that ended before endedBefore, and for which a project has an unpaid bill on a resource. A
// bill that was never charged, although its plan has prices, counts as unpaid until the project has funds.
func Overdue(r kv.Reader, projectPath, resource path.Path, endedBefore, now int64) (month int64, ok bool) {
	format := system.CurrentFormat(r)
	if format < 4 {
		return bill.OverdueFormat3(r, projectPath, resource, endedBefore, now)
	}
	projectRef, resourceRef := tree.RefTo(r, projectPath), tree.RefTo(r, resource)
	last, _ := calendar.Month(endedBefore)
	for b := range bill.Table.Between(r, schema.FirstBillKey(projectRef.NodeID, 0), schema.FirstBillKey(projectRef.NodeID, last)) {
		if b.Key.Resource != resourceRef.NodeID {
			continue
		}
		versions := priceplan.VersionsOf(r, resourceRef.NodeID, b.Key.Plan)
		// A bill with a debt always has its next settlement scheduled, so the others need not be read.
		if b.Next != 0 && len(readBill(r, format, &b, versions, now).Debts()) > 0 {
			return b.Key.Month, true
		}
		_, monthEnd := calendar.Month(b.Key.Month)
		version := versions.At(monthEnd - 1)
		if !wasCharged(r, format, &b) && version != nil && len(version.Revenue) > 0 {
			if _, funded := funds.FundsOf(r, projectPath, resource, b.Key.Plan, now); !funded {
				return b.Key.Month, true
			}
		}
	}
	return 0, false
}

func wasCharged(r kv.Reader, format uint32, b *bill.Bill) bool {
	return format >= item.Format && item.HeaderOf(r, b.Key).WasCharged() || format4.WasCharged(r, b)
}

// IsOverdue reports whether a bill has a debt that its next settlement is not expected to pay.
func IsOverdue(v *command.ReadView, b *bill.Bill) bool {
	reading := Read(v, b)
	if len(reading.Debts()) == 0 {
		return false
	}
	// A debt also counts if its month closed at least a day ago, and no settlement is due within the next hour.
	isLongClosed := b.Next > v.Time+schema.Hour && v.Time >= schema.ClosesAt(v, b.Key.Month)+calendar.Day
	return b.Warned || isLongClosed || reading.FallsShort()
}
