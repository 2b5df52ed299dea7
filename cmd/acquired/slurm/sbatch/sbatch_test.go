package sbatch_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/cmd/acquired/slurm/sbatch"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/jobspec"
)

// describe lists what a request sets, and then what it ignores.
func describe(r *sbatch.Request) string {
	var parts []string
	add := func(name, value string) {
		if value != "" && value != "0" && value != "0s" {
			parts = append(parts, name+"="+value)
		}
	}
	gpus := r.GPUs()
	cores := r.Cores(gpus)
	add("name", r.Name)
	add("array", r.Array)
	add("time", r.Time.String())
	add("cores", fmt.Sprint(cores))
	add("gpus", fmt.Sprint(gpus))
	add("memory", fmt.Sprint(r.MemoryMiB(max(cores, 1), gpus)))
	if r.Notify {
		add("notify", "true")
	}
	for _, when := range slices.Sorted(maps.Keys(r.After)) {
		add(when, strings.Join(r.After[when], ","))
	}
	if err := errors.Join(r.DependencyError, r.DirectoryError); err != nil {
		add("refused", err.Error())
	}
	return strings.Join(append(parts, r.Ignored...), "; ")
}

func TestOptions(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]string{
		`--job-name="my fit" # a comment`:               "name=my fit",
		`-J a\#b -a 1-9%2`:                              "name=a#b; array=1-9%2",
		"-a 30,7-9:2,1%2":                               "array=30,7-9:2,1%2",
		"--mail-type=END,FAIL":                          "notify=true",
		"--mail-type=begin,end":                         "notify=true; line 2: --mail-type=BEGIN (there is only END, which sends mail however the job ends)",
		"--mail-type=FAIL":                              "line 2: --mail-type=FAIL (there is only END, which sends mail however the job ends)",
		"--mail-type=ALL":                               "notify=true; line 2: --mail-type=ALL, except for END",
		"--mail-type=END --mail-type=NONE":              "",
		"-t 90":                                         "time=1h30m0s",
		"--time 10:30":                                  "time=10m30s",
		"-t02:00:00":                                    "time=2h0m0s",
		"--time=1-12":                                   "time=36h0m0s",
		"--time=0-01:05":                                "time=1h5m0s",
		"--time=2-00:00:01 -t 5":                        "time=5m0s",
		"--time=UNLIMITED":                              "line 2: --time=UNLIMITED (without --time, the limit is at most an hour)",
		"-N 1 -n 4 -c2 --mem-per-cpu=2G":                "cores=8; memory=16384",
		"--ntasks-per-node=16 --nodes=2":                "cores=16; line 2: --nodes=2 (a job runs on one machine)",
		"--mem=4000":                                    "memory=4000",
		"--mem=16gb":                                    "memory=16384",
		"--mem=1500K":                                   "memory=2",
		"--mem=1G --mem-per-cpu=2G":                     "memory=1024; line 2: --mem-per-cpu=2G (--mem takes precedence)",
		"--gres=gpu":                                    "gpus=1",
		"--gres=gpu:a100:2,scratch:9":                   "gpus=2; line 2: --gres=scratch:9; line 2: the GPU type a100 (the queue decides)",
		"-G 2 --cpus-per-gpu=6 --mem-per-gpu=1G":        "cores=12; gpus=2; memory=2048",
		"-n 3 --gpus-per-task=1":                        "cores=3; gpus=3",
		"-d afterok:7.1:run_2,afternotok:8.1_3":         "failed=8.1:3; ok=7.1,run_2",
		"--dependency=afterany:7.1,singleton":           "any=7.1; refused=line 2: #SBATCH --dependency=singleton: only afterok, afterany and afternotok exist",
		"--depend=afterok:7.1?afterok:8.1":              "refused=line 2: #SBATCH --dependency=afterok:7.1?afterok:8.1: a job cannot wait for either of two conditions",
		"-d singleton -d afterok:7.1":                   "ok=7.1",
		"-d singleton --dependency=":                    "",
		"--workdir=/work":                               "refused=line 2: #SBATCH --chdir=/work: only the command line can choose the directory; line 2: --chdir=/work (the command line decides)",
		"--exclusive -p gpu -q high --mem=1M more":      `memory=1; line 2: --exclusive; line 2: --partition=gpu (the queue decides); line 2: -q high; line 2: "more" is not an option`,
		"-c 2\r\n\n# text\n##SBATCH -c 3\n#SBATCH -t 1": "time=1m0s; cores=2",
		"-c 2\n #SBATCH -c 3\necho\n#SBATCH -c 4":       "cores=2; line 3: as in Slurm, it must not be indented; line 5: as in Slurm, it must come before the first command",
	} {
		r, err := sbatch.Parse([]byte("#!/bin/sh\n#SBATCH " + options + "\n"))
		if err != nil {
			t.Errorf("%q: %v", options, err)
		} else if got := describe(r); got != want {
			t.Errorf("%q:\n got %s\nwant %s", options, got, want)
		}
	}
}

