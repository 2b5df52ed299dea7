package sheet

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// totalsWords lists words for "total" in several languages, in the form that Normalize returns.
var totalsWords = strings.Fields(`total totals grandtotal subtotal subtotals sum
	summe zwischensumme gesamt gesamtsumme insgesamt ergebnis teilergebnis gesamtergebnis
	totalgénéral totalgeneral soustotal totaux somme totale subtotale totaal subtotaal eindtotaal
	totalt summa delsumma suma yhteensä razem celkem összesen итого 合计 小计 总计 合計 小計 総計`)

func isTotalsWord(text string) bool { return slices.Contains(totalsWords, Normalize(text)) }

func hasTotalsWord(cell string) bool {
	for word := range strings.FieldsSeq(cell) {
		if isTotalsWord(word) {
			return true
		}
	}
	return false
}

// maxSections is how many of the latest sections a subtotal can add up. A grand total can have any number.
const maxSections = 100

// Totals finds the rows of totals in a sheet, which an import must not count. A row is one if a cell is just a word for
// "total", or if it adds up the rows above and has such a word or no words. The zero value is ready for the first row.
type Totals struct {
	// all has the sums of the rows that were no totals. sections has its value at each row of totals.
	all      sums
	sections []sums
	// keysAbove is how many dates and names the latest of those rows has.
	keysAbove int
}

// A Candidate is a row that Totals checks.
type Candidate struct {
	Cells []string
	// Dates and Names are the cells that identify the row.
	Dates, Names []string
	// KnownName is a cell that is no label whatever its words, such as the account of a project called "Sum".
	KnownName string
	// Numbers has the same columns in every row, with nil for a cell that is no number.
	Numbers []*big.Rat
}

// A Verdict describes a row. It is the zero value unless the row has totals.
type Verdict struct {
	IsTotals bool
	// Label is the cell with a word for "total", or "".
	Label string
	// MayBeData is set if the row has a date or a name beside its label, or a line break, which can hide rows. The caller
	// must refuse such a row, and not skip it.
	MayBeData bool
	// AddsUp is set if one of its numbers is a sum of rows above, and AllAddUp if each is the sum of two or more.
	AddsUp, AllAddUp bool
}

// Refusal says why a row is taken for totals.
func (v Verdict) Refusal() error {
	if v.Label == "" {
		return errors.New("this looks like a row of totals, because it adds up the rows above: delete it")
	}
	return fmt.Errorf("this looks like a row of totals, because of %.60q: delete it", v.Label)
}

// Check judges the next row of the sheet.
func (t *Totals) Check(c Candidate) Verdict {
	label, isJustAWord := c.label()
	keys := c.countKeys()
	v := Verdict{Label: label}
	// In a sheet that has only numbers, a row without words is suspect only if it also lacks a date or a name.
	if label != "" || keys < t.keysAbove && !c.hasWords() {
		v.AddsUp, v.AllAddUp = t.compare(c.Numbers)
	}
	if !isJustAWord && !v.AddsUp {
		t.all.add(c.Numbers)
		t.keysAbove = keys
		return Verdict{}
	}
	if len(t.sections) == maxSections {
		t.sections = t.sections[1:]
	}
	t.sections = append(t.sections, sums{t.all.rows, slices.Clone(t.all.columns)})
	v.IsTotals = true
	v.MayBeData = keys > 0 || slices.ContainsFunc(c.Cells, func(cell string) bool { return strings.Contains(cell, "\n") })
	return v
}

// label returns the cell that is just a word for "total", or else one that has such a word.
func (c Candidate) label() (label string, isJustAWord bool) {
	for _, cell := range c.Cells {
		cell = strings.TrimSpace(cell)
		switch {
		case cell == c.KnownName || !strings.ContainsFunc(cell, unicode.IsLetter):
		case isTotalsWord(cell):
			return cell, true
		case label == "" && hasTotalsWord(cell):
			label = cell
		}
	}
	return label, false
}

// countKeys counts the dates and names, except labels.
func (c Candidate) countKeys() (count int) {
	for _, key := range slices.Concat(c.Dates, c.Names) {
		if key != "" && (key == c.KnownName || !hasTotalsWord(key)) {
			count++
		}
	}
	return count
}

func (c Candidate) hasWords() bool {
	return slices.ContainsFunc(c.Cells, func(cell string) bool {
		return strings.ContainsFunc(cell, unicode.IsLetter) && !slices.Contains(c.Dates, strings.TrimSpace(cell))
	})
}

// compare compares a row with the sums of all rows above, and of those since each earlier row of totals.
func (t *Totals) compare(numbers []*big.Rat) (addsUp, allAddUp bool) {
	for _, start := range slices.Concat([]sums{{}}, t.sections) {
		rows := t.all.rows - start.rows
		var matches, zeros, misses int
		for i, n := range numbers {
			switch {
			case n == nil || rows == 0:
			case !t.all.column(i).since(start.column(i)).isNear(roundedOf(n)):
				misses++
			case n.Sign() == 0:
				zeros++
			default:
				matches++
			}
		}
		// An unused column adds up in any row, so a sum of 0 counts only if no other column contradicts it.
		addsUp = addsUp || matches > 0 || zeros > 0 && misses == 0
		allAddUp = allAddUp || matches > 0 && misses == 0 && rows > 1
	}
	return addsUp, allAddUp
}

// sums adds up the columns of some rows.
type sums struct {
	rows    int
	columns []rounded
}

func (s *sums) add(numbers []*big.Rat) {
	if s.columns == nil {
		s.columns = make([]rounded, len(numbers))
	}
	for i, n := range numbers {
		if n != nil {
			term := roundedOf(n)
			s.columns[i].value += term.value
			s.columns[i].tolerance += term.tolerance
		}
	}
	s.rows++
}

func (s *sums) column(i int) rounded {
	if s.columns == nil {
		return rounded{}
	}
	return s.columns[i]
}

// rounded is a number and how far it can be off. A spreadsheet adds up exact values, but saves them as it shows them.
type rounded struct{ value, tolerance float64 }

// roundedOf allows for half of the last decimal. It takes a whole number to be exact.
func roundedOf(n *big.Rat) rounded {
	value, _ := n.Float64()
	_, decimals, hasDecimals := strings.Cut(strconv.FormatFloat(value, 'f', -1, 64), ".")
	if !hasDecimals {
		return rounded{value: value}
	}
	return rounded{value, math.Pow10(-len(decimals)) / 2}
}

func (r rounded) since(start rounded) rounded {
	return rounded{r.value - start.value, r.tolerance - start.tolerance}
}

func (r rounded) isNear(other rounded) bool {
	const floatError = 1e-6
	return math.Abs(r.value-other.value) <= r.tolerance+other.tolerance+floatError
}
