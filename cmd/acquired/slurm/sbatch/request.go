package sbatch

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"acquired/cmd/acquired/cli/argtype"
)

// Request has the settings from a script's #SBATCH lines. A field is zero if the script does not set it.
type Request struct {
	Name, Array string
	Time        time.Duration
	// After has the jobs to wait for, by condition: "ok", "any" or "failed".
	After map[string][]string
	// Outputs say where the standard output and error go.
	Outputs []OutputOption
	// Notify asks for mail when the job ends.
	Notify bool
	// Ignored names each line or option that has no effect, with the reason if there is one.
	Ignored []string
	// DependencyError and DirectoryError describe a --dependency or --chdir that cannot be applied. Without it the job
	// would run too early or in the wrong place, so the command line must replace it.
	DependencyError, DirectoryError error

	tasks, tasksPerNode, cpusPerTask, cpusPerGPU uint64
	gpus, gpusPerTask                            uint64
	// The memory is in MiB.
	memory, memoryPerCPU, memoryPerGPU uint64
}

// alternatives say what to use instead of the commonest options that are ignored.
var alternatives = map[string]string{
	"account": "use --project", "partition": "the queue decides", "begin": "use --start-after",
	"export":    "use --env",
	"mail-user": "mail goes to your own address", "no-requeue": "use --fail-when-lost", "requeue": "use --tries",
}

// Parse reads a script. Of two values for an option, the later one counts.
func Parse(script []byte) (*Request, error) {
	options, notes, err := readOptions(script)
	if err != nil {
		return nil, err
	}
	r := &Request{}
	for _, o := range options {
		if err := r.apply(o); err != nil {
			return nil, o.refusal(err)
		}
	}
	for _, o := range options {
		if r.memory != 0 && (o.name == "mem-per-cpu" || o.name == "mem-per-gpu") {
			r.ignore(o, "--mem takes precedence")
		}
	}
	r.Ignored = append(r.Ignored, notes...)
	return r, nil
}

func (r *Request) apply(o option) (err error) {
	switch o.name {
	case "job-name":
		r.Name, err = o.value, requireValue(o)
	case "array":
		r.Array, err = o.value, requireValue(o)
	case "output", "error", "open-mode":
		r.Outputs = append(r.Outputs, OutputOption{o.line, o.name, outputVariables[o.name], o.value})
	case "dependency":
		err = r.applyDependency(o)
	case "chdir":
		r.DirectoryError = o.refusal(errors.New("only the command line can choose the directory"))
		r.ignore(o, "the command line decides")
	case "mail-type":
		r.applyMailType(o)
	case "time":
		if r.Time, err = parseTime(o.value); r.Time == 0 {
			r.ignore(o, "without --time, the limit is at most an hour")
		}
	case "nodes":
		if fewest, _, _ := strings.Cut(o.value, "-"); fewest != "1" {
			r.ignore(o, "a job runs on one machine")
		}
	case "ntasks":
		r.tasks, err = parseCount(o.value)
	case "ntasks-per-node":
		r.tasksPerNode, err = parseCount(o.value)
	case "cpus-per-task":
		r.cpusPerTask, err = parseCount(o.value)
	case "cpus-per-gpu":
		r.cpusPerGPU, err = parseCount(o.value)
	case "mem":
		if r.memory, err = parseMemory(o.value); r.memory == 0 {
			r.ignore(o, "name an amount instead of all of a machine's memory")
		}
	case "mem-per-cpu":
		r.memoryPerCPU, err = parseMemory(o.value)
	case "mem-per-gpu":
		r.memoryPerGPU, err = parseMemory(o.value)
	case "gpus", "gpus-per-node":
		r.gpus, err = r.countGPUs(o, strings.Split(o.value, ","))
	case "gpus-per-task":
		r.gpusPerTask, err = r.countGPUs(o, strings.Split(o.value, ","))
	case "gres":
		err = r.applyResources(o)
	default:
		r.ignore(o, alternatives[o.name])
	}
	return err
}

