package console

import "testing"

func TestSentenceKeepsWhatUsersWrote(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]string{
		"the metric (--metric) is required":                   "The metric is required.",
		"set per to 1 (--per 1)":                              "Set per to 1.",
		"it ends (2027-01-02T03:04:05Z) too early":            "It ends (2 Jan 2027, 03:04 UTC) too early.",
		"2027-01-02T03:04:05Z, or 2027-01-03T03:04:05.5Z.":    "2 Jan 2027, 03:04 UTC, or 3 Jan 2027, 03:04 UTC.",
		`"a \" b" exists since 2027-01-02T03:04:05Z`:          `"a \" b" exists since 2 Jan 2027, 03:04 UTC.`,
		`not uploaded: "run 2027-01-02T03:04:05Z (--fast) 2"`: `Not uploaded: "run 2027-01-02T03:04:05Z (--fast) 2".`,
		"no file /drive/a/run 2027-01-02T03:04:05Z.log":       "No file /drive/a/run 2027-01-02T03:04:05Z.log.",
		"no file /drive/a/run (--fast).log":                   "No file /drive/a/run (--fast).log.",
		"no file /drive/a/run (2027-01-02T03:04:05Z)/log":     "No file /drive/a/run (2027-01-02T03:04:05Z)/log.",
	} {
		if got := sentence(message); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
