package job

import (
	"strings"
	"testing"

	pb "acquired/proto/acquired/v1"
)

func TestSubmitSaysWhenOutIsALink(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		directory, script string
		want              bool
	}{
		{"/study", "find ${ACQUIRED_SCRATCH}/out", true},
		{"/study", "date >out/today", false},
		{"", "find $ACQUIRED_SCRATCH/out", false},
	} {
		var notes strings.Builder
		explainResults(&pb.JobSpec{Directory: test.directory, Script: []byte(test.script), Output: "/drive/lab/out"}, &notes)
		if strings.Contains(notes.String(), "is a link") != test.want {
			t.Errorf("%+v: got %q", test, notes.String())
		}
	}
}

func TestAnArrayIsWarnedOnlyOfInputsInItsTasksFolders(t *testing.T) {
	t.Parallel()
	for below, want := range map[string]bool{"": true, "/7/state": true, "/{task}/state": true, "/factor.txt": false, "/raw/7": false} {
		var notes strings.Builder
		warnOfInputsInOutput(&pb.JobSpec{Inputs: []string{"/drive/lab/sweep" + below}, Output: "/drive/lab/sweep", Array: "1-9"}, &notes)
		if got := notes.Len() > 0; got != want {
			t.Errorf("the input %q: got %q, want a warning: %t", below, notes.String(), want)
		}
	}
}

func TestSubmitWarnsOfInputsInTheOutputFolder(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		input, output string
		want          bool
	}{
		{"/drive/lab/data/table.csv", "/drive/lab/data", true},
		{"/drive/lab/data/raw/", "/drive/lab/data/", true},
		{"/drive/lab/data", "/drive/lab/data/", true},
		{"/drive/lab/data/{task}/state", "/drive/lab/data", true},
		{"/drive/lab/data2/table.csv", "/drive/lab/data", false},
		{"/drive/lab/data", "/drive/lab/data/results", false},
		{"/drive/lab/data", "", false},
	} {
		var notes strings.Builder
		warnOfInputsInOutput(&pb.JobSpec{Inputs: []string{test.input}, Output: test.output}, &notes)
		if strings.Contains(notes.String(), "contains --in "+test.input) != test.want {
			t.Errorf("%+v: got %q", test, notes.String())
		}
	}
}
