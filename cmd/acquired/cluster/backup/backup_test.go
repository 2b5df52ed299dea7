package backup

import (
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

func TestRetention(t *testing.T) {
	t.Parallel()
	var all []stored
	for _, name := range []string{"05 12", "05 11", "05 10", "04 23", "04 22", "01 09", "01 08"} {
		at, _ := time.Parse("02 15", name)
		all = append(all, stored{name, at})
	}
	for _, test := range []struct {
		keep, daily int
		want        []string
	}{
		{2, 0, []string{"05 10", "04 23", "04 22", "01 09", "01 08"}},
		{1, 2, []string{"05 11", "05 10", "04 22", "01 09", "01 08"}},
		{5, 30, []string{"01 08"}},
	} {
		var got []string
		for _, b := range outdated(all, test.keep, test.daily) {
			got = append(got, b.name)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("keep %d and %d daily: deletes %q, want %q", test.keep, test.daily, got, test.want)
		}
	}
}

func TestFailedBackupLeavesNoFile(t *testing.T) {
	t.Parallel()
	dir, broken := t.TempDir(), errors.New("the node died")
	err := Folder(dir).put(t.Context(), "acquired-c-20270101T000000Z.tar", io.MultiReader(strings.NewReader("half"), iotest.ErrReader(broken)))
	if left, _ := os.ReadDir(dir); !errors.Is(err, broken) || len(left) > 0 {
		t.Errorf("got %v and the files %v", err, left)
	}
}
