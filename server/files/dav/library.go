package dav

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"golang.org/x/net/webdav"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file adapts golang.org/x/net/webdav, "the library", which is used only to parse and produce the protocol's
// XML and headers. Each call gives the library a fake file system that holds a single file or folder.

// maxXML limits the body of a PROPFIND, PROPPATCH or LOCK.
const maxXML = 32 << 10

func (q *request) readXML() ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(q.r.Body, maxXML+1))
	switch {
	case err != nil:
		return nil, fault.Invalid.New("the request body is incomplete")
	case len(body) > maxXML:
		return nil, refusal(http.StatusRequestEntityTooLarge, "the body of a %s request must be at most %d bytes", q.r.Method, maxXML)
	}
	return body, nil
}

// libraryCall is a request to the library about one resource.
type libraryCall struct {
	method, url string
	header      http.Header
	body        []byte
	entry       *entry
	locks       webdav.LockSystem
}

// callLibrary returns the library's response without sending it, so that a refusal by the cluster
// can take the place of the status that the library has guessed.
func (q *request) callLibrary(c libraryCall) *response {
	r := &http.Request{Method: c.method, Host: q.r.Host, URL: &url.URL{Path: c.url}, Header: c.header, Body: io.NopCloser(bytes.NewReader(c.body))}
	res := &response{header: http.Header{}, status: http.StatusOK}
	(&webdav.Handler{FileSystem: c.entry, LockSystem: c.locks}).ServeHTTP(res, r.WithContext(q.r.Context()))
	return res
}

// response is an http.ResponseWriter in memory.
type response struct {
	bytes.Buffer
	header http.Header
	status int
}

func (res *response) Header() http.Header    { return res.header }
func (res *response) WriteHeader(status int) { res.status = status }

func (res *response) send(w http.ResponseWriter) {
	maps.Copy(w.Header(), res.header)
	w.WriteHeader(res.status)
	_, _ = res.WriteTo(w) // fails only if the client has gone
}

// entry is a webdav.FileSystem with a single file or folder, which it returns for any name.
type entry struct {
	// file is nil if the resource does not exist yet. Opening the entry then calls create.
	file        *pb.DriveFile
	create      func() error
	contentType string
	// activeLocks is the value of the property lockdiscovery.
	activeLocks []byte
}

func (*entry) Mkdir(context.Context, string, fs.FileMode) error { return errors.ErrUnsupported }
func (*entry) RemoveAll(context.Context, string) error          { return errors.ErrUnsupported }
func (*entry) Rename(context.Context, string, string) error     { return errors.ErrUnsupported }

func (e *entry) Stat(context.Context, string) (fs.FileInfo, error) {
	if e.file == nil {
		return nil, fs.ErrNotExist
	}
	return fileInfo{e}, nil
}

func (e *entry) OpenFile(context.Context, string, int, fs.FileMode) (webdav.File, error) {
	if e.file == nil {
		return openEntry{entry: e}, e.create()
	}
	return openEntry{entry: e}, nil
}

// openEntry has the properties of an entry, and no content.
type openEntry struct{ entry *entry }

func (openEntry) Close() error                       { return nil }
func (openEntry) Read([]byte) (int, error)           { return 0, errors.ErrUnsupported }
func (openEntry) Write([]byte) (int, error)          { return 0, errors.ErrUnsupported }
func (openEntry) Seek(int64, int) (int64, error)     { return 0, errors.ErrUnsupported }
func (openEntry) Readdir(int) ([]fs.FileInfo, error) { return nil, errors.ErrUnsupported }
func (o openEntry) Stat() (fs.FileInfo, error)       { return fileInfo(o), nil }

// DeadProps adds lockdiscovery, which the library lacks.
func (o openEntry) DeadProps() (map[xml.Name]webdav.Property, error) {
	name := xml.Name{Space: "DAV:", Local: "lockdiscovery"}
	return map[xml.Name]webdav.Property{name: {XMLName: name, InnerXML: o.entry.activeLocks}}, nil
}

// Patch refuses every property, because a drive has nowhere to keep them.
func (openEntry) Patch(patches []webdav.Proppatch) ([]webdav.Propstat, error) {
	refused := webdav.Propstat{Status: http.StatusForbidden}
	for _, patch := range patches {
		refused.Props = append(refused.Props, patch.Props...)
	}
	return []webdav.Propstat{refused}, nil
}

type fileInfo struct{ entry *entry }

func (i fileInfo) Name() string       { return i.entry.file.Name }
func (i fileInfo) Size() int64        { return int64(i.entry.file.Size) }
func (i fileInfo) ModTime() time.Time { return time.Unix(0, i.entry.file.ModifiedUnixNanos) }
func (i fileInfo) IsDir() bool        { return i.entry.file.Folder }
func (i fileInfo) Sys() any           { return nil }

func (i fileInfo) Mode() fs.FileMode {
	if i.IsDir() {
		return fs.ModeDir
	}
	return 0
}

func (i fileInfo) ETag(context.Context) (string, error)        { return etagOf(i.entry.file), nil }
func (i fileInfo) ContentType(context.Context) (string, error) { return i.entry.contentType, nil }

// etagOf returns "" for a folder, and for nil.
func etagOf(file *pb.DriveFile) string {
	if file.GetVersion() == "" {
		return ""
	}
	return strconv.Quote(file.Version)
}
