package job

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/worker"
	pb "acquired/proto/acquired/v1"
)

// printWorkerNotes prints what the worker added to a job's log, such as the files that it deleted.
func printWorkerNotes(w io.Writer, j *pb.JobDescription) {
	for line := range strings.Lines(j.Tail) {
		if note, ok := strings.CutPrefix(line, worker.NotePrefix); ok {
			fmt.Fprintf(w, "job %s: %s", j.Id, worker.EndLine(note))
		}
	}
}

// printFirstTaskNotes prints the worker's notes for the first task of an array, because the array itself has no log.
func printFirstTaskNotes(ctx context.Context, c *client.Client, w io.Writer, array *pb.JobDescription) {
	first := regexp.MustCompile(`\d+`).FindString(array.GetSpec().GetArray())
	if task, err := c.Job.Show(ctx, &pb.ShowJobRequest{Id: array.Id + ":" + first}); err == nil {
		printWorkerNotes(w, task)
	}
}
