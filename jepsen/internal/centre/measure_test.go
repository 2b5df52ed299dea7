package centre_test

import (
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"acquired/jepsen/cluster"
)

type benchmark struct {
	// sites has the full centre and, optionally, its tenth.
	sites    []*site
	selected *regexp.Regexp
	// timed is false if tasks only have to succeed.
	timed           bool
	figures, misses int
}

func (b *benchmark) full() *site { return b.sites[0] }

// skips reports whether a role's tasks are left out, because they differ from another's only in size.
func (b *benchmark) skips(r role) bool { return !b.timed && (r == wideMember || r == wideManager) }

// printFigure prints a line of the results.
func (b *benchmark) printFigure(missed bool, format string, args ...any) {
	if !b.timed {
		return
	}
	b.figures++
	verdict := "ok  "
	if missed {
		verdict = "MISS"
		b.misses++
	}
	fmt.Println(verdict, fmt.Sprintf(format, args...))
}

func (b *benchmark) runPhase(t *testing.T, name string, phase func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		for _, s := range b.sites {
			s.node.WaitIdle()
		}
		phase(t)
		b.printPeakMemory(t)
	})
}

func (b *benchmark) printPeakMemory(t *testing.T) {
	process, err := procfs.NewProc(b.full().node.PID())
	check(t, err)
	status, err := process.NewStatus()
	check(t, err)
	b.printFigure(status.VmHWM > maxResident, "%7d MB peak RSS since the node started", status.VmHWM/megabyte)
}

// A task does something at a site, and returns the size of the answer in bytes.
type task func(s *site) (size int, err error)

// samples are the node's CPU times for the runs of a task.
type samples []time.Duration

func (s samples) median() time.Duration { return slices.Sorted(slices.Values(s))[len(s)/2] }

// needsMoreRuns repeats cheap tasks most, because a garbage collection can double their time.
func (s samples) needsMoreRuns() bool {
	var total time.Duration
	for _, sample := range s {
		total += sample
	}
	switch len(s) {
	case 1:
		return total < 2*time.Second
	case 3:
		return total < 50*time.Millisecond
	}
	return len(s) < 5
}

// runsOfAMiss is how often a task runs before its growth counts as more than noise.
const runsOfAMiss = 11

// growthOf compares the first site with the last.
func growthOf(times []samples) float64 {
	return float64(times[0].median()) / float64(times[len(times)-1].median())
}

// measure prints the CPU time that a task takes at each of the sites, of which the first is the full one.
func (b *benchmark) measure(t *testing.T, name string, sites []*site, do task) {
	if !b.selected.MatchString(name) {
		return
	}
	times := make([]samples, len(sites))
	sizes := make([]int, len(sites))
	for times[0].needsMoreRuns() || len(times[0]) < runsOfAMiss && growthOf(times) > maxGrowth {
		for i, s := range sites {
			before := s.node.CPUTime()
			size, err := do(s)
			if err != nil {
				t.Errorf("%s, with %d jobs: %v", name, s.Jobs, err)
				return
			}
			times[i] = append(times[i], s.node.CPUTime()-before)
			sizes[i] = size
		}
		if !b.timed {
			return
		}
	}
	full := times[0].median()
	missed := full >= maxCPU
	figures := fmt.Sprintf("%7.1f ms CPU (first %6.1f) %5d kB", milliseconds(full), milliseconds(times[0][0]), sizes[0]/1000)
	if len(sites) > 1 {
		tenth := times[1].median()
		growth := growthOf(times)
		missed = missed || growth > maxGrowth
		figures += fmt.Sprintf(" | tenth %6.1f ms %5d kB %4.1fx", milliseconds(tenth), sizes[1]/1000, growth)
	}
	b.printFigure(missed, "%s | %s", figures, name)

	if *profilesFlag != "" {
		defer b.full().startProfile(t, name)()
		for began := time.Now(); time.Since(began) < cluster.ProfileTime; {
			_, err := do(b.full())
			check(t, err)
		}
	}
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

func (s *site) startProfile(t *testing.T, name string) (save func()) {
	return cluster.StartProfile(t, s.clients[operator], *profilesFlag, name)
}
