package console

import (
	"fmt"
	"math"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/textfile"
)

// jobUse is what a job's latest run used, compared with its request.
type jobUse struct{ Memory, CPU string }

// useOf returns nil until a run has finished.
func useOf(j *pb.JobDescription) *jobUse {
	hasRun := j.State == "ended" && j.StartedUnixNanos != 0
	if !hasRun && j.Report.GetCpuMicroseconds() == 0 {
		return nil
	}
	use := &jobUse{Memory: "unknown", CPU: "unknown"}
	if peak := j.Report.GetPeakMemoryBytes(); peak > 0 {
		use.Memory = textfile.FormatSize(peak)
		if j.Tasks != nil {
			use.Memory += " in the largest task"
		}
		use.Memory += shareOfRequest(float64(peak), float64(j.Size.GetMemoryMib()<<20))
	}
	if micros := float64(j.Report.GetCpuMicroseconds()); micros > 0 {
		use.CPU = clockText(uint64(math.Round(micros / 1e6)))
		if j.Tasks != nil {
			use.CPU += " in the busiest task"
		}
		cores := float64(j.Size.GetCoreThousandths()) / 1000
		use.CPU += shareOfRequest(micros, cores*float64(j.Report.ElapsedMicroseconds))
	}
	return use
}

func shareOfRequest(used, requested float64) string {
	if requested == 0 {
		return ""
	}
	return fmt.Sprintf(", %.0f%% of the request", 100*used/requested)
}
