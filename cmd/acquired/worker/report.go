package worker

import (
	"acquired/client/work"
	"acquired/cmd/acquired/worker/supervisor"
	pb "acquired/proto/acquired/v1"
)

// newReport describes a run whose processes have ended.
func newReport(t *work.Task, result supervisor.Result, losses []string) *pb.RunReport {
	report := &pb.RunReport{
		PeakMemoryBytes: result.PeakMemory, CpuMicroseconds: uint64(result.CPUTime.Microseconds()),
		ElapsedMicroseconds: uint64(result.Took.Microseconds()), Losses: losses,
	}
	if result.OutOfMemory { // it reached any limit that it has, even if no sample saw that
		report.PeakMemoryBytes = max(report.PeakMemoryBytes, t.Size.GetMemoryMib()<<20)
	}
	return report
}

// noteLosses adds notes on unstored files of the scratch directory to the job's log and to the report.
func (e *execution) noteLosses(notes ...string) {
	e.notes = append(e.notes, notes...)
	e.losses = append(e.losses, notes...)
}

// noteLoss adds a note on unstored files to the job's log and to the report, once the run has a journal.
func (j *journal) noteLoss(note string) {
	j.Tail = withNotes(j.Tail, note)
	if j.Report != nil {
		j.Report.Losses = append(j.Report.Losses, note)
	}
}

// reportDiverted names the archive with the files of a run that did not succeed.
func (j *journal) reportDiverted(archive string) {
	j.Tail = withNotes(j.Tail, "the run did not succeed, so its files are in "+archive)
	if j.Report != nil {
		j.Report.DivertedTo = archive
	}
}

// noteEarlyResults warns if a successful run is about to fail, and has begun to store its results.
func (j *journal) noteEarlyResults(w *workspace) {
	if j.result() == nil && exists(w.uploads()) {
		j.Tail = withNotes(j.Tail, "some results may have been stored before that: check the output folder with acquired drive versions")
	}
}
