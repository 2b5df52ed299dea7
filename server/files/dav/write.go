package dav

import (
	"cmp"
	"errors"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (q *request) applyAndAnswer(status int, steps ...*pb.FileStep) error {
	err := q.Files.Apply(q.r.Context(), steps...)
	if err == nil {
		q.w.WriteHeader(status)
	}
	return err
}

func mkdirStep(path string) *pb.FileStep { return &pb.FileStep{Step: &pb.FileStep_Mkdir{Mkdir: path}} }

func removeStep(res *resource) *pb.FileStep {
	return &pb.FileStep{Step: &pb.FileStep_Remove{Remove: res.file.Path}}
}

func (q *request) mkcol(target *resource) error {
	if target.file != nil {
		return refusal(http.StatusMethodNotAllowed, "%s already exists", target.path)
	}
	if n, _ := io.CopyN(io.Discard, q.r.Body, 1); n > 0 {
		return refusal(http.StatusUnsupportedMediaType, "a MKCOL cannot have a body")
	}
	if err := cmp.Or(target.mustHaveParent(), q.checkUnlocked(target, changesName)); err != nil {
		return err
	}
	return q.applyAndAnswer(http.StatusCreated, mkdirStep(target.path))
}

func (q *request) delete(target *resource) error {
	if err := cmp.Or(target.mustExist(), q.checkRemovable(target)); err != nil {
		return err
	}
	return q.applyAndAnswer(http.StatusNoContent, append(releaseLocks(target), removeStep(target))...)
}

// checkRemovable returns an error if the resource may not be deleted, moved or replaced.
func (q *request) checkRemovable(res *resource) error {
	if res.isRoot {
		return fault.Denied.New("%s is a whole drive or share, which cannot be moved, replaced or deleted", res.path)
	}
	return cmp.Or(res.mustBeInDrive(), q.checkUnlocked(res, changesName))
}

func (q *request) put(target *resource) error {
	if target.file.GetFolder() || strings.HasSuffix(q.r.URL.Path, "/") && !target.isRoot {
		return refusal(http.StatusMethodNotAllowed, "%s is a folder: add the name of the file", target.path)
	}
	if err := target.mustHaveParent(); err != nil && !q.LenientPut {
		return err
	}
	touches, status := changesName, http.StatusCreated
	if target.file != nil {
		touches = changesContent
		if !q.LenientPut {
			status = http.StatusNoContent
		}
	}
	if err := q.checkUnlocked(target, touches); err != nil {
		return err
	}
	put := &pb.PutFile{New: q.r.Header.Get("If-None-Match") == "*"}
	if q.checksETag {
		put.IfVersion = target.file.GetVersion()
	}
	return q.upload(target.path, put, status, func() error {
		now, err := q.resolve(q.r.URL.Path) // somebody may have taken a lock during the transfer
		if err != nil {
			return err
		}
		return q.checkUnlocked(now, touches)
	})
}

// putUnseen handles a PUT by a caller without Read permission, who can at most add a new file.
func (q *request) putUnseen() error {
	path, err := q.pathOf(q.r.URL.Path)
	if err != nil {
		return err
	}
	return q.upload(path, &pb.PutFile{}, http.StatusCreated, func() error { return nil })
}

func (q *request) upload(path string, put *pb.PutFile, status int, beforeCommit func() error) error {
	file, err := q.describeBody(path)
	if err != nil {
		return err
	}
	received := false
	err = q.Files.Put(q.w, q.r, file, put, func() error {
		// Without a Content-Length, only the end of the body shows that it is whole.
		if _, err := io.CopyN(io.Discard, q.r.Body, 1); err != io.EOF {
			return fault.Invalid.New("the request body does not end after the declared %d bytes", file.Size)
		}
		received = true
		return beforeCommit()
	})
	switch {
	case received && (put.New && errors.Is(err, fault.Exists) || put.IfVersion != "" && errors.Is(err, fault.Conflict)):
		return errPrecondition
	case err != nil:
		return err
	}
	if put.Upload != "" {
		q.w.Header().Set("ETag", strconv.Quote(put.Upload))
	}
	if file.ModifiedUnixNanos != 0 {
		q.w.Header().Set("X-OC-Mtime", "accepted")
	}
	q.w.WriteHeader(status)
	return nil
}

// describeBody reads the size and modification time of a PUT from its headers. Finder uses chunked encoding, and
// sends the total size in X-Expected-Entity-Length. rclone sends the time in ownCloud's header X-OC-Mtime.
func (q *request) describeBody(path string) (*pb.NewUpload, error) {
	h := q.r.Header
	if h.Get("Content-Range") != "" || h.Get("Content-Encoding") != "" {
		return nil, fault.Invalid.New("a PUT must send the whole file unencoded: Content-Range and Content-Encoding are not supported")
	}
	file := &pb.NewUpload{Path: path, Size: uint64(q.r.ContentLength)}
	if q.r.ContentLength < 0 {
		var err error
		if file.Size, err = strconv.ParseUint(h.Get("X-Expected-Entity-Length"), 10, 64); err != nil {
			return nil, refusal(http.StatusLengthRequired, "a PUT requires Content-Length, so that its space can be reserved")
		}
	}
	if text := h.Get("X-OC-Mtime"); text != "" {
		const nanosPerSecond = 1_000_000_000
		whole, _, _ := strings.Cut(text, ".")
		seconds, err := strconv.ParseInt(whole, 10, 64)
		if err != nil || seconds > math.MaxInt64/nanosPerSecond || seconds < math.MinInt64/nanosPerSecond {
			return nil, fault.Invalid.New("X-OC-Mtime %s is not a time in seconds since 1970", fault.Quote(text))
		}
		file.ModifiedUnixNanos = cmp.Or(seconds*nanosPerSecond, 1) // 0 would mean now
	}
	return file, nil
}
