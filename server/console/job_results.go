package console

import (
	"cmp"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// maxShownResults is how many files a job's page lists. It chooses them among the folder's first maxItems entries.
const maxShownResults = 10

// jobResults is the output folder of a job, as it is now.
type jobResults struct {
	*pb.DriveFile
	Shown []resultFile
}

// HasMore reports whether the folder has files that are not shown.
func (r jobResults) HasMore() bool { return r.Files > uint64(len(r.Shown)) }

type resultFile struct {
	*pb.DriveFile
	// Name is the path below the folder.
	Name string
	// When is "before" or "after" for a file that the job's latest run cannot have stored.
	When string
}

// resultsOf returns nil unless the job has started, and has an output folder that the user may read.
// taskNumber is empty unless the job is a task.
func (v *visit) resultsOf(j *pb.JobDescription, taskNumber string) (*jobResults, error) {
	path := j.GetSpec().GetOutput()
	if path == "" || j.StartedUnixNanos == 0 && !endedBeforeRerun(j) {
		return nil, nil
	}
	if taskNumber != "" {
		path += "/" + taskNumber
	}
	folder, err := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: path})
	if isHidden(err) || isInvalid(err) {
		return nil, nil
	}
	if err != nil || !folder.Folder {
		return nil, err
	}
	entries, _, err := v.filesIn(folder.Path, true)("", maxItems)
	if err != nil && !isHidden(err) {
		return nil, err
	}
	var files []resultFile
	for _, entry := range entries {
		// Without the times of the run, only their origin tells its results from the folder's other files.
		isForeign := endedBeforeRerun(j) && entry.GetJob() != j.Id
		if !entry.Folder && !isForeign {
			files = append(files, resultFile{DriveFile: entry, Name: strings.TrimPrefix(entry.Path, folder.Path), When: storedWhen(entry, j)})
		}
	}
	slices.SortStableFunc(files, func(a, b resultFile) int { return cmp.Compare(a.rank(j), b.rank(j)) })
	return &jobResults{DriveFile: folder, Shown: files[:min(len(files), maxShownResults)]}, nil
}

// storedWhen returns "before" or "after" if a file was created outside the job's latest run, and otherwise "". This
// keeps another job's file in the same folder from being taken for a result of this job.
func storedWhen(file *pb.DriveFile, j *pb.JobDescription) string {
	switch {
	// A rerun does not store a new version of an identical file, so the older version counts as its result.
	case file.GetJob() == j.Id && j.Report.GetReplacedEarlierRuns():
		return ""
	case file.CreatedUnixNanos < j.StartedUnixNanos:
		return "before"
	case j.State == "ended" && file.CreatedUnixNanos > j.EndedUnixNanos:
		return "after"
	}
	return ""
}

// rank puts the run's results first, then its logs, and then the folder's other files.
func (f resultFile) rank(j *pb.JobDescription) int {
	switch {
	case f.When != "":
		return 2
	case f.Name == j.Id+".out" || f.Name == j.Id+".err":
		return 1
	}
	return 0
}
