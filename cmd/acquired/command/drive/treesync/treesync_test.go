package treesync

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// transport lets a test act during transfers, or answer them.
type transport func(*http.Request) (*http.Response, error)

func (t transport) RoundTrip(req *http.Request) (*http.Response, error) { return t(req) }

func (s *site) intercept(before func(*http.Request) error) {
	send := s.options.Transport
	s.options.Transport = transport(func(req *http.Request) (*http.Response, error) {
		if err := before(req); err != nil {
			return nil, err
		}
		return send.RoundTrip(req)
	})
}

func (s *site) wantNoUploads() {
	s.t.Helper()
	equal(s.t, "unfinished uploads", len(must(s.api.Uploads(s.t.Context(), &pb.DrivePageRequest{Path: run7})).Uploads), 0)
}

func TestInnerDrives(t *testing.T) {
	onSite(t, func(s *site) {
		for _, name := range []string{"open", "open/deeper", "readonly", "unreadable", "hidden", "other"} {
			s.createDrive(run7 + "/" + name)
		}
		s.Clause(run7+"/readonly", "Write", "/role/nobody")
		s.Clause(run7+"/unreadable", "Read", "/role/nobody")
		managers := &pb.Clause{Operation: "View", Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/in/physics/+manager"}}}}}
		s.Change(&pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{
			Path: run7 + "/hidden", Annotation: &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: managers}},
		}}})
		top := s.directory("a", "open/b", "open/gone", "open/deeper/c", "readonly/d", "hidden/e", "z")
		result := s.put(top, run7, Config{})
		equal(s.t, "first upload", outcomeOf(result, top), expected{Files: 5, Skipped: []string{"hidden/e", "readonly/d"}})

		check(os.Remove(top + "/open/gone"))
		result = s.put(top, run7, Config{Delete: true, Exclude: []string{"hidden", "readonly"}})
		equal(s.t, "second upload", outcomeOf(result, top), expected{Unchanged: 4, Deleted: 1})
		equal(s.t, "drives left alone", pathsOf(result.Warnings, run7), []string{"other", "unreadable"})

		target := s.t.TempDir()
		if err := s.get(run7, target); err == nil || !strings.Contains(err.Error(), run7+"/unreadable was left out") || strings.Contains(err.Error(), "hidden") {
			s.t.Errorf("download: got %v, want only the unreadable drive to be named", err)
		}
		equal(s.t, "download", readTree(target).paths(), []string{"a", "open/", "open/b", "open/deeper/", "open/deeper/c", "other/", "readonly/", "z"})

		_, err := Run(s.t.Context(), s.api, Config{Roots: []Root{{top, run7 + "/readonly/x"}}, Transfer: s.options})
		equal(s.t, "upload to a drive without Write", fault.KindOf(err), fault.Denied)
	})
}

func TestFilesThatCannotBeUploadedAreSkipped(t *testing.T) {
	onSite(t, func(s *site) {
		long := strings.Repeat(strings.Repeat("n", 200)+"/", 6)
		top := s.directory("a", "busy", "once", "vanishes", long+"file", "z")
		check(os.Mkdir(top+"/"+long+"empty", 0o777))
		var writes atomic.Int32
		s.options.Parallel = 1
		s.intercept(func(*http.Request) error {
			n := writes.Add(1)
			if n == 1 {
				check(errors.Join(os.WriteFile(top+"/once", []byte("ONCE"), 0o666), os.Remove(top+"/vanishes")))
			}
			return os.WriteFile(top+"/busy", fmt.Appendf(nil, "%04d", n), 0o666)
		})
		want := expected{Files: 3, Skipped: []string{"busy", long + "file", "vanishes"}}
		result := s.put(top, run7+"/x", Config{Exclude: []string{"empty"}})
		equal(s.t, "upload", outcomeOf(result, top), want)
		equal(s.t, "reason", result.Skipped[0].Reason, "it changed while it was being uploaded")
		equal(s.t, "the file that changed once", s.list(run7 + "/x")["once"], readTree(top).hashed()["once"])
		s.wantNoUploads()
		equal(s.t, "skipped with the empty directory", len(s.put(top, run7+"/x", Config{Exclude: []string{"busy"}}).Skipped), 2)
		equal(s.t, "with --new", outcomeOf(s.put(s.directory("a", "b"), run7+"/x", Config{New: true}), top).Files, 1)
	})
}

