package statement

import "testing"

func TestAtScale(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		amount string
		scale  int
		want   string
	}{
		{"45", 2, "45.00"}, {"0", 2, "0.00"}, {"0.079999", 2, "0.07"}, {"-1.239", 2, "-1.23"}, {"100.5", 0, "100"},
		{"0.000000001", 2, "<0.01"}, {"-0.004", 2, ">-0.01"}, {"0.4", 0, "<1"}, {"0.5", 6, "0.500000"},
	} {
		if got := AtScale(test.amount, test.scale); got != test.want {
			t.Errorf("%s at scale %d: got %s, want %s", test.amount, test.scale, got, test.want)
		}
	}
}
