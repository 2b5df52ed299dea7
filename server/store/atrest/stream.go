package atrest

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
)

// An encrypted file is empty, or has this header before its content in AES-256-CTR:
//
//	magic      8 bytes
//	key id     8 bytes
//	salt       32 random bytes, from which the file's own key is derived
//	checksum   uint32, of the 48 bytes before
const (
	magic       = "acqdisk1"
	saltBytes   = 32
	saltAt      = len(magic) + IDBytes
	checksumAt  = saltAt + saltBytes
	headerBytes = 52
)

// ErrDamaged means that a file's header is not what was written. A wrong key never causes it.
var ErrDamaged = errors.New("the encryption header is damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// header describes how a file is stored. It is zero for a plain file.
type header struct {
	keyID string
	salt  []byte
	// unwritten is set if the file is empty, or if a crash left its header short or zero. Such a file was
	// never synced. Its content is passed on as it is, so Pebble sees the zeros that a plain file would have.
	unwritten bool
}

func (h header) isPlain() bool { return h.keyID == "" && !h.unwritten }

func readHeader(file io.ReaderAt) (header, error) {
	b := make([]byte, headerBytes)
	n, err := file.ReadAt(b, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return header{}, err
	}
	hasMagic := bytes.HasPrefix(b, []byte(magic[:min(n, len(magic))]))
	isZero := len(bytes.TrimLeft(b, "\x00")) == 0
	// Put the correct magic in place before computing the checksum. If the checksum then matches, the file is an
	// encrypted one even if its own magic is damaged, and must not be taken for plain text.
	copy(b, magic)
	hasChecksum := binary.BigEndian.Uint32(b[checksumAt:]) == crc32.Checksum(b[:checksumAt], castagnoli)
	switch {
	case isZero, hasMagic && n < headerBytes:
		return header{unwritten: true}, nil
	case hasMagic && hasChecksum:
		return header{keyID: hex.EncodeToString(b[len(magic):saltAt]), salt: b[saltAt:checksumAt]}, nil
	case hasMagic || hasChecksum:
		return header{}, ErrDamaged
	}
	return header{}, nil
}

// content returns the plain content of the file that has this header.
func (h header) content(file io.ReaderAt, keys ...*Key) (*io.SectionReader, error) {
	if h.isPlain() {
		return toEnd(file, 0), nil
	}
	body := toEnd(file, headerBytes)
	if h.unwritten {
		return body, nil
	}
	key, err := Find(h.keyID, keys...)
	if err != nil {
		return nil, err
	}
	return toEnd(decrypter{body, key.derive(fileLabel, h.salt)}, 0), nil
}

func toEnd(file io.ReaderAt, offset int64) *io.SectionReader {
	return io.NewSectionReader(file, offset, math.MaxInt64-offset)
}

// NewReader returns the content of a file that was written through NewWriter with the same key.
func NewReader(file io.ReaderAt, key *Key) (*io.SectionReader, error) {
	if key == nil {
		return toEnd(file, 0), nil
	}
	h, err := readHeader(file)
	if err != nil {
		return nil, err
	}
	if h.isPlain() {
		return nil, fmt.Errorf("%w or missing", ErrDamaged)
	}
	return h.content(file, key)
}

// ContentSize returns the size of the content of a file that was written with the key.
func ContentSize(fileSize int64, key *Key) int64 {
	if key == nil {
		return fileSize
	}
	return max(fileSize-headerBytes, 0)
}

type decrypter struct {
	body  io.ReaderAt
	block cipher.Block
}

func (d decrypter) ReadAt(b []byte, offset int64) (int, error) {
	n, err := d.body.ReadAt(b, offset)
	keyStream(d.block, offset).XORKeyStream(b[:n], b[:n])
	return n, err
}

// keyStream starts at an offset of the content. The counter can start at 0, since no two files share a key.
func keyStream(block cipher.Block, offset int64) cipher.Stream {
	var counter, skipped [aes.BlockSize]byte
	binary.BigEndian.PutUint64(counter[8:], uint64(offset/aes.BlockSize))
	stream := cipher.NewCTR(block, counter[:])
	stream.XORKeyStream(skipped[:], skipped[:offset%aes.BlockSize])
	return stream
}

// NewWriter encrypts what is written to a new file. It holds nothing back, so it needs no flush.
// Without a key, it returns the file.
func NewWriter(file io.Writer, key *Key) io.Writer {
	if key == nil {
		return file
	}
	return &encrypter{file: file, key: key}
}

type encrypter struct {
	file   io.Writer
	key    *Key
	stream cipher.Stream // nil until the first byte, so that empty files stay empty
	buffer []byte
	err    error // after a failed write, the stream no longer matches the end of the file
}

func (e *encrypter) Write(b []byte) (int, error) {
	if e.err != nil || len(b) == 0 {
		return 0, e.err
	}
	e.buffer = e.buffer[:0]
	if e.stream == nil {
		e.begin()
	}
	start := len(e.buffer)
	e.buffer = append(e.buffer, b...)
	e.stream.XORKeyStream(e.buffer[start:], e.buffer[start:])
	var n int
	n, e.err = e.file.Write(e.buffer)
	return max(n-start, 0), e.err
}

// begin chooses the file's key, and puts its header into the buffer.
func (e *encrypter) begin() {
	salt := make([]byte, saltBytes)
	rand.Read(salt) // never fails
	e.stream = keyStream(e.key.derive(fileLabel, salt), 0)
	e.buffer = append(AppendID([]byte(magic), e.key), salt...)
	e.buffer = binary.BigEndian.AppendUint32(e.buffer, crc32.Checksum(e.buffer, castagnoli))
}
