package kv_test

import (
	"bytes"
	"cmp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"acquired/fsm/core/kv"
)

func TestKeysSortAsNumbers(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		a, b := rapid.Uint64().Draw(t, "a"), rapid.Uint64().Draw(t, "b")
		if got, want := bytes.Compare(kv.AppendUint64Key(nil, a), kv.AppendUint64Key(nil, b)), cmp.Compare(a, b); got != want {
			t.Errorf("the keys of %d and %d compare as %d, want %d", a, b, got, want)
		}
		c, d := uint32(a), uint32(b)
		if got, want := bytes.Compare(kv.AppendUint32Key(nil, c), kv.AppendUint32Key(nil, d)), cmp.Compare(c, d); got != want {
			t.Errorf("the keys of %d and %d compare as %d, want %d", c, d, got, want)
		}
	})
}

func TestStringKeysSortAsStrings(t *testing.T) {
	t.Parallel()
	text := rapid.Map(rapid.String(), func(s string) string { return strings.ReplaceAll(s, "\x00", "") })
	rapid.Check(t, func(t *rapid.T) {
		a := text.Draw(t, "a")
		b := rapid.OneOf(text, rapid.Map(text, func(s string) string { return a + s })).Draw(t, "b")
		keyA, keyB := kv.StringKey(a).AppendKey(nil), kv.StringKey(b).AppendKey(nil)
		if got, want := bytes.Compare(keyA, keyB), cmp.Compare(a, b); got != want {
			t.Errorf("the keys of %q and %q compare as %d, want %d", a, b, got, want)
		}
		if a != b && bytes.HasPrefix(keyB, keyA) {
			t.Errorf("the key of %q begins that of %q", a, b)
		}
	})
}
