package accounting

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/encoding"

	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/slurm/sacct"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/sheet"
	"acquired/server/shared/usagejson"
)

// DefaultInstance is used for rows that name no instance.
const DefaultInstance = "jobs"

var fieldNames = []string{"id", "account", "consumer", "instance", "space", "region", "start", "end", "elapsed"}

// mapping turns rows into records. In a field, "a+b" joins columns and "a|b" is the first that has a
// value. A measure is a product of columns and numbers.
type mapping struct {
	fields, measures map[string]string
	source           string
	zone             *time.Location
	endExclusive     bool
	// idEncoding is as in Options.
	idEncoding encoding.Encoding
	// check, if set, returns why a row is not counted.
	check func(row) error
	// sheet reads the localized numbers and dates of the format "table". It is nil for the other formats, which
	// programs write.
	sheet *sheetCells
}

// compile checks the mapping, and returns the columns that it requires. Each entry lists alternative column names, of
// which the table must have one.
func (m *mapping) compile() (required [][]string, err error) {
	if len(m.measures) == 0 || m.fields["end"] == "" && (m.fields["start"] == "" || m.fields["elapsed"] == "") {
		return nil, errors.New("a table requires --measure NAME=COLUMN, and a --map either for end, or for both start and elapsed")
	}
	for _, name := range slices.Sorted(maps.Keys(m.fields)) {
		if !slices.Contains(fieldNames, name) {
			return nil, fmt.Errorf("--map %s: unknown field; the fields are %s", name, strings.Join(fieldNames, ", "))
		}
		m.fields[name] = strings.ToLower(m.fields[name])
		for part := range strings.SplitSeq(m.fields[name], "+") {
			required = append(required, strings.Split(part, "|"))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m.measures)) {
		m.measures[name] = strings.ToLower(m.measures[name])
		for factor := range strings.SplitSeq(m.measures[name], "*") {
			if !sheet.IsPlainNumber(factor) {
				required = append(required, []string{factor})
			}
		}
	}
	return required, nil
}

func isNull(cell string) bool {
	return slices.Contains([]string{"", "NULL", "NONE", "None", "undefined"}, cell)
}

func (m *mapping) field(r row, name string) string {
	if m.fields[name] == "" {
		return ""
	}
	var parts []string
	for part := range strings.SplitSeq(m.fields[name], "+") {
		for column := range strings.SplitSeq(part, "|") {
			if cell := r.get(column); !isNull(cell) {
				parts = append(parts, cell)
				break
			}
		}
	}
	return strings.Join(parts, "-")
}

func (m *mapping) convert(r row) Line {
	if m.check != nil {
		if err := m.check(r); err != nil {
			return Line{Err: err}
		}
	}
	record := &pb.UsageRecord{
		Source: m.source, Id: m.field(r, "id"), Instance: cmp.Or(m.field(r, "instance"), DefaultInstance),
		Consumer: m.field(r, "consumer"), Space: m.field(r, "space"), Region: m.field(r, "region"),
	}
	if err := m.checkIDs(r); err != nil {
		return Line{Err: err}
	}
	if m.fields["id"] == "" {
		record.Id = m.contentID(r)
	}
	if err := m.setPeriod(record, r); err != nil {
		return Line{Err: err}
	}
	for _, name := range slices.Sorted(maps.Keys(m.measures)) {
		product, err := m.measure(r, name)
		if err != nil {
			return Line{Err: err}
		}
		record.Measures = append(record.Measures, &pb.UsageMeasure{Name: name, Quantity: FormatDecimal(product)})
	}
	return Line{Record: record, Account: m.field(r, "account"), byContent: m.fields["id"] == ""}
}

func (m *mapping) measure(r row, name string) (*big.Rat, error) {
	product := big.NewRat(1, 1)
	for factor := range strings.SplitSeq(m.measures[name], "*") {
		n, err := m.factor(r, name, factor)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", factor, err)
		}
		product.Mul(product, n)
	}
	digits, isExact := product.FloatPrec()
	if !isExact {
		return m.sheet.round(name, product) // only a converted duration can be such a fraction
	}
	if m.sheet != nil && digits > m.sheet.Digits && m.sheet.mayRound(r, m.measures[name]) {
		return m.sheet.round(name, product)
	}
	return product, nil
}

func (m *mapping) factor(r row, measure, factor string) (*big.Rat, error) {
	switch {
	case sheet.IsPlainNumber(factor):
		return parseQuantity(factor)
	case m.sheet == nil:
		return parseQuantity(r.get(factor))
	}
	return m.sheet.quantity(r.get(factor), measure)
}

