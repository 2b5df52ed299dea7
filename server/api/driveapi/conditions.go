package driveapi

import (
	"errors"
	"net/http"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/dav"
)

const modifiedSince = "the file was modified after the date in If-Unmodified-Since"

// answerByDate responds with 412 or 304 if the If-Unmodified-Since or If-Modified-Since of a GET or HEAD fails. It
// reports whether it responded.
func answerByDate(w http.ResponseWriter, r *http.Request, file *pb.DriveFile) (answered bool) {
	if date, ok := dav.UnmodifiedSince(r); ok && dav.ModifiedAfter(file, date) {
		http.Error(w, modifiedSince, http.StatusPreconditionFailed)
		return true
	}
	date, err := http.ParseTime(r.Header.Get("If-Modified-Since"))
	if err != nil || r.Header.Get("If-None-Match") != "" || dav.ModifiedAfter(file, date) {
		return false
	}
	describeFile(w, file)
	w.WriteHeader(http.StatusNotModified)
	return true
}

// errModified is answered with 412.
var errModified = errors.New(modifiedSince)

// unmodifiedVersion evaluates the If-Unmodified-Since of a write. It returns the version for which the
// condition holds, or "" if there is no condition, or no file that the caller could replace.
func unmodifiedVersion(r *http.Request, stat func() (*pb.DriveFile, error)) (string, error) {
	date, ok := dav.UnmodifiedSince(r)
	if !ok {
		return "", nil
	}
	file, err := stat()
	switch {
	case errors.Is(err, fault.NotFound), errors.Is(err, fault.Denied):
		return "", nil
	case err != nil:
		return "", err
	case dav.ModifiedAfter(file, date):
		return "", errModified
	}
	return file.Version, nil
}
