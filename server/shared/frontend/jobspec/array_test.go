package jobspec_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/jobspec"
)

func TestNormalizeArray(t *testing.T) {
	t.Parallel()
	for array, want := range map[string]string{
		"7,1-3": "1-3,7", "[4-9%2]": "4-9%2", "[9,4]%2": "4,9%2", "1-9:2,2-10:2": "1-10", "3,1-5,5": "1-5", "0-95:10,92": "0-95:10,92",
		// The cluster accepts these, and a job's name finds it again only with the same text.
		"1,2,3": "1,2,3", "1-1, 4-5:1%3": "1-1, 4-5:1%3", "": "",
		// The cluster explains these.
		"5-1": "5-1", "[1-3": "[1-3", "[1]2": "[1]2", "[]": "[]", "3,x": "3,x", "1-4:0": "1-4:0", "5,0-4000000000": "0-4000000000,5",
	} {
		if got := jobspec.NormalizeArray(array); got != want {
			t.Errorf("%q: got %q, want %q", array, got, want)
		}
	}
}

func TestANormalizedArrayHasTheSameTasksInOrder(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		var parts []string
		tasks := make(map[int]bool)
		for range 1 + random.IntN(4) {
			first, step := random.IntN(60), 1+random.IntN(4)
			last := first + random.IntN(15)
			parts = append(parts, fmt.Sprintf("%d-%d:%d", first, last, step))
			for n := first; n <= last; n += step {
				tasks[n] = true
			}
		}
		normalized := jobspec.NormalizeArray(strings.Join(parts, ","))
		var got []int
		for part := range strings.SplitSeq(normalized, ",") {
			first, last, step := 0, 0, 1
			_, _ = fmt.Sscanf(part, "%d-%d:%d", &first, &last, &step) // the last two are optional
			for n := first; n <= max(first, last); n += step {
				got = append(got, n)
			}
		}
		if want := slices.Sorted(maps.Keys(tasks)); !slices.Equal(got, want) {
			t.Fatalf("%q became %q: got %v, want %v", parts, normalized, got, want)
		}
	}
}

func TestTheStepIsTheFirstThatWasWritten(t *testing.T) {
	t.Parallel()
	for array, want := range map[string]jobspec.ArrayExtent{
		"":                   {},
		"1-3,7":              {Count: 4, Min: 1, Max: 7, Step: 1},
		"0-10:10,100-110:10": {Count: 4, Min: 0, Max: 110, Step: 10},
		"[1,5-9:2%2]":        {Count: 4, Min: 1, Max: 9, Step: 2},
		"100-110:5,0-10:10":  {Count: 5, Min: 0, Max: 110, Step: 5},
		"0-10:10,10":         {Count: 2, Min: 0, Max: 10, Step: 10},
		"1,3,5,5":            {Count: 3, Min: 1, Max: 5, Step: 1},
	} {
		spec := &pb.JobSpec{Array: array, Script: []byte("#SBATCH -c 1")}
		jobspec.NormalizeTasks(spec)
		if got := jobspec.SubmissionOf(spec).Array; got != want {
			t.Errorf("%q: got %+v, want %+v", array, got, want)
		}
	}
}

func TestHasTask(t *testing.T) {
	t.Parallel()
	const array = "0,2-3,10-25:5%4"
	var got []uint64
	for task := range uint64(40) {
		if jobspec.HasTask(array, task) {
			got = append(got, task)
		}
	}
	if want := []uint64{0, 2, 3, 10, 15, 20, 25}; !slices.Equal(got, want) {
		t.Errorf("%s has the tasks %v, want %v", array, got, want)
	}
}
