package swf

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"acquired/proto/fault"
	"acquired/server/shared/textfile"
)

// Limits of a log.
const (
	// MaxLine is in bytes, including the line break.
	MaxLine = 64 << 10
	// MaxLog is in bytes, after decompression.
	MaxLog = 1 << 30
	// MaxTime is in seconds. Larger times are clamped to it, so that the sum of a record's times cannot
	// overflow.
	MaxTime = 1 << 60
)

// Reader reads the records of a log in order, using constant memory. It does not check for duplicate job
// numbers.
type Reader struct {
	source io.Reader
	// lines is nil before the first line is read.
	lines *bufio.Reader
	// left is the number of bytes that remain of MaxLog.
	left int64
	line int
	// begun is set after the first line that is neither blank nor a comment.
	begun bool
	// start is the UnixStartTime from the comments, or 0.
	start   int64
	failure error
}

// NewReader returns a reader for the log in source, which is plain text or gzip. The reader buffers source,
// and does not close it.
func NewReader(source io.Reader) *Reader {
	return &Reader{source: source, left: MaxLog}
}

// Read returns the next record, or io.EOF after the last. For an invalid line or an exceeded limit, it returns
// a fault.Invalid that names the line. After an error, every call returns that error.
func (r *Reader) Read() (Record, error) {
	if r.failure != nil {
		return Record{}, r.failure
	}
	record, err := r.next()
	r.failure = err
	return record, err
}

// Start returns the log's start time from its header, in seconds since 1970, or 0 if there is none. It is
// valid once Read has returned a record, and is at most MaxTime.
func (r *Reader) Start() int64 { return r.start }

// Line returns the number of the last line read, counting from 1.
func (r *Reader) Line() int { return r.line }

func (r *Reader) next() (Record, error) {
	for {
		line, err := r.nextLine()
		if err != nil {
			return Record{}, err
		}
		line = bytes.TrimSpace(line)
		switch {
		case len(line) == 0:
		case line[0] == ';', line[0] == '#':
			r.readStart(string(line[1:]))
		case !r.begun && isHeading(line):
			r.begun = true
		default:
			r.begun = true
			return parseRecord(line, r.line)
		}
	}
}

// nextLine returns the next line, which is valid until the next call.
func (r *Reader) nextLine() ([]byte, error) {
	if r.lines == nil {
		if err := r.open(); err != nil {
			return nil, err
		}
	}
	line, err := r.lines.ReadSlice('\n')
	r.line++
	r.left -= int64(len(line))
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return nil, fault.Invalid.New("line %d: the line is longer than %d bytes", r.line, MaxLine)
	case r.left < 0:
		return nil, fault.Invalid.New("line %d: the log is longer than the limit of %d bytes", r.line, MaxLog)
	case err == nil, err == io.EOF && len(line) > 0:
		return line, nil
	case err == io.EOF, errors.Is(err, fault.Invalid):
		return nil, err
	}
	return nil, fmt.Errorf("read line %d: %w", r.line, err)
}

// open detects the log's compression and text encoding from its first bytes.
func (r *Reader) open() error {
	raw := bufio.NewReader(r.source)
	magic, err := raw.Peek(2)
	if err != nil && err != io.EOF {
		return fmt.Errorf("read line 1: %w", err)
	}
	if bytes.Equal(magic, []byte{0x1f, 0x8b}) {
		unzipped, err := gzip.NewReader(raw)
		if err != nil {
			return fmt.Errorf("open gzip: %w", err)
		}
		raw = bufio.NewReader(unzipped)
	}
	start, err := raw.Peek(4)
	if err != nil && err != io.EOF {
		return fmt.Errorf("read line 1: %w", err)
	}
	var text io.Reader = raw
	if !textfile.Marked(start) && !bytes.Contains(start, []byte{0}) {
		text = anyEncoding{raw}
	}
	r.lines = bufio.NewReaderSize(textfile.NewReader(text), MaxLine)
	return nil
}

// anyEncoding replaces each non-ASCII byte with "?". Old logs have names in their comments, in legacy
// encodings, and only the ASCII text matters.
type anyEncoding struct{ io.Reader }

func (a anyEncoding) Read(p []byte) (int, error) {
	n, err := a.Reader.Read(p)
	for i, b := range p[:n] {
		if b >= utf8.RuneSelf {
			p[i] = '?'
		}
	}
	return n, err
}

// readStart parses a comment such as "UnixStartTime: 749458803". Comments are free text, so it ignores all
// others.
func (r *Reader) readStart(comment string) {
	key, value, _ := strings.Cut(comment, ":")
	value, _, _ = strings.Cut(strings.TrimSpace(value), " ")
	number, err := strconv.ParseInt(value, 10, 64)
	if strings.TrimSpace(key) == "UnixStartTime" && err == nil && number >= 0 {
		r.start = min(number, MaxTime)
	}
}

// fieldNames lists a record's fields in order.
var fieldNames = [...]string{
	"job", "submit time", "wait time", "run time", "allocated processors", "average cpu time", "used memory",
	"requested processors", "requested time", "requested memory", "status", "user", "group", "executable",
	"queue", "partition", "preceding job", "think time",
}

// isHeading reports whether a line holds column names: it has enough fields, and none starts like a number.
func isHeading(line []byte) bool {
	fields := bytes.Fields(line)
	isNumber := func(field []byte) bool { return bytes.ContainsAny(field[:1], "+-.0123456789") }
	return len(fields) >= len(fieldNames) && !slices.ContainsFunc(fields, isNumber)
}

// averageCPUTime is the position of the only field that may have a fraction.
const averageCPUTime = 5

// parseRecord parses the standard fields of a line. It ignores any that a site has added after them.
func parseRecord(line []byte, number int) (Record, error) {
	var f [len(fieldNames)]int64
	var count int
	for text := range bytes.FieldsSeq(line) {
		if count < len(f) {
			value, err := parseField(text, count, number)
			if err != nil {
				return Record{}, err
			}
			f[count] = value
		}
		count++
	}
	if count < len(f) {
		return Record{}, fault.Invalid.New("line %d: a record must have at least %d fields separated by spaces, but this one has %d", number, len(f), count)
	}
	return Record{
		Job: f[0], Submit: f[1], Wait: f[2], RunTime: f[3], AllocatedProcessors: f[4], AverageCPUTime: f[5],
		UsedMemory: f[6], RequestedProcessors: f[7], RequestedTime: f[8], RequestedMemory: f[9], Status: f[10],
		User: f[11], Group: f[12], Executable: f[13], Queue: f[14], Partition: f[15], PrecedingJob: f[16],
		ThinkTime: f[17],
	}, nil
}

func parseField(text []byte, position, line int) (int64, error) {
	whole, rule := text, "a whole number"
	if position == averageCPUTime {
		whole, rule = cutFraction(text), "a decimal number"
	}
	value, err := strconv.ParseInt(string(whole), 10, 64)
	if err != nil {
		const most = 40
		return 0, fault.Invalid.New("line %d: field %d (%s) is %q, but must be %s that fits in 64 bits",
			line, position+1, fieldNames[position], text[:min(len(text), most)], rule)
	}
	return value, nil
}

// cutFraction removes the point and the digits after it. It returns text unchanged if it has no such fraction.
func cutFraction(text []byte) []byte {
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	if len(fraction) == 0 || len(bytes.Trim(fraction, "0123456789")) > 0 {
		return text
	}
	return whole
}
