package snapshotfile

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"time"
)

// Inspect reads r to its end and verifies the whole archive, without storing its files. If the archive is not exactly
// what Write would write, Inspect returns fault.Invalid with the tar member and the broken rule. Any other error comes
// from r.
func Inspect(r io.Reader) (Manifest, error) {
	return read(r, func(_ string, content content) error { return content(io.Discard) })
}

// ReadManifest reads only the start of an archive. The result is not verified, because its checksum comes last.
func ReadManifest(r io.Reader) (Manifest, error) {
	in := reader{source: r}
	return in.manifest()
}

// content copies the data of one tar member to a writer. Its error says what is wrong with the
// archive.
type content func(io.Writer) error

// read reads an archive and calls file for each of its files. The checksums come last, so the caller must not trust any
// data until read has returned without an error.
func read(r io.Reader, file func(name string, content content) error) (Manifest, error) {
	in := reader{source: r}
	m, err := in.manifest()
	if err != nil {
		return Manifest{}, err
	}
	for _, f := range m.Files {
		if err := in.header(header(f.Name, f.Size, m.time())); err != nil {
			return Manifest{}, err
		}
		err := file(f.Name, func(w io.Writer) error { return in.content(f.Name, f.Size, w) })
		if err != nil {
			return Manifest{}, err
		}
	}
	if err := in.checksums(m.time()); err != nil {
		return Manifest{}, err
	}
	if err := in.end(); err != nil {
		return Manifest{}, err
	}
	return m, nil
}

// reader reads members and remembers their checksums.
type reader struct {
	source io.Reader
	sums   sums
}

// manifest reads the first member. The manifest and its length are the only metadata that the reader takes from the
// stream. Every later header must match the manifest.
func (r *reader) manifest() (Manifest, error) {
	block, err := r.block(manifestName)
	if err != nil {
		return Manifest{}, err
	}
	found, err := parse(block)
	switch {
	case err != nil:
		return Manifest{}, invalid("%s: %v", manifestName, err)
	case found.Name != manifestName:
		return Manifest{}, invalid("the archive begins with %q, but must begin with %s", found.Name, manifestName)
	case found.Size > MaxManifestBytes:
		return Manifest{}, invalid("%s is %d bytes long; at most %d are allowed", manifestName, found.Size, MaxManifestBytes)
	}
	var encoded bytes.Buffer
	if err := r.content(manifestName, found.Size, &encoded); err != nil {
		return Manifest{}, err
	}
	m, err := decode(encoded.Bytes())
	if err != nil {
		return Manifest{}, err
	}
	return m, compare(block, header(manifestName, found.Size, m.time()))
}

// header reads the header of the member that must be next.
func (r *reader) header(want *tar.Header) error {
	block, err := r.block(want.Name)
	if err != nil {
		return err
	}
	return compare(block, want)
}

func (r *reader) block(name string) ([]byte, error) {
	block := make([]byte, blockBytes)
	if _, err := io.ReadFull(r.source, block); err != nil {
		return nil, ended(name, err)
	}
	return block, nil
}

// content copies a member, adds it to the checksums and reads its padding.
func (r *reader) content(name string, size int64, w io.Writer) error {
	sum := sha256.New()
	if _, err := io.CopyN(io.MultiWriter(sum, w), r.source, size); err != nil {
		return ended(name, err)
	}
	r.sums.add(name, sum)
	return r.zeros(name, padding(size))
}

// checksums reads SHA256SUMS and compares it with the checksums that were computed while reading. It then reads the
// zero blocks that end the archive.
func (r *reader) checksums(modified time.Time) error {
	want := r.sums.lines
	size := int64(len(want))
	if err := r.header(header(sumsName, size, modified)); err != nil {
		return err
	}
	got := make([]byte, size)
	if _, err := io.ReadFull(r.source, got); err != nil {
		return ended(sumsName, err)
	}
	for line := range bytes.Lines(want) {
		if !bytes.HasPrefix(got, line) {
			_, name, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\n")), []byte("  "))
			return invalid("file %s: checksum does not match, so the archive is damaged", name)
		}
		got = got[len(line):]
	}
	return r.zeros(sumsName, padding(size)+endBytes)
}

func (r *reader) end() error {
	switch n, err := io.ReadFull(r.source, make([]byte, 1)); {
	case n > 0:
		return invalid("unexpected data after the end of the archive")
	case !errors.Is(err, io.EOF):
		return fmt.Errorf("snapshot: %w", err)
	}
	return nil
}

func (r *reader) zeros(name string, n int64) error {
	padding := make([]byte, n)
	if _, err := io.ReadFull(r.source, padding); err != nil {
		return ended(name, err)
	}
	if len(bytes.Trim(padding, "\x00")) > 0 {
		return invalid("file %s is damaged: the padding after it is not all zeros", name)
	}
	return nil
}

// compare returns an error that explains the difference if block is not exactly the encoding of want.
func compare(block []byte, want *tar.Header) error {
	if bytes.Equal(block, encodeHeader(want)) {
		return nil
	}
	found, err := parse(block)
	switch {
	case err != nil:
		return invalid("file %s: %v", want.Name, err)
	case found.Name != want.Name:
		return invalid("the archive has %q where file %s was expected", found.Name, want.Name)
	case found.Typeflag != tar.TypeReg:
		return invalid("file %s is not a regular file", want.Name)
	case found.Size != want.Size:
		return invalid("file %s has %d bytes, but should have %d", want.Name, found.Size, want.Size)
	}
	return invalid("file %s: its archive header has an unexpected mode, time or owner", want.Name)
}

func encodeHeader(h *tar.Header) []byte {
	var block bytes.Buffer
	if err := tar.NewWriter(&block).WriteHeader(h); err != nil {
		panic(err) // unreachable: the values of a validated manifest fit into a header
	}
	return block.Bytes()
}

var errNoHeader = errors.New("the file header is missing")

// parse decodes a tar header. It is used only for error messages and to learn the length of the manifest.
func parse(block []byte) (*tar.Header, error) {
	found, err := tar.NewReader(bytes.NewReader(block)).Next()
	if err != nil {
		return nil, errNoHeader
	}
	return found, nil
}

// ended wraps an error from reading a member. It reports an early end of the stream as a truncated archive.
func ended(name string, err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return invalid("file %s: the archive is truncated", name)
	}
	return fmt.Errorf("snapshot: file %s: %w", name, err)
}
