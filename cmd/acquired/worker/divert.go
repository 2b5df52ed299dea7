package worker

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"acquired/client/drive"
	"acquired/client/work"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

// Only a run that succeeds stores files under their own names. The files of any other run are diverted to one archive
// beside its logs. In a subfolder, a step that searches the output folder would take them for results.

// archivePath matches the path of any job's archive.
var archivePath = argtype.LazyRegexp(`/\d+\.\d+\.partial\.tar$`)

func archiveName(t *work.Task) string { return t.Id + ".partial.tar" }

// divert stores the logs of a run that did not succeed, and an archive of its other files.
func (r *runner) divert(ctx context.Context, api pb.DriveClient, t *work.Task, w *workspace, j *journal, names []string) error {
	var logs, files []string
	for _, name := range names {
		if name == j.Log || name == t.Id+".err" {
			logs = append(logs, name)
		} else {
			files = append(files, name)
		}
	}
	uploads := w.uploadsOf(t, logs)
	if len(files) == 0 {
		return r.put(ctx, api, uploads)
	}
	j.refuseToContinueFromInputs(t, files)
	content, err := newArchive(w.collected(), files)
	if err != nil {
		return err
	}
	uploads = append(uploads, drive.Upload{Content: content, Path: t.Results.Share + taskFolder(t) + archiveName(t)})
	if err := r.put(ctx, api, uploads); err != nil {
		return err
	}
	j.reportDiverted(t.Results.Path + taskFolder(t) + archiveName(t))
	return nil
}

// refuseToContinueFromInputs fails a run that asks for another one, and has written a new state of its inputs. The
// next run would not get that state, and would repeat the same work.
func (j *journal) refuseToContinueFromInputs(t *work.Task, files []string) {
	updatesInput := func(name string) bool { return isInInput(t, name) }
	if j.Failure == nil || !j.Failure.Again || !slices.ContainsFunc(files, updatesInput) {
		return
	}
	j.Failure = &work.Failure{Status: statusAgain, Final: true}
	j.Tail = withNotes(j.Tail, "a run that exits with 75 cannot update an input: to continue from a checkpoint, "+
		"use --chdir, or exit with 0 and submit the next part with --after")
}

// isInInput reports whether a result would replace an input, or be added to one.
func isInInput(t *work.Task, name string) bool {
	result := norm.NFC.String(t.Results.Path + taskFolder(t) + name)
	return slices.ContainsFunc(t.Inputs, func(input *pb.JobFile) bool {
		top := norm.NFC.String(strings.TrimSuffix(input.Path, "/"))
		return result == top || strings.HasPrefix(result, top+"/")
	})
}

// divertRefused fails a successful run because one of its results can never be stored, and archives them all. The name
// may be too deep or taken, or belong to an input that has changed, or to a file that a former member's or a revoked
// submitter's run may not replace. After a success, the next job would mistake the folder's old files for these results.
func (r *runner) divertRefused(ctx context.Context, api pb.DriveClient, t *work.Task, w *workspace, j *journal, names []string, reason string) error {
	// The drive may not have room for the unfinished uploads as well.
	if err := abandonUploads(ctx, api, w); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	j.Tail = withNotes(j.Tail, reason)
	j.noteEarlyResults(w)
	j.failForGood()
	_ = os.Truncate(w.uploads(), 0) // otherwise they are only abandoned again
	return r.divert(ctx, api, t, w, j, names)
}
