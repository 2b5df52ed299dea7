package job

import (
	"fmt"
	"math"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/textfile"
)

// hasUse reports whether "job show" prints the rows for memory and CPU time. A job that started and has ended always
// gets these rows, even if the values are unknown.
func hasUse(j *pb.JobDescription) bool {
	return j.Report.GetCpuMicroseconds() > 0 || j.State == "ended" && j.StartedUnixNanos != 0
}

// statusKilled is the exit status of a command that got SIGKILL, which is how the kernel enforces a memory limit.
const statusKilled = 128 + 9

// wasKilledAtMemoryLimit reports whether a job was killed after it used all the memory that it requested.
func wasKilledAtMemoryLimit(j *pb.JobDescription) bool {
	requested := j.Size.GetMemoryMib() * mebibyte
	return j.Exit == statusKilled && requested > 0 && j.Report.GetPeakMemoryBytes() >= requested
}

// formatPeakMemory returns a text such as "209.3 MiB at peak, 5% of the request".
func formatPeakMemory(j *pb.JobDescription) string {
	peak := j.Report.GetPeakMemoryBytes()
	if peak == 0 {
		return "unknown"
	}
	text := textfile.FormatSize(peak) + " at peak"
	if j.Tasks != nil {
		text += " in the largest task"
	}
	return text + formatShare(float64(peak), float64(j.Size.GetMemoryMib()*mebibyte))
}

// formatCPUTime returns a text such as "3m12s, 80% of the request".
func formatCPUTime(j *pb.JobDescription) string {
	micros := j.Report.GetCpuMicroseconds()
	if micros == 0 {
		return "unknown"
	}
	seconds := float64(micros) / 1e6
	text := fmt.Sprintf("%.2fs", seconds)
	if seconds >= 60 {
		text = FormatSeconds(uint64(math.Round(seconds)))
	}
	if j.Tasks != nil {
		return text + " in the busiest task"
	}
	cores := float64(j.Size.GetCoreThousandths()) / 1000
	return text + formatShare(float64(micros), cores*float64(j.Report.ElapsedMicroseconds))
}

func formatShare(used, requested float64) string {
	if requested == 0 {
		return ""
	}
	return fmt.Sprintf(", %.0f%% of the request", 100*used/requested)
}
