package worker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"acquired/client/drive"
	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file uploads the results of a finished run to the job's output folder in a drive, and retries for up to a week.
// The worker reaches the folder through a share (Results.Share), whereas users know it by its path (Results.Path).

const (
	// keepFor is how long the cluster waits for results. A worker gives up a little earlier, to say why.
	keepFor, giveUpAfter = 7 * 24 * time.Hour, keepFor - time.Hour
	// uploadAfterStop is how long an upload may go on once the job is cancelled or the worker is stopping.
	// The cluster waits five minutes for a cancelled job.
	uploadAfterStop = 4 * time.Minute
	// firstPause and maxPause bound the backoff between attempts. After a slow attempt, which may have read
	// all results again, the pause is up to maxSlowPause.
	firstPause, maxPause, maxSlowPause = time.Second, 30 * time.Second, 10 * time.Minute
	// abandonFor is how long it may take to cancel the uploads of a run.
	abandonFor = 20 * time.Second
)

// errDamaged means that results which the worker had collected are gone or unreadable.
var errDamaged = errors.New("the results were damaged on the worker's disk")

// store stores the results of a finished run, however long that takes, and returns how the run ended.
func (r *runner) store(t *work.Task, w *workspace, j *journal) error {
	stop := t.BeginStoring()
	wasCancelledWhileRunning := context.Cause(stop) == work.ErrCancelled
	ctx, cancel := context.WithCancel(context.WithoutCancel(stop))
	defer cancel()
	defer context.AfterFunc(stop, func() { time.AfterFunc(uploadAfterStop, cancel) })()
	api := &uploadRecorder{DriveClient: r.api, task: t, workspace: w, reported: make(map[string]bool)}
	defer r.backlog.remove(t)
	// Keep streaming the output, because the user may want to see it before making room for the results.
	if output, err := os.Open(j.Followed); err == nil {
		defer output.Close()
		defer t.Stream(ctx, growingFile{output})()
	}

	// Ignore other errors. If the cluster is unreachable, so is the drive, and the failed attempt is reported below.
	if t.ReportStoring(ctx, "", nil) == work.ErrLost {
		return work.ErrLost
	}
	for pause, reported := firstPause, ""; ; pause = min(2*pause, maxPause) {
		began, isLastAttempt := time.Now(), stop.Err() != nil
		err := r.upload(ctx, api, t, w, j)
		t.Tail = j.Tail
		switch cause := context.Cause(stop); {
		case err == nil:
			return j.result()
		case cause == work.ErrLost || errors.Is(err, work.ErrLost):
			return work.ErrLost
		case errors.Is(err, errDamaged):
			return &work.WorkerError{Err: err, Started: true}
		case errors.Is(err, fault.Invalid) || time.Since(j.Ended) > giveUpAfter:
			return giveUp(t, w, j, err)
		// A cancelled job gets one more attempt. If it was cancelled while its command ran and the drive is only
		// unavailable, attempts continue for uploadAfterStop.
		case cause == work.ErrCancelled && isLastAttempt && !(wasCancelledWhileRunning && errors.Is(err, fault.Unavailable) && ctx.Err() == nil):
			return giveUp(t, w, j, err)
		}
		if err := w.sync(j); err != nil {
			r.log.WarnContext(ctx, "cannot sync the results of a run to the disk", "job", t.Id, "error", err)
		}
		if text := describeWait(t, err); text != reported {
			r.backlog.add(t, text)
			r.log.WarnContext(ctx, "cannot store the results of a run yet", "job", t.Id, "error", text)
			switch err := t.ReportStoring(ctx, text, nil); err {
			case nil:
				reported = text
			case work.ErrLost:
				return err
			}
		}
		if isLastAttempt && context.Cause(stop) == work.ErrEnding {
			r.log.WarnContext(ctx, "the results of a run are kept: start the worker again to store them", "job", t.Id, "directory", w.root)
			return work.ErrKept
		}
		interrupt := stop.Done()
		if isLastAttempt {
			interrupt = ctx.Done()
		}
		select {
		case <-time.After(max(pause, min(time.Since(began), maxSlowPause))):
		case <-interrupt:
		}
	}
}

