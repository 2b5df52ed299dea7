package drive

import (
	"testing"

	"acquired/proto/fault"
)

func TestNoWaitForWhatOnlyAnOperatorEnds(t *testing.T) {
	for _, c := range []struct {
		detail, value string
		outage        bool
	}{{"store", "main", true}, {"needs_format", "4", false}, {"low_disk", "node1", false}, {"outside", "drill", false}} {
		err := fault.Unserved(fault.Definite, "refused").With(c.detail, c.value)
		if got := isOutage(err); got != c.outage {
			t.Errorf("with %s=%s, isOutage is %v, want %v", c.detail, c.value, got, c.outage)
		}
	}
}
