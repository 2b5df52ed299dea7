package portal

import (
	"errors"
	"fmt"
	"math/big"
	"strings"

	"acquired/cmd/acquired/cli/argtype"
	"acquired/server/shared/sheet"
)

var numberAndAsset = argtype.LazyRegexp(`^([0-9](?:[0-9.,' ]{0,60}[0-9])?) ?([A-Za-z][A-Za-z0-9_-]*)?$`)

// numberOf returns an amount without its asset, or "" if the cell is no amount.
func numberOf(cell string) string {
	if m := numberAndAsset().FindStringSubmatch(sheet.ASCIISpaces(cell)); m != nil {
		return m[1]
	}
	return ""
}

// parseAmount parses a number, optionally followed by the asset's code. decimal is "point", "comma", or empty
// if the decimal separator is unknown.
func parseAmount(cell, decimal, asset string) (*big.Rat, error) {
	invalid := fmt.Errorf("%q is not an amount such as 250000.00 or 250000 %s", cell, asset)
	m := numberAndAsset().FindStringSubmatch(sheet.ASCIISpaces(cell))
	if m == nil || m[2] != "" && !strings.EqualFold(m[2], asset) {
		return nil, invalid
	}
	amount, err := sheet.ParseNumber(m[1], decimal)
	if errors.Is(err, sheet.ErrNoNumber) {
		return nil, invalid
	}
	return amount, err
}

// floatNumber matches usage as databases print it. It does not match a spreadsheet's 1.2E+06, which has lost
// digits.
var floatNumber = argtype.LazyRegexp(`^\d{1,30}(\.\d{1,30})?(e[+-]?\d{1,2})?$`)

// usedIn reads the usage of a row, with all its decimals.
func (p *planner) usedIn(r row, asset string) (*big.Rat, error) {
	cell := r.Cells["used"]
	if cell == "" {
		return new(big.Rat), nil
	}
	// If an export has no separators in the amount, then the point in a usage such as 123.456 is a decimal
	// point.
	isFromDatabase := r.isExported() && r.delimiter != ";" && strings.Trim(r.Cells["amount"], "0123456789") == ""
	usesPoint := p.Decimal == sheet.Point || p.Decimal == "" && isFromDatabase
	if floatNumber().MatchString(cell) && usesPoint {
		return sheet.ParseNumber(cell, sheet.Point)
	}
	used, err := parseAmount(cell, p.Decimal, asset)
	if err != nil {
		return nil, fmt.Errorf("used: %w", err)
	}
	return used, nil
}
