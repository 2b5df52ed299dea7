package features

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"acquired/jepsen/cluster"
	"acquired/jepsen/internal/testutil"
)

const (
	// rounds is how often the sites take turns. The median leaves out a round with a garbage collection.
	rounds = 5
	// A round repeats its operation for about roundTime of CPU, and at most maxRepeats times.
	roundTime  = 12 * time.Millisecond
	maxRepeats = 40
)

// A cell is one feature through one interface.
type cell struct {
	row    *row
	column *column
}

func (c cell) String() string { return c.row.name + " through " + c.column.name }

// allCells yields the cells that exist, row by row.
func allCells() iter.Seq[cell] {
	return func(yield func(cell) bool) {
		for _, r := range rows {
			for _, c := range columns {
				if c.offers(r) && !yield(cell{r, c}) {
					return
				}
			}
		}
	}
}

// cost is CPU time.
type cost struct{ nodes, client time.Duration }

func (c cost) total() time.Duration { return c.nodes + c.client }

// do does the operation once. If it must be refused, the refusal is its answer.
func (c cell) do(s *site) (answer, error) {
	got, err := s.drivers[c.column.name].do(s, c.row)
	if !c.row.isRefused {
		return got, err
	}
	if err == nil {
		return nil, fmt.Errorf("got %.500s, want a refusal", fmt.Sprint(got))
	}
	return err.Error(), nil
}

// run repeats the operation, and returns the mean cost. It checks the results once the clocks have stopped.
func (c cell) run(s *site, repeats int) (cost, error) {
	countBefore, err := c.row.count(s)
	if err != nil {
		return cost{}, err
	}
	through := s.drivers[c.column.name]
	answers := make([]answer, repeats)
	before := cost{s.nodesCPU(), through.cpuTime()}
	for i := range answers {
		answers[i], err = c.do(s)
		if err != nil {
			return cost{}, err
		}
	}
	after := cost{s.nodesCPU(), through.cpuTime()}

	for _, a := range answers {
		got := fmt.Sprint(a)
		if !strings.Contains(got, c.row.want) {
			return cost{}, fmt.Errorf("got %.500s, want it to contain %q", got, c.row.want)
		}
	}
	countAfter, err := c.row.count(s)
	if err != nil {
		return cost{}, err
	}
	if c.row.counter != nil && countAfter-countBefore != repeats {
		return cost{}, fmt.Errorf("%d operations took effect, want %d", countAfter-countBefore, repeats)
	}
	n := time.Duration(repeats)
	return cost{(after.nodes - before.nodes) / n, (after.client - before.client) / n}, nil
}

// warmUp fills the caches, and returns the number of repeats for a round.
func (c cell) warmUp(s *site) (repeats int, err error) {
	_, err = c.run(s, 1)
	if err != nil {
		return 0, err
	}
	warm, err := c.run(s, 1)
	return min(1+int(roundTime/max(warm.total(), 1)), maxRepeats), err
}

// measure adds a cell's median cost at each site that has the feature to the table.
func (results table) measure(t *testing.T, c cell, all []*site) {
	sites := slices.DeleteFunc(slices.Clone(all), func(s *site) bool { return s.format < c.row.format })
	if len(sites) == 0 {
		return
	}
	repeats := make(map[*site]int)
	for _, s := range sites {
		n, err := c.warmUp(s)
		if err != nil {
			t.Errorf("%s, %s: %v", c, s, err)
			return
		}
		repeats[s] = n
	}
	samples := make(map[*site][]cost)
	turns := slices.Clone(sites)
	for range rounds {
		for _, s := range turns {
			sample, err := c.run(s, repeats[s])
			if err != nil {
				t.Errorf("%s, %s: %v", c, s, err)
				return
			}
			samples[s] = append(samples[s], sample)
			time.Sleep(time.Duration(repeats[s]) * c.row.interval)
		}
		slices.Reverse(turns)
	}
	results[c] = make(map[*site]cost)
	for s, costs := range samples {
		slices.SortFunc(costs, func(a, b cost) int { return cmp.Compare(a.total(), b.total()) })
		results[c][s] = costs[rounds/2]
	}
	if *profilesFlag != "" {
		c.profile(t, sites[len(sites)-1])
	}
}

func (c cell) profile(t *testing.T, s *site) {
	save := cluster.StartProfile(t, s.operator, *profilesFlag, c.String())
	for began := time.Now(); time.Since(began) < cluster.ProfileTime; {
		_, err := c.do(s)
		testutil.NoError(t, err)
		time.Sleep(c.row.interval)
	}
	save()
}
