package job

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/textfile"
)

// FormatSize returns one word, such as "cores=4,memory=8GiB", or "" for nil.
func FormatSize(size *pb.JobSize) string {
	if size == nil {
		return ""
	}
	text := "cores=" + strconv.FormatFloat(float64(size.CoreThousandths)/1000, 'f', -1, 64)
	if size.MemoryMib > 0 {
		text += ",memory=" + strings.ReplaceAll(textfile.FormatSize(size.MemoryMib<<20), " ", "")
	}
	if size.Gpus > 0 {
		text += fmt.Sprint(",gpus=", size.Gpus)
	}
	return text
}

// FormatSeconds returns a duration that --time accepts, such as "1d2h" or "1m30s".
func FormatSeconds(seconds uint64) string {
	var text string
	amounts := []uint64{seconds / 86400, seconds / 3600 % 24, seconds / 60 % 60, seconds % 60}
	for i, suffix := range []string{"d", "h", "m", "s"} {
		if amounts[i] > 0 {
			text += fmt.Sprint(amounts[i], suffix)
		}
	}
	return cmp.Or(text, "0s")
}

// formatElapsed returns the time from the start of a job's latest run until its end or until now. It
// returns "" for a job that is queued or has never run.
func formatElapsed(j *pb.JobDescription, now time.Time) string {
	end := j.EndedUnixNanos
	if j.State == "running" {
		end = now.UnixNano()
	}
	if j.StartedUnixNanos == 0 || end == 0 {
		return ""
	}
	return FormatSeconds(uint64(max(end-j.StartedUnixNanos, 0) / int64(time.Second)))
}
