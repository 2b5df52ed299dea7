package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"acquired/client"
	"acquired/client/contextfile"
	"acquired/client/work"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/slurm/sbatch"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/jobspec"
)

var (
	// alwaysPassed are the worker's variables that every job gets.
	alwaysPassed = []string{"PATH", "HOME", "USER", "LOGNAME", "LANG", "LC_ALL", "TZ", "TMPDIR"}
	// credentialVariables lead to the worker's credential.
	credentialVariables = []string{"ACQUIRED_CONTEXT", "ACQUIRED_HOME", "ACQUIRED_ACCESS_KEY", contextfile.TokenVariable, "SSH_AUTH_SOCK"}
)

// renamedPrefix makes a job's variable harmless to a worker's fixed command.
const renamedPrefix = "ACQUIRED_ENV_"

// environment decides which variables jobs get.
type environment struct {
	// site has the variables that the worker passes to every job.
	site map[string]string
	// allowed are the names that a job may set for the worker's fixed command.
	allowed []string
	// perRun lists the variables of alwaysPassed for which each run has its own value.
	perRun []string
}

// reservedVariables returns the variables that describe a run. A variable that does not apply is empty. ACQUIRED_TOKEN
// is the older name of ACQUIRED_RUN_TOKEN.
func reservedVariables(t *work.Task, scratch string) map[string]string {
	token, task := cli.Number(t.Token), ""
	if t.Array != "" {
		task = cli.Number(t.Task)
	}
	return map[string]string{
		"ACQUIRED_JOB": t.Id, "ACQUIRED_RUN": cli.Number(uint64(t.Run)), "ACQUIRED_RUN_TOKEN": token, "ACQUIRED_TOKEN": token,
		"ACQUIRED_ARRAY": t.Array, "ACQUIRED_TASK": task, "ACQUIRED_SCRATCH": scratch,
		sbatch.NumberVariable: formatNumber(t.Number), sbatch.ArrayNumberVariable: formatNumber(t.ArrayNumber),
		"ACQUIRED_CORES": cli.Number(wholeCores(t)), "ACQUIRED_GPUS": cli.Number(uint64(t.Size.GetGpus())), "ACQUIRED_MEMORY_MIB": cli.Number(t.Size.GetMemoryMib()),
	}
}

// formatNumber returns the number of a job or an array, or "" if it has none.
func formatNumber(number uint32) string {
	if number == 0 {
		return ""
	}
	return cli.Number(uint64(number))
}

// slurmRun describes a run to a script that was written for Slurm.
func (r *runner) slurmRun(t *work.Task, a account, directory string) sbatch.Run {
	run := sbatch.Run{
		Job: sbatch.JobID(t.Id, formatNumber(t.Number), t.Script), Array: cmp.Or(formatNumber(t.ArrayNumber), t.Array),
		Task: cli.Number(t.Task), Restarts: uint64(max(t.Run, 1) - 1),
		Directory: directory, Host: r.home.Host, Queue: t.Queue,
		User:  cmp.Or(a.variables["USER"], t.UnixName, filepath.Base(t.Submitter)),
		Cores: wholeCores(t), MemoryMiB: t.Size.GetMemoryMib(), GPUs: uint64(t.Size.GetGpus()),
	}
	if t.Array != "" {
		return run
	}
	// A task from a partner cluster arrives as a single job with these variables.
	run.Array = cmp.Or(jobVariable(t, sbatch.ArrayNumberVariable), jobVariable(t, "ACQUIRED_ARRAY"))
	run.Task = jobVariable(t, "ACQUIRED_TASK")
	if strings.Trim(run.Array+run.Task, "0123456789.") != "" {
		run.Array, run.Task = "", ""
	}
	return run
}

// submissionOf asks the cluster for the job name and array size of a Slurm script, which work.Task does not carry. If
// the worker may not see the job, as with a limited access key, it returns a note instead, and the job still runs.
func (r *runner) submissionOf(ctx context.Context, t *work.Task) (s jobspec.Submission, notes []string, err error) {
	if !jobspec.HasDirectives(t.Script) {
		return s, nil, nil
	}
	j, err := r.jobs.Show(client.WithRead(ctx, client.Latest), &pb.ShowJobRequest{Id: t.Id})
	if err != nil && !errors.Is(err, fault.NotFound) && !errors.Is(err, fault.Denied) {
		return s, nil, &work.Postponed{Err: fmt.Errorf("cannot read the job for Slurm's variables: %w", err)}
	}
	if j.GetSpec() == nil {
		return s, []string{"SLURM_JOB_NAME, SLURM_SUBMIT_HOST and the size of the array were not set: the worker may not read the job"}, nil
	}
	return jobspec.SubmissionOf(j.Spec), nil, nil
}

// jobVariable returns the last value that a job gives a variable.
func jobVariable(t *work.Task, name string) (value string) {
	for _, v := range t.Environment {
		if v.Key == name {
			value = v.Value
		}
	}
	return value
}

// wholeCores rounds the job's cores up, to a number of threads.
func wholeCores(t *work.Task) uint64 {
	return max(1, (t.Size.GetCoreThousandths()+999)/1000)
}

// IsReserved reports whether the worker sets a variable itself.
func IsReserved(name string) bool {
	_, ok := reservedVariables(&work.Task{TakenJob: &pb.TakenJob{}}, "")[name]
	return ok
}

// pass collects the site's variables: alwaysPassed, those of the user who runs jobs, and those of
// --pass-env, as NAME or NAME=VALUE.
func (e *environment) pass(ofUser map[string]string, flags []string) error {
	e.site = make(map[string]string)
	copyVariable := func(name string) {
		if value, ok := os.LookupEnv(name); ok {
			e.site[name] = value
		}
	}
	for _, name := range alwaysPassed {
		if !slices.Contains(e.perRun, name) {
			copyVariable(name)
		}
	}
	maps.Copy(e.site, ofUser)
	for _, flag := range flags {
		switch name, value, hasValue := strings.Cut(flag, "="); {
		case name == "" || strings.ContainsAny(name, ",* "):
			return cli.Usage("--pass-env %q is not NAME or NAME=VALUE: repeat the flag for each variable", name)
		case IsReserved(name):
			return cli.Usage("--pass-env %s: the worker sets this variable itself", name)
		case hasValue:
			e.site[name] = value
		case slices.Contains(credentialVariables, name):
			return cli.Usage("--pass-env %s would give jobs the worker's credential", name)
		default:
			copyVariable(name)
		}
	}
	return nil
}

// forJob returns the environment of a run. From weakest to strongest, it has the defaults, the
// site's variables, the job's, and those assigned to the run. The notes name what was ignored.
//
// Too many variables make a program run other code (LD_PRELOAD, BASH_ENV, PYTHONPATH, ...) to list
// them. So a fixed command gets the job's variables under a prefix, unless the site allows them.
func (e *environment) forJob(t *work.Task, defaults, assigned map[string]string, fixedCommand bool) (env, notes []string) {
	all := maps.Clone(defaults)
	maps.Copy(all, e.site)
	for _, v := range t.Environment {
		name, value, _ := strings.Cut(v.Key+"="+v.Value, "=") // the API accepts "=" in a key
		if _, taken := assigned[name]; taken {
			notes = append(notes, "the job's variable "+name+" was ignored: the worker sets it")
			continue
		}
		if fixedCommand && !slices.Contains(e.allowed, name) {
			name = renamedPrefix + name
		}
		all[name] = value
	}
	maps.Copy(all, assigned)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		env = append(env, name+"="+all[name])
	}
	return env, notes
}
