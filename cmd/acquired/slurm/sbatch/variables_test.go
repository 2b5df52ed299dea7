package sbatch_test

import (
	"fmt"
	"strconv"
	"testing"

	"acquired/cmd/acquired/slurm/sbatch"
)

// A script that takes its seed from a remainder of SLURM_JOB_ID must not repeat the same simulation in every job.
func TestJobNumbersDifferInTheirRemainders(t *testing.T) {
	for _, divisor := range []uint64{100, 1000, 10_000, 100_000, 1 << 8, 1 << 15} {
		seeds := make(map[uint64]string)
		for index := range 100 {
			id := fmt.Sprintf("%d.3", 81234+index)
			number, err := strconv.ParseUint(sbatch.JobNumber(id, ""), 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			if other, isTaken := seeds[number%divisor]; isTaken {
				t.Fatalf("the jobs %s and %s have the same number modulo %d", other, id, divisor)
			}
			seeds[number%divisor] = id
		}
	}
}
