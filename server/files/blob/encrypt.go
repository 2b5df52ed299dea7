package blob

import (
	"cmp"
	"context"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/minio/sio"
)

// An encrypted file is a header, followed by the content in DARE 2.0: AES-256-GCM in packages of 64 KiB,
// which can be read one by one. The header has the id of a key and a random salt. The file's own key is
// derived from both and from the object's key and part number, so files cannot be swapped.
const (
	keyIDBytes  = 8
	headerBytes = keyIDBytes + 32

	// A package holds 64 KiB of content, and adds 32 bytes for its header and authentication tag.
	packageContent = 64 << 10
	packageBytes   = packageContent + 32

	// labelPart is the part number with which the key of an object's label file is derived.
	labelPart = -1
)

// Keys encrypt the files of a Folder.
type Keys struct {
	// Current is the id of the key for new files.
	Current uint64
	ByID    map[uint64][]byte
}

func (k *Keys) config(header []byte, key string, part int) (sio.Config, error) {
	id := binary.BigEndian.Uint64(header)
	secret, ok := k.ByID[id]
	if !ok {
		return sio.Config{}, damaged("object %s is damaged, or its key %016x is not one of the cluster's", key, id)
	}
	derived, err := hkdf.Key(sha256.New, secret, header, fmt.Sprintf("acquired file v1 %d %s", part, key), 32)
	return sio.Config{MinVersion: sio.Version20, MaxVersion: sio.Version20, CipherSuites: []byte{sio.AES_256_GCM}, Key: derived}, err
}

// write copies plain to w, encrypted unless k is nil.
func (k *Keys) write(w io.Writer, plain io.Reader, key string, part int) error {
	if k == nil {
		_, err := io.Copy(w, plain)
		return err
	}
	header := make([]byte, headerBytes)
	binary.BigEndian.PutUint64(header, k.Current)
	_, _ = rand.Read(header[keyIDBytes:]) // never fails
	config, err := k.config(header, key, part)
	if err != nil {
		return err
	}
	if _, err := w.Write(header); err != nil {
		return err
	}
	// Closing the encrypter would also close w.
	encrypter, err := sio.EncryptWriter(struct{ io.Writer }{w}, config)
	if err != nil {
		return err
	}
	if _, err := io.Copy(encrypter, plain); err != nil {
		return err
	}
	return encrypter.Close()
}

// read returns the content of a file from an offset.
func (k *Keys) read(file *os.File, key string, part int, offset int64) (io.Reader, error) {
	if k == nil {
		_, err := file.Seek(offset, io.SeekStart)
		return file, err
	}
	header := make([]byte, headerBytes)
	if _, err := io.ReadFull(file, header); err != nil {
		return nil, err
	}
	config, err := k.config(header, key, part)
	if err != nil {
		return nil, err
	}
	config.SequenceNumber = uint32(offset / packageContent)
	if _, err := file.Seek(offset/packageContent*packageBytes, io.SeekCurrent); err != nil {
		return nil, err
	}
	plain, err := sio.DecryptReader(file, config)
	if err != nil {
		return nil, err
	}
	_, err = io.CopyN(io.Discard, plain, offset%packageContent)
	return plain, err
}

// plainSize returns the size of a file's decrypted content. It may return 0 for a truncated file.
func (k *Keys) plainSize(fileSize int64) int64 {
	if k == nil {
		return fileSize
	}
	size, _ := sio.DecryptedSize(uint64(max(fileSize-headerBytes, 0)))
	return int64(size)
}

// damagedIfUnauthentic reports the object as damaged if err means that a file failed to decrypt or ended early. It
// returns other errors unchanged.
func damagedIfUnauthentic(store, key string, err error) error {
	if _, ok := errors.AsType[sio.Error](err); ok || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return damaged("object %s of store %s is damaged: it is cut short or fails authentication", key, store)
	}
	return err
}

// Reencrypt rewrites the files of an object that are not encrypted with the current key. Each file is
// replaced atomically. It must not run at the same time as a Delete of the object.
func (f *Folder) Reencrypt(ctx context.Context, key string) (err error) {
	defer f.translate(key, &err)
	segments, _, err := f.segments(key)
	if err != nil {
		return err
	}
	for _, s := range segments {
		id, err := keyIDOf(s.file)
		if err != nil {
			return damagedIfUnauthentic(f.Name, key, err)
		}
		if id == f.Keys.Current {
			continue
		}
		if s == segments[0] {
			object, err := f.Stat(ctx, key)
			if err := errors.Join(err, f.writeLabel(key, object.Label)); err != nil {
				return err
			}
		}
		if err := cmp.Or(f.rewrite(key, s), ctx.Err()); err != nil {
			return damagedIfUnauthentic(f.Name, key, err)
		}
	}
	return nil
}

func (f *Folder) rewrite(key string, s segment) error {
	plain, err := f.open(key, s, 0)
	if err != nil {
		return err
	}
	defer plain.Close()
	temporary, err := f.receive(key, s.part, plain, Content{Size: s.size})
	if err != nil {
		return err
	}
	defer os.Remove(temporary)
	return rename(temporary, s.file)
}

func keyIDOf(name string) (id uint64, err error) {
	file, err := os.Open(name)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	err = binary.Read(file, binary.BigEndian, &id)
	return id, err
}
