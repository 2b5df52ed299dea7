package web

import (
	"context"
	"io"
	"mime"
	"net/http"
	"strings"
	"unicode/utf8"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/internal/formfile"
)

const uploadPath = "/files/upload"

// isUpload reports whether the body of a request is a file, which the limit on forms does not apply to.
func isUpload(r *http.Request) bool {
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return r.URL.Path == uploadPath && kind == "multipart/form-data"
}

// upload streams the one file of a form into a folder.
func upload(v *visit) error {
	if v.site.Upload == nil {
		return missing(v)
	}
	name, size, content, err := formfile.Open(v.Request)
	if err != nil {
		return err
	}
	folder := strings.TrimSuffix(v.URL.Query().Get("path"), "/") + "/"
	if !utf8.ValidString(folder + name) {
		return fault.Invalid.New("the name of the file is not valid UTF-8")
	}
	r := v.WithContext(context.WithoutCancel(v.Context())) // an upload may outlast pageTimeout
	r.Body = io.NopCloser(content)
	if err := v.site.Upload(v.w, r, v.drive, &pb.NewUpload{Path: folder + name, Size: uint64(size)}); err != nil {
		return err
	}
	return v.confirm("Uploaded "+name+".", filePage(folder))
}
