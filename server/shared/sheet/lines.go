package sheet

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"
)

// MaxLine limits the bytes of a line, and of a row with line breaks.
const MaxLine = 1 << 20

// ErrLineTooLong describes a line that exceeds MaxLine.
var ErrLineTooLong = fmt.Errorf("the line is longer than %d bytes", MaxLine)

// A Line is a line of a file, without its end. It can have any bytes.
type Line struct {
	Number int
	Text   string
	// TooLong says that the text was dropped.
	TooLong bool
}

// IsBlank reports whether the line has only white space.
func (l *Line) IsBlank() bool { return !l.TooLong && strings.TrimSpace(l.Text) == "" }

// Lines returns the lines of a file, and can look ahead.
type Lines struct {
	source *bufio.Reader
	end    byte
	number int
	ahead  []Line
	// err is io.EOF at the end of the file.
	err error
}

// NewLines splits text at line feeds. It splits at carriage returns instead only if the first 64 KiB contain one and no
// line feed. In any other file, a carriage return inside a line is part of a user's text.
func NewLines(text io.Reader) *Lines {
	r := &Lines{source: bufio.NewReaderSize(text, MaxLine), end: '\n'}
	start, err := r.source.Peek(64 << 10)
	if err != nil && err != io.EOF {
		// Peek has consumed the read error. Replay the bytes that were read, followed by that error.
		r.source.Reset(io.MultiReader(bytes.NewReader(bytes.Clone(start)), failingReader{err}))
	}
	if !bytes.Contains(start, []byte("\n")) && bytes.Contains(start, []byte("\r")) {
		r.end = '\r'
	}
	return r
}

type failingReader struct{ err error }

func (f failingReader) Read([]byte) (int, error) { return 0, f.err }

// Peek returns the line i positions ahead without consuming it, or nil if the file ends before that line. Peek(0) is
// the next line.
func (r *Lines) Peek(i int) *Line {
	for len(r.ahead) <= i && r.err == nil {
		r.readLine()
	}
	if i >= len(r.ahead) {
		return nil
	}
	return &r.ahead[i]
}

func (r *Lines) readLine() {
	text, err := r.source.ReadSlice(r.end)
	r.number++
	line := Line{Number: r.number}
	for err == bufio.ErrBufferFull {
		line.TooLong = true
		_, err = r.source.ReadSlice(r.end)
	}
	if r.err = err; err != nil && (err != io.EOF || len(text) == 0) {
		return
	}
	if !line.TooLong {
		line.Text = strings.TrimRight(string(text), "\r\n")
	}
	r.ahead = append(r.ahead, line)
}

// Copy returns a second reader of the remaining lines, as far as they are within the limits. isWhole reports whether it
// has all of them.
func (r *Lines) Copy(maxLines, maxBytes int) (rest *Lines, isWhole bool) {
	count, size := 0, 0
	for ; r.Peek(count) != nil; count++ {
		size += len(r.ahead[count].Text)
		if count == maxLines || size > maxBytes {
			break
		}
	}
	return &Lines{ahead: r.Ahead(count), err: io.EOF}, r.Peek(count) == nil && r.Err() == nil
}

// Ahead returns the next lines, which Peek must have returned before.
func (r *Lines) Ahead(count int) []Line { return r.ahead[:count] }

// Drop consumes the next lines, which Peek must have returned before.
func (r *Lines) Drop(count int) { r.ahead = r.ahead[count:] }

// First drops blank lines, and returns the next one, or nil.
func (r *Lines) First() *Line {
	for {
		if l := r.Peek(0); l == nil || !l.IsBlank() {
			return l
		}
		r.Drop(1)
	}
}

// Joined returns the text of the lines from Peek(first) to Peek(last).
func (r *Lines) Joined(first, last int) string {
	var texts []string
	for _, l := range r.ahead[first : last+1] {
		texts = append(texts, l.Text)
	}
	return strings.Join(texts, "\n")
}

// Err returns why the file could not be read to its end, or nil.
func (r *Lines) Err() error {
	if r.err == io.EOF {
		return nil
	}
	return r.err
}