func TestLinksOutOfTheTree(t *testing.T) {
	onSite(t, func(s *site) {
		top, outside := s.directory("a"), s.directory("secret")
		check(errors.Join(os.Symlink(outside, top+"/out"), os.Symlink("a", top+"/in"), os.Symlink(".", top+"/loop")))
		equal(s.t, "warnings", pathsOf(s.put(top, run7+"/stored", Config{}).Warnings, top), []string{"out"})
		equal(s.t, "stored", s.list(run7+"/stored").paths(), []string{"a", "in", "loop", "out"})
		equal(s.t, "skipped", pathsOf(s.put(top, run7+"/followed", Config{FollowLinks: true}).Skipped, top), []string{"loop"})
		equal(s.t, "followed", s.list(run7+"/followed").paths(), []string{"a", "in", "out/", "out/secret"})
		equal(s.t, "a link as the argument", pathsOf(s.put(top+"/out", run7+"/named", Config{}).Warnings, top), []string{"out"})

		several := Config{Roots: []Root{{top + "/a", run7 + "/star/a"}, {top + "/out", run7 + "/star/out"}}, Transfer: s.options}
		equal(s.t, "warnings among several arguments", pathsOf(must(Run(s.t.Context(), s.api, several)).Warnings, top), []string{"out"})
		equal(s.t, "a link among several arguments", s.list(run7 + "/star")["out"].Kind, "link")

		several.Roots = []Root{{top + "/in", run7 + "/star/a"}, {outside, run7 + "/star/other"}}
		equal(s.t, "a link to a neighbour that is no argument", pathsOf(must(Run(s.t.Context(), s.api, several)).Skipped, top), []string{"in"})

		check(os.Symlink(outside+"/secret", top+"/raw"))
		s.put(top, run7+"/nightly", Config{FollowLinks: true})
		equal(s.t, "a link over the bytes that it led to", pathsOf(s.put(top, run7+"/nightly", Config{}).Skipped, top), []string{"raw"})
		equal(s.t, "the folder that a link led to", s.list(run7+"/nightly").paths(), []string{"a", "in", "loop", "out/", "out/secret", "raw"})
		equal(s.t, "those bytes", s.list(run7 + "/nightly")["raw"].Kind, "file")
	})
}

func TestOtherFoldersAreNotListed(t *testing.T) {
	onSite(t, func(s *site) {
		s.put(s.directory(strings.Fields("big/0 big/1 big/2 big/3 big/4 big/5 big/6 big/7 big/8 big/9 big0")...), run7, Config{})
		s.api.lists = 0
		equal(s.t, "unchanged", s.put(s.directory("big0"), run7, Config{}).Unchanged, 1)
		equal(s.t, "pages", s.api.lists, 2)
	})
}

func TestAnOutageIsRiddenOut(t *testing.T) {
	onSite(t, func(s *site) {
		s.options.RetryFor = 2 * time.Minute
		var downUntil atomic.Int64
		s.intercept(func(*http.Request) error {
			downUntil.CompareAndSwap(0, time.Now().Add(time.Minute).UnixNano())
			if time.Now().UnixNano() < downUntil.Load() {
				return errors.New("connection refused")
			}
			return nil
		})
		top, target := s.directory("a", "b", "c"), s.t.TempDir()
		equal(s.t, "files after refused connections", s.put(top, run7+"/x", Config{}).Files, 3)

		// The node itself knows that an unmounted store is down.
		unmountFor := func(d time.Duration) {
			mounted, away := filepath.Join(s.store, "local"), filepath.Join(s.store, "away")
			check(os.Rename(mounted, away))
			time.AfterFunc(d, func() { check(os.Rename(away, mounted)) })
			time.Sleep(2 * time.Second)
		}
		unmountFor(time.Minute)
		equal(s.t, "files after an unmount", s.put(top, run7+"/y", Config{}).Files, 3)
		unmountFor(time.Minute)
		check(s.get(run7+"/y", target))
		equal(s.t, "download", readTree(target), readTree(top))

		unmountFor(3 * time.Minute)
		_, err := Run(s.t.Context(), s.api, Config{Roots: []Root{{s.directory("d"), run7 + "/x"}}, Delete: true, Transfer: s.options})
		equal(s.t, "a longer outage", fault.KindOf(err), fault.Unavailable)
		equal(s.t, "files after a failed --delete", s.list(run7+"/x").paths(), []string{"a", "b", "c"})
		time.Sleep(time.Minute)
	})
}

