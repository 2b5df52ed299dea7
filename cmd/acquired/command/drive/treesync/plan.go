package treesync

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path"

	"acquired/client/drive"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file has the dry run, which records the changes that an upload would make.

func (r *run) plan(action, at string) {
	r.result.Changes = append(r.result.Changes, Change{action, at})
}

// checkDestination refuses a path that is in no drive or share, as an upload would.
func (r *run) checkDestination(ctx context.Context, destination string) (notFound error) {
	for at := destination; at != "/drive" && at != "."; at = path.Dir(at) {
		_, err := r.api.Stat(ctx, &pb.StatFileRequest{Path: at})
		switch {
		case errors.Is(err, fault.Denied): // the caller may be allowed to add files
			return nil
		case !errors.Is(err, fault.NotFound):
			return err
		}
		notFound = cmp.Or(notFound, err)
	}
	return notFound
}

// planUpload records what an upload would do.
func (r *run) planUpload(u drive.Upload, local entry, stored *pb.DriveFile) error {
	if local.isDir() {
		r.plan("mkdir", u.Path+"/")
		return nil
	}
	if u.IfVersion != "" && u.IfVersion != stored.GetVersion() {
		return fault.Conflict.New("version %s is not the current version of %s", u.IfVersion, u.Path)
	}
	if u.IfVersion == "" && mayHaveContent(local, stored) {
		sum, err := local.sha256()
		if err != nil {
			return r.skipUpload(u, err)
		}
		if sum == stored.Sha256 {
			r.result.Unchanged++
			if stored.Executable != local.isExecutable() {
				r.plan("chmod", u.Path)
			}
			return nil
		}
	}
	if !local.isLink() {
		file, err := os.Open(local.source)
		if err != nil {
			return r.skipUpload(u, err)
		}
		file.Close()
	}
	r.result.Files++
	r.result.Bytes += uint64(local.info.Size())
	r.plan("upload", u.Path)
	return nil
}
