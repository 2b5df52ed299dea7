package portal

import (
	"fmt"
	"math/big"
	"strings"

	"acquired/cmd/acquired/internal/lazyregexp"
)

var (
	numberAndAsset = lazyregexp.New(`^([0-9][0-9.,' ]{0,60}?) ?([A-Za-z][A-Za-z0-9_-]*)?$`)
	groupedDigits  = lazyregexp.New(`^(\d+|[1-9]\d{0,2}( \d{3})+)$`)
	twoReadings    = lazyregexp.New(`^[1-9]\d{0,2}[.,]\d{3}$`)
	plainSpaces    = strings.NewReplacer("\u00a0", " ", "\u202f", " ", "\u2009", " ", "’", "'")
)

// parseAmount reads a number, which the asset may follow. decimal is "point", "comma", or empty if it
// is not known.
func parseAmount(cell, decimal, asset string) (*big.Rat, error) {
	invalid := fmt.Errorf("%q is not an amount such as 250000.00 or 250000 %s", cell, asset)
	m := numberAndAsset().FindStringSubmatch(plainSpaces.Replace(cell))
	if m == nil || m[2] != "" && !strings.EqualFold(m[2], asset) {
		return nil, invalid
	}
	number := m[1]
	mark := map[string]string{"point": ".", "comma": ","}[decimal]
	if last := strings.LastIndexAny(number, ".,"); mark == "" && last >= 0 {
		if twoReadings().MatchString(number) {
			return nil, fmt.Errorf("%q can be read in two ways: give --decimal point or comma", cell)
		}
		if candidate := number[last : last+1]; strings.Count(number, candidate) == 1 {
			mark = candidate
		}
	}
	whole, fraction := number, "0"
	if mark != "" && strings.Contains(number, mark) {
		whole, fraction, _ = strings.Cut(number, mark)
	}
	whole = strings.NewReplacer(".", " ", ",", " ", "'", " ").Replace(whole)
	if !groupedDigits().MatchString(whole) || fraction == "" || strings.Trim(fraction, "0123456789") != "" {
		return nil, invalid
	}
	amount, _ := new(big.Rat).SetString(strings.ReplaceAll(whole, " ", "") + "." + fraction)
	return amount, nil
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
