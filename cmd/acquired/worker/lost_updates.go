package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"acquired/client/drive"
	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// An input in the output folder can change in the drive while the job works on its copy. This file keeps a result from
// overwriting such a change.

// inputHashes has the SHA-256 of a run's copies of the inputs in its output folder, by their names there.
type inputHashes map[string]string

// errInputChanged means that a result was computed from an outdated copy of the file that it would replace.
var errInputChanged = errors.New("was changed in the drive after the job had copied it")

// uploadsOfResults returns the uploads for the results of a successful run, or errInputChanged. It omits a file that
// is newer in the drive, if the job has not changed its copy.
func (s *stager) uploadsOfResults(ctx context.Context, t *work.Task, w *workspace, j *journal, names []string) ([]drive.Upload, error) {
	all := w.uploadsOf(t, names)
	if !slices.ContainsFunc(names, func(name string) bool { return j.Inputs[name] != "" }) {
		return all, nil
	}
	stored, err := s.currentInputsInFolder(ctx, t)
	if err != nil {
		return nil, err
	}
	var uploads []drive.Upload
	for i, name := range names {
		upload, copied, current := all[i], j.Inputs[name], stored[name]
		if copied == "" || current == nil {
			uploads = append(uploads, upload)
			continue
		}
		result, err := hashFile(filepath.Join(w.collected(), name))
		switch {
		case err != nil:
			return nil, err
		case result == current.Sha256: // the drive skips it, unless the upload is conditional
		case copied == current.Sha256 || inRanges(t.EarlierResults, current.Version):
			upload.IfVersion = current.Version // after a conflict, the next attempt looks again
		case result == copied:
			continue
		default:
			return nil, fmt.Errorf("%s %w", t.Results.Path+taskFolder(t)+name, errInputChanged)
		}
		uploads = append(uploads, upload)
	}
	return uploads, nil
}

// currentInputsInFolder is inputsInFolder for all inputs. It skips those that were removed, or that the run may no
// longer read because its submitter has left.
func (s *stager) currentInputsInFolder(ctx context.Context, t *work.Task) (map[string]*pb.DriveFile, error) {
	all := make(map[string]*pb.DriveFile)
	for _, input := range t.Inputs {
		if !overlapsFolder(t, input) {
			continue
		}
		var files map[string]*pb.DriveFile
		top, err := s.api.Stat(ctx, &pb.StatFileRequest{Path: input.Share})
		if err == nil {
			files, err = s.inputsInFolder(ctx, t, input, top)
		}
		if err != nil && !errors.Is(err, fault.NotFound) && !errors.Is(err, fault.Denied) {
			return nil, err
		}
		maps.Copy(all, files)
	}
	return all, nil
}
