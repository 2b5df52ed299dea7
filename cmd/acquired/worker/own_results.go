package worker

import (
	"context"
	"errors"
	"iter"
	"strings"

	"golang.org/x/text/unicode/norm"

	"acquired/client/drive"
	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
)

// A job's inputs can overlap with its output folder. This file keeps a run from reading what the job itself has stored,
// so that a retry does not process its own results.

// withoutOwnResults changes the downloads of an input, whose file or folder is top. In place of a result of the job,
// the run gets the version from before the job, or no file. A folder also lacks the archives of unsuccessful runs.
// It adds the files that come from the output folder to copied.
func (s *stager) withoutOwnResults(ctx context.Context, t *work.Task, input *pb.JobFile, top *pb.DriveFile, copied inputHashes, downloads iter.Seq2[drive.Download, error]) iter.Seq2[drive.Download, error] {
	return func(yield func(drive.Download, error) bool) {
		inFolder, err := s.inputsInFolder(ctx, t, input, top)
		if err != nil {
			yield(drive.Download{}, err)
			return
		}
		for d, err := range downloads {
			// A result that somebody has moved out of the output folder is an ordinary input.
			name := nameInFolder(t, input, d.Path)
			file := inFolder[name]
			switch {
			case err != nil:
			case top.Folder && archivePath().MatchString(d.Path):
				continue
			case file != nil && inRanges(t.EarlierResults, file.Version):
				result := t.Results.Share + taskFolder(t) + name // the input's share has no older versions
				file, err = s.versionBeforeJob(ctx, t, result)
				if err == nil && file == nil {
					if top.Folder {
						continue
					}
					err = refusal{errors.New("the job has replaced it, and its drive has not kept the earlier version")}
				}
				d.Path, d.Version = result, file.GetVersion()
			}
			if file != nil {
				copied[name] = file.Sha256
			}
			if !yield(d, err) {
				return
			}
		}
	}
}

// inputsInFolder returns the files of an input that lie in the run's output folder, by their names there.
func (s *stager) inputsInFolder(ctx context.Context, t *work.Task, input *pb.JobFile, top *pb.DriveFile) (map[string]*pb.DriveFile, error) {
	if !overlapsFolder(t, input) {
		return nil, nil
	}
	files := make(map[string]*pb.DriveFile)
	for file, err := range drive.Below(ctx, s.api, top.Path) {
		if err != nil {
			return nil, err
		}
		if name := nameInFolder(t, input, file.Path); name != "" && !file.Folder {
			files[name] = file
		}
	}
	return files, nil
}

// overlapsFolder reports whether an input lies in the run's output folder, or contains it.
func overlapsFolder(t *work.Task, input *pb.JobFile) bool {
	if t.Results == nil {
		return false
	}
	folder := norm.NFC.String(t.Results.Path + taskFolder(t))
	top := norm.NFC.String(strings.TrimSuffix(input.Path, "/") + "/")
	return strings.HasPrefix(top, folder) || strings.HasPrefix(folder, top)
}

// nameInFolder takes a path in an input's share, and returns its name in the run's output folder, or "" if it is elsewhere.
func nameInFolder(t *work.Task, input *pb.JobFile, shared string) string {
	if t.Results == nil {
		return ""
	}
	path := strings.TrimSuffix(input.Path, "/") + strings.TrimPrefix(shared, input.Share)
	name, isInFolder := strings.CutPrefix(norm.NFC.String(path), norm.NFC.String(t.Results.Path+taskFolder(t)))
	if !isInFolder {
		return ""
	}
	return name
}