func TestDamageStopsNoOtherFileAndIsRepaired(t *testing.T) {
	onSite(t, func(s *site) {
		top, target := s.directory("a", "b", "z"), s.t.TempDir()
		// The client reads this in ranges, so only the client sees its checksum.
		check(os.WriteFile(top+"/large", make([]byte, 16<<20+1), 0o666))
		s.put(top, run7, Config{})
		for _, object := range append(must(filepath.Glob(s.store+"/local/o/*/???????")), must(filepath.Glob(s.store+"/local/o/*/*/*"))...) {
			if content := must(os.ReadFile(object)); len(content) > 1<<20 || string(content) == "b" {
				content[0]++
				check(os.WriteFile(object, content, 0o600))
			}
		}
		err := s.get(run7, target)
		if err == nil || !strings.Contains(err.Error(), run7+"/b") || !strings.Contains(err.Error(), run7+"/large") {
			s.t.Fatalf("download: got %v, want both damaged files to be named", err)
		}
		equal(s.t, "downloaded", readTree(target).paths(), []string{"a", "z"})
		equal(s.t, "repair", outcomeOf(s.put(top, run7, Config{}), top), expected{Files: 2, Unchanged: 2})
	})
}

func TestOneFailingTransferStopsNoOther(t *testing.T) {
	onSite(t, func(s *site) {
		s.put(s.directory("a", "b", "c", "d"), run7, Config{})
		send := s.options.Transport
		s.options.Parallel = 1
		s.options.Transport = transport(func(req *http.Request) (*http.Response, error) {
			res, err := send.RoundTrip(req)
			if err == nil && strings.HasSuffix(res.Header.Get("Content-Disposition"), "filename=a") {
				res.StatusCode = http.StatusInternalServerError
			}
			return res, err
		})
		target := s.t.TempDir()
		equal(s.t, "error", fault.KindOf(s.get(run7, target)), fault.Unavailable)
		equal(s.t, "downloaded", readTree(target).paths(), []string{"b", "c", "d"})
	})
}

func TestDeleteKeepsWhatASkippedFileWouldReplace(t *testing.T) {
	onSite(t, func(s *site) {
		s.put(s.directory("a/kept", "b", "gone"), run7, Config{})
		top := s.directory("a", "b/new")
		s.intercept(func(*http.Request) error {
			return errors.Join(os.RemoveAll(top+"/a"), os.RemoveAll(top+"/b"), errors.New("connection reset"))
		})
		equal(s.t, "upload", outcomeOf(s.put(top, run7, Config{Delete: true}), top), expected{Deleted: 1, Skipped: []string{"a", "b/new"}})
		equal(s.t, "kept", s.list(run7).paths(), []string{"a/", "a/kept", "b"})
	})
}

func TestDeleteKeepsExcludedNames(t *testing.T) {
	onSite(t, func(s *site) {
		s.put(s.directory("old/a", "old/raw/b.h5", "old/plots/c", "old/plots/d"), run7, Config{})
		equal(s.t, "deleted", s.put(s.directory(), run7, Config{Delete: true, Exclude: []string{"*.h5"}}).Deleted, 3)
		equal(s.t, "kept", s.list(run7).paths(), []string{"old/", "old/raw/", "old/raw/b.h5"})
		equal(s.t, "entries of the trash", len(must(s.api.Trash(s.t.Context(), &pb.DrivePageRequest{Path: run7})).Entries), 2)
	})
}
