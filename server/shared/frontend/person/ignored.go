package person

import (
	"slices"
	"strings"
	"unicode"

	"acquired/proto/fault"
	"acquired/server/shared/sheet"
)

// This file looks at the columns of a class list that are not read. Ignoring a status or an end would give somebody
// access who should have none, and reading one under an unknown heading would be a guess. So such a column is refused.

// These words of a heading are in lower case.
var (
	endWords = strings.Fields(`end ends ended ending enddate until till through thru expire expires expired expiry expiration
		leaves leaving termination validto validuntil validity`)
	// endPhrases are pairs of words, of which neither is enough.
	endPhrases  = strings.Fields("validto dateto todate activeto lastday lastdate finalday exitdate stopdate finishdate")
	statusWords = strings.Fields(`status active inactive enabled disabled deactivated enrolled enroled unenrolled registered deregistered
		drop dropped withdrawn withdrawal withdrew waitlist waitlisted suspended expired cancelled canceled deleted removed terminated left valid`)
	// harmlessHeadings have one of these words, but are the time of a login or a start.
	harmlessHeadings = strings.Fields(`lastactive lastactiveat lastactivedate validfrom activefrom activesince enrolledon enrolledat enrolledsince
		enrolleddate dateenrolled timeenrolled registeredon registeredat registereddate dateregistered`)
	// availabilityHeadings are Blackboard's. Each of its grade books has one, so it is refused only if it has a "No".
	availabilityHeadings = strings.Fields("availability available")
	// gradeWords are what Canvas, Moodle and Blackboard add to the title of an assignment, or of a group of them.
	gradeWords = strings.Fields("score points pts real percentage")
	// leftStatuses show that a column has statuses, whatever its heading.
	leftStatuses = strings.Fields("dropped withdrawn inactive waitlisted suspended unenrolled deregistered notenrolled")
)

// KindDetail is the detail of a refusal that says what an ignored column looks like: "end" or "status".
const KindDetail = "column_kind"

// ignoredColumns returns the headings of the columns that are not read, apart from those that the format ignores. It
// refuses one that looks like a status or an end.
func (f ListFormat) ignoredColumns(t *sheet.Table, statuses statusColumns) (headings []string, _ error) {
	for i, heading := range t.Headings {
		isStatus := slices.ContainsFunc(statuses, func(c statusColumn) bool { return c.position == i })
		isRead := t.Names[i] != "" && (t.Names[i] != "state" || isStatus)
		if isRead || sheet.Normalize(heading) == "" || f.ignores(heading) {
			continue
		}
		if err := checkIgnored(heading, filledCells(t, i)); err != nil {
			return nil, err
		}
		headings = append(headings, heading)
	}
	return headings, nil
}

func (f ListFormat) ignores(heading string) bool {
	for from, to := range f.Columns {
		if to == "-" && sheet.Normalize(from) == sheet.Normalize(heading) {
			return true
		}
	}
	return false
}

// filledCells returns the cells of a column that are not empty.
func filledCells(t *sheet.Table, column int) (filled []string) {
	for _, cells := range t.AllCells {
		if column < len(cells) && !isEmptyStatus(cells[column]) {
			filled = append(filled, cells[column])
		}
	}
	return filled
}

func checkIgnored(heading string, filled []string) error {
	if len(filled) == 0 {
		return nil
	}
	words := wordsOf(heading)
	hasLeft := func(cell string) bool { return slices.Contains(leftStatuses, sheet.Normalize(cell)) }
	isNo := func(cell string) bool { return slices.Contains([]string{"no", "n", "false"}, sheet.Normalize(cell)) }
	isUnavailable := slices.Contains(availabilityHeadings, sheet.Normalize(heading)) && slices.ContainsFunc(filled, isNo)
	if namesAnAssignment(heading) && areScores(filled) {
		words = nil // a title such as "End of term quiz" says nothing about the membership
	}
	switch {
	case namesAnEnd(words) && slices.ContainsFunc(filled, hasDigit):
		const problem = `the column %s looks like the end of a membership, but has an unknown heading: change that to "last day", or ignore the column`
		return fault.Invalid.New(problem, fault.Quote(heading)).With(HeadingDetail, heading).With(KindDetail, "end")
	case namesAStatus(words) || isUnavailable || slices.ContainsFunc(filled, hasLeft):
		const problem = `the column %s looks like a status, but has an unknown heading: change that to "status", to "still enrolled" or "dropped" if it says yes or no, or ignore the column`
		return fault.Invalid.New(problem, fault.Quote(heading)).With(HeadingDetail, heading).With(KindDetail, "status")
	}
	return nil
}

func hasDigit(text string) bool { return strings.ContainsFunc(text, unicode.IsDigit) }

// namesAnAssignment reports whether a heading has the form of a grade book's: "Quiz (4711)" in Canvas, "Quiz (Real)" in
// Moodle, or "Quiz [Total Pts: 10 Score] |4711" in Blackboard.
func namesAnAssignment(heading string) bool {
	rest, isClosed := strings.CutSuffix(strings.TrimSpace(heading), ")")
	endsWithID := isClosed && strings.HasSuffix(strings.TrimRightFunc(rest, unicode.IsDigit), "(")
	return endsWithID || slices.ContainsFunc(wordsOf(heading), func(word string) bool { return slices.Contains(gradeWords, word) })
}

// areScores reports whether cells have numbers, and are neither dates nor only marks for yes and no.
func areScores(cells []string) bool {
	isScore := func(cell string) bool { return hasDigit(cell) && cell != "0" && cell != "1" }
	return slices.ContainsFunc(cells, isScore) && !slices.ContainsFunc(cells, isDate)
}

func namesAnEnd(words []string) bool {
	for i, word := range words {
		if slices.Contains(endWords, word) || i > 0 && slices.Contains(endPhrases, words[i-1]+word) {
			return true
		}
	}
	return slices.Equal(words, []string{"to"})
}

func namesAStatus(words []string) bool {
	if slices.Contains(harmlessHeadings, strings.Join(words, "")) {
		return false
	}
	return slices.ContainsFunc(words, func(word string) bool { return slices.Contains(statusWords, word) })
}

// wordsOf splits a heading such as "valid_until" or "isActive" into words in lower case.
func wordsOf(heading string) []string {
	var spaced strings.Builder
	var previous rune
	for _, r := range heading {
		if unicode.IsUpper(r) && unicode.IsLower(previous) {
			spaced.WriteByte(' ')
		}
		spaced.WriteRune(unicode.ToLower(r))
		previous = r
	}
	return strings.FieldsFunc(spaced.String(), func(r rune) bool { return !unicode.IsLetter(r) })
}
