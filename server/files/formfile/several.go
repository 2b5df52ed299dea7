package formfile

import (
	"bytes"
	"io"
	"mime/multipart"
	"net/http"

	"acquired/proto/fault"
)

// MaxFiles limits the files of one form.
const MaxFiles = 1000

// Store stores one file of a form.
type Store func(name string, size int64, content io.Reader) error

// A Buffer is the permission to hold one file in memory.
type Buffer struct {
	// Limit is in bytes, and TooLarge refuses one of several files that exceeds it.
	Limit    int64
	TooLarge error
	// Release may be called more than once.
	Release func()
}

// Outcome lists what became of the files of a form.
type Outcome struct {
	Stored  []string
	Refused []Refusal
}

// Refusal says why a file was not stored.
type Refusal struct {
	Name string
	Err  error
}

// Each stores the files of a multipart body in order, and goes on after a file is refused. It returns an error if it
// stops before the end of the form.
//
// Space must be reserved before a file is stored, but a form does not give the sizes of its files. Each therefore holds
// one file at a time in a buffer from reserve. A larger file is streamed as by Open, without keeping the buffer, and
// must be the form's only file.
func Each(r *http.Request, reserve func() Buffer, store Store) (outcome Outcome, _ error) {
	form, part, sizeIfAlone, err := openFirst(r)
	if err != nil {
		return outcome, err
	}
	allowed := reserve()
	defer func() { allowed.Release() }()
	var buffer []byte
	for count := 1; ; count++ {
		name := nameOf(part)
		switch {
		case name == "":
			return outcome, stoppedAt(name, fault.Invalid.New("the form must contain only files"))
		case count > MaxFiles:
			return outcome, stoppedAt(name, fault.Invalid.New("a form can upload at most %d files", MaxFiles))
		}
		if buffer == nil {
			// The buffer has one extra byte, so a full buffer means that the file exceeds the limit.
			buffer = make([]byte, min(allowed.Limit, sizeIfAlone)+1)
		}
		size, err := fill(buffer, part)
		switch {
		case err != nil:
			return outcome, stoppedAt(name, fault.Invalid.New("it was interrupted: %v", err))
		case size == len(buffer) && count == 1:
			content := &sizedReader{source: io.MultiReader(&releasingReader{buffer, allowed.Release}, part), left: sizeIfAlone}
			err = store(name, sizeIfAlone, content)
			if err == nil {
				return Outcome{Stored: []string{name}}, nil
			}
			// Looking for more files would keep the user waiting until all of this one has been sent in vain.
			if !content.hasWrongSize.Load() {
				return outcome, stoppedAt(name, err)
			}
			err = allowed.TooLarge
			allowed, buffer = reserve(), nil
		case size == len(buffer):
			err = allowed.TooLarge
		default:
			if err = store(name, int64(size), bytes.NewReader(buffer[:size])); err != nil {
				buffer = nil // a failed request to a store may still be reading it
			}
			if err != nil && !concernsOneFile(err) {
				return outcome, stoppedAt(name, err)
			}
		}
		if err == nil {
			outcome.Stored = append(outcome.Stored, name)
		} else {
			outcome.Refused = append(outcome.Refused, Refusal{name, err})
		}
		if part, err = form.NextRawPart(); err == io.EOF {
			return outcome, nil
		} else if err != nil {
			return outcome, fault.Invalid.New("the upload was interrupted after %s: %v", fault.Quote(name), err)
		}
	}
}

// concernsOneFile reports whether an error leaves the other files a chance, unlike an outage or a missing permission.
func concernsOneFile(err error) bool {
	switch fault.KindOf(err) {
	case fault.Invalid, fault.Exists, fault.Conflict, fault.Insufficient, fault.Exhausted:
		return true
	}
	return false
}

func stoppedAt(name string, err error) error {
	return fault.In("the upload stopped at "+fault.Quote(name), err)
}

// fill reads until the buffer is full or the part ends. Unlike io.ReadFull, it distinguishes the end of the part from
// a body that was cut off.
func fill(buffer []byte, part *multipart.Part) (size int, err error) {
	for size < len(buffer) && err == nil {
		var n int
		n, err = part.Read(buffer[size:])
		size += n
	}
	if err == io.EOF {
		return size, nil
	}
	return size, err
}

// releasingReader reads a buffer, and calls release once all of it has been read.
type releasingReader struct {
	rest    []byte
	release func()
}

func (r *releasingReader) Read(p []byte) (int, error) {
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	if len(r.rest) > 0 {
		return n, nil
	}
	r.rest = nil
	r.release()
	return n, io.EOF
}
