package console

import (
	"cmp"
	"context"
	"io"
	"mime"
	"net/http"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/formfile"
	"acquired/server/shared/textfile"
	"acquired/server/transport/call"
)

// uploadedPath answers with no content. A script that has uploaded is sent there, so that the report is left for the page
// that it opens next.
const uploadPath, uploadedPath = "/files/upload", "/files/uploaded"

const (
	// maxBufferedUpload limits each of several files that are uploaded at once. The folder's page states it.
	maxBufferedUpload                         = 32 << 20
	maxUploadBuffers, maxUploadBuffersPerUser = 8, 2
	uploadStallTimeout                        = time.Minute
)

// isUpload reports whether the body of a request is a file, which the limit on forms does not apply to.
func isUpload(r *http.Request) bool {
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return r.URL.Path == uploadPath && kind == "multipart/form-data"
}

// upload stores the files of a form in a folder, and reports on the folder's page.
func upload(v *visit) error {
	if v.site.Upload == nil {
		return missing(v)
	}
	folder := strings.TrimSuffix(v.URL.Query().Get("path"), "/") + "/"
	r := v.WithContext(context.WithoutCancel(v.Context())) // an upload may outlast pageTimeout
	var replaced []*pb.DriveFile
	store := func(name string, size int64, content io.Reader) error {
		if !utf8.ValidString(folder + name) {
			return fault.Invalid.New("the name of the file is not valid UTF-8")
		}
		if err := v.checkFolderExists(r.Context(), folder); err != nil {
			return err
		}
		earlier, _ := v.drive.Stat(r.Context(), &pb.StatFileRequest{Path: folder + name}) // without Read, nothing is replaced
		one := r.WithContext(r.Context())
		one.Body = io.NopCloser(content)
		err := v.site.Upload(v.w, one, v.drive, &pb.NewUpload{Path: folder + name, Size: uint64(size)})
		if err == nil && earlier != nil && !earlier.Folder {
			replaced = append(replaced, earlier)
		}
		return v.explainLackOfSpace(r.Context(), err, folder, textfile.FormatSize(uint64(size)))
	}
	body := &patientBody{ReadCloser: r.Body, control: http.NewResponseController(v.w)}
	defer body.end()
	r.Body = body
	outcome, stop := formfile.Each(r, v.reserveUploadBuffer, store)
	if stop != nil {
		formfile.Discard(v.w, body.ReadCloser)
	}
	isComplete := stop == nil && len(outcome.Refused) == 0
	if len(outcome.Stored) == 0 {
		// The report would be lost if the folder's page does not open.
		if _, err := v.drive.Stat(r.Context(), &pb.StatFileRequest{Path: folder}); err != nil {
			return cmp.Or(stop, err)
		}
	}
	next := filePage(folder)
	if r.Header.Get("X-Requested-With") != "" {
		next = uploadedPath
	}
	notice := uploadNotice(outcome.Stored, isComplete) + v.reportReplaced(r.Context(), replaced)
	return v.confirmWith(notice, v.uploadWarnings(outcome, stop), next)
}

// reserveUploadBuffer returns one of the node's few buffers, or an empty one if all are in use. Only several files need
// a buffer, so a busy node still accepts a single file.
func (v *visit) reserveUploadBuffer() formfile.Buffer {
	release, ok := v.site.uploadBuffers.TryAcquire(v.Me.Principal)
	if !ok {
		busy := fault.Exhausted.New("too many multi-file uploads are in progress (the limit is %d per node, and %d per user): try again, or upload one file",
			maxUploadBuffers, maxUploadBuffersPerUser)
		return formfile.Buffer{TooLarge: call.WithRetryAfter(busy, time.Minute), Release: func() {}}
	}
	tooLarge := fault.Invalid.New("a file over %s must be uploaded alone", textfile.FormatSize(maxBufferedUpload))
	return formfile.Buffer{Limit: maxBufferedUpload, TooLarge: tooLarge, Release: sync.OnceFunc(release)}
}

// patientBody extends the connection's deadlines on every read, so that an upload fails only if it stalls. This also
// covers the time in which a file is only being read into memory.
type patientBody struct {
	io.ReadCloser
	// mu guards control, which end sets to nil. A request to the object store can keep reading the body after the
	// handler has returned, and the controller must not be used then.
	mu      sync.Mutex
	control *http.ResponseController
}

func (b *patientBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	if b.control != nil {
		// A failure to set a deadline leaves the earlier one in force.
		deadline := time.Now().Add(uploadStallTimeout)
		_ = b.control.SetReadDeadline(deadline)
		_ = b.control.SetWriteDeadline(deadline)
	}
	b.mu.Unlock()
	return b.ReadCloser.Read(p)
}

func (b *patientBody) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.control = nil
}
