package accounting

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/slurm/sacct"
)

// A spreadsheet cell can hold a duration, such as 03:30:00, which must become a number in the unit that the price
// plan expects. It is converted to --duration-unit (seconds by default), and then multiplied by any constants in the
// measure's formula. For a plan that counts minutes, both --duration-unit minutes and --duration-unit hours with the
// formula Time*60 give 210. This file refuses every other combination.

var (
	secondsIn       = map[string]int64{"": 1, "seconds": 1, "minutes": 60, "hours": 3600}
	unitNames       = map[time.Duration]string{time.Second: "seconds", time.Minute: "minutes", time.Hour: "hours"}
	hoursAndMinutes = argtype.LazyRegexp(`^\d+:[0-5]\d$`)
)

// quantity reads a number or a duration.
func (s *sheetCells) quantity(cell, measure string) (*big.Rat, error) {
	lacksSeconds := hoursAndMinutes().MatchString(cell)
	if !lacksSeconds && !duration().MatchString(cell) {
		return s.number(cell)
	}
	if lacksSeconds && s.DurationUnit != "hours" {
		return nil, s.errTwoReadings(cell, measure)
	}
	if isZero := strings.Trim(cell, "0:-") == ""; isZero { // in every unit
		return new(big.Rat), nil
	}
	if err := s.checkDurationUnit(cell, measure); err != nil {
		return nil, err
	}
	if lacksSeconds {
		cell += ":00"
	}
	seconds, err := sacct.Seconds(cell)
	return big.NewRat(seconds, secondsIn[s.DurationUnit]), err
}

// checkDurationUnit accepts a duration if --duration-unit is the plan's unit, or if a number in the formula converts it
// exactly. If the plan states no unit, the flag is required.
func (s *sheetCells) checkDurationUnit(cell, measure string) error {
	given, planned := time.Duration(secondsIn[s.DurationUnit])*time.Second, s.TimeUnits[measure]
	switch {
	case planned == 0 && s.DurationUnit == "":
		return fmt.Errorf("%q is a duration: specify the unit that %s expects in this column, with --duration-unit hours, minutes or seconds",
			cell, measureFlag(measure, s.Measures[measure]))
	case planned == 0, planned == given, s.convertsExactly(measure, given):
		return nil
	}
	name, advice := unitNames[planned], s.adviseHours(measure)
	switch {
	case name == "":
		name = measure + " in neither hours, minutes nor seconds"
	case name != "hours" && !hoursAndMinutes().MatchString(cell) && !s.convertsExactly(measure, time.Hour):
		advice = "give --duration-unit " + name + ", or " + advice
	}
	return fmt.Errorf("%q is a duration, and the plan counts %s: %s", cell, name, advice)
}

// errTwoReadings refuses a cell such as 1:30, which can also be minutes and seconds.
func (s *sheetCells) errTwoReadings(cell, measure string) error {
	const problem = "%q is ambiguous: write it with hours and seconds, as 03:30:00"
	switch s.TimeUnits[measure] {
	case time.Second:
		return fmt.Errorf(problem, cell)
	case 0:
		return fmt.Errorf(problem+", or give --duration-unit hours if %s expects hours in this column", cell, measureFlag(measure, s.Measures[measure]))
	}
	return fmt.Errorf(problem+", or %s", cell, s.adviseHours(measure))
}

// adviseHours returns the flags that convert a column of hours to a measure's unit. Their factor also applies
// to the column's plain numbers.
func (s *sheetCells) adviseHours(measure string) string {
	advice := "give --duration-unit hours"
	if s.convertsExactly(measure, time.Hour) {
		return advice
	}
	factor := big.NewRat(int64(time.Hour), int64(s.TimeUnits[measure]))
	if _, isExact := factor.FloatPrec(); !isExact {
		return "write the cells as numbers"
	}
	if s.TimeUnits[measure] != time.Hour {
		formula := s.Measures[measure] + "*" + FormatDecimal(factor)
		advice += " " + measureFlag(measure, formula) + " if the whole column is in hours"
	}
	if len(s.numbersOf(measure)) > 0 {
		advice += "; first remove any number from your --measure that was meant to convert the time"
	}
	return advice
}

// measureFlag returns a --measure that can be pasted into a shell.
func measureFlag(measure, formula string) string {
	return "--measure '" + strings.ReplaceAll(measure+"="+formula, "'", `'\''`) + "'"
}

// numbersOf returns the numbers in a measure's formula.
func (s *sheetCells) numbersOf(measure string) (numbers []*big.Rat) {
	for factor := range strings.SplitSeq(s.Measures[measure], "*") {
		if n, err := parseQuantity(factor); err == nil {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// convertsExactly reports whether a number in a measure's formula converts a quantity in the unit from to the plan's
// unit, as Time*60 converts hours to minutes.
func (s *sheetCells) convertsExactly(measure string, from time.Duration) bool {
	factor := big.NewRat(int64(from), int64(s.TimeUnits[measure]))
	return slices.ContainsFunc(s.numbersOf(measure), func(n *big.Rat) bool { return n.Cmp(factor) == 0 })
}
