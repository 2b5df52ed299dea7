//go:build !quick

package console

import (
	"net/url"
	"strings"
	"testing"
)

// TestActionsMatchTheAPI: every input is a field that forms can parse, and every placeholder is an input.
func TestActionsMatchTheAPI(t *testing.T) {
	t.Parallel()
	for name, a := range actions {
		given, request := url.Values{}, a.newRequest()
		for _, in := range a.inputs {
			text := "1"
			if strings.HasSuffix(in.field, timeSuffix) {
				text = "2030-01-01"
			}
			if err := in.set(request, text); err != nil || given.Has(in.name()) {
				t.Errorf("%s: %s is unusable or repeated: %v", name, in.name(), err)
			}
			given.Set(in.name(), text)
		}
		f, err := newForm(name, a, given)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if texts := f.values.fill(f.title + f.warning + f.done); strings.Contains(texts, "{") {
			t.Errorf("%s has an unknown placeholder: %s", name, texts)
		}
	}
}

func TestAxis(t *testing.T) {
	t.Parallel()
	for largest, want := range map[float64]string{0: "0 0.5 1.0", 0.031: "0 0.02 0.04", 1: "0 0.5 1.0", 2: "0 1 2", 1200: "0 1000 2000", 81: "0 50 100"} {
		ticks := axisFor(largest).Ticks
		if got := strings.Join(ticks[:], " "); got != want {
			t.Errorf("the axis for %v is %s, want %s", largest, got, want)
		}
	}
}
