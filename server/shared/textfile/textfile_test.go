package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"pgregory.net/rapid"

	"acquired/proto/fault"
)

// inUTF16 encodes text, with a mark if asked to.
func inUTF16(order binary.AppendByteOrder, text string, mark bool) []byte {
	if mark {
		text = "\ufeff" + text
	}
	var encoded []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = order.AppendUint16(encoded, unit)
	}
	return encoded
}

// saved gives the forms in which people save a text that begins with ASCII.
func saved(text string) map[string][]byte {
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string][]byte{
		"as it is":      []byte(text),
		"mark":          []byte("\ufeff" + text),
		"Windows":       []byte(windows),
		"Windows, mark": []byte("\ufeff" + windows),
		"old Mac":       []byte(strings.ReplaceAll(text, "\n", "\r")),
		"UTF-16LE":      inUTF16(binary.LittleEndian, windows, true),
		"UTF-16BE":      inUTF16(binary.BigEndian, windows, true),
	}
}

func TestAllFormsGiveTheText(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		rest := rapid.StringOf(rapid.OneOf(rapid.SampledFrom([]rune("\n\n aé€😀")), rapid.Rune().Filter(func(r rune) bool { return r != 0 && r != '\r' && r != '\x1b' }))).Draw(t, "text")
		text := "ab" + rest
		for name, content := range saved(text) {
			got, err := Decode(content)
			if err != nil || string(got) != text {
				t.Fatalf("%s: got %q, %v; want %q", name, got, err, text)
			}
			for _, slow := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.HalfReader, iotest.DataErrReader} {
				got, err := io.ReadAll(NewReader(slow(bytes.NewReader(content))))
				if err != nil || string(got) != text {
					t.Fatalf("%s, read slowly: got %q, %v; want %q", name, got, err, text)
				}
			}
		}
	})
}

func TestLongText(t *testing.T) {
	t.Parallel()
	text := strings.Repeat("a long line with an é and a 😀 in it\n", 20_000)
	for name, content := range saved(text) {
		if got, err := Decode(content); err != nil || string(got) != text {
			t.Errorf("%s: got %d bytes, %v; want %d", name, len(got), err, len(text))
		}
	}
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, content, want string }{
		{"Windows-1252", "a\nb\nM\xfcller\n", "line 3: it is not UTF-8"},
		{"Windows-1252 at the end", "a\r\nM\xfc", "line 2: it is not UTF-8"},
		{"Windows-1252 after the mark of UTF-8", "\ufeffa\rM\xfcller\n", "line 2: it is not UTF-8"},
		{"cut character", "a\nb\xe2\x82", "line 2: it is not UTF-8"},
		{"zero byte", "a\nbcde\x00f\n", "line 2: it has a zero byte"},
		{"colours", "a\n\x1b[1mb", "line 2: it has terminal control characters"},
		{"UTF-16 without mark", "a\x00b\x00", "line 1: it has a zero byte"},
		{"UTF-32", "\xff\xfe\x00\x00a\x00\x00\x00", "line 1: it has a zero byte"},
		{"UTF-32 without mark", "\x00\x00\x00a\x00\x00\x00b", "line 1: it has a zero byte"},
		{"spreadsheet", "PK\x03\x04\x14\x00\x06\x00", "line 1: it has a zero byte, so the file is in a format such as .xlsx"},
		{"compressed", "\x1f\x8b\x08\x00", "line 1: it is not UTF-8"},
	} {
		for _, read := range []func([]byte) ([]byte, error){
			Decode,
			func(content []byte) ([]byte, error) {
				return io.ReadAll(NewReader(iotest.OneByteReader(bytes.NewReader(content))))
			},
		} {
			_, err := read([]byte(test.content))
			if !errors.Is(err, fault.Invalid) || !strings.HasPrefix(err.Error(), test.want) {
				t.Errorf("%s: got %v, want fault.Invalid %s...", test.name, err, test.want)
			}
		}
	}
}

func TestANamedEncoding(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, content, want string }{
		{"windows-1250", "Dvo\xf8\xe1k\r\n", "Dvořák\n"},
		{"Latin1", "5 \x80", "5 €"},
		{"shift_jis", "\x93\x63\x92\x86", "田中"},
		{"utf-16le", "a\x00\r\x00\n\x00", "a\n"},
		// One name can apply to several files, of which some are Unicode.
		{"windows-1252", "Dvořák", "Dvořák"},
		{"windows-1252", "\xff\xfe\x59\x01", "ř"},
	} {
		named, err := FindEncoding(test.name)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := DecodeFrom([]byte(test.content), named); err != nil || string(got) != test.want {
			t.Errorf("%q in %s: got %q, %v; want %q", test.content, test.name, got, err, test.want)
		}
	}
}

func TestAWrongEncodingIsRefused(t *testing.T) {
	t.Parallel()
	if _, err := FindEncoding("ansi"); !errors.Is(err, fault.Invalid) {
		t.Errorf("an unknown name: got %v, want fault.Invalid", err)
	}
	for name, content := range map[string]string{"utf-8": "a\nM\xfcller", "windows-1252": "a\n\x8aastn\x9d", "windows-1250": "\ufeffa\nM\xfcller"} {
		named, err := FindEncoding(name)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := DecodeFrom([]byte(content), named); err == nil || !strings.HasPrefix(err.Error(), "line 2: ") {
			t.Errorf("%q in %s: got %q, %v; want a refusal of line 2", content, name, got, err)
		}
	}
}

// What stands before an error is read, so that the lines there can be answered.
func TestTextBeforeAnError(t *testing.T) {
	t.Parallel()
	broken := errors.New("broken")
	source := io.MultiReader(strings.NewReader("a\r\nb\r\n"), iotest.ErrReader(broken))
	got, err := io.ReadAll(NewReader(source))
	if string(got) != "a\nb\n" || !errors.Is(err, broken) {
		t.Errorf("got %q, %v; want both lines and %v", got, err, broken)
	}
}

// A line is given when it is there, not when more follows.
func TestLinesOfAPipe(t *testing.T) {
	t.Parallel()
	source, write := io.Pipe()
	defer source.Close()
	answered := make(chan struct{})
	go func() {
		for _, line := range []string{"first\n", "second\r\n", "third\n"} {
			_, _ = io.WriteString(write, line)
			<-answered
		}
		_ = write.Close()
	}()
	r := NewReader(source)
	buffer := make([]byte, 100)
	for _, want := range []string{"first\n", "second\n", "third\n"} {
		n, err := r.Read(buffer)
		if string(buffer[:n]) != want || err != nil {
			t.Errorf("got %q, %v; want %q", buffer[:n], err, want)
		}
		answered <- struct{}{}
	}
}

func FuzzDecode(f *testing.F) {
	for _, content := range saved("ab\ncd😀\n") {
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		text, err := Decode(content)
		if err != nil {
			if !errors.Is(err, fault.Invalid) {
				t.Fatalf("got %v, want a fault.Invalid", err)
			}
			return
		}
		slowly, err := io.ReadAll(NewReader(iotest.OneByteReader(bytes.NewReader(content))))
		if err != nil || !bytes.Equal(slowly, text) {
			t.Fatalf("read slowly: got %q, %v; want %q", slowly, err, text)
		}
	})
}
