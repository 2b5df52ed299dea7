package job

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A job with a directory works there, as in Slurm. Nothing resets that directory between runs, so a second run would
// find the half-written files of the first.

// directoryRulesFormat is the first format in which a job with a directory has no files in drives, and runs only once
// by default.
const directoryRulesFormat = 10

// applyDirectoryRules refuses a job that has both a directory and files in drives. Unless such a job asks for several
// tries, it must not run twice. earlier is the existing order with the same name, or zero.
func (o *order) applyDirectoryRules(r kv.Reader, spec *pb.JobSpec, earlier *order) error {
	var format uint32
	kv.MeterOf(r).Uncounted(func() { format = system.CurrentFormat(r) }) // older formats did not make this read
	if o.directory == "" || format < directoryRulesFormat {
		return nil
	}
	if len(o.inputs) > 0 || o.output != "" {
		return fault.Invalid.New("a job with a directory keeps its files there, and cannot have inputs or an output folder")
	}
	// A submission that is repeated after the upgrade must still match its job.
	repeatsRerunnableJob := earlier.directory != "" && !earlier.failWhenLost
	if spec.Tries <= 1 && !repeatsRerunnableJob {
		o.failWhenLost = true
	}
	return nil
}
