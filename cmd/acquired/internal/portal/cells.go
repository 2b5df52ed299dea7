package portal

import (
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	midnight    = regexp.MustCompile(`(?i)[ T](0?0:00(:00(\.0+)?)?|12:00(:00)? AM)(Z|\+00:00)?$`)
	yearLast    = regexp.MustCompile(`^(\d{1,2})([./-])(\d{1,2})[./-](\d{4})$`)
	dateLayouts = []string{"2006-1-2", "2006/1/2", "2006.1.2", "2-Jan-2006", "2 Jan 2006", "2 January 2006", "Jan 2, 2006", "Jan. 2, 2006", "January 2, 2006"}
)

// parseDay returns the start of a day in UTC. order is "dmy", "mdy", or empty if it is not known.
func parseDay(cell, order string) (time.Time, error) {
	text := midnight.ReplaceAllString(cell, "")
	if m := yearLast.FindStringSubmatch(text); m != nil {
		day, _ := strconv.Atoi(m[1])
		month, _ := strconv.Atoi(m[3])
		switch {
		case order == "mdy", order == "" && m[2] != "." && month > 12:
			day, month = month, day
		case order == "" && m[2] != "." && day <= 12 && day != month:
			return time.Time{}, fmt.Errorf("%q can be read in two ways: give --date-order dmy or mdy", cell)
		}
		text = fmt.Sprintf("%s-%d-%d", m[4], month, day)
	}
	for _, layout := range dateLayouts {
		if day, err := time.Parse(layout, text); err == nil && day.Year() > 1970 && day.Year() < 2262 {
			return day, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a day from 1971 to 2261, such as 2027-12-31", cell)
}

var (
	numberAndAsset = regexp.MustCompile(`^([0-9][0-9.,' ]{0,60}?) ?([A-Za-z][A-Za-z0-9_-]*)?$`)
	groupedDigits  = regexp.MustCompile(`^(\d+|[1-9]\d{0,2}( \d{3})+)$`)
	twoReadings    = regexp.MustCompile(`^[1-9]\d{0,2}[.,]\d{3}$`)
	plainSpaces    = strings.NewReplacer("\u00a0", " ", "\u202f", " ", "\u2009", " ", "’", "'")
)

// parseAmount reads a number, which the asset may follow. decimal is "point", "comma", or empty if it
// is not known.
func parseAmount(cell, decimal, asset string) (*big.Rat, error) {
	invalid := fmt.Errorf("%q is not an amount such as 250000.00 or 250000 %s", cell, asset)
	m := numberAndAsset.FindStringSubmatch(plainSpaces.Replace(cell))
	if m == nil || m[2] != "" && !strings.EqualFold(m[2], asset) {
		return nil, invalid
	}
	number := m[1]
	mark := map[string]string{"point": ".", "comma": ","}[decimal]
	if last := strings.LastIndexAny(number, ".,"); mark == "" && last >= 0 {
		if twoReadings.MatchString(number) {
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
	if !groupedDigits.MatchString(whole) || fraction == "" || strings.Trim(fraction, "0123456789") != "" {
		return nil, invalid
	}
	amount, _ := new(big.Rat).SetString(strings.ReplaceAll(whole, " ", "") + "." + fraction)
	return amount, nil
}

// formatAmount writes a decimal number without needless zeros.
func formatAmount(amount *big.Rat) string {
	decimals, _ := amount.FloatPrec()
	return amount.FloatString(decimals)
}
