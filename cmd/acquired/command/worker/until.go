package worker

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/slurm/sbatch"
	"acquired/cmd/acquired/worker"
)

// A worker can have a deadline, and then takes only jobs that can finish by that time. The deadline comes from
// --until or, if the worker itself runs inside a Slurm job, from the end of that Slurm job.

// untilFlag says when a worker stops.
type untilFlag struct{ text string }

const never = "never"

// The last twentieth of a Slurm job, but at most maxMargin, is left for storing results.
const marginDivisor, maxMargin = 20, 5 * time.Minute

func (f *untilFlag) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.text, "until", "", "stop at this time, such as +8h, and take only jobs whose time limit ends by then; or \"never\""+
		argtype.InstantHelp+" (default: the end of the Slurm job, if any)")
	argtype.DeclareFlag(flags, "until", argtype.Time)
}

// apply sets config.Until, and returns the context in which the worker runs. The context has a deadline only if
// --until gives a time, because Slurm stops its own jobs when their time is up.
func (f *untilFlag) apply(ctx context.Context, config *worker.Config, log *slog.Logger) (context.Context, context.CancelFunc, error) {
	if f.text != "" && f.text != never {
		now := time.Now()
		nanos, err := cli.ParseInstant("until", f.text, now)
		if err != nil {
			return nil, nil, err
		}
		if config.Until = time.Unix(0, nanos); !config.Until.After(now) {
			return nil, nil, cli.Usage("--until %s is in the past", f.text)
		}
		ctx, stop := context.WithDeadline(ctx, config.Until)
		return ctx, stop, nil
	}
	if f.text == "" {
		var err error
		if config.Until, err = slurmJobEnd(ctx); err != nil {
			log.WarnContext(ctx, "cannot tell when the Slurm job ends, so jobs may be cut off: use --until", "error", err)
		} else if !config.Until.IsZero() {
			config.Until = config.Until.Add(-min(time.Until(config.Until)/marginDivisor, maxMargin))
			log.InfoContext(ctx, "taking only jobs that can finish before the Slurm job ends", "until", config.Until)
		}
	}
	return ctx, func() {}, nil
}

const squeueTimeout = time.Minute

// slurmJobEnd returns when the Slurm job of this process reaches its time limit, or zero if there is
// no job or no limit.
func slurmJobEnd(ctx context.Context) (time.Time, error) {
	id := os.Getenv("SLURM_JOB_ID")
	if id == "" || id == sbatch.JobNumber(os.Getenv("ACQUIRED_JOB"), os.Getenv(sbatch.NumberVariable)) { // our own worker has set it
		return time.Time{}, nil
	}
	end := os.Getenv("SLURM_JOB_END_TIME") // older releases of Slurm do not set it
	if end == "" {
		ctx, cancel := context.WithTimeout(ctx, squeueTimeout)
		defer cancel()
		squeue := exec.CommandContext(ctx, "squeue", "--noheader", "--jobs", id, "--format", "%A %e")
		squeue.Env = append(os.Environ(), "SLURM_TIME_FORMAT=%s")
		output, err := squeue.Output()
		if err != nil {
			return time.Time{}, fmt.Errorf("squeue: %w", err)
		}
		for line := range strings.Lines(string(output)) { // the id of an array lists all its tasks
			if rest, ok := strings.CutPrefix(strings.TrimSpace(line), id+" "); ok {
				end = rest
			}
		}
	}
	if end == "NONE" || end == "Unknown" {
		return time.Time{}, nil
	}
	seconds, err := strconv.ParseUint(end, 10, 32)
	if err != nil {
		return time.Time{}, fmt.Errorf("squeue reported an invalid end time for Slurm job %s: %q", id, end)
	}
	return time.Unix(int64(seconds), 0), nil
}