func TestBadOptions(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]string{
		"--time=2h":                          "line 1: #SBATCH --time=2h: use MINUTES",
		"--mem=1.5G":                         "a whole number with K, M, G or T",
		"--mem=999999999T":                   "below 4096T",
		"-c $CORES":                          "--cpus-per-task=$CORES: use a whole number",
		"--gres=gpu:a100:many":               "use a whole number",
		"--array":                            "this option requires a value",
		"--dependency=afterok:":              "name a job",
		"-c 8\n#SBATCH hetjob\n#SBATCH -c 1": "line 2: #SBATCH hetjob: a job has one size",
		"packjob":                            "a job has one size",
		"-J 'open":                           "a quote is not closed",
	} {
		if _, err := sbatch.Parse([]byte("#SBATCH " + options)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", options, err, want)
		}
	}
}

func TestVariables(t *testing.T) {
	t.Parallel()
	script := []byte("#!/bin/sh\n#SBATCH -n 2 -c 4\necho $SLURM_ARRAY_TASK_ID ${SLURM_JOB_ID} $SLURM_JOB_ID $SLURM_CPUS_PER_TASK\n")
	if got := sbatch.Variables(script, sbatch.Run{Cores: 8})["SLURM_CPUS_PER_TASK"]; got != "4" {
		t.Errorf("each of 2 tasks has %s of 8 cores", got)
	}
	if got := sbatch.Variables([]byte("#SBATCH --ntasks=4"), sbatch.Run{Cores: 4})["SLURM_CPUS_PER_TASK"]; got != "1" {
		t.Errorf("each of 4 tasks has %s of 4 cores", got)
	}
	if got := sbatch.Variables([]byte("#!/bin/sh\necho\n"), sbatch.Run{Cores: 1}); len(got) > 0 {
		t.Errorf("an ordinary script gets %v", got)
	}
}

func TestOnlySafeVariablesAreSet(t *testing.T) {
	t.Parallel()
	spec := &pb.JobSpec{Command: []string{"bin/fit.sh"}, Array: "0-95:10%2", Tags: []*pb.Metadatum{{Key: jobspec.HostTag, Value: "login1"}}}
	run := sbatch.Run{
		Job: sbatch.JobNumber("9.4", ""), Array: "7.1", Task: "20", Directory: "/study", Host: "n1", User: "ada", Queue: "/queue/short",
		Cores: 4, MemoryMiB: 4096, GPUs: 2, Restarts: 1, Submission: jobspec.SubmissionOf(spec),
	}
	want := map[string]string{
		"SLURM_ARRAY_JOB_ID": "7.1", "SLURM_ARRAY_TASK_ID": "20",
		"SLURM_ARRAY_TASK_COUNT": "10", "SLURM_ARRAY_TASK_MIN": "0", "SLURM_ARRAY_TASK_MAX": "90", "SLURM_ARRAY_TASK_STEP": "10",
		"SLURM_JOB_ID": "900031", "SLURM_JOB_NAME": "fit.sh", "SLURM_JOB_USER": "ada", "SLURM_JOB_PARTITION": "short", "SLURM_RESTART_COUNT": "1",
		"SLURM_SUBMIT_DIR": "/study", "SLURM_SUBMIT_HOST": "login1", "SLURMD_NODENAME": "n1", "SLURM_JOB_NUM_NODES": "1", "SLURM_NNODES": "1",
		"SLURM_CPUS_ON_NODE": "4", "SLURM_JOB_CPUS_PER_NODE": "4", "SLURM_CPUS_PER_TASK": "2", "SLURM_GPUS_ON_NODE": "2", "SLURM_MEM_PER_CPU": "1024",
	}
	if diff := cmp.Diff(want, sbatch.Variables([]byte("#SBATCH -n 2 --mem-per-cpu=1G"), run)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	want = map[string]string{"SLURM_ARRAY_JOB_ID": "7.1", "SLURM_ARRAY_TASK_ID": "20"}
	if diff := cmp.Diff(want, sbatch.Variables([]byte("#!/bin/sh"), run)); diff != "" {
		t.Errorf("without #SBATCH lines (-want +got):\n%s", diff)
	}
	if got := jobspec.SubmissionOf(&pb.JobSpec{Name: "other", Array: "20", Tags: run.Submission.Tags()}); got != run.Submission {
		t.Errorf("a job with its tags is described as %+v, want %+v", got, run.Submission)
	}
}

func TestFileNames(t *testing.T) {
	t.Parallel()
	run := sbatch.Run{Job: "9.4", Array: "7.1", Task: "12", Host: "n1.example.org", User: "ada"}
	for pattern, want := range map[string]string{
		"logs/%x-%j.out": "logs/5%a-9.4.out", "%A_%4a": "7.1_0012", "%N.%u": "n1.ada", "%%x%%j%q%": "%x%j%q%", "%99999999999999999999a": "0000000012",
		`a\%j-%x`: "a%j-%x",
	} {
		if got := run.FileName(sbatch.WithJobName(pattern, "5%a")); got != want {
			t.Errorf("%s: got %s, want %s", pattern, got, want)
		}
	}
}

func TestCommandWarnings(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]int{
		"module load gcc\ntime srun -n 2 ./a": 2, "cd x && ml GCC": 1, "if true; then module -q restore; fi": 1, "x=$(/usr/bin/srun a)": 1,
		"# module load gcc\n./a # srun": 0, "echo the module is ready >srun.log": 0, "module = 3": 0,
	} {
		if got := sbatch.CommandWarnings([]byte(script)); len(got) != want {
			t.Errorf("%q: got %q, want %d warnings", script, got, want)
		}
	}
}
