package replaytest

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

var listMissed = flag.Bool("missed", false, "with -reachable: list the reachable blocks that no log runs")

// coverageGroups are the rows of the report.
var coverageGroups = []struct {
	name  string
	files *regexp.Regexp
}{
	{"bills", regexp.MustCompile(`/fsm/billing/internal/bill/`)},
	{"fsm/billing", regexp.MustCompile(`/fsm/billing/`)},
	{"formatN*.go", regexp.MustCompile(`[/_]format\d[^/]*$`)},
	{"fsm", regexp.MustCompile(`/fsm/`)},
}

// block is a line of a coverage profile.
type block struct {
	file                   string
	line, statements, runs int
	reachable              bool
}

type tally struct{ covered, total int }

func (t *tally) add(b block) {
	t.total += b.statements
	if b.runs > 0 {
		t.covered += b.statements
	}
}

func (t tally) String() string {
	return fmt.Sprintf("%5.1f %% (%d of %d)", 100*float64(t.covered)/float64(t.total), t.covered, t.total)
}

func reportCoverage(profile string) error {
	blocks, err := readProfile(profile)
	if err != nil {
		return err
	}
	declarations, err := reachableDeclarations()
	if err != nil {
		return err
	}
	for i := range blocks {
		b := &blocks[i]
		b.reachable = slices.ContainsFunc(declarations[b.file], func(d *declaration) bool {
			return d.firstLine <= b.line && b.line <= d.lastLine
		})
		if *listMissed && b.reachable && b.runs == 0 {
			fmt.Printf("%s:%d: %d statements\n", strings.TrimPrefix(b.file, "acquired/"), b.line, b.statements)
		}
	}
	fmt.Printf("%-12s  %-26s %s\n", "", "reachable statements", "all statements")
	for _, group := range coverageGroups {
		var reachable, all tally
		for _, b := range blocks {
			if !group.files.MatchString(b.file) {
				continue
			}
			all.add(b)
			if b.reachable {
				reachable.add(b)
			}
		}
		fmt.Printf("%-12s %-26s %s\n", group.name, reachable, all)
	}
	return nil
}

func readProfile(path string) (blocks []block, err error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(content)) {
		file, numbers, _ := strings.Cut(line, ":")
		if file == "mode" {
			continue
		}
		b := block{file: file}
		var restOfRange string
		if _, err := fmt.Sscanf(numbers, "%d.%s %d %d", &b.line, &restOfRange, &b.statements, &b.runs); err != nil {
			return nil, fmt.Errorf("%s: %q: %w", path, line, err)
		}
		blocks = append(blocks, b)
	}
	return blocks, nil
}
