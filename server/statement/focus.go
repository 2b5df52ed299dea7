package statement

import (
	"cmp"
	"fmt"
	"math/big"
	"path"
	"regexp"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
)

// focusColumns are the mandatory columns of FOCUS 1.2, the conditional ones that apply, and one of
// our own.
var focusColumns = []string{
	"BilledCost", "BillingAccountId", "BillingAccountName", "BillingCurrency", "BillingPeriodEnd", "BillingPeriodStart",
	"ChargeCategory", "ChargeClass", "ChargeDescription", "ChargeFrequency", "ChargePeriodEnd", "ChargePeriodStart",
	"ConsumedQuantity", "ConsumedUnit", "ContractedCost", "ContractedUnitPrice", "EffectiveCost", "InvoiceIssuerName",
	"ListCost", "ListUnitPrice", "PricingQuantity", "PricingUnit", "ProviderName", "PublisherName",
	"ServiceCategory", "ServiceName", "SkuId", "SkuPriceId", "SubAccountId", "SubAccountName", "x_Person",
}

var currencyCode = regexp.MustCompile(`^[A-Z]{3}$`)

// FOCUS returns a header and a row for each charge, correction and write-off, as version 1.2 of the
// FinOps Open Cost and Usage Specification defines them. An empty cell is null.
func FOCUS(s *pb.UsageStatementResponse, provider string) ([][]string, error) {
	rows := [][]string{focusColumns}
	for _, a := range s.Assets {
		if !currencyCode.MatchString(a.Asset) {
			return nil, fmt.Errorf("FOCUS requires an ISO 4217 currency code, and the asset %s is not one", a.Asset)
		}
		for _, l := range a.Lines {
			if l.Kind == "payment" || l.Kind == "refund" {
				continue
			}
			cells := focusCells(s.Month, l)
			cells["BillingCurrency"] = a.Asset
			cells["InvoiceIssuerName"], cells["ProviderName"], cells["PublisherName"] = provider, provider, provider
			row := make([]string, len(focusColumns))
			for i, name := range focusColumns {
				row[i] = cells[name]
			}
			rows = append(rows, row)
		}
	}
	return rows, nil
}

func focusCells(month string, l *pb.UsageStatementLine) map[string]string {
	top, _, _ := strings.Cut(strings.TrimPrefix(l.Project, "/project/"), "/")
	billed := l.Amount
	if l.Kind == "uncharged" {
		billed = "0"
	}
	c := map[string]string{
		"BilledCost": billed, "EffectiveCost": billed, "ListCost": billed, "ContractedCost": billed,
		"BillingAccountId": "/project/" + top, "BillingAccountName": top,
		"SubAccountId": l.Project, "SubAccountName": strings.TrimPrefix(l.Project, "/project/"),
		"ChargeCategory": "Adjustment", "ChargeFrequency": "One-Time", "ChargeDescription": strings.TrimSuffix(l.Kind+": "+Detail(l), ": "),
		"ServiceCategory": "Other", "ServiceName": strings.TrimPrefix(l.Resource, "/resource/"), "x_Person": l.Person,
	}
	c["BillingPeriodStart"], c["BillingPeriodEnd"] = bounds(month)
	c["ChargePeriodStart"], c["ChargePeriodEnd"] = bounds(l.Period)
	if l.Period != month {
		c["ChargeClass"] = "Correction"
	}
	metric, quantity, unit, price := l.Metric, l.Quantity, cmp.Or(l.Unit, "Units"), l.Price
	if l.Kind == "jobs" || l.Kind == "claims" { // they are paid as a whole, not by metric
		metric, quantity, price = l.Kind, "1", l.Amount
	}
	if l.Kind == "jobs" {
		c["ServiceCategory"] = "Compute"
	}
	if metric == "" {
		return c
	}
	c["ChargeCategory"], c["ChargeFrequency"] = "Usage", "Usage-Based"
	c["SkuId"] = path.Join(c["ServiceName"], l.Plan, metric)
	if l.Kind == "correction" && l.Period != month { // a corrected price changes the cost, but not the quantity
		return c
	}
	c["SkuPriceId"] = c["SkuId"] + "@" + price
	c["ConsumedQuantity"], c["ConsumedUnit"], c["PricingQuantity"], c["PricingUnit"] = quantity, unit, quantity, unit
	c["ListUnitPrice"], c["ContractedUnitPrice"] = price, price
	c["ListCost"] = product(quantity, price)
	c["ContractedCost"] = c["ListCost"]
	return c
}

// bounds returns the start of a month and that of the next.
func bounds(month string) (start, end string) {
	first, _ := time.Parse("2006-01", month)
	return first.Format(time.RFC3339), first.AddDate(0, 1, 0).Format(time.RFC3339)
}

// product multiplies two decimal numbers exactly.
func product(a, b string) string {
	x, _ := new(big.Rat).SetString(a)
	y, _ := new(big.Rat).SetString(b)
	digits, _ := x.Mul(x, y).FloatPrec()
	return x.FloatString(digits)
}
