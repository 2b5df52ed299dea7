package web

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"strings"
	"unicode/utf8"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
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
	name, size, content, err := onlyFile(v.Request)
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

// onlyFile opens a multipart body that has one part. Space is reserved before the file arrives, so
// its size is computed from that of the body, less the part's header and the closing boundary.
func onlyFile(r *http.Request) (name string, size int64, content io.Reader, err error) {
	_, params, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	body := bufio.NewReader(r.Body)
	start, _ := body.Peek(body.Size())
	header, _, found := bytes.Cut(start, []byte("\r\n\r\n"))
	size = r.ContentLength - int64(len(header)+len("\r\n\r\n")+len("\r\n--"+params["boundary"]+"--\r\n"))
	part, err := multipart.NewReader(body, params["boundary"]).NextRawPart()
	if err != nil || !found || size < 0 || part.FileName() == "" {
		return "", 0, nil, fault.Invalid.New("choose one file to upload")
	}
	return part.FileName(), size, &sizedReader{part, size}, nil
}

// sizedReader fails unless its source has exactly the expected size.
type sizedReader struct {
	source io.Reader
	left   int64
}

func (r *sizedReader) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	r.left -= int64(n)
	if r.left == 0 && err == nil { // the consumer may not read again
		extra, _ := io.CopyN(io.Discard, r.source, 1)
		r.left, err = -extra, io.EOF
	}
	if r.left < 0 || r.left > 0 && err == io.EOF {
		return 0, fault.Invalid.New("the form must contain one file and nothing else")
	}
	return n, err
}
