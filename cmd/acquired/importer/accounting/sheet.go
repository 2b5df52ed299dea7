package accounting

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/slurm/sacct"
	"acquired/server/shared/sheet"
)

// sheetCells reads the cells of the format "table", which people write in the style of their country.
type sheetCells struct {
	Options
	// numeric has the columns of the measures.
	numeric []string
	// hasDecimalPoint is set if the sheet's other numbers explain one such as 1.250.
	hasDecimalPoint bool
	// isOrderInferred is set if DateOrder comes from the sheet, and not from a flag.
	isOrderInferred bool
	warned          map[string]bool
}

func (s *sheetCells) number(cell string) (*big.Rat, error) {
	decimal := s.Decimal
	if s.hasDecimalPoint && !strings.Contains(cell, ",") && sheet.IsAmbiguous(cell) {
		decimal = sheet.Point
	}
	n, err := sheet.ParseNumber(cell, decimal)
	switch {
	case !errors.Is(err, sheet.ErrNoNumber):
		return n, err
	case s.Decimal != "" && strings.ContainsAny(cell, ".,"):
		return nil, fmt.Errorf("%.60q is not a number with a decimal %s, as --decimal says", cell, s.Decimal)
	}
	return nil, errNoQuantity(cell)
}

// minRoundedDigits is the number of decimals that a plan must allow before quantities are rounded to fit. With four
// decimals, rounding a number of hours changes it by less than a second.
const minRoundedDigits = 4

// mayRound reports whether a formula uses a cell such as 1.33333333333333, and the plan has enough digits to round it.
func (s *sheetCells) mayRound(r row, formula string) bool {
	isLong := func(column string) bool { return sheet.IsLongFraction(r.get(column)) }
	return s.Digits >= minRoundedDigits && slices.ContainsFunc(strings.Split(formula, "*"), isLong)
}

// round rounds a fraction, such as a third of an hour, to the plan's digits.
func (s *sheetCells) round(measure string, n *big.Rat) (*big.Rat, error) {
	if s.Digits < minRoundedDigits {
		return nil, fmt.Errorf("%s is about %s, but the plan allows only %d decimals: write the cell as a rounded number", measure, n.FloatString(6), s.Digits)
	}
	s.warnOnce("rounding", fmt.Sprintf("long fractions and durations are rounded to the plan's %d decimals, as in %s", s.Digits, n.FloatString(s.Digits)))
	return parseQuantity(n.FloatString(s.Digits))
}

func (s *sheetCells) warnOnce(topic, text string) {
	if !s.warned[topic] && s.Warn != nil {
		s.Warn(text)
	}
	s.warned[topic] = true
}

// parseDay parses a date. It warns if the date is ambiguous and the order of day and month was inferred from other
// rows, because one of those rows may be mistyped.
func (s *sheetCells) parseDay(date string) (time.Time, error) {
	day, err := sheet.ParseDay(date, s.DateOrder)
	if err != nil || !s.isOrderInferred {
		return day, err
	}
	if _, ambiguous := sheet.ParseDay(date, ""); ambiguous != nil {
		s.warnOnce("date order", fmt.Sprintf("%s is read as %s, in the order of the sheet's other dates", date, day.Format("2 January 2006")))
	}
	return day, nil
}

// localTime reads a date, which a time of day may follow.
func (s *sheetCells) localTime(cell string) (time.Time, error) {
	date, clock := sheet.SplitTime(cell)
	day, err := s.parseDay(date)
	switch {
	case err != nil:
		return day, err
	case clock == "":
		return s.startOf(day), nil
	case s.Zone == nil:
		return day, sacct.ErrNoZone
	}
	return sheet.AtClock(day, clock, s.Zone)
}

// startOf returns the later of a day's midnight in the file's time zone and its midnight in UTC. A date without a
// time thus stays on the same day in UTC, which decides the billing month and the payer.
func (s *sheetCells) startOf(day time.Time) time.Time {
	local := time.Date(day.Year(), day.Month(), day.Day(), 0, 0, 0, 0, cmp.Or(s.Zone, time.UTC))
	if local.After(day) {
		return local
	}
	return day
}

// isLocalDayOf reports whether a cell has only a date, and that is the local date of a time.
func (s *sheetCells) isLocalDayOf(cell string, nanos int64) bool {
	day, err := sheet.ParseDay(cell, s.DateOrder)
	return err == nil && day.Format(time.DateOnly) == time.Unix(0, nanos).In(cmp.Or(s.Zone, time.UTC)).Format(time.DateOnly)
}

var isoDate = argtype.LazyRegexp(`^\d{4}-\d\d-\d\d`)

// plainCell normalizes a localized number or time for the hash that identifies a row without an id, so that the row
// has the same id in every locale. It does not change cells that released versions could read, because the ids of
// rows that were already imported must stay the same.
func (s *sheetCells) plainCell(column, cell string) string {
	if sheet.IsPlainNumber(cell) || isoDate().MatchString(cell) {
		return cell
	}
	plain := cell
	if slices.Contains(s.numeric, column) {
		if n, err := s.number(cell); err == nil {
			plain = FormatDecimal(n)
		}
	} else if strings.EqualFold(column, s.Fields["start"]) || strings.EqualFold(column, s.Fields["end"]) {
		if at, err := s.localTime(cell); err == nil {
			plain = strings.TrimSuffix(strings.TrimSuffix(at.Format(time.DateTime), " 00:00:00"), ":00")
		}
	}
	if plain != cell {
		s.warnOnce("id", "without --map id, rows are identified by their contents: if you import one again with different cell formatting, it can be charged twice")
	}
	return plain
}
