package sbatch

import (
	"bytes"
	"strconv"
	"strings"

	"acquired/server/shared/frontend/jobspec"
)

// Run describes a run of a script. Array and Task are empty unless it is a task of an array.
type Run struct {
	// Job is the result of JobID. Array is the array's number, or its id if it has none.
	Job, Array, Task       string
	Directory, Host, User  string
	Queue                  string
	Cores, MemoryMiB, GPUs uint64
	// Restarts counts the earlier runs of the job.
	Restarts   uint64
	Submission jobspec.Submission
}

// Variables returns the Slurm environment variables of a run. Every task of an array gets the array's number and its own
// index. A script with #SBATCH lines also gets all other variables that are safe to set.
//
// The following are never set, because programs would then expect a real Slurm allocation:
//   - SLURM_JOBID and SLURM_NODELIST make Open MPI fail.
//   - SLURM_TASKS_PER_NODE makes MPICH call srun, and hang.
//   - SLURM_NTASKS and SLURM_JOB_NODELIST mislead Lightning and R's parallelly.
func Variables(script []byte, run Run) map[string]string {
	variables := make(map[string]string)
	setText := func(name, value string) {
		if value != "" {
			variables[name] = value
		}
	}
	setCount := func(name string, n uint64) { // Slurm leaves these unset instead of 0
		if n != 0 {
			variables[name] = strconv.FormatUint(n, 10)
		}
	}
	if run.Array != "" {
		variables["SLURM_ARRAY_JOB_ID"] = run.Array
		variables["SLURM_ARRAY_TASK_ID"] = run.Task
	}
	if !jobspec.HasDirectives(script) {
		return variables
	}
	asked, err := Parse(script)
	if err != nil { // it was submitted with --ignore-sbatch
		asked = &Request{}
	}
	if extent := run.Submission.Array; run.Array != "" && extent.Count > 0 {
		variables["SLURM_ARRAY_TASK_MIN"] = strconv.FormatUint(extent.Min, 10)
		variables["SLURM_ARRAY_TASK_MAX"] = strconv.FormatUint(extent.Max, 10)
		setCount("SLURM_ARRAY_TASK_COUNT", extent.Count)
		setCount("SLURM_ARRAY_TASK_STEP", extent.Step)
	}
	variables["SLURM_JOB_ID"] = run.Job
	variables["SLURM_SUBMIT_DIR"] = run.Directory
	setText("SLURM_SUBMIT_HOST", run.Submission.Host)
	setText("SLURM_JOB_NAME", run.Submission.Name)
	setText("SLURM_JOB_USER", run.User)
	setText("SLURM_JOB_PARTITION", strings.TrimPrefix(run.Queue, "/queue/"))
	setText("SLURMD_NODENAME", run.Host)
	setCount("SLURM_RESTART_COUNT", run.Restarts)

	cores := max(run.Cores, 1)
	setCount("SLURM_JOB_NUM_NODES", 1)
	setCount("SLURM_NNODES", 1)
	setCount("SLURM_CPUS_ON_NODE", cores)
	setCount("SLURM_JOB_CPUS_PER_NODE", cores)
	setCount("SLURM_CPUS_PER_TASK", max(cores/asked.taskCount(), 1))
	setCount("SLURM_GPUS_ON_NODE", run.GPUs)
	if asked.memory == 0 && asked.memoryPerCPU != 0 {
		setCount("SLURM_MEM_PER_CPU", run.MemoryMiB/cores)
	} else {
		setCount("SLURM_MEM_PER_NODE", run.MemoryMiB)
	}
	return variables
}

// The variables in which every run gets the numbers of its job and its array, if they have any.
const (
	NumberVariable      = "ACQUIRED_JOB_NUMBER"
	ArrayNumberVariable = "ACQUIRED_ARRAY_NUMBER"
)

// JobID returns the id of a job or task as its script sees it: a number if it has #SBATCH lines.
func JobID(id, number string, script []byte) string {
	if jobspec.HasDirectives(script) {
		return JobNumber(id, number)
	}
	return id
}

// numbersPerIndex exceeds the second part of any id. It is a prime, because that part is the same for most jobs, and
// scripts derive seeds and ports from a remainder, as in $((SLURM_JOB_ID % 10000)).
const numbersPerIndex = 100_003

// JobNumber returns the number that the cluster gave a job. For a job from before format 11, that is empty, and it
// derives one from the id INDEX.COUNTER, as the workers of that time did: a job's later runs must see the same number.
// The cluster gives no other job a number that could be derived in this way.
func JobNumber(id, number string) string {
	if number != "" {
		return number
	}
	before, after, _ := strings.Cut(id, ".")
	index, _ := strconv.ParseUint(before, 10, 64) // the cluster issues only valid ids
	counter, _ := strconv.ParseUint(after, 10, 32)
	return strconv.FormatUint(index*numbersPerIndex+counter, 10)
}

// UsesSubmitHost reports whether a script with #SBATCH lines mentions SLURM_SUBMIT_HOST.
func UsesSubmitHost(script []byte) bool {
	return jobspec.HasDirectives(script) && bytes.Contains(script, []byte("SLURM_SUBMIT_HOST"))
}
