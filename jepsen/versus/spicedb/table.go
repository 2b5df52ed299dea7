package main

import (
	"fmt"
	"strings"

	"acquired/jepsen/versus/internal/harness"
)

// A table holds the measurements of some rows.
type table struct {
	// contents says what the sides have loaded.
	contents string
	rows     []row
	sides    []side
	// showsWrites adds a column for each side's rate of writes.
	showsWrites bool
	// results is by row and side.
	results [][]result
}

// A result has the rates per second of each round.
type result struct{ calls, writes []float64 }

// print writes the table in Markdown.
func (t *table) print(s settings) {
	fmt.Printf("Calls per second with %s, as the median of %d runs of %s:\n\n", t.contents, s.rounds, s.duration)
	headings := t.headings()
	fmt.Printf("| | %s |\n", strings.Join(headings, " | "))
	fmt.Printf("| --- |%s\n", strings.Repeat(" ---: |", len(headings)))
	for i, r := range t.rows {
		fmt.Printf("| %s | %d | %s |\n", r.title(), r.callers, strings.Join(t.figures(t.results[i]), " | "))
	}
}

func (t *table) headings() []string {
	headings := []string{"callers"}
	for _, s := range t.sides {
		headings = append(headings, s.String())
	}
	for _, s := range t.sides[1:] {
		headings = append(headings, "ratio to "+s.String())
	}
	if t.showsWrites {
		for _, s := range t.sides {
			headings = append(headings, "changes per second, "+s.String())
		}
	}
	return headings
}

func (t *table) figures(bySide []result) (figures []string) {
	for _, r := range bySide {
		figures = append(figures, fmt.Sprintf("%.0f", harness.Median(r.calls)))
	}
	for _, r := range bySide[1:] {
		figures = append(figures, fmt.Sprintf("%.2f×", harness.Median(bySide[0].calls)/harness.Median(r.calls)))
	}
	if t.showsWrites {
		for _, r := range bySide {
			figures = append(figures, fmt.Sprintf("%.0f", harness.Median(r.writes)))
		}
	}
	return figures
}
