// Package formfile streams the files that a browser uploads with a form.
package formfile

import (
	"bufio"
	"bytes"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"strings"
	"sync/atomic"

	"golang.org/x/text/unicode/norm"

	"acquired/proto/fault"
)

// Open returns the only file of a multipart body. The size is needed in advance to reserve space, so Open computes it
// as the body's length minus the part's header and the closing boundary.
func Open(r *http.Request) (name string, size int64, content io.Reader, err error) {
	_, part, size, err := openFirst(r)
	if err != nil {
		return "", 0, nil, err
	}
	return nameOf(part), size, &sizedReader{source: part, left: size}, nil
}

// nameOf returns the name of a file in Unicode NFC, as the command line stores it. Browsers send a double quote as %22
// without escaping the percent sign, so a literal %22 also becomes a quote. Their %0D and %0A stay, because a drive
// allows no line breaks in a name.
func nameOf(part *multipart.Part) string {
	return norm.NFC.String(strings.ReplaceAll(part.FileName(), "%22", `"`))
}

// openFirst returns the first file of a form, and the size that it has if it is the only part.
func openFirst(r *http.Request) (form *multipart.Reader, part *multipart.Part, size int64, err error) {
	_, params, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	body := bufio.NewReader(r.Body)
	start, _ := body.Peek(body.Size())
	header, _, found := bytes.Cut(start, []byte("\r\n\r\n"))
	size = r.ContentLength - int64(len(header)+len("\r\n\r\n")+len("\r\n--"+params["boundary"]+"--\r\n"))
	form = multipart.NewReader(body, params["boundary"])
	part, err = form.NextRawPart()
	if err != nil || !found || size < 0 || part.FileName() == "" {
		return nil, nil, 0, fault.Invalid.New("choose one file to upload")
	}
	return form, part, size, nil
}

// sizedReader fails unless its source has exactly the expected size.
type sizedReader struct {
	source io.Reader
	left   int64
	// hasWrongSize can be read while the request to a store is still reading the file.
	hasWrongSize atomic.Bool
}

func (r *sizedReader) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	r.left -= int64(n)
	if r.left == 0 && err == nil { // the consumer may not read again
		extra, _ := io.CopyN(io.Discard, r.source, 1)
		r.left, err = -extra, io.EOF
	}
	if r.left < 0 || r.left > 0 && err == io.EOF {
		r.hasWrongSize.Store(true)
		return 0, fault.Invalid.New("the form must contain one file and nothing else")
	}
	return n, err
}
