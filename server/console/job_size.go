package console

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/textfile"
)

func coresText(thousandths uint64) string {
	return strconv.FormatFloat(float64(thousandths)/1000, 'f', -1, 64)
}

// sizeText returns a text such as "4 cores, 8.0 GiB, 1 GPU", without the parts that are 0.
func sizeText(coreThousandths, memoryMiB, gpus uint64) string {
	var parts []string
	if coreThousandths > 0 {
		parts = append(parts, withNoun(coresText(coreThousandths), "core"))
	}
	if memoryMiB > 0 {
		parts = append(parts, textfile.FormatSize(memoryMiB<<20))
	}
	if gpus > 0 {
		parts = append(parts, withNoun(strconv.FormatUint(gpus, 10), "GPU"))
	}
	return strings.Join(parts, ", ")
}

func withNoun(number, singular string) string {
	if number == "1" {
		return number + " " + singular
	}
	return number + " " + singular + "s"
}

// queueJobSize describes the resources that one run of a job requests. For an array, it adds the number of tasks.
func queueJobSize(j *pb.JobDescription) string {
	size := sizeText(j.Size.GetCoreThousandths(), j.Size.GetMemoryMib(), uint64(j.Size.GetGpus()))
	t := j.Tasks
	if t == nil {
		return size
	}
	tasks := t.Waiting + t.Ready + t.Running + t.Succeeded + unsuccessful(t)
	return withNoun(strconv.FormatUint(tasks, 10), "task") + " of " + size
}

// elapsedText is the time from the start of a run until its end, or until now if it is running.
// It is empty for a job that waits, or never ran.
func elapsedText(start, end int64, running bool) string {
	if running {
		end = time.Now().UnixNano()
	}
	if start == 0 || end == 0 {
		return ""
	}
	elapsed := time.Duration(max(end-start, 0))
	return clockText(uint64(elapsed / time.Second))
}

func queueJobElapsed(j *pb.JobDescription) string {
	return elapsedText(j.StartedUnixNanos, j.EndedUnixNanos, j.State == "running")
}

// clockText writes a duration as hours, minutes and seconds, such as 26:03:09.
func clockText(seconds uint64) string {
	return fmt.Sprintf("%d:%02d:%02d", seconds/3600, seconds/60%60, seconds%60)
}
