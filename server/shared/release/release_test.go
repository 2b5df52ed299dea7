package release

import "testing"

func TestVersion(t *testing.T) {
	for module, want := range map[string]string{
		"":                                   latest,
		"(devel)":                            latest,
		"v1.2.3-rc.1":                        "v1.2.3-rc.1",
		"v0.0.0-20270105093000-872e630ac1d4": latest + "+20270105093000.872e630ac1d4",
		"v0.3.1-0.20270105093000-872e630ac1d4+dirty": latest + "+20270105093000.872e630ac1d4.dirty",
	} {
		if got := versionOf(module); got != want {
			t.Errorf("module version %q: got %q, want %q", module, got, want)
		}
	}
}
