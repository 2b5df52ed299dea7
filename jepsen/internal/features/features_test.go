package features

import (
	"flag"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"acquired/jepsen/cluster"
	"acquired/jepsen/internal/testutil"
)

var (
	programsFlag = flag.String("programs", "", "the absolute paths of the builds to measure, separated by spaces")
	sizesFlag    = flag.String("sizes", "200 20000", "the numbers of users, accounts, jobs and so on, separated by spaces")
	nodesFlag    = flag.Int("nodes", 1, "the number of nodes in each cluster")
	rowsFlag     = flag.String("features", "", "measure only the features that match this regular expression")
	columnsFlag  = flag.String("interfaces", "", "measure only the interfaces that match this regular expression")
	profilesFlag = flag.String("profiles", "", "write a CPU profile of the last cluster for each cell to this directory")
)

func TestMain(m *testing.M) { os.Exit(cluster.Main(m)) }

// TestFeatureTable is the benchmark. It fails only if an operation does.
func TestFeatureTable(t *testing.T) {
	if *programsFlag == "" {
		t.Skip("it is a benchmark: make bench-features")
	}
	selectedRows, err := regexp.Compile(*rowsFlag)
	testutil.NoError(t, err)
	selectedColumns, err := regexp.Compile(*columnsFlag)
	testutil.NoError(t, err)

	var sites []*site
	for program := range strings.FieldsSeq(*programsFlag) {
		for word := range strings.FieldsSeq(*sizesFlag) {
			size, err := strconv.Atoi(word)
			if err != nil || size < minSize {
				t.Fatalf("a size must be a number of at least %d, not %q", minSize, word)
			}
			sites = append(sites, startSite(t, program, size, *nodesFlag))
		}
	}
	for _, s := range sites {
		for _, node := range s.cluster.Nodes() {
			node.WaitIdle()
		}
	}

	results := make(table)
	for c := range allCells() {
		if selectedRows.MatchString(c.row.name) && selectedColumns.MatchString(c.column.name) {
			results.measure(t, c, sites)
		}
	}
	results.print(t.Output(), sites)
}

// TestEveryCellWorks does each operation of the table once, and checks its result.
func TestEveryCellWorks(t *testing.T) {
	s := startSite(t, cluster.Binary(t), minSize, 1)
	for c := range allCells() {
		_, err := c.run(s, 1)
		if err != nil {
			t.Errorf("%s: %v", c, err)
		}
	}
}
