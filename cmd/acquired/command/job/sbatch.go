package job

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/slurm/sbatch"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/jobspec"
)

// applyDirectives sets the flags that the script's #SBATCH lines ask for, unless the command line has
// set them, and says what it used and ignored.
func (f *specFlags) applyDirectives(cmd *cobra.Command, script string) error {
	asked, err := sbatch.Parse(f.spec.Script)
	if err != nil {
		return cli.WithHint(cli.Usage("script %s: %w", script, err), "correct the line, or use --ignore-sbatch")
	}
	directory, _ := cmd.Flags().GetString("chdir")
	if asked.DirectoryError != nil && directory == "" {
		return cli.WithHint(cli.Usage("script %s: %w", script, asked.DirectoryError), "give that directory with --chdir, or remove the line")
	}
	if asked.DependencyError != nil && !f.hasDependencies() {
		return cli.WithHint(cli.Usage("script %s: %w", script, asked.DependencyError), "name the jobs with --after, --after-any or --after-failed, or remove the line")
	}
	var used []string
	set := func(flag, value string) {
		if err == nil && !cmd.Flags().Changed(flag) {
			err = cmd.Flags().Set(flag, value)
			used = append(used, "--"+flag+" "+value)
		}
	}
	if asked.Name != "" {
		f.namedByScript = !cmd.Flags().Changed("name")
		set("name", asked.Name)
	}
	if asked.Array != "" {
		set("array", asked.Array)
	}
	if asked.Time != 0 {
		set("time", asked.Time.String())
	}
	if asked.Notify && !cmd.Flags().Changed("notify") {
		f.notifyByScript = true
		err = cmp.Or(err, cmd.Flags().Set("notify", "true"))
		used = append(used, "--notify")
	}
	usedBeforeSize := len(used)
	if gpus := asked.GPUs(); gpus != 0 {
		set("gpus", cli.Number(gpus))
	}
	if cores := asked.Cores(uint64(f.size.gpus)); cores != 0 {
		set("cores", cli.Number(cores))
	}
	size, invalid := f.size.Parse()
	if invalid != nil {
		return invalid
	}
	// A script can request memory per core or per GPU. A fraction of a core counts as a whole core.
	if memory := asked.MemoryMiB((size.CoreThousandths+999)/1000, uint64(size.Gpus)); memory != 0 {
		set("memory", cli.Number(memory)+"M")
	}
	f.sizedByScript = len(used) > usedBeforeSize
	if !f.hasDependencies() { // as in Slurm, those of the command line replace all of the script's
		for _, c := range conditions {
			if jobs := asked.After[c.when]; len(jobs) > 0 {
				set(c.flag, strings.Join(jobs, ","))
			}
		}
	}
	if err != nil {
		return cli.Usage("script %s: #SBATCH: %w", script, err)
	}

	for _, o := range asked.Outputs {
		if directory == "" {
			asked.Ignored = append(asked.Ignored, fmt.Sprintf("line %d: --%s=%s (it requires --chdir; --out stores the output too)", o.Line, o.Name, o.Value))
			continue
		}
		name, _ := cmd.Flags().GetString("name")
		value := sbatch.WithJobName(o.Value, cmp.Or(name, filepath.Base(script)))
		f.outputEnv = append(f.outputEnv, o.Variable+"="+value)
		used = append(used, "--"+o.Name+"="+value)
	}

	notes := cmd.ErrOrStderr()
	if len(used) > 0 {
		fmt.Fprintln(notes, "Using from #SBATCH:", cli.Printable(strings.Join(used, " ")))
	}
	for _, ignored := range asked.Ignored {
		fmt.Fprintln(notes, "warning: ignored #SBATCH", cli.Printable(ignored))
	}
	return nil
}

// addScriptTags records the name and the submitting host of a Slurm script in the job's tags. The host is recorded
// only if the script uses it, because a request that contains the host cannot be retried from another host under the
// same request id. If the job has no room for another tag, the host is left out, and SLURM_SUBMIT_HOST is
// not set.
func (f *specFlags) addScriptTags() {
	if f.namedByScript {
		f.spec.Tags = append(f.spec.Tags, &pb.Metadatum{Key: jobspec.NameTag, Value: f.spec.Name})
	}
	if !sbatch.UsesSubmitHost(f.spec.Script) {
		return
	}
	host, err := os.Hostname()
	hasRoom := len(f.spec.Tags) < jobspec.MaxTags && len(host) <= jobspec.MaxTagBytes
	if err == nil && hasRoom && !slices.ContainsFunc(f.spec.Tags, jobspec.IsHostTag) {
		f.spec.Tags = append(f.spec.Tags, &pb.Metadatum{Key: jobspec.HostTag, Value: host})
	}
}

// matchEarlier aligns the spec with an earlier job of the same name in the values that submit adds by itself: the
// host tag, and the mail and output settings from #SBATCH lines. The cluster then recognizes the job as the same,
// even if the earlier one was submitted from another host or by an older release of this program.
func (f *specFlags) matchEarlier(earlier *pb.JobSpec) {
	f.spec.Tags = slices.DeleteFunc(f.spec.Tags, jobspec.IsHostTag)
	if at := slices.IndexFunc(earlier.Tags, jobspec.IsHostTag); at >= 0 {
		f.spec.Tags = slices.Insert(f.spec.Tags, min(at, len(f.spec.Tags)), earlier.Tags[at])
	}
	if f.notifyByScript {
		f.spec.Notify = earlier.Notify
	}
	// The earlier job has only as many variables as --env gives, so it lacks those for #SBATCH --output.
	if len(earlier.Environment) == len(f.env) {
		f.spec.Environment = f.spec.Environment[len(f.outputEnv):]
	}
}

func (f *specFlags) hasDependencies() bool {
	for _, jobs := range f.after {
		if len(jobs) > 0 {
			return true
		}
	}
	return false
}
