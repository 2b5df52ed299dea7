package released

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	outcomesFile = "ordinary/outcomes.md"

	outcomeRight   = "right"
	outcomeRefused = "refused"
	outcomeWrong   = "wrong"
	// outcomeVaries is written by hand, for a race in a release. Today's program must have one outcome.
	outcomeVaries = "varies"

	// The other column is named after the directory of the last release.
	exampleColumn = "example"
	todayColumn   = "today"
	noteColumn    = "note"
)

// outcomeTable says what the last release and today's program make of each ordinary example.
type outcomeTable struct {
	introduction string
	columns      []string // the last release, and then today
	families     map[string]outcomeRows
}

// outcomeRows has the rows of a family, by the names of their examples.
type outcomeRows map[string]outcomeRow

// outcomeRow has the cells of a row, by the names of their columns.
type outcomeRow map[string]string

func (row outcomeRow) varies(column string) bool {
	return column != todayColumn && row[column] == outcomeVaries
}

// exceptionLink matches a link to a section of the changelog, whose text is a quotation from that section.
var exceptionLink = regexp.MustCompile(`\[([^]]+)\]\((\.\./\.\./\.\./CHANGELOG\.md)#([\w-]+)\)`)

// isLoss reports whether an outcome loses a right result of the release.
func (row outcomeRow) isLoss(release, outcome string) bool {
	return row[release] == outcomeRight && outcome != outcomeRight
}

// isRegression reports whether an outcome is a loss that the changelog does not announce.
func (row outcomeRow) isRegression(release, outcome string) bool {
	return row.isLoss(release, outcome) && !exceptionLink.MatchString(row[noteColumn])
}

func TestOnlyTheChangelogExcusesARegression(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		before, now, note string
		want              bool
	}{
		{outcomeRight, outcomeRight, "", false},
		{outcomeRefused, outcomeWrong, "", false},
		{outcomeRight, outcomeRefused, "", true},
		{outcomeRight, outcomeWrong, "It has changed.", true},
		{outcomeRight, outcomeWrong, "[It has changed](../../../README.md#prices)", true},
		{outcomeRight, outcomeWrong, "[It has changed](../../../CHANGELOG.md#v0100)", false},
	} {
		row := outcomeRow{"format9": test.before, noteColumn: test.note}
		if got := row.isRegression("format9", test.now); got != test.want {
			t.Errorf("%+v: got %t", test, got)
		}
	}
}

// TestOutcomesTable checks the table itself, without running the examples.
func TestOutcomesTable(t *testing.T) {
	t.Parallel()
	table := readOutcomes(t)
	last := filepath.Base(lastRelease(t))
	for family, rows := range table.families {
		for name, row := range rows {
			example := family + "/" + name
			for _, column := range table.columns {
				if !row.varies(column) && !slices.Contains([]string{outcomeRight, outcomeRefused, outcomeWrong}, row[column]) {
					t.Errorf("%s has no outcome for %s", example, column)
				}
			}
			if row.isRegression(last, row[todayColumn]) {
				t.Errorf("regression: %s was right at %s, and its note has no link to the changelog", example, last)
			}
			// A link that outlives its release would excuse the next loss.
			if exceptionLink.MatchString(row[noteColumn]) && !row.isLoss(last, row[todayColumn]) {
				t.Errorf("%s is no loss against %s, so its note must not link to the changelog", example, last)
			}
			if row[todayColumn] != outcomeRight && row[noteColumn] == "" {
				t.Errorf("%s is not right today, and needs a note that says why", example)
			}
			for _, link := range exceptionLink.FindAllStringSubmatch(row[noteColumn], -1) {
				quotation, page, anchor := link[1], link[2], link[3]
				if !strings.Contains(sectionText(t, filepath.Join("ordinary", page), anchor), quotation) {
					t.Errorf("%s: %s#%s does not say %q", example, page, anchor, quotation)
				}
			}
		}
	}
}

var (
	markdownHeading = regexp.MustCompile(`(?m)^#+ `)
	markdownMarkup  = regexp.MustCompile(`\*\*|\[|\]\([^)]*\)`)
	notInAnchor     = regexp.MustCompile(`[^\w -]`)
)

// sectionText returns a section of a Markdown page as one line, without links and bold type.
func sectionText(t *testing.T, page, anchor string) string {
	t.Helper()
	content, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, section := range markdownHeading.Split(string(content), -1) {
		heading, text, _ := strings.Cut(section, "\n")
		heading = notInAnchor.ReplaceAllString(strings.ToLower(heading), "")
		if strings.ReplaceAll(heading, " ", "-") == anchor {
			text = markdownMarkup.ReplaceAllString(text, "")
			return strings.Join(strings.Fields(text), " ")
		}
	}
	return ""
}

func readOutcomes(t *testing.T) *outcomeTable {
	t.Helper()
	content, err := os.ReadFile(outcomesFile)
	if err != nil {
		t.Fatal(err)
	}
	sections := strings.Split(string(content), "\n## ")
	table := &outcomeTable{introduction: sections[0], families: make(map[string]outcomeRows)}
	table.columns = []string{filepath.Base(lastRelease(t)), todayColumn}
	for _, section := range sections[1:] {
		family, text, _ := strings.Cut(section, "\n")
		table.families[family] = parseOutcomeRows(t, text)
	}
	return table
}

// parseOutcomeRows parses a Markdown table.
func parseOutcomeRows(t *testing.T, text string) outcomeRows {
	t.Helper()
	rows := make(outcomeRows)
	var header []string
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		cells := strings.Split(strings.Trim(line, "|"), "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		switch name := cells[0]; {
		case header == nil:
			header = cells
		case len(cells) != len(header) || rows[name] != nil:
			t.Fatalf("%s: a row needs a name of its own and %d cells: %s", outcomesFile, len(header), line)
		case name != "---":
			for i, column := range header {
				rows.set(name, column, cells[i])
			}
		}
	}
	return rows
}

func (rows outcomeRows) set(example, column, value string) {
	if rows[example] == nil {
		rows[example] = outcomeRow{exampleColumn: example}
	}
	rows[example][column] = value
}

func (table *outcomeTable) addFamily(family string) {
	if table.families[family] == nil {
		table.families[family] = make(outcomeRows)
	}
}

func (table *outcomeTable) familyNames() []string {
	return slices.Sorted(maps.Keys(table.families))
}

func (table *outcomeTable) write(t *testing.T) {
	t.Helper()
	header := slices.Concat([]string{exampleColumn}, table.columns, []string{noteColumn})
	var text strings.Builder
	writeRow := func(cells []string) { fmt.Fprintf(&text, "| %s |\n", strings.Join(cells, " | ")) }
	text.WriteString(table.introduction)
	for _, family := range table.familyNames() {
		fmt.Fprintf(&text, "\n## %s\n\n", family)
		writeRow(header)
		writeRow(slices.Repeat([]string{"---"}, len(header)))
		rows := table.families[family]
		for _, example := range slices.Sorted(maps.Keys(rows)) {
			var cells []string
			for _, column := range header {
				cells = append(cells, rows[example][column])
			}
			writeRow(cells)
		}
	}
	if err := os.WriteFile(outcomesFile, []byte(text.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}
