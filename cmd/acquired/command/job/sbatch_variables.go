package job

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/slurm/sbatch"
	pb "acquired/proto/acquired/v1"
)

// substitutes say what to do about the commonest variables that a job lacks.
var substitutes = map[string]string{
	"SLURM_ARRAY_TASK_ID": "add --array to run it as an array",
	"SLURM_JOB_ID":        "only a script with #SBATCH lines gets SLURM_JOB_ID: add one, or use $ACQUIRED_JOB",
	"SLURM_JOB_NODELIST":  "write $SLURMD_NODENAME instead of $SLURM_JOB_NODELIST",
	"SLURM_NODELIST":      "write $SLURMD_NODENAME instead of $SLURM_NODELIST",
	"SLURM_JOBID":         "write $SLURM_JOB_ID instead of $SLURM_JOBID",
	"SLURM_NTASKS":        "write the number of ranks instead of $SLURM_NTASKS, or $ACQUIRED_CORES for one on each core",
	"SLURM_TMPDIR":        "write $ACQUIRED_SCRATCH instead of $SLURM_TMPDIR",
}

// checkSlurmFeatures refuses a job that would expand a variable of Slurm to nothing, as in rm -rf scratch/$SLURM_JOBID.
// It warns of the other variables and commands that will not be available.
func checkSlurmFeatures(spec *pb.JobSpec, notes io.Writer) error {
	called := calledScripts(spec)
	empty, mentioned := sbatch.MissingVariables(spec, slices.Collect(maps.Values(called)))
	if len(empty) > 0 {
		return refuseEmptyVariables(empty, called)
	}
	if len(mentioned) > 0 {
		fmt.Fprintf(notes, "warning: the job mentions %s, which will not be set\n", strings.Join(mentioned, ", "))
	}
	for _, warning := range sbatch.CommandWarnings(spec.Script) {
		fmt.Fprintln(notes, "warning:", cli.Printable(warning))
	}
	return nil
}

// refuseEmptyVariables names the variables, the called scripts that have them, and what to write instead.
func refuseEmptyVariables(names []string, called map[string][]byte) error {
	problem := fmt.Sprintf("the job uses %s, which would be empty", strings.Join(names, ", "))
	for _, file := range slices.Sorted(maps.Keys(called)) {
		if slices.ContainsFunc(names, func(name string) bool { return bytes.Contains(called[file], []byte(name)) }) {
			problem += "; see " + file
		}
	}
	var advice []string
	for _, name := range names {
		if substitute, ok := substitutes[name]; ok {
			advice = append(advice, substitute)
		}
	}
	advice = append(advice, fmt.Sprintf("where the value does not matter, give a default, as in ${%s:-none}", names[0]))
	return cli.WithHint(cli.Usage("%s", problem), "%s", strings.Join(advice, "; "))
}

var fileName = argtype.LazyRegexp(`[\w./-]+`)

// calledScripts returns the scripts in a job's --chdir directory that its command or script names, by their paths.
func calledScripts(spec *pb.JobSpec) map[string][]byte {
	if spec.Directory == "" {
		return nil
	}
	command := spec.Command
	if len(spec.Script) > 0 {
		command = command[1:] // the job runs the script that was sent, not a file of that name
	}
	scripts := make(map[string][]byte)
	names := fileName().FindAllString(strings.Join(command, " ")+"\n"+sbatch.WithoutComments(spec.Script), -1)
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if !filepath.IsAbs(name) {
			name = filepath.Join(spec.Directory, name)
		}
		if !strings.HasPrefix(name, spec.Directory+"/") {
			continue
		}
		if script, _ := readScript(name); script != nil { // most words name no script
			scripts[name] = script
		}
	}
	return scripts
}
