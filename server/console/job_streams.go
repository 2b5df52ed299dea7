package console

import (
	"path"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// cutMark begins a tail whose start is missing.
const cutMark = "[...]"

// jobStreams are what the last run that reported has written.
type jobStreams struct {
	Stdout, Stderr jobStream
	// FromEarlierRun reports that the job has been queued or started again since that run.
	FromEarlierRun bool
}

// jobStream is standard output or standard error.
type jobStream struct {
	Name, Tail     string
	FromEarlierRun bool
	// Whole is the file with all of it, if there is one that the user may read.
	Whole *pb.DriveFile
	// Note explains a cut tail that has no such file.
	Note string
}

func (v *visit) streamsOf(j *pb.JobDescription) (streams jobStreams, err error) {
	// A run that was lost reports nothing, and an expired job did not get its next run.
	streams.FromEarlierRun = j.State != "ended" || j.Reason == "lost" || j.Outcome == "expired" || endedBeforeRerun(j)
	streams.Stdout = jobStream{Name: "standard output", Tail: j.Output, FromEarlierRun: streams.FromEarlierRun}
	streams.Stderr = jobStream{Name: "standard error", Tail: j.Tail, FromEarlierRun: streams.FromEarlierRun}
	if err := streams.Stdout.findWhole(v, j, path.Base(j.Log)); err != nil {
		return streams, err
	}
	err = streams.Stderr.findWhole(v, j, j.Id+".err")
	return streams, err
}

// findWhole sets Whole to the file of that name beside the job's log, or else Note.
func (s *jobStream) findWhole(v *visit, j *pb.JobDescription, name string) error {
	hasFolder := j.GetSpec().GetOutput() != ""
	// The worker appends ".log" for as long as the job has a result of the same name.
	for ; hasFolder && j.Log != "" && s.Tail != ""; name += ".log" {
		file, err := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: parentFolder(j.Log) + name})
		if isHidden(err) || isInvalid(err) {
			break
		}
		if err != nil {
			return err
		}
		s.Whole = file
	}
	switch {
	case s.Whole != nil || !strings.HasPrefix(s.Tail, cutMark):
	case j.Log != "":
		s.Note = "The worker wrote its log to " + j.Log + "."
	case hasFolder:
		s.Note = "The whole log was not stored."
	default:
		s.Note = "To keep the whole log, give the job an output folder when you submit it."
	}
	return nil
}
