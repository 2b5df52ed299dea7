package job

import (
	"context"
	"fmt"
	"io"
	"path"
	"regexp"
	"strings"

	"acquired/client"
	"acquired/client/drive"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// taskMark stands for the number of a task in the path of an input.
const taskMark = "{task}"

// warnOfInnerDrives warns about drives that are nested inside the job's input folders, because the worker can neither
// copy nor see them.
func warnOfInnerDrives(ctx context.Context, c *client.Client, spec *pb.JobSpec, notes io.Writer) {
	for _, input := range spec.Inputs {
		folder, _, isPerTask := strings.Cut(input, taskMark)
		if isPerTask {
			folder = path.Dir(folder)
		}
		inner, err := drive.InnerDrives(ctx, c.Drive, folder)
		if err != nil { // the job has been submitted either way
			fmt.Fprintf(notes, "warning: cannot tell whether --in %s leaves out inner drives: %v\n", cli.Printable(input), err)
		}
		prefix := regexp.QuoteMeta(strings.TrimSuffix(input, "/") + "/")
		pattern := "^" + strings.ReplaceAll(prefix, regexp.QuoteMeta(taskMark), `\d+`)
		for _, d := range inner {
			if isInside, _ := regexp.MatchString(pattern, d.Path); isInside {
				fmt.Fprintf(notes, "warning: --in %s leaves out the inner drive %s, which needs its own --in\n", cli.Printable(input), d.Path)
			}
		}
	}
}
