package portal

import (
	"errors"
	"fmt"
	"math/big"
	"strings"

	"acquired/cmd/acquired/internal/lazyregexp"
	"acquired/cmd/acquired/internal/sheetnumber"
)

var numberAndAsset = lazyregexp.New(`^([0-9][0-9.,' ]{0,60}?) ?([A-Za-z][A-Za-z0-9_-]*)?$`)

// parseAmount reads a number, which the asset may follow. decimal is "point", "comma", or empty if it
// is not known.
func parseAmount(cell, decimal, asset string) (*big.Rat, error) {
	invalid := fmt.Errorf("%q is not an amount such as 250000.00 or 250000 %s", cell, asset)
	m := numberAndAsset().FindStringSubmatch(sheetnumber.Plain(cell))
	if m == nil || m[2] != "" && !strings.EqualFold(m[2], asset) {
		return nil, invalid
	}
	amount, err := sheetnumber.Parse(m[1], decimal)
	if errors.Is(err, sheetnumber.ErrInvalid) {
		return nil, invalid
	}
	return amount, err
}

// floatNumber is how databases print usage. A spreadsheet's 1.2E+06 has lost digits, and does not match.
var floatNumber = lazyregexp.New(`^\d{1,30}(\.\d{1,30})?(e[+-]?\d{1,2})?$`)

// usedIn reads the usage of a row, with all its decimals.
func (p *planner) usedIn(r row, asset string) (*big.Rat, error) {
	cell := r.Cells["used"]
	if cell == "" {
		return new(big.Rat), nil
	}
	// An export that does not group the digits of its amount means a fraction by 123.456.
	isFromDatabase := r.isExported() && r.delimiter != ';' && strings.Trim(r.Cells["amount"], "0123456789") == ""
	if floatNumber().MatchString(cell) && (p.Decimal == "point" || p.Decimal == "" && isFromDatabase) {
		used, _ := new(big.Rat).SetString(cell)
		return used, nil
	}
	used, err := parseAmount(cell, p.Decimal, asset)
	if err != nil {
		return nil, fmt.Errorf("used: %w", err)
	}
	return used, nil
}
