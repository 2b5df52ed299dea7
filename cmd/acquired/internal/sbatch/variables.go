package sbatch

import (
	"bytes"
	"slices"
	"strconv"

	"acquired/cmd/acquired/internal/lazyregexp"
)

// Run describes a run of a script. Array and Task are empty unless it is a task of an array.
type Run struct {
	Job, Array, Task      string
	Directory, Host, User string
	Cores                 uint64
}

// Variables returns those of Slurm's variables that a run gets. Every task gets its index, and a script with
// #SBATCH lines its directory and cores.
//
// SLURM_JOB_ID is not among them: srun and MPI libraries would take it for a real allocation.
func Variables(script []byte, run Run) map[string]string {
	variables := make(map[string]string)
	if run.Array != "" {
		variables["SLURM_ARRAY_JOB_ID"] = run.Array
		variables["SLURM_ARRAY_TASK_ID"] = run.Task
	}
	if !HasDirectives(script) {
		return variables
	}
	tasks := uint64(1)
	if r, err := Parse(script); err == nil {
		tasks = r.taskCount()
	}
	variables["SLURM_SUBMIT_DIR"] = run.Directory
	variables["SLURM_CPUS_ON_NODE"] = strconv.FormatUint(run.Cores, 10)
	variables["SLURM_CPUS_PER_TASK"] = strconv.FormatUint(max(run.Cores/tasks, 1), 10)
	return variables
}

// HasDirectives reports whether a script has #SBATCH lines.
func HasDirectives(script []byte) bool {
	return bytes.HasPrefix(script, []byte(marker)) || bytes.Contains(script, []byte("\n"+marker))
}

var variableName = lazyregexp.New(`\bSLURM_[A-Z_]+`)

// MissingVariables returns the variables of Slurm that a script mentions, but its runs do not get.
func MissingVariables(script []byte, isArray bool) (names []string) {
	var run Run
	if isArray {
		run.Array = "any"
	}
	set := Variables(script, run)
	for _, name := range variableName().FindAllString(string(script), -1) {
		if _, ok := set[name]; !ok && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
