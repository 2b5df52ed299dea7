package logstore

import (
	"bytes"
	"encoding/hex"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"acquired/server/store/atrest"
	"acquired/server/store/atrest/atresttest"
)

// testKey is nil, except when TestEncrypted repeats the tests.
var testKey = atresttest.KeyOfRun()

var keyA, keyB = atresttest.Key('a'), atresttest.Key('b')

func TestEncrypted(t *testing.T) { atresttest.RunEncrypted(t) }

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func convert(folder string, from, to *atrest.Key) error {
	return Convert(folder, &atrest.Conversion{Disk: vfs.Default, From: []*atrest.Key{from}, To: to, Proceed: func() error { return nil }})
}

func (f logFolder) write(t *testing.T) string {
	path := t.TempDir()
	for name, content := range f {
		mustSucceed(t, os.WriteFile(filepath.Join(path, name), content, fileMode))
	}
	return path
}

// TestStoredFormat reads a frame that was computed with OpenSSL's ciphers from the description of the
// format. Never change it.
func TestStoredFormat(t *testing.T) {
	const frame = "2000000000000000000000622ef15738afa3a2ee" + "03" + "7edf15bbfd9db17e" +
		"0000000000300005000000000000000200000000006553f100003000050000000000000034" +
		"000102030405060708090a0b1c7a35c2f05577015d4eac646e2539de9817edb65d48ccf18275bd4947e4c4fe74207edec04948a5" + "ff"
	content := make([]byte, minSegmentSize)
	_, err := hex.Decode(content, []byte(frame))
	mustSucceed(t, err)
	l, err := openSegments(logFolder{"2000000000000000": content}.write(t), keyA)
	mustSucceed(t, err)
	defer l.Close()
	wantLog(t, &Store{log: l, cache: newCache(1, 1), fatal: throw}, entry(3<<20|5, 2, 20))
}

// TestRewrittenTailHasANewKeyStream writes the same entries at the same offset after each power cut.
func TestRewrittenTailHasANewKeyStream(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	l, err := createSegments(path, keyA)
	mustSucceed(t, err)
	mustSucceed(t, l.Close())
	logs := entries(1, 3, 1, 600)
	for _, log := range logs {
		clear(log.Data) // so that its ciphertext is the key stream
	}
	const nonceBytes = 12
	seen := make(map[[nonceBytes]byte]bool)
	for cut := range 5 {
		l, err := openSegments(path, atresttest.Key('a'))
		mustSucceed(t, err)
		has(t, l, 0, 0)
		mustSucceed(t, l.StoreLogs(sealed(t, logs...)))
		content := readFolder(t, path)[l.writing().name]
		for index, at := range l.locations {
			stored, _, err := parseRecord(content[at.offset:])
			mustSucceed(t, err)
			if !bytes.Equal(stored.Extensions, make([]byte, checksumSize)) {
				t.Errorf("entry %d shows the checksum %x, want zeros", index, stored.Extensions)
			}
			for data := stored.Data; len(data) >= nonceBytes; data = data[1:] {
				if seen[[nonceBytes]byte(data)] {
					t.Fatalf("after %d power cuts, entry %d repeats the nonce or key stream %x", cut, index, data[:nonceBytes])
				}
				seen[[nonceBytes]byte(data)] = true
			}
		}
		mustSucceed(t, l.writing().write(make([]byte, sectorSize), sectorSize))
		mustSucceed(t, l.Close())
	}
}

// TestConvert uses a first segment that has no room for the encryption, and a torn frame alone in the last.
func TestConvert(t *testing.T) {
	t.Parallel()
	const size, count = 90, 2000
	path := t.TempDir()
	l, err := createSegments(path, nil)
	mustSucceed(t, err)
	mustSucceed(t, l.DeleteRange(1, 1))
	mustSucceed(t, l.StoreLogs(sealed(t, entries(1, count, 1, size)...)))
	mustSucceed(t, l.StoreLogs(sealed(t, entry(count+1, 1, 50_000))))
	mustSucceed(t, l.writing().write(make([]byte, sectorSize), sectorSize))
	mustSucceed(t, l.Close())

	var from *atrest.Key
	for _, to := range []*atrest.Key{keyA, keyB, nil} {
		mustSucceed(t, convert(path, from, to))
		for name, content := range readFolder(t, path) {
			if to != nil && bytes.Contains(content, []byte("of term")) {
				t.Errorf("%s has plain text", name)
			}
		}
		if got := KeyIDs(path); to != nil && !slices.Equal(got, []string{to.ID()}) {
			t.Errorf("got the keys %v, want %s", got, to.ID())
		}
		if _, err := openSegments(path, from); err == nil || errors.Is(err, ErrDamaged) {
			t.Errorf("with the old key: got %v, want a refusal that is not damage", err)
		}
		l, err := openSegments(path, to)
		mustSucceed(t, err)
		has(t, l, count, size)
		mustSucceed(t, l.Close())
		from = to
	}
}

func TestConvertKeepsDamage(t *testing.T) {
	t.Parallel()
	states, _ := written(t, 2, 60_000)
	oldest := slices.Min(slices.Collect(maps.Keys(states[1])))
	for name, damage := range map[string]func([]byte) []byte{
		"flipped bit": func(b []byte) []byte { b[1000] ^= 1; return b },
		"zero sector": func(b []byte) []byte { clear(b[sectorSize : 2*sectorSize]); return b },
		"cut short":   func(b []byte) []byte { return b[:len(b)-1] },
	} {
		folder := maps.Clone(states[1])
		folder[oldest] = damage(bytes.Clone(folder[oldest]))
		path := folder.write(t)
		if err := convert(path, testKey, keyB); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: got %v, want %v", name, err, ErrDamaged)
		}
		if !bytes.Equal(readFolder(t, path)[oldest], folder[oldest]) {
			t.Errorf("%s: the damaged file was changed", name)
		}
	}
}

func TestFormat1RefusesAKey(t *testing.T) {
	if _, err := Open(Config{Path: tempPath(t), Key: keyA}); err == nil {
		t.Error("got a store that would write plain text, want a refusal")
	}
}
