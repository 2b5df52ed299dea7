package web

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	pb "acquired/proto/acquired/v1"
)

// workerNotePrefix starts the lines that a worker adds to a job's standard error.
const workerNotePrefix = "acquired: "

// lossPhrases occur in the notes about files that were not stored. Notes have no other mark of their kind.
var lossPhrases = []string{
	"not stored", "deleted with the scratch directory", "results are incomplete",
	"stored no results", "nothing outside out/ is stored", "left out",
}

var (
	quotedName  = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`"(\\.|[^"\\])*"`) })
	firstNumber = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\d+`) })
)

// losses are the worker's notes about the files of a run that were not stored.
type losses struct {
	Notes []string
	// Task is the number of the task that they are about, on the page of an array.
	Task string
}

// lossesIn returns the worker's notes about lost files. The page still shows all of standard error, because a job
// that runs acquired writes lines with the same prefix.
func lossesIn(tail string) (found losses) {
	for line := range strings.Lines(tail) {
		note, isNote := strings.CutPrefix(line, workerNotePrefix)
		note = strings.TrimSpace(plainLog(note))
		if isNote && reportsLoss(note) {
			found.Notes = append(found.Notes, note)
		}
	}
	return found
}

// reportsLoss ignores the names of files, which the job chose.
func reportsLoss(note string) bool {
	words := quotedName().ReplaceAllString(note, "")
	return slices.ContainsFunc(lossPhrases, func(phrase string) bool { return strings.Contains(words, phrase) })
}

// firstTaskLosses stands in for the losses of an array, which has no log of its own. Its tasks run the same
// command, so they usually lose the same files.
func (v *visit) firstTaskLosses(array *pb.JobDescription) (losses, error) {
	number := firstNumber().FindString(array.GetSpec().GetArray())
	if number == "" {
		return losses{}, nil
	}
	task, err := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: array.Id + ":" + number})
	if isHidden(err) || isInvalid(err) { // it has not been created yet, or is no longer kept
		return losses{}, nil
	}
	found := lossesIn(task.GetTail())
	found.Task = number
	return found, err
}
