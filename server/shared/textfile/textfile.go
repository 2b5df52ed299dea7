// Package textfile reads text that is UTF-8, or UTF-16 with a byte-order mark, and whose lines end in "\n", "\r\n" or
// "\r". The result is always UTF-8 without a mark, with lines that end in "\n".
//
// Another encoding is never guessed. Unless the user names it, the file is refused with a fault.Invalid that names the
// line and the cause.
package textfile

import (
	"bytes"
	"errors"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"acquired/proto/fault"
)

// The reasons why a file is refused.
var (
	// ErrZeroByte describes a file that is no text in any encoding but UTF-16.
	ErrZeroByte = errors.New("it has a zero byte, so the file is in a format such as .xlsx, or is UTF-16 without a byte-order mark: save it as UTF-8 text")
	errNotUTF8  = errors.New("it is not UTF-8, so the file is in another encoding such as Windows-1252, or is not text: save it as UTF-8")
	errEscape   = errors.New("it has terminal control characters, such as colours: save it without them")
)

// Decode returns the normalized text of a whole file.
func Decode(content []byte) ([]byte, error) { return io.ReadAll(NewReader(bytes.NewReader(content))) }

// NewReader returns a reader of the normalized text in source.
func NewReader(source io.Reader) io.Reader {
	// The validator cannot be the fallback of BOMOverride, which is not used after the mark of UTF-8.
	return &lineEnds{text: transform.NewReader(NewVerbatimReader(source, nil), encoding.UTF8Validator)}
}

// NewVerbatimReader returns a reader that only converts source to UTF-8: from the encoding of its byte-order mark, or
// else from named, unless that is nil. It is for files that contain other people's text, which may have any bytes.
func NewVerbatimReader(source io.Reader, named encoding.Encoding) io.Reader {
	if named == nil {
		named = encoding.Nop
	}
	return transform.NewReader(source, unicode.BOMOverride(named.NewDecoder()))
}

// FindEncoding returns the encoding with a name such as windows-1250, or nil for an empty name.
func FindEncoding(name string) (encoding.Encoding, error) {
	if name == "" {
		return nil, nil
	}
	named, err := htmlindex.Get(name)
	if err != nil {
		return nil, fault.Invalid.New("%s is not an encoding such as windows-1252, macintosh or shift_jis", fault.Quote(name))
	}
	return named, nil
}

// DecodeFrom is Decode for a file whose user may have named an encoding. A file that Decode accepts is not converted,
// because one name can apply to several files.
func DecodeFrom(content []byte, named encoding.Encoding) ([]byte, error) {
	text, err := Decode(content)
	if err == nil || named == nil {
		return text, err
	}
	text, err = io.ReadAll(NewReader(NewVerbatimReader(bytes.NewReader(content), named)))
	if before, _, isUndefined := bytes.Cut(text, []byte(string(utf8.RuneError))); isUndefined {
		return nil, fault.Invalid.New("line %d: the file is not in the encoding %v: save it as UTF-8", 1+bytes.Count(before, []byte("\n")), named)
	}
	return text, err
}

// Marked reports whether content begins with a byte-order mark.
func Marked(content []byte) bool {
	for _, mark := range []string{"\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"} {
		if bytes.HasPrefix(content, []byte(mark)) {
			return true
		}
	}
	return false
}

// lineEnds converts the ends of lines to "\n", and counts them for its errors.
type lineEnds struct {
	text        io.Reader
	count       int
	afterReturn bool
	err         error
}

func (l *lineEnds) Read(p []byte) (kept int, _ error) {
	if l.err != nil {
		return 0, l.err
	}
	n, err := l.text.Read(p)
	var refusal error
	if errors.Is(err, encoding.ErrInvalidUTF8) {
		refusal = errNotUTF8
	}
	// The validator accepts these bytes. Escapes come from a terminal, or from an encoding such as ISO-2022-JP.
	if at := bytes.IndexAny(p[:n], "\x00\x1b"); at >= 0 {
		n, refusal = at, errEscape
		if p[at] == 0 {
			refusal = ErrZeroByte
		}
	}
	for _, b := range p[:n] {
		isSecondHalf := l.afterReturn && b == '\n'
		l.afterReturn = b == '\r'
		if isSecondHalf {
			continue
		}
		if b == '\r' || b == '\n' {
			b = '\n'
			l.count++
		}
		p[kept] = b
		kept++
	}
	if refusal != nil {
		err = fault.Invalid.New("line %d: %v", l.count+1, refusal)
	}
	l.err = err
	return kept, err
}