// checkIDs refuses an id that has lost digits, because different jobs, accounts or instances would share it.
func (m *mapping) checkIDs(r row) error {
	isOperator := func(c rune) bool { return c == '+' || c == '|' }
	for _, field := range [...]string{"id", "account", "instance"} {
		for column := range strings.FieldsFuncSeq(m.fields[field], isOperator) {
			if cell := r.get(column); sheet.IsShortened(cell) {
				return fmt.Errorf("%s: a spreadsheet has shortened the id to %s: format the column as text, or import the original file", column, cell)
			}
		}
	}
	return nil
}

// contentID identifies a row by its cells, whatever the order of the columns.
func (m *mapping) contentID(r row) string {
	if m.idEncoding != nil {
		r = r.encoded(m.idEncoding)
	}
	h := sha256.New()
	for _, column := range slices.Sorted(maps.Keys(r.index)) {
		if cell := r.get(column); !isNull(cell) {
			if m.sheet != nil {
				cell = m.sheet.plainCell(column, cell)
			}
			fmt.Fprintf(h, "%s=%s\x00", column, cell)
		}
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:16])
}

func (m *mapping) setPeriod(record *pb.UsageRecord, r row) (err error) {
	var start, end int64
	if start, err = m.parseTime(m.field(r, "start")); err != nil {
		return fmt.Errorf("start: %w", err)
	}
	if end, err = m.parseTime(m.field(r, "end")); err != nil {
		return fmt.Errorf("end: %w", err)
	}
	if elapsed := m.field(r, "elapsed"); end == 0 && start != 0 && elapsed != "" {
		seconds, err := parseQuantity(elapsed)
		if err != nil || seconds.Sign() < 0 || seconds.Cmp(big.NewRat(1e9, 1)) > 0 {
			return fmt.Errorf("elapsed: %.60q is not a duration", elapsed)
		}
		end = start + new(big.Int).Quo(seconds.Num(), seconds.Denom()).Int64()*int64(time.Second)
	}
	if end < start && m.sheet != nil && m.sheet.isLocalDayOf(m.field(r, "start"), end) {
		// The start is a date without a time, which is read as no earlier than midnight UTC. East of UTC, usage on
		// that local date can end before then.
		start = end
	}
	switch {
	case end == 0:
		return errors.New("the row has no end time")
	case end < start:
		return errors.New("the usage ends before it starts")
	// Move an exclusive end back into its period, so that a period that ends at midnight stays in its own month.
	case m.endExclusive && end > start:
		end -= int64(time.Millisecond)
	}
	record.StartUnixNanos, record.EndUnixNanos = start, end
	return nil
}

// parseTime returns Unix nanoseconds, or 0 for no time.
func (m *mapping) parseTime(cell string) (int64, error) {
	if cell == "0" {
		return 0, nil
	}
	nanos, err := usagejson.Time(cell)
	if err == nil {
		return nanos, nil
	}
	if m.sheet != nil {
		at, err := m.sheet.localTime(cell)
		return at.Truncate(time.Millisecond).UnixNano(), err
	}
	for _, layout := range [...]string{"2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly} {
		if at, wrong := time.ParseInLocation(layout, strings.Replace(cell, " ", "T", 1), cmp.Or(m.zone, time.UTC)); wrong == nil {
			if m.zone == nil {
				return 0, sacct.ErrNoZone
			}
			return usagejson.Time(at.Format(time.RFC3339Nano))
		}
	}
	return 0, err
}

var duration = argtype.LazyRegexp(`^(\d+-)?\d+:\d\d:\d\d$`)

// parseQuantity reads a decimal number, or a duration in seconds.
func parseQuantity(cell string) (*big.Rat, error) {
	if duration().MatchString(cell) {
		seconds, err := sacct.Seconds(cell)
		return big.NewRat(seconds, 1), err
	}
	if !sheet.IsPlainNumber(cell) {
		return nil, errNoQuantity(cell)
	}
	return sheet.ParseNumber(cell, sheet.Point)
}

func errNoQuantity(cell string) error {
	return fmt.Errorf("%.60q is not a number such as 1234.5, or a duration such as 12:30:00", cell)
}

// FormatDecimal writes a sum or product of decimal numbers exactly.
func FormatDecimal(n *big.Rat) string {
	digits, _ := n.FloatPrec()
	return n.FloatString(digits)
}