func giveUp(t *work.Task, w *workspace, j *journal, err error) error {
	j.noteLoss("the results were not stored: " + describeWait(t, err))
	j.noteEarlyResults(w)
	t.Tail = j.Tail
	j.failForGood()
	return j.result()
}

// describeWait describes an upload error, with the output folder's path in place of the share. The cluster's messages
// name only the share, because the worker may not View the drive.
func describeWait(t *work.Task, err error) string {
	names := strings.NewReplacer(t.Results.Share, t.Results.Path, "drive /drive/~hidden", "its drive")
	return "output folder " + t.Results.Path + ": " + names.Replace(err.Error())
}

// taskFolder returns where a job's files go, relative to its output folder and with both slashes.
func taskFolder(t *work.Task) string {
	if t.Array == "" {
		return "/"
	}
	return "/" + strconv.FormatUint(t.Task, 10) + "/"
}

// upload makes one attempt. It repeats only what is missing.
func (r *runner) upload(ctx context.Context, api pb.DriveClient, t *work.Task, w *workspace, j *journal) error {
	if err := w.collect(t, j); err != nil {
		return fmt.Errorf("the worker's disk: %w", err)
	}
	names, err := w.collectedFiles()
	switch {
	case err != nil:
	case len(names) != j.Files:
		return fmt.Errorf("%w: %d of %d files are left", errDamaged, len(names), j.Files)
	case j.result() == nil:
		err = r.storeInPlace(ctx, api, t, w, j, names)
	default:
		err = r.divert(ctx, api, t, w, j, names)
	}
	if _, isLocal := errors.AsType[*fs.PathError](err); isLocal && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.EIO)) {
		return fmt.Errorf("%w: %w", errDamaged, err)
	}
	if err == nil {
		t.LogAddress = t.Results.Path + taskFolder(t) + j.Log
	}
	return err
}

// storeInPlace stores the results of a successful run under their own names, in place of all that the job has stored
// before.
func (r *runner) storeInPlace(ctx context.Context, api pb.DriveClient, t *work.Task, w *workspace, j *journal, names []string) error {
	// Look for changed inputs before anything is undone.
	uploads, err := r.uploadsOfResults(ctx, t, w, j, names)
	keepsEarlierFiles := false
	if err == nil && len(t.EarlierResults) > 0 {
		err = r.undoEarlierRuns(ctx, t, w, j)
		keepsEarlierFiles = isStoreOnly(err)
		if err != nil && !keepsEarlierFiles {
			return err
		}
		uploads, err = r.uploadsOfResults(ctx, t, w, j, names) // the inputs have other versions now
	}
	if err == nil {
		err = r.put(ctx, api, uploads)
	}
	switch {
	case errors.Is(err, errInputChanged):
		return r.divertRefused(ctx, api, t, w, j, names, err.Error()+": to start from the new version, use acquired job retry")
	case errors.Is(err, fault.Invalid) || errors.Is(err, fault.Exists):
		return r.divertRefused(ctx, api, t, w, j, names, "a result was refused by the "+describeWait(t, err))
	case err != nil:
		return err
	case keepsEarlierFiles:
		j.Tail = withNotes(j.Tail, "the submitter has left the project, so any files that earlier runs stored stay in the output folder, unless this run replaced them")
	case j.Report != nil:
		j.Report.ReplacedEarlierRuns = len(t.EarlierResults) > 0
	}
	return nil
}

// uploadsOf returns the uploads that store collected files under their own names.
func (w *workspace) uploadsOf(t *work.Task, names []string) (uploads []drive.Upload) {
	for _, name := range names {
		uploads = append(uploads, drive.Upload{Source: filepath.Join(w.collected(), name), Path: t.Results.Share + taskFolder(t) + name})
	}
	return uploads
}

func (r *runner) put(ctx context.Context, api pb.DriveClient, uploads []drive.Upload) error {
	files := drive.New(api, r.options)
	defer files.Close()
	_, err := files.Put(ctx, drive.Each(uploads...))
	return err
}
