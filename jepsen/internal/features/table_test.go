package features

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
)

// A table has the cost of each measured cell at each site.
type table map[cell]map[*site]cost

// print writes the costs at each site, and compares each site with the first of its program and the first of its size.
func (results table) print(w io.Writer, sites []*site) {
	for _, s := range sites {
		results.printGrid(w, fmt.Sprintf("%s: µs of CPU, nodes + client", s), s, s, func(costs map[*site]cost) string {
			return fmt.Sprintf("%d + %d", costs[s].nodes.Microseconds(), costs[s].client.Microseconds())
		})
	}
	for _, s := range sites {
		firstSize := sites[slices.IndexFunc(sites, func(other *site) bool { return other.program == s.program })]
		firstProgram := sites[slices.IndexFunc(sites, func(other *site) bool { return other.size == s.size })]
		if s != firstSize {
			results.printGrid(w, fmt.Sprintf("%s: the nodes' CPU, divided by that with size %d", s, firstSize.size), s, firstSize, func(costs map[*site]cost) string {
				return fmt.Sprintf("%.1f", float64(costs[s].nodes)/float64(costs[firstSize].nodes))
			})
		}
		if s != firstProgram {
			results.printGrid(w, fmt.Sprintf("%s: all CPU, relative to %s", s, firstProgram.program), s, firstProgram, func(costs map[*site]cost) string {
				return fmt.Sprintf("%.2f", float64(costs[s].total())/float64(costs[firstProgram].total()))
			})
		}
	}
}

// printGrid leaves out the rows in which nothing was measured at both sites.
func (results table) printGrid(w io.Writer, title string, s, base *site, format func(map[*site]cost) string) {
	fmt.Fprintf(w, "\n%s\n", title)
	grid := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	header := []string{"feature"}
	for _, c := range columns {
		header = append(header, c.name)
	}
	fmt.Fprintln(grid, strings.Join(header, "\t"))
	for _, r := range rows {
		line := []string{r.name}
		isMeasured := false
		for _, c := range columns {
			figure := "-"
			costs := results[cell{r, c}]
			if costs[s].total() > 0 && costs[base].total() > 0 {
				figure = format(costs)
				isMeasured = true
			}
			line = append(line, figure)
		}
		if isMeasured {
			fmt.Fprintln(grid, strings.Join(line, "\t"))
		}
	}
	grid.Flush()
}
