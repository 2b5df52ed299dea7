package billing

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
)

// verifyItems checks the items of each bill (the portions of its usage that are paid separately) against the bill's
// usage and stored totals. It skips bills that have not been divided into items.
func (f *verifier) verifyItems() {
	for row := range bill.Table.All(f.v) {
		if !item.HasHeader(f.v, row.Key) {
			continue
		}
		b := item.Load(f.v, &row, priceplan.VersionsOf(f.v, row.Key.Resource, row.Key.Plan), f.v.Time)
		findings := b.Verify()
		if item.HasWrongSharedTariff(f.v, row.Key) {
			findings = append(findings, "reports use a different tariff than the bill's items")
		}
		for _, finding := range findings {
			f.addFinding("the bill of %s for plan %s of %s in %s: %s",
				row.ProjectPath, row.Key.Plan, row.ResourcePath, schema.MonthName(row.Key.Month), finding)
		}
	}
}
