package advice

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	pb "acquired/proto/acquired/v1"
)

// This file tells which files of a job were not stored, whatever the release of its worker.

// JobLosses returns the worker's notes about the files of a job's latest run that were not stored. A run from before
// format 9 has no structured report, so Of then searches the tail of the job's log for the notes.
func JobLosses(j *pb.JobDescription) []string {
	if j.GetReport() != nil {
		return j.Report.Losses
	}
	var notes []string
	for line := range strings.Lines(j.GetTail()) {
		note, isNote := strings.CutPrefix(line, "acquired: ")
		if isNote && hasLossPhrase(note) {
			notes = append(notes, strings.TrimSpace(note))
		}
	}
	return notes
}

// lossPhrases occur in the notes on lost files. They are in the stored logs of runs from before format 9.
var lossPhrases = []string{
	"not stored", "deleted with the scratch directory", "results are incomplete",
	"stored no results", "nothing outside out/ is stored", "left out",
}

var quotedName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`"(\\.|[^"\\])*"`) })

// hasLossPhrase reports whether a note contains one of lossPhrases. It ignores quoted file names, because the job chose
// them and they could contain such a phrase.
func hasLossPhrase(note string) bool {
	words := quotedName().ReplaceAllString(note, "")
	return slices.ContainsFunc(lossPhrases, func(phrase string) bool { return strings.Contains(words, phrase) })
}
