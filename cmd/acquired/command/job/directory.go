package job

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// A job either works in the user's directory (--chdir), or in a new one from which its results go to a drive (--out).
// This file refuses the submissions that would lose files between the two.

// noOutput is the value of --out for a job whose files may be deleted.
const noOutput = "none"

const resultsNote = "Storing the files that the job writes to out/, and no others; if out/ stays empty, storing its new and changed files, " +
	"unless an input has higher security levels than the folder"

// checkPlaceOfFiles requires a job to have exactly one place for its files.
func (f *specFlags) checkPlaceOfFiles(cmd *cobra.Command) error {
	spec := f.spec
	if spec.Directory != "" {
		return checkChdir(cmd, spec)
	}
	// A step of Snakemake changes to its workflow's directory by itself.
	isScript := len(spec.Script) > 0 && !isSnakemakeStep(spec.Script)
	startsInScratch := isScript || len(spec.Inputs) > 0 || spec.Image != ""
	if startsInScratch && spec.Output == "" && !spec.DiscardFiles {
		err := cli.Usage("the job would start in a directory that is deleted afterwards: give --chdir or --out")
		return cli.WithHint(err, "--chdir . works in this directory, --out FOLDER stores its files in a drive, and --out none deletes them")
	}
	return nil
}

// checkChdir refuses the flags that contradict --chdir. The cluster refuses --in and --out too, but only after submit
// has created the output folder.
func checkChdir(cmd *cobra.Command, spec *pb.JobSpec) error {
	if spec.Output != "" || len(spec.Inputs) > 0 {
		err := cli.Usage("--chdir cannot be combined with --in or --out")
		return cli.WithHint(err, "with --chdir, all files stay in that directory: copy them with acquired drive get and put")
	}
	if cmd.Flags().Changed("fail-when-lost") && !spec.FailWhenLost && spec.Tries <= 1 {
		return cli.Usage("with --chdir, a job runs again only if it has several tries: replace --fail-when-lost=false with --tries 3")
	}
	return nil
}

// checkContinuation refuses a job that would continue from the files of an unsuccessful job with the same script or
// command, because those are not stored under their own names.
func checkContinuation(ctx context.Context, c *client.Client, spec *pb.JobSpec) error {
	for _, dependency := range spec.After {
		if dependency.When == "ok" || len(spec.Inputs) == 0 {
			continue
		}
		earlier, _ := c.Job.Show(ctx, &pb.ShowJobRequest{Id: dependency.Job}) // Submit reports any problem
		if input := continuedInput(spec, earlier.GetSpec()); input != "" {
			err := cli.Usage("--in %s will not have the files of job %s if that job fails or reaches its time limit", input, dependency.Job)
			return cli.WithHint(err, "use --chdir, or let each part exit with 0 in time, and use --after")
		}
	}
	return nil
}

// continuedInput returns an input through which a job reads the results of an earlier one with the same code, or "".
func continuedInput(spec, earlier *pb.JobSpec) string {
	if earlier.GetOutput() == "" || !hasSameCode(spec, earlier) {
		return ""
	}
	folder := earlier.Output + "/"
	for _, input := range spec.Inputs {
		top := strings.TrimSuffix(input, "/") + "/"
		if strings.HasPrefix(top, folder) || strings.HasPrefix(folder, top) {
			return input
		}
	}
	return ""
}

// hasSameCode reports whether two jobs run the same script, with any arguments, or else the same command.
func hasSameCode(a, b *pb.JobSpec) bool {
	if len(a.Script) > 0 || len(b.Script) > 0 {
		return bytes.Equal(a.Script, b.Script)
	}
	return slices.Equal(a.Command, b.Command)
}
