package worker

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"acquired/client/drive"
	"acquired/client/work"
	"acquired/cmd/acquired/worker/supervisor"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// stager moves a job's files between drives and its workspace.
type stager struct {
	api     pb.DriveClient
	options drive.Options
	files   *drive.Client
}

// checkOutput verifies that the output folder exists, is writable and has room. It begins an upload of one byte, and
// then cancels it.
func (s *stager) checkOutput(ctx context.Context, t *work.Task) error {
	if t.Results == nil {
		return nil
	}
	probe := &pb.NewUpload{Path: t.Results.Share + taskFolder(t) + t.Id + ".out", Size: 1, Sha256: fmt.Sprintf("%x", sha256.Sum256([]byte{0}))}
	res, err := s.api.Begin(ctx, &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{probe}})
	if err == nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonFor)
		defer cancel()
		_ = abandon(ctx, s.api, []string{res.Uploads[0].Id}) // or it expires
		return nil
	}
	described := errors.New(describeWait(t, err))
	if errors.Is(err, fault.NotFound) || errors.Is(err, fault.Denied) || errors.Is(err, fault.Invalid) {
		return refusal{described}
	}
	return &work.Postponed{Err: described}
}

// stageIn downloads the inputs and the image, which may have up to room bytes together unless that is 0.
// It calls makeRoom with the size of each. Nobody else can reach the workspace yet.
func (s *stager) stageIn(ctx context.Context, t *work.Task, w *workspace, room uint64, makeRoom func(bytes uint64)) error {
	if t.Results != nil {
		if err := os.Mkdir(w.results(t), 0o700); err != nil {
			return err
		}
	}
	files := t.Inputs
	if t.ImageFile != nil {
		files = append(slices.Clip(files), t.ImageFile)
	}
	var size uint64
	for _, file := range files {
		target := filepath.Join(w.scratch(), file.Name)
		if file == t.ImageFile {
			target = w.image()
		}
		top, err := s.api.Stat(ctx, &pb.StatFileRequest{Path: file.Share})
		if size += top.GetSize(); room > 0 && size > room {
			return refusal{fmt.Errorf("input %s takes the total size of the inputs over the worker's scratch limit of %d MiB", file.Path, room>>20)}
		}
		makeRoom(top.GetSize())
		if spare := spareBytes(w.root); top.GetSize() > spare { // another worker may have more
			return &work.Postponed{Err: fmt.Errorf("not enough space on the worker: %s needs %d MiB, but only %d MiB are available", file.Path, top.GetSize()>>20, spare>>20)}
		}
		if err == nil {
			err = s.download(ctx, t, w, file, top, target)
		}
		if err != nil {
			return downloadError(file, err)
		}
	}
	if t.ImageFile == nil {
		return nil
	}
	return makeExecutable(w.image())
}

// makeExecutable sets the mode of all files of an image to 0755, because they may have been stored without their
// executable bits.
func makeExecutable(top string) error {
	return filepath.WalkDir(top, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Type()&fs.ModeSymlink != 0 { // Chmod would follow a link, which may lead to the worker's own files
			return err
		}
		return os.Chmod(name, 0o755)
	})
}

func (s *stager) download(ctx context.Context, t *work.Task, w *workspace, file *pb.JobFile, top *pb.DriveFile, target string) error {
	if top.Symlink { // the job would get the text of the link as its data
		return fault.NotFound.New("the input is only a symbolic link: name its target instead")
	}
	downloads := drive.Each(drive.Download{Path: top.Path, Target: target})
	if top.Folder {
		downloads = drive.Folder(ctx, s.api, top.Path, drive.Download{Target: target, Symlinks: true})
	}
	_, err := s.files.Get(ctx, s.withoutOwnResults(ctx, t, file, top, w.copied, downloads))
	return err
}

func downloadError(file *pb.JobFile, err error) error {
	err = fmt.Errorf("download %s: %w", file.Path, err)
	switch {
	case errors.Is(err, fault.Unavailable):
		return &work.Postponed{Err: err}
	case errors.Is(err, fault.NotFound) || errors.Is(err, fault.Denied):
		return refusal{err}
	}
	return err
}

// streamLogs creates the files for the complete standard output and error of a job with an output folder.
func streamLogs(t *work.Task, w *workspace) (logs []supervisor.Log, err error) {
	if t.Results == nil {
		return nil, nil
	}
	for _, name := range []string{stdoutName, stderrName} {
		file, err := os.OpenFile(filepath.Join(w.root, name), os.O_WRONLY|os.O_CREATE, 0o600)
		if err != nil {
			return logs, err
		}
		logs = append(logs, supervisor.Log{File: file, Selection: supervisor.Selection{Stdout: name == stdoutName, Stderr: name == stderrName, Limit: maxLog}})
	}
	return logs, nil
}
