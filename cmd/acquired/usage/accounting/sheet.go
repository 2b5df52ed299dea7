package accounting

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"

	"acquired/client/sheet"
	"acquired/cmd/acquired/internal/lazyregexp"
	"acquired/cmd/acquired/internal/sheetnumber"
	"acquired/cmd/acquired/slurm/sacct"
)

// sampleLines is how many lines are searched for the file's decimal mark.
const sampleLines = 1000

// sheetCells reads the cells of the format "table", which people write in the style of their country.
type sheetCells struct {
	Options
	// marks has the decimal marks that the file's numbers have shown so far.
	marks map[string]bool
	// mayBeLocalized is set for the delimiters that spreadsheets use beside a decimal comma.
	mayBeLocalized bool
	warned         bool
}

var dottedDate = lazyregexp.New(`^\d\d?\.\d\d?\.\d{4}`)

// sample looks ahead for the decimal mark.
func (s *sheetCells) sample(t *table) {
	s.mayBeLocalized = t.delimiter == ";" || t.delimiter == "\t"
	for i := 0; i < sampleLines && t.in.peek(i) != nil; i++ {
		text := t.in.peek(i).text
		cells := t.split(text)
		if t.isCSV() {
			cells, _ = t.csvReader(strings.NewReader(text), true).Read()
		}
		for _, column := range t.numeric {
			s.noteMark(row{t.index, cells}.get(column))
		}
		for _, cell := range cells {
			s.mayBeLocalized = s.mayBeLocalized || dottedDate().MatchString(cell)
		}
	}
}

func (s *sheetCells) noteMark(cell string) { s.marks[sheetnumber.DecimalOf(cell)] = true }

// markFor returns the decimal mark of a number, or "". Programs write 1.250 for a fraction, and released
// versions read it so. That holds unless something in the file suggests thousands.
func (s *sheetCells) markFor(number string) string {
	isPlain := !strings.Contains(number, ",") && !s.marks[sheetnumber.Comma]
	switch {
	case s.Decimal != "" || !sheetnumber.IsAmbiguous(number) || !isPlain:
		return s.Decimal
	case s.marks[sheetnumber.Point]:
		return sheetnumber.Point
	case s.mayBeLocalized:
		return ""
	}
	if !s.warned && s.Warn != nil {
		s.Warn("the point in " + number + " is read as a decimal point: confirm that with --decimal point, or else give --decimal comma")
	}
	s.warned = true
	return sheetnumber.Point
}

func (s *sheetCells) number(cell string) (*big.Rat, error) {
	unsigned, isNegative := strings.CutPrefix(cell, "-")
	isPlain := !sheetnumber.IsAmbiguous(unsigned) && s.Decimal != sheetnumber.Comma
	if isPlain && decimal().MatchString(cell) {
		return parseQuantity(cell)
	}
	s.noteMark(unsigned)
	n, err := sheetnumber.Parse(unsigned, s.markFor(unsigned))
	switch {
	case errors.Is(err, sheetnumber.ErrInvalid) && s.Decimal != "":
		return nil, fmt.Errorf("%.60q is not a number with a decimal %s, as --decimal says", cell, s.Decimal)
	case errors.Is(err, sheetnumber.ErrInvalid):
		return nil, errNoQuantity(cell)
	case err == nil && isNegative:
		n.Neg(n)
	}
	return n, err
}

var (
	secondsIn       = map[string]int64{"": 1, "seconds": 1, "minutes": 60, "hours": 3600}
	hoursAndMinutes = lazyregexp.New(`^\d+:[0-5]\d$`)
)

// quantity reads a number or a duration.
func (s *sheetCells) quantity(cell, measure string) (*big.Rat, error) {
	if hoursAndMinutes().MatchString(cell) {
		if s.DurationUnit != "hours" {
			return nil, fmt.Errorf("%q can be read in two ways: write it with seconds, as 03:30:00, or give --duration-unit hours", cell)
		}
		cell += ":00"
	}
	if !duration().MatchString(cell) {
		return s.number(cell)
	}
	if s.DurationUnit == "" && !s.countsSeconds(measure) {
		return nil, fmt.Errorf("%q is a duration: say what the measure counts, with --duration-unit hours, minutes or seconds", cell)
	}
	seconds, err := sacct.Seconds(cell)
	return big.NewRat(seconds, secondsIn[s.DurationUnit]), err
}

// countsSeconds reports whether the plan counts a measure in seconds, or its formula converts them.
func (s *sheetCells) countsSeconds(measure string) bool {
	if !s.NotInSeconds[measure] {
		return true
	}
	for factor := range strings.SplitSeq(s.Measures[measure], "*") {
		if n, err := parseQuantity(factor); err == nil && n.Cmp(big.NewRat(1, 50)) < 0 { // such as 0.0167 for minutes
			return true
		}
	}
	return false
}

var timeOfDay = lazyregexp.New(`^(.*\d)(?:,? +|T|-)(\d\d?:\d\d.*)$`)

// localTime reads a date, which a time of day may follow.
func (s *sheetCells) localTime(cell string) (time.Time, error) {
	date, clock := sheetnumber.Plain(cell), ""
	if parts := timeOfDay().FindStringSubmatch(date); parts != nil {
		date, clock = parts[1], strings.ToUpper(strings.ReplaceAll(parts[2], " ", ""))
	}
	day, err := sheet.ParseDay(date, s.DateOrder)
	switch {
	case err != nil:
		return day, err
	case clock == "":
		return s.startOf(day), nil
	case s.Zone == nil:
		return day, sacct.ErrNoZone
	}
	for _, layout := range [...]string{"15:04:05", "15:04", "3:04:05PM", "3:04PM"} {
		if at, err := time.ParseInLocation(time.DateOnly+" "+layout, day.Format(time.DateOnly)+" "+clock, s.Zone); err == nil {
			return at, nil
		}
	}
	return day, fmt.Errorf("%.60q has no time of day such as 14:30 or 2:30 PM", cell)
}

// startOf returns when a day has begun both in the file's zone and in UTC, whose days decide months and payers.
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