// applyMailType reads a list such as END,FAIL. We send mail only for END, which Slurm also sends after a failure.
func (r *Request) applyMailType(o option) {
	kinds := strings.Split(strings.ToUpper(o.value), ",")
	r.Notify = slices.Contains(kinds, "END") || slices.Contains(kinds, "ALL")
	for _, kind := range kinds {
		isEnding := slices.Contains([]string{"END", "FAIL", "TIME_LIMIT", "INVALID_DEPEND"}, kind)
		switch {
		case kind == "NONE", isEnding && r.Notify:
		case kind == "ALL":
			r.Ignored = append(r.Ignored, fmt.Sprintf("line %d: --mail-type=ALL, except for END", o.line))
		default:
			r.ignore(option{o.line, o.name, kind}, "there is only END, which sends mail however the job ends")
		}
	}
}

func requireValue(o option) error {
	if o.value == "" {
		return errors.New("this option requires a value")
	}
	return nil
}

func (r *Request) ignore(o option, reason string) {
	note := fmt.Sprintf("line %d: %s", o.line, o)
	if reason != "" {
		note += " (" + reason + ")"
	}
	r.Ignored = append(r.Ignored, note)
}

func (r *Request) countGPUs(o option, kinds []string) (total uint64, err error) {
	for _, kind := range kinds {
		count, model, err := parseGPUs(kind)
		if err != nil {
			return 0, err
		}
		if model != "" {
			r.Ignored = append(r.Ignored, fmt.Sprintf("line %d: the GPU type %s (the queue decides)", o.line, model))
		}
		total += count
	}
	return total, nil
}

// applyResources reads a list such as gpu:a100:2,lscratch:100.
func (r *Request) applyResources(o option) (err error) {
	var gpus []string
	for resource := range strings.SplitSeq(o.value, ",") {
		if name, rest, _ := strings.Cut(resource, ":"); name == "gpu" {
			gpus = append(gpus, rest)
		} else {
			r.ignore(option{o.line, o.name, resource}, "")
		}
	}
	if gpus != nil {
		r.gpus, err = r.countGPUs(o, gpus)
	}
	return err
}

var (
	conditions = map[string]string{"afterok": "ok", "afterany": "any", "afternotok": "failed"}
	taskForm   = argtype.LazyRegexp(`^([\d.]+)_(\d+)$`)
)

// applyDependency reads a list such as afterok:12.1:prepare,afterany:14.1_3.
func (r *Request) applyDependency(o option) error {
	r.After, r.DependencyError = make(map[string][]string), nil
	if o.value == "" {
		return nil
	}
	if strings.Contains(o.value, "?") {
		r.DependencyError = o.refusal(errors.New("a job cannot wait for either of two conditions"))
		return nil
	}
	for part := range strings.SplitSeq(o.value, ",") {
		kind, jobs, _ := strings.Cut(part, ":")
		when, ok := conditions[kind]
		if !ok {
			r.DependencyError = option{o.line, o.name, part}.refusal(errors.New("only afterok, afterany and afternotok exist"))
			continue
		}
		for job := range strings.SplitSeq(jobs, ":") {
			if job == "" {
				return fmt.Errorf("name a job, as in %s:81234.2", kind)
			}
			r.After[when] = append(r.After[when], taskForm().ReplaceAllString(job, "$1:$2"))
		}
	}
	return nil
}

func (r *Request) taskCount() uint64 { return cmp.Or(r.tasks, r.tasksPerNode, 1) }

// GPUs returns the GPUs of all Slurm tasks together.
func (r *Request) GPUs() uint64 { return cmp.Or(r.gpus, r.gpusPerTask*r.taskCount()) }

// Cores returns the cores of all Slurm tasks together, for a job with that many GPUs.
func (r *Request) Cores(gpus uint64) uint64 {
	return cmp.Or(r.cpusPerTask*r.taskCount(), r.cpusPerGPU*gpus, r.tasks, r.tasksPerNode)
}

// MemoryMiB returns the memory of a job of that size.
func (r *Request) MemoryMiB(cores, gpus uint64) uint64 {
	return cmp.Or(r.memory, r.memoryPerCPU*cores, r.memoryPerGPU*gpus)
}
