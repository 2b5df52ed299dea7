package replaytest

import (
	"flag"
	"fmt"
	"os"
	"testing"
)

// With one of these flags, the test binary runs a step of record.sh or coverage.sh instead of the tests.
var (
	recordFrom   = flag.String("record", "", "record the logs that were captured in this directory")
	selectFrom   = flag.String("select", "", "select the logs of this file that add coverage")
	headsOf      = flag.String("heads", "", "record the audit head after each log of this file")
	coverProfile = flag.String("reachable", "", "report the reachable statements of this coverage profile")
)

var (
	output       = flag.String("out", "", "the file that -record, -select or -heads writes")
	withVariants = flag.Bool("variants", false, "with -record: also record each log with the upgrade at another point")
)

func TestMain(m *testing.M) {
	flag.Parse()
	var err error
	switch {
	case *recordFrom != "":
		err = recordAll(*recordFrom, *output, *withVariants)
	case *selectFrom != "":
		err = selectLogs(*selectFrom, *output)
	case *headsOf != "":
		err = recordAuditHeads(*headsOf, *output)
	case *coverProfile != "":
		err = reportCoverage(*coverProfile)
	default:
		m.Run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
