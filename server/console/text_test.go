package console

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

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

func TestAdviceNamesPagesInPlaceOfCommands(t *testing.T) {
	t.Parallel()
	for _, r := range rewordings {
		said := strings.ReplaceAll(r.said, "%s", "7")
		shown := strings.NewReplacer("$1", "7", "$2", "7", "$3", "7").Replace(r.shown)
		if got, want := sentence("it failed: "+said), "It failed: "+shown+"."; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	const named = `no file "add --purge to delete them permanently"`
	if got := inConsoleWords(named); got != named {
		t.Errorf("got %q, want the quoted name as it was", got)
	}
}

// A rewording would silently stop working if its message changed.
func TestTheAPIStillSaysWhatIsReworded(t *testing.T) {
	t.Parallel()
	unseen := slices.Clone(rewordings)
	visit := func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		content, err := os.ReadFile(name)
		source := string(content)
		unseen = slices.DeleteFunc(unseen, func(r rewording) bool {
			lacks := func(part string) bool { return !strings.Contains(source, part) }
			return !slices.ContainsFunc(strings.Split(r.said, "%s"), lacks)
		})
		return err
	}
	for _, root := range []string{"../../fsm", "../shared/frontend"} {
		if err := filepath.WalkDir(root, visit); err != nil {
			t.Fatal(err)
		}
	}
	for _, r := range unseen {
		t.Errorf("no message has %q", r.said)
	}
}
