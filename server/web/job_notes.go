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

// workerNotes are what the worker reported about a run.
type workerNotes struct {
	// Losses are about files that were not stored, and Others about anything else.
	Losses, Others []string
	// Task is the number of the task that they are about, on the page of an array.
	Task string
}

// splitTail separates the worker's notes from what the job wrote to its standard error.
func splitTail(tail string) (stderr string, notes workerNotes) {
	var own strings.Builder
	for line := range strings.Lines(tail) {
		note, isNote := strings.CutPrefix(line, workerNotePrefix)
		note = strings.TrimSpace(plainLog(note))
		switch {
		case !isNote:
			own.WriteString(line)
		case reportsLoss(note):
			notes.Losses = append(notes.Losses, note)
		default:
			notes.Others = append(notes.Others, note)
		}
	}
	return own.String(), notes
}

// reportsLoss ignores the names of files, which the job chose.
func reportsLoss(note string) bool {
	words := quotedName().ReplaceAllString(note, "")
	return slices.ContainsFunc(lossPhrases, func(phrase string) bool { return strings.Contains(words, phrase) })
}

// firstTaskNotes stands in for the notes of an array, which has no log of its own. Its tasks run the same
// command, so they usually lose the same files.
func (v *visit) firstTaskNotes(array *pb.JobDescription) (workerNotes, error) {
	number := firstNumber().FindString(array.GetSpec().GetArray())
	if number == "" {
		return workerNotes{}, nil
	}
	task, err := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: array.Id + ":" + number})
	if isHidden(err) || isInvalid(err) { // it has not been created yet, or is no longer kept
		return workerNotes{}, nil
	}
	_, notes := splitTail(task.GetTail())
	notes.Task = number
	return notes, err
}
