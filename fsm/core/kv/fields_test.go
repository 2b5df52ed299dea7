package kv_test

import (
	"bytes"
	"encoding/hex"
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
)

// sample has a field of each type.
type sample struct {
	Uint   uint64
	Int    int64
	Bool   bool
	Text   string
	Bytes  []byte
	Texts  []string
	Uint32 uint32
	Uint8  uint8
	Int32  int32
	Path   path.Path
	Paths  []path.Path
	Amount money.Amount
	Array  [2]byte
}

const mostOfSample = 1000

func (s *sample) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&s.Uint).Int(&s.Int).Bool(&s.Bool).Text(&s.Text).Bytes(&s.Bytes).Texts(&s.Texts, mostOfSample)
	f = f.Uint32(&s.Uint32).Uint8(&s.Uint8).Int32(&s.Int32).Path(&s.Path).Paths(&s.Paths, mostOfSample)
	return f.Amount(&s.Amount).Array(s.Array[:])
}

func comesBack(t rapid.TB, want sample) {
	t.Helper()
	b := kv.Append(nil, want.fields)
	got, err := kv.Decode(b, (*sample).fields)
	clear(b) // a record keeps none of the bytes that it was read from
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" || err != nil {
		t.Errorf("the record comes back changed, %v (-want +got):\n%s", err, diff)
	}
}

func TestFieldsComeBack(t *testing.T) {
	t.Parallel()
	comesBack(t, sample{Uint: math.MaxUint64, Int: math.MinInt64, Int32: math.MinInt32})
	rapid.Check(t, func(t *rapid.T) { comesBack(t, rapid.Make[sample]().Draw(t, "record")) })
}

func TestFieldsKeepTheirBytes(t *testing.T) {
	t.Parallel()
	s := sample{300, -2, true, "a", []byte{9}, []string{"b", ""}, 4, 200, 3, "/", nil, money.Amount{Lo: 5, Hi: 6}, [2]byte{7, 8}}
	const want = "ac02" + "03" + "01" + "0161" + "0109" + "02016200" + "04" + "c801" + "06" + "012f" + "00" + "0506" + "020708"
	if got := hex.EncodeToString(kv.Append(nil, s.fields)); got != want {
		t.Errorf("the record is %s, want %s", got, want)
	}
}

// A record of an earlier release has fewer fields.
func TestMissingFieldsAreZero(t *testing.T) {
	t.Parallel()
	for _, want := range []sample{{}, {Uint: 7}} {
		got, err := kv.Decode(kv.AppendUint(nil, want.Uint), (*sample).fields)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("a shorter record reads with %v (-want +got):\n%s", err, diff)
		}
	}
}

func TestDamagedFields(t *testing.T) {
	t.Parallel()
	long := bytes.Repeat([]byte{0xff}, 11)
	for name, data := range map[string][]byte{
		"a number that does not end":              {0x80},
		"a number over 64 bits":                   long,
		"a number that is longer than it need be": {0x81, 0},
		"a signed number that does not end":       {0, 0x80},
		"a signed number over 64 bits":            append([]byte{0}, long...),
		"a zero that is longer than it need be":   {0, 0x80, 0},
		"a bool that is neither":                  {0, 0, 2},
		"a string that is cut":                    {0, 0, 0, 3, 'a', 'b'},
		"a length without an end":                 {0, 0, 0, 0xff},
		"bytes that are cut":                      {0, 0, 0, 0, 3, 'a', 'b'},
		"a length near 2^64":                      kv.AppendUint([]byte{0, 0, 0, 0}, math.MaxUint64),
		"a field more than is known":              append(kv.Append(nil, new(sample).fields), 0),
	} {
		if got, err := kv.Decode(data, (*sample).fields); err == nil {
			t.Errorf("%s: reads as %+v, want an error", name, got)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(kv.Append(nil, (&sample{Int: -1, Text: "one", Paths: []path.Path{"/a"}}).fields))
	f.Add(kv.AppendUint([]byte{0, 0, 0, 0, 0}, math.MaxUint64))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := kv.Decode(data, (*sample).fields)
		if len(s.Text)+len(s.Bytes) > len(data) || len(s.Texts) > mostOfSample {
			t.Errorf("%d bytes read as %+v", len(data), s)
		}
		if err == nil {
			comesBack(t, s)
		}
	})
}
