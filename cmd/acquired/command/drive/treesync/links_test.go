package treesync

import (
	"os"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestALinkedFileIsStoredOrReported(t *testing.T) {
	onSite(t, func(s *site) {
		top, scratch := s.directory("a", "b.tmp"), s.directory("data")
		check(os.Symlink(scratch+"/data", top+"/outside"))
		check(os.Symlink("b.tmp", top+"/excluded"))
		check(os.Symlink("a", top+"/inside"))
		storedFiles := func() (files []string) {
			stored := s.list(run7)
			for _, name := range stored.paths() {
				if stored[name].Kind == "file" {
					files = append(files, name)
				}
			}
			return files
		}

		config := Config{Exclude: []string{"*.tmp"}, KeepLinks: true}
		equal(s.t, "with --keep-links", outcomeOf(s.put(top, run7, config), top), expected{Files: 4})
		equal(s.t, "files with --keep-links", storedFiles(), []string{"a"})

		config.KeepLinks = false
		for range 2 {
			result := s.put(top, run7, config)
			equal(s.t, "skipped", pathsOf(result.Skipped, top), []string{"excluded", "outside"})
			equal(s.t, "warnings", pathsOf(result.Warnings, top), []string{"excluded", "outside"})
			equal(s.t, "files", storedFiles(), []string{"a"})
		}

		config.FollowLinks = true
		s.put(top, run7, config)
		equal(s.t, "files with --follow-links", storedFiles(), []string{"a", "excluded", "inside", "outside"})
	})
}

func TestSizeAndTimeAreTrustedUntilTheInodeChanges(t *testing.T) {
	name, modified := t.TempDir()+"/a", time.Unix(1e9, 0)
	check(os.WriteFile(name, []byte("a"), 0o600))
	check(os.Chtimes(name, modified, modified))
	w := &walk{run: &run{}}
	stored := &pb.DriveFile{Size: 1, ModifiedUnixNanos: modified.UnixNano()}

	stored.CreatedUnixNanos = time.Now().Add(time.Hour).UnixNano()
	equal(t, "written before the upload", w.isUnchanged(inspect(name, false), stored), true)
	stored.CreatedUnixNanos = time.Now().Add(-time.Hour).UnixNano()
	equal(t, "written after the upload", w.isUnchanged(inspect(name, false), stored), false)
}

func TestLinksToInstalledSoftwareOnlyCauseWarnings(t *testing.T) {
	onSite(t, func(s *site) {
		top, apps := s.directory("pyvenv.cfg"), s.directory("python3.13", "data")
		check(os.Mkdir(top+"/bin", 0o700))
		check(os.Symlink(apps+"/python3.13", top+"/bin/python3"))
		check(os.Symlink("python3", top+"/bin/python"))
		check(os.Symlink(apps+"/data", top+"/bin/data"))
		check(os.Symlink("/bin/sh", top+"/shell"))

		result := s.put(top, run7, Config{})
		equal(s.t, "skipped", pathsOf(result.Skipped, top), []string{"bin/data"})
		equal(s.t, "warnings", pathsOf(result.Warnings, top), []string{"bin/data", "bin/python", "bin/python3", "shell"})
	})
}
