package released

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"acquired/jepsen/cluster"
)

var (
	otherProgram = flag.String("program", "", "run the ordinary examples on this program, instead of today's")
	otherSource  = flag.String("source", "", "the checkout with the clients of -program")
	onlyExamples = flag.String("only", "", "run only the ordinary examples whose names match this pattern")
)

const familySuffix = ".examples.sh"

// testedBuild is a program on which the examples run.
type testedBuild struct {
	program string
	source  string // the checkout with its clients, or empty for this one
	column  string // its column in the table, if it has one
	last    string // the column of the release whose right results it must keep, if that is checked
}

// exampleResult is the outcome of one example, with the end of its output unless it is right.
type exampleResult struct {
	name, outcome, output string
}

// TestOrdinary runs the examples of ordinary use on today's program and on the last release.
func TestOrdinary(t *testing.T) {
	t.Parallel()
	table := readOutcomes(t)
	last := filepath.Base(lastRelease(t))
	if *updateTable {
		t.Cleanup(func() { table.write(t) })
	}
	t.Run(todayColumn, func(t *testing.T) {
		build := testedBuild{program: *otherProgram, source: *otherSource}
		build.last = last
		if build.program == "" {
			build.program = cluster.Binary(t)
			build.column = todayColumn
		}
		testFamilies(t, table, build)
	})
	t.Run(last, func(t *testing.T) {
		testFamilies(t, table, testedBuild{program: lastProgram(t), source: sourceOf(t, lastRelease(t)), column: last})
	})
}

// testFamilies runs every family that has a script or a section of the table, so that neither can go missing.
func testFamilies(t *testing.T, table *outcomeTable, build testedBuild) {
	scripts, err := filepath.Glob("ordinary/*" + familySuffix)
	if err != nil {
		t.Fatal(err)
	}
	for _, script := range scripts {
		table.addFamily(strings.TrimSuffix(filepath.Base(script), familySuffix))
	}
	for _, family := range table.familyNames() {
		t.Run(family, func(t *testing.T) {
			t.Parallel()
			testFamily(t, family, table.families[family], build)
		})
	}
}

func testFamily(t *testing.T, family string, rows outcomeRows, build testedBuild) {
	results, skipReason := runFamily(t, family, build)
	updating := *updateTable && build.column != ""
	counts := make(map[string]int)
	ran := make(map[string]bool)
	for _, result := range results {
		counts[result.outcome]++
		ran[result.name] = true
		if rows[result.name].varies(build.column) {
			continue
		}
		if updating {
			rows.set(result.name, build.column, result.outcome)
		}
		row := rows[result.name]
		switch {
		case row.isRegression(build.last, result.outcome):
			t.Errorf("regression: %s was right at %s, and is %s now\n%s", result.name, build.last, result.outcome, result.output)
		case build.column != "" && row[build.column] != result.outcome:
			t.Errorf("%s is %s, but %s says %q\n%s", result.name, result.outcome, outcomesFile, row[build.column], result.output)
		case result.outcome != outcomeRight:
			t.Logf("%s is %s", result.name, result.outcome)
		}
	}
	t.Logf("%d right, %d refused, %d wrong", counts[outcomeRight], counts[outcomeRefused], counts[outcomeWrong])
	if skipReason != "" {
		t.Skip(skipReason)
	}
	for name := range rows {
		if !ran[name] && *onlyExamples == "" {
			t.Errorf("%s lists %s, which did not run", outcomesFile, name)
		}
	}
}

// These match what ordinary/lib.sh prints.
var (
	resultLines = regexp.MustCompile(`(?m)^(right|refused|wrong) +(\S+)\n((?:\t.*\n)*)`)
	skipLine    = regexp.MustCompile(`(?m)^SKIP (.*)`)
)

// runFamily runs a family's script. skipReason is set if a missing program has ended it early.
func runFamily(t *testing.T, family string, build testedBuild) (results []exampleResult, skipReason string) {
	var stderr bytes.Buffer
	script := exec.Command("bash", filepath.Join("ordinary", family+familySuffix))
	script.Env = append(os.Environ(), "PROGRAM="+build.program, "SOURCE="+build.source, "ONLY="+*onlyExamples)
	script.Stderr = &stderr
	output, err := script.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", script, err, output, &stderr)
	}
	for _, match := range resultLines.FindAllStringSubmatch(string(output), -1) {
		results = append(results, exampleResult{outcome: match[1], name: match[2], output: match[3]})
	}
	if match := skipLine.FindSubmatch(output); match != nil {
		skipReason = string(match[1])
	}
	return results, skipReason
}
