package accounting

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"

	"acquired/server/shared/textfile"
)

// A file may have any bytes in columns that no record keeps, such as a job's name. So an import can count some rows and
// refuse others for their encoding, and is then repeated with --encoding. That must not change the ids of the counted
// rows, so a row without an id is identified by the bytes of the file, and not by their conversion.

const encodingAdvice = "name the file's encoding, such as --encoding windows-1252 for Western Europe and America, or windows-1250 for Central Europe"

// decode converts a file to UTF-8, and sets idEncoding.
func (o *Options) decode(file *bufio.Reader) io.Reader {
	if start, _ := file.Peek(3); o.Encoding != nil && !textfile.Marked(start) {
		if letter, _ := o.Encoding.NewEncoder().String("a"); letter == "a" { // not UTF-16, which is unreadable unless converted
			o.idEncoding = o.Encoding
		}
	}
	return textfile.NewVerbatimReader(file, o.Encoding)
}

// encoded returns a row as it is read without conversion from a code page.
func (r row) encoded(codePage encoding.Encoding) row {
	encoder := encoding.ReplaceUnsupported(codePage.NewEncoder())
	original := row{index: make(map[string]int), cells: make([]string, len(r.cells))}
	for i, cell := range r.cells {
		original.cells[i], _ = encoder.String(cell)
	}
	for name, i := range r.index {
		name, _ = encoder.String(name)
		name = columnName(name)
		if other, isTaken := original.index[name]; !isTaken || i < other {
			original.index[name] = i
		}
	}
	return original
}

// checkEncoding refuses a record with bytes of another encoding, which no call could carry. It also refuses bytes that
// the named encoding does not define, because the conversion has lost them.
func (l Line) checkEncoding(named encoding.Encoding) error {
	r := l.Record
	texts := []string{l.Account, r.Source, r.Id, r.Instance, r.Consumer, r.Space, r.Region}
	if named != nil && l.byContent {
		texts = append(texts, l.cells...)
	}
	for _, text := range texts {
		switch {
		case !utf8.ValidString(text):
			return fmt.Errorf("%.60q is not UTF-8: %s", text, encodingAdvice)
		case named != nil && strings.ContainsRune(text, utf8.RuneError):
			return fmt.Errorf("%.60q is not in the encoding %v: give another --encoding", text, named)
		}
	}
	return nil
}
