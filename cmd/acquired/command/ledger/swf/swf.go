package swf

import (
	"math"
	"math/bits"
)

// Record is one job of a log. In every field, -1 means unknown. Times are in seconds, and memory is in
// kilobytes per processor. Values are not validated, so any field may be negative or implausible.
type Record struct {
	// Job is the job's number. The records for the parts of a suspended job repeat it: see Status.
	Job int64
	// Submit counts from the start of the log.
	Submit              int64
	Wait                int64
	RunTime             int64
	AllocatedProcessors int64
	// AverageCPUTime is averaged over all processors, and truncated to whole seconds.
	AverageCPUTime      int64
	UsedMemory          int64
	RequestedProcessors int64
	RequestedTime       int64
	RequestedMemory     int64
	// Status is 1 for a completed job, 0 for a failed one and 5 for a cancelled one. 2, 3 and 4 mark the parts
	// of a suspended job. An earlier record covers that whole job, so the parts must not be counted too.
	Status       int64
	User         int64
	Group        int64
	Executable   int64
	Queue        int64
	Partition    int64
	PrecedingJob int64
	// ThinkTime is the time from the end of PrecedingJob to the submission of this job.
	ThinkTime int64
}

// Reasons that Record.CoreSeconds returns for skipping a record.
const (
	SkipRunTime    = "run time unknown or not positive"
	SkipProcessors = "processors unknown or not positive"
	// SkipOverflow is for a record whose usage is impossibly large.
	SkipOverflow = "run time times processors is over 2^64-1"
)

// CoreSeconds returns the run time multiplied by the allocated processors. If that cannot be computed, skip is
// one of the Skip constants. Otherwise it is empty.
func (r Record) CoreSeconds() (coreSeconds uint64, skip string) {
	switch {
	case r.RunTime <= 0:
		return 0, SkipRunTime
	case r.AllocatedProcessors <= 0:
		return 0, SkipProcessors
	}
	overflow, coreSeconds := bits.Mul64(uint64(r.RunTime), uint64(r.AllocatedProcessors))
	if overflow != 0 {
		return 0, SkipOverflow
	}
	return coreSeconds, ""
}

// Lifetime returns the times when the job was submitted and ended, in seconds from the start of the log.
// Unknown times count as 0, and each field is clamped to MaxTime. A job with a positive run time always ends
// after its submission.
func (r Record) Lifetime() (submitted, ended int64) {
	submitted = clamp(r.Submit)
	return submitted, submitted + clamp(r.Wait) + clamp(r.RunTime)
}

func clamp(seconds int64) int64 { return min(max(seconds, 0), MaxTime) }

// AskedCoreSeconds returns the requested time multiplied by the requested processors, capped at 2^64-1. If
// they are unknown, the processors default to the allocated ones, and the time to 1.5 times the run time,
// rounded up.
func (r Record) AskedCoreSeconds() uint64 {
	processors, seconds := r.RequestedProcessors, uint64(max(r.RequestedTime, 0))
	if processors <= 0 {
		processors = max(r.AllocatedProcessors, 0)
	}
	if seconds == 0 {
		ran := uint64(max(r.RunTime, 0))
		seconds = ran + ran/2 + ran%2
	}
	overflow, coreSeconds := bits.Mul64(seconds, uint64(processors))
	if overflow != 0 {
		return math.MaxUint64
	}
	return coreSeconds
}
