package atrest_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"acquired/server/store/atrest"
	"acquired/server/store/atrest/atresttest"
)

var keyA, keyB = atresttest.Key('a'), atresttest.Key('b')

const headerBytes = 52

// These were computed with OpenSSL's ciphers from the description of the format. Never change them.
const (
	knownID      = "7edf15bbfd9db17e"
	knownContent = "a content of more than two blocks of AES"
	knownFile    = "6163716469736b317edf15bbfd9db17e000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f1d0d4214" +
		"0b6ee3da2d7464f55e0ed1eb77435c248fdff61e80cfe4676a39b6f5fd45fc83d38f616d66d79c8d"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func decrypt(stored []byte, key *atrest.Key) ([]byte, error) {
	content, err := atrest.NewReader(bytes.NewReader(stored), key)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(content)
}

func TestStoredFormat(t *testing.T) {
	got, err := decrypt(must(hex.DecodeString(knownFile)), keyA)
	if err != nil || string(got) != knownContent {
		t.Errorf("got %q, %v; want %q", got, err, knownContent)
	}
}

func TestParseKey(t *testing.T) {
	digits := strings.Repeat("a", 64)
	for _, text := range []string{digits, digits + "\n", strings.ToUpper(digits) + "\r\n"} {
		key, err := atrest.ParseKey([]byte(text))
		if err != nil || key.ID() != knownID {
			t.Errorf("%q: got %q, %v; want %s", text, key.ID(), err, knownID)
		}
	}
	for _, text := range []string{"", digits[1:], digits[2:], digits + "aa", digits[1:] + "g", digits + "\n" + digits} {
		if _, err := atrest.ParseKey([]byte(text)); err == nil || strings.Contains(err.Error(), "aa") {
			t.Errorf("%q: got %v, want a refusal that does not quote it", text, err)
		}
	}
	if printed := fmt.Sprintf("%+v", keyA); strings.Contains(printed, "170 170") {
		t.Errorf("got %s, want the key hidden", printed)
	}
}

func TestRandomWritesAndReads(t *testing.T) {
	source := rand.NewChaCha8([32]byte{})
	random := rand.New(source)
	disk := atrest.NewFS(vfs.NewMem(), keyA)
	for writes := range 20 {
		file := must(disk.Create("file", vfs.WriteCategoryUnspecified))
		var want []byte
		for range writes {
			piece := make([]byte, random.IntN(600))
			must(source.Read(piece))
			written := must(file.Write(piece))
			want = append(want, piece[:written]...)
		}
		file.Close()
		file = must(disk.Open("file"))
		if err := iotest.TestReader(file, want); err != nil { // it also reads at every offset
			t.Fatal(err)
		}
		for _, info := range []vfs.FileInfo{must(file.Stat()), must(disk.Stat("file"))} {
			if info.Size() != int64(len(want)) {
				t.Errorf("got the size %d, want %d", info.Size(), len(want))
			}
		}
		file.Close()
	}
}

// TestKeyStreamIsNeverReused writes zeros, whose ciphertext is the key stream.
func TestKeyStreamIsNeverReused(t *testing.T) {
	raw := vfs.NewMem()
	seen := make(map[[16]byte]bool)
	for round := range 20 {
		disk := atrest.NewFS(raw, atresttest.Key('a')) // as after a restart
		var file vfs.File
		if round%2 == 0 {
			file = must(disk.Create("file", vfs.WriteCategoryUnspecified))
		} else {
			file = must(disk.ReuseForWrite("file", "file", vfs.WriteCategoryUnspecified))
		}
		for size := range 100 {
			must(file.Write(make([]byte, size)))
		}
		file.Close()
		stream := must(io.ReadAll(must(raw.Open("file"))))[headerBytes:]
		for ; len(stream) >= 16; stream = stream[1:] {
			if seen[[16]byte(stream)] {
				t.Fatalf("file %d repeats the key stream %x", round, stream[:16])
			}
			seen[[16]byte(stream)] = true
		}
	}
}

func TestOverwritingIsRefused(t *testing.T) {
	broken := &errorfs.Toggle{Injector: errorfs.ErrInjected}
	disk := atrest.NewFS(errorfs.Wrap(vfs.NewMem(), broken), keyA)
	file := must(disk.Create("file", vfs.WriteCategoryUnspecified))
	if _, err := file.WriteAt([]byte("x"), 0); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("WriteAt: got %v, want a refusal", err)
	}
	if _, err := disk.OpenReadWrite("file", vfs.WriteCategoryUnspecified); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("OpenReadWrite: got %v, want a refusal", err)
	}
	broken.On()
	_, first := file.Write([]byte("x"))
	broken.Off()
	if _, second := file.Write([]byte("y")); first == nil || second == nil {
		t.Errorf("got %v and then %v, want both writes to fail", first, second)
	}
}

func TestDamageIsNotAWrongKey(t *testing.T) {
	_, err := decrypt(must(hex.DecodeString(knownFile)), keyB)
	if err == nil || errors.Is(err, atrest.ErrDamaged) || !strings.Contains(err.Error(), knownID) {
		t.Errorf("another key: got %v, want the id of the right one", err)
	}
	for bit := range headerBytes * 8 {
		stored := must(hex.DecodeString(knownFile))
		stored[bit/8] ^= 1 << (bit % 8)
		if _, err := decrypt(stored, keyA); !errors.Is(err, atrest.ErrDamaged) {
			t.Errorf("reading with bit %d flipped: got %v, want damage", bit, err)
		}
		c := atrest.Conversion{Disk: vfs.NewMem(), From: []*atrest.Key{keyA}, To: keyB, Proceed: t.Context().Err}
		must(must(c.Disk.Create("/file", vfs.WriteCategoryUnspecified)).Write(stored))
		if err := c.State("/"); !errors.Is(err, atrest.ErrDamaged) {
			t.Errorf("converting with bit %d flipped: got %v, want damage", bit, err)
		}
	}
}
