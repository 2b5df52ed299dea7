package console

import (
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/advice"
)

var firstNumber = lazyRegexp(`\d+`)

// losses are the worker's notes about the files of a run that were not stored.
type losses struct {
	Notes []string
	// Task is the number of the task that they are about, on the page of an array.
	Task string
}

func lossesOf(j *pb.JobDescription) (found losses) {
	for _, note := range advice.JobLosses(j) {
		found.Notes = append(found.Notes, plainLog(note))
	}
	return found
}

// firstTaskLosses returns the losses of the first task of a job array, because the array has no log of its own. All
// tasks run the same command, so they usually lose the same files.
func (v *visit) firstTaskLosses(array *pb.JobDescription) (losses, error) {
	number := firstNumber().FindString(array.GetSpec().GetArray())
	if number == "" {
		return losses{}, nil
	}
	task, err := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: array.Id + ":" + number})
	if isHidden(err) || isInvalid(err) { // it has not been created yet, or is no longer kept
		return losses{}, nil
	}
	found := lossesOf(task)
	found.Task = number
	return found, err
}
