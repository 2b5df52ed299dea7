package report

import (
	"math/big"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

// This file shows the bills of a cluster that has not been upgraded to format 4.

func billRowFormat3(v *command.ReadView, b *bill.Bill, told *acl.Names) billRow {
	versions, format := priceplan.VersionsOf(v, b.Key.Resource, b.Key.Plan), system.CurrentFormat(v)
	shown := &pb.UsageBill{Project: string(b.ProjectPath), Resource: told.Of(b.ResourcePath), Plan: b.Key.Plan, Month: schema.MonthName(b.Key.Month)}
	active := b.HasPayer()
	if format >= 3 {
		active = b.AssignPayer(v, versions, v.Time)
	} else if schema.IsSameNode(v, b.ProjectPath, b.Key.Project) && schema.IsSameNode(v, b.ResourcePath, b.Key.Resource) { // a namesake's payer owes nothing
		active = b.FindPayer(v)
	}
	asset, scale := b.Currency(b.LineUsages(v, versions, v.Time))
	items := b.Items(v, versions, v.Time, asset)
	amount, outstanding := bill.TotalOf(items), new(big.Int)
	if format < 3 {
		amount = schema.ClampToAmount(amount).Big()
	}
	if b.HasPayer() {
		outstanding = b.Outstanding(schema.Sub(amount, b.Credit))
	}
	if active || outstanding.Sign() <= 0 {
		shown.Payer = told.Of(b.Of)
	}
	unlessZero := func(n *big.Int) string {
		if schema.OrZero(n).Sign() == 0 {
			return ""
		}
		return schema.FormatSigned(n, scale)
	}
	shown.Asset, shown.Amount, shown.Paid = asset, schema.FormatSigned(amount, scale), schema.FormatSigned(schema.Add(b.Paid().Big(), b.Credit), scale)
	shown.Due, shown.RefundDue = schema.ClampToAmount(outstanding).Format(scale), unlessZero(schema.ClampToAmount(schema.Sub(nil, outstanding)).Big())
	shown.Credit, shown.WrittenOff = unlessZero(b.Credit), unlessZero(b.WrittenOff)
	if shown.WrittenOff != "" {
		shown.WriteOffReason = b.WriteOffReason
	}
	for _, it := range items {
		shown.Lines = append(shown.Lines, it.Describe(versions, scale))
	}
	shown.Uncharged = !b.HasPayer()
	return billRow{shown, items}
}

// assetFormat3 returns that in which a series is charged in a month, or could be.
func (b *builder) assetFormat3(s *bill.Series, m *priceplan.Metric, month int64) string {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}
	asset, ok := b.assets[key]
	if !ok {
		of, _ := bill.Table.Get(b.v, key)
		asset = of.Payer.Asset
		if asset == "" && schema.IsSameNode(b.v, s.ProjectPath, s.Project) {
			f, _ := funds.FundsInMonth(b.v, s.ProjectPath, s.ResourcePath, b.versions(s), month)
			asset = f.Asset
		}
		b.assets[key] = asset
	}
	if asset == "" && len(m.Prices) > 0 {
		return m.Prices[0].Asset
	}
	return asset
}
