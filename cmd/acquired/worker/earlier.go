package worker

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"acquired/client"
	"acquired/client/drive"
	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// When a retry succeeds, its output folder may still have the archive or the results of an earlier run. This file undoes
// those, so that they do not mix with the new results. Task.EarlierResults lists the versions that earlier runs stored.

// undoBatch keeps a call within the cluster's limit of work, even for files in very deep folders.
const undoBatch = 100

// undoEarlierRuns takes what earlier runs of the job stored out of its output folder. Files of other jobs
// and people stay, and so do the job's logs, whose older versions show why those runs failed.
func (s *stager) undoEarlierRuns(ctx context.Context, t *work.Task, w *workspace, j *journal) error {
	top := t.Results.Share + taskFolder(t)
	var steps []*pb.FileStep
	var trashed []string
	for file, err := range drive.Below(ctx, s.api, top) {
		if errors.Is(err, fault.NotFound) { // if more than the task's folder is missing, the upload says so
			break
		}
		if err != nil {
			return err
		}
		name := strings.TrimPrefix(file.Path, top)
		if j.resumedWithout(name) {
			continue
		}
		// Keep folders, files that no earlier run stored, the logs, and files that this run has with the same content.
		if file.Folder || !inRanges(t.EarlierResults, file.Version) || name == t.Id+".out" || name == t.Id+".err" ||
			hasContent(filepath.Join(w.collected(), name), file) {
			continue
		}
		step, err := s.undoStep(ctx, t, file.Path)
		if err != nil {
			return err
		}
		if steps = append(steps, step); step.GetRemove() != "" {
			trashed = append(trashed, name)
		}
	}
	for batch := range slices.Chunk(steps, undoBatch) {
		if _, err := s.api.Op(ctx, &pb.DriveOpRequest{Steps: batch}); err != nil {
			return err
		}
	}
	if len(trashed) > 0 {
		j.Tail = withNotes(j.Tail, fmt.Sprintf("%d files of earlier runs were moved to the trash, such as %q", len(trashed), trashed[0]))
	}
	return s.removeEmptied(ctx, top, trashed)
}

// removeEmptied removes the folders of the trashed files that have no others.
func (s *stager) removeEmptied(ctx context.Context, top string, trashed []string) error {
	folders := make(map[string]bool)
	for _, name := range trashed {
		for folder := path.Dir(name); folder != "."; folder = path.Dir(folder) {
			folders[top+folder+"/"] = true
		}
	}
	for _, folder := range slices.Sorted(maps.Keys(folders)) { // outer ones first
		info, err := s.api.Stat(ctx, &pb.StatFileRequest{Path: folder})
		if err == nil && info.Files == 0 {
			_, err = s.api.Op(ctx, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Remove{Remove: folder}}}})
		}
		if err != nil && !errors.Is(err, fault.NotFound) {
			return err
		}
	}
	return nil
}

// undoStep brings back the version that the job replaced, or else moves the file to the trash.
func (s *stager) undoStep(ctx context.Context, t *work.Task, path string) (*pb.FileStep, error) {
	original, err := s.versionBeforeJob(ctx, t, path)
	if err != nil {
		return nil, err
	}
	if original == nil {
		return &pb.FileStep{Step: &pb.FileStep_Remove{Remove: path}}, nil
	}
	return &pb.FileStep{Step: &pb.FileStep_Revert{Revert: &pb.StatFileRequest{Path: path, Version: original.Version}}}, nil
}

// versionBeforeJob returns the newest version of a file that no earlier run of the job stored, or nil.
func (s *stager) versionBeforeJob(ctx context.Context, t *work.Task, path string) (original *pb.DriveFile, err error) {
	for page, err := range client.Pages(ctx, s.api.Versions, &pb.DrivePageRequest{Path: path, Limit: maxBatch}) {
		if err != nil {
			return nil, err
		}
		for _, version := range page.Files { // oldest first
			if !inRanges(t.EarlierResults, version.Version) {
				original = version
			}
		}
	}
	return original, nil
}

// isStoreOnly reports whether the cluster refused because the run may only store, since its submitter has left the project.
func isStoreOnly(err error) bool {
	refusal, ok := errors.AsType[*fault.Fault](err)
	return ok && refusal.Details["store_only"] != ""
}

// hasContent reports whether a local file is the same as a stored one.
func hasContent(name string, stored *pb.DriveFile) bool {
	if info, err := os.Stat(name); err != nil || uint64(info.Size()) != stored.Size {
		return false
	}
	hash, err := hashFile(name)
	return err == nil && hash == stored.Sha256
}

// hashFile returns the SHA-256 of a local file, in hexadecimal.
func hashFile(name string) (string, error) {
	file, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer file.Close()
	hash := sha256.New()
	_, err = io.Copy(hash, file)
	return hex.EncodeToString(hash.Sum(nil)), err
}
