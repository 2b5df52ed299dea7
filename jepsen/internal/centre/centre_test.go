package centre_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"acquired/jepsen/cluster"
	"acquired/jepsen/internal/centre"
)

var (
	dataFlag     = flag.String("data", "", "the absolute path of the directory in which TestLargeCentre keeps the generated centres")
	jobsFlag     = flag.Int("jobs", 5_000_000, "the number of jobs")
	tenthFlag    = flag.Bool("tenth", true, "compare with a centre that has a tenth of the jobs")
	programFlag  = flag.String("program", "", "the acquired to measure (default: build it)")
	tasksFlag    = flag.String("tasks", "", "measure only the tasks whose names match this regular expression")
	pageFlag     = flag.String("page", "", "measure this address of the console, instead of following all links")
	profilesFlag = flag.String("profiles", "", "write a CPU profile of the node for each task to this directory")
)

// The targets.
const (
	maxCPU       = 200 * time.Millisecond
	maxGrowth    = 2.0
	minSpeedup   = 10.0
	maxWriteWait = 250 * time.Millisecond
	maxResident  = 1500 * megabyte
)

const megabyte = 1_000_000

func TestMain(m *testing.M) { os.Exit(cluster.Main(m)) }

// TestLargeCentre is the benchmark. It fails if a task does, and marks the figures that miss a target.
func TestLargeCentre(t *testing.T) {
	if *dataFlag == "" {
		t.Skip("it is a benchmark: make bench-centre")
	}
	selected, err := regexp.Compile(*tasksFlag)
	check(t, err)
	sizes := []int{*jobsFlag}
	if *tenthFlag {
		sizes = append(sizes, *jobsFlag/10)
	}
	b := &benchmark{selected: selected, timed: true}
	for _, jobs := range sizes {
		data := loadOrGenerate(t, filepath.Join(*dataFlag, strconv.Itoa(jobs)), centre.Large(jobs))
		if data.End.Format(monthLayout) != time.Now().UTC().Format(monthLayout) {
			t.Fatalf("%s has no jobs in this month: delete it", data.dir)
		}
		b.sites = append(b.sites, startSite(t, data))
	}
	b.runPhase(t, "postgres", b.compareWithPostgres)
	b.runPhase(t, "connector", b.measureConnector)
	b.runPhase(t, "commands", b.measureCommands)
	b.runPhase(t, "pages", b.measurePages)
	b.runPhase(t, "corrections", b.measureCorrections)
	b.runPhase(t, "operations", b.measureOperations)
	fmt.Printf("%d of %d figures miss a target\n", b.misses, b.figures)
}

// TestSmallCentre does each task once, and checks the reports against the generated jobs.
func TestSmallCentre(t *testing.T) {
	program(t) // skips a short run
	small := centre.Large(3000)
	small.Users, small.Projects, small.Days = 24, 5, 63
	s := startSite(t, loadOrGenerate(t, t.TempDir(), small))
	for _, g := range groupingsOf(small) {
		compareSums(t, g.name, s.report(t, g), g.addUpJobs(small))
	}
	b := &benchmark{sites: []*site{s}, selected: regexp.MustCompile("")}
	t.Run("connector", b.measureConnector)
	t.Run("commands", b.measureCommands)
	t.Run("pages", b.measurePages)
	t.Run("corrections", b.measureCorrections)
	s.mustRun(t, operator, "usage verify")
}
