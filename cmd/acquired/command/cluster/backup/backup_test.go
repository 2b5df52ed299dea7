package backup

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"acquired/server/servertest"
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

func TestBackupsFromTheFutureDoNotDisplaceOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := folder(t.TempDir())
		s := Schedule{
			Cluster: "c", API: servertest.Start(t, servertest.Options{Nodes: 1}).Operator().Cluster,
			To: dir, Keep: 2, KeepDaily: 2, Log: slog.New(slog.DiscardHandler),
		}
		var names []string
		for _, days := range []int{-2, -1, 365, 366} {
			names = append(names, "acquired-c-"+time.Now().UTC().AddDate(0, 0, days).Format(timeInName)+".tar")
			must(0, dir.put(t.Context(), names[len(names)-1], strings.NewReader("")))
		}
		want := []string{names[1], must(s.Once(t.Context())), names[2], names[3]}
		if got := must(dir.list(t.Context(), "")); !slices.Equal(got, want) {
			t.Errorf("kept %q, want %q", got, want)
		}
	})
}

func TestOnlyAStalledUploadTimesOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		conn, response := idleTimeoutConn{near}, make(chan error, 1)
		go func() {
			_, err := conn.Read(make([]byte, 1))
			response <- err
		}()
		go func() {
			for range 5 {
				time.Sleep(idleTimeout / 2)
				must(far.Read(make([]byte, 1)))
			}
		}()
		for range 5 {
			if _, err := conn.Write([]byte{0}); err != nil || len(response) > 0 {
				t.Fatalf("a slow upload was interrupted: %v", err)
			}
		}
		if _, err := conn.Write([]byte{0}); !errors.Is(err, os.ErrDeadlineExceeded) || !errors.Is(<-response, os.ErrDeadlineExceeded) {
			t.Errorf("a stalled upload: got %v", err)
		}
	})
}

func TestStandardOutputIsNotADestination(t *testing.T) {
	t.Parallel()
	if to, err := new(DestinationFlags).Open("-", nil); err == nil {
		t.Errorf("got the directory %v", to)
	}
}

// A backup by hand can overlap with a scheduled one.
func TestOverlappingBackupsStayApart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	abandoned := filepath.Join(dir, ".acquired-1.partial")
	if err := errors.Join(os.WriteFile(abandoned, nil, 0o600), os.Chtimes(abandoned, time.Time{}, time.Now().Add(-24*time.Hour))); err != nil {
		t.Fatal(err)
	}
	content, into := io.Pipe()
	go func() {
		_, _ = io.WriteString(into, "the first, ")
		err := folder(dir).put(t.Context(), "acquired-c-2.tar", strings.NewReader("the second"))
		_, _ = io.WriteString(into, "continued")
		into.CloseWithError(err)
	}()
	if err := folder(dir).put(t.Context(), "acquired-c-1.tar", content); err != nil {
		t.Fatal(err)
	}
	var got []string
	files, _ := os.ReadDir(dir)
	for _, file := range files {
		text, _ := os.ReadFile(filepath.Join(dir, file.Name()))
		got = append(got, string(text))
	}
	if want := []string{"the first, continued", "the second"}; !slices.Equal(got, want) {
		t.Errorf("the files hold %q, want %q", got, want)
	}
}

func TestFailedBackupLeavesNoFile(t *testing.T) {
	t.Parallel()
	dir, broken := t.TempDir(), errors.New("the node died")
	err := folder(dir).put(t.Context(), "acquired-c-20270101T000000Z.tar", io.MultiReader(strings.NewReader("half"), iotest.ErrReader(broken)))
	if left, _ := os.ReadDir(dir); !errors.Is(err, broken) || len(left) > 0 {
		t.Errorf("got %v and the files %v", err, left)
	}
}
