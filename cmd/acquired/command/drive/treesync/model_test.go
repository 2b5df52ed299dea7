package treesync

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/text/unicode/norm"

	"acquired/client/drive"
)

var histories = flag.Int("histories", 4, "how many random histories TestRandomTrees runs")

// node is a file, link, directory or pipe of the model. The content of a link is its target.
type node struct {
	Kind, Content string
	Executable    bool
	Modified      int64
}

// tree has nodes by their relative path. In a drive, that of a folder ends with a slash.
type tree map[string]node

const excluded = "x.tmp"

// The names sort differently as files and as folders, and the last ones cannot all be stored.
var names = []string{"a", "a", "a-b", "a.c", "a0", "s p%?", excluded, "\u00e9", "e\u0301", "new\nline", "\xff"}

// history is a local tree that changes at random, and a naive model of what its uploads leave in a folder.
type history struct {
	*site
	random        *rand.Rand
	local, stored tree
	// outside is a directory that links lead to, and that must stay empty.
	outside string
	clock   int64
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func (t tree) paths() []string { return slices.Sorted(maps.Keys(t)) }

func (h *history) changeLocal() {
	directories := []string{""}
	for _, p := range h.local.paths() {
		if h.local[p].Kind == "directory" {
			directories = append(directories, p+"/")
		}
	}
	at := pick(h.random, directories...) + pick(h.random, names...)
	if len(h.local) > 0 && h.random.IntN(3) == 0 {
		at = pick(h.random, h.local.paths()...)
	}
	h.clock += 1_000_000_007
	n := h.local[at]
	switch change := h.random.IntN(12); {
	case n.Kind == "file" && change < 2:
		n.Executable = !n.Executable
	case n.Kind == "file" && change < 4:
		n.Modified = h.clock
	case n.Kind == "file" && change < 6: // the size and the time stay
		n.Content = strings.Repeat("?", len(n.Content))
	case change < 3, change == 6:
		n = node{Kind: "directory"}
	case change < 9:
		n = node{Kind: "file", Content: pick(h.random, "", "a", "b", ".."), Executable: h.random.IntN(3) == 0, Modified: h.clock}
	case change < 11:
		n = node{Kind: "link", Content: pick(h.random, "a", "a0/a", ".", "..", h.outside)}
	default:
		n = node{Kind: pick(h.random, "", "", "pipe")}
	}
	maps.DeleteFunc(h.local, func(p string, _ node) bool { return strings.HasPrefix(p+"/", at+"/") })
	if n.Kind != "" {
		h.local[at] = n
	}
}

func (t tree) write(top string) {
	for _, p := range t.paths() {
		switch n, name := t[p], top+"/"+p; n.Kind {
		case "directory":
			check(os.Mkdir(name, 0o777))
		case "link":
			check(os.Symlink(n.Content, name))
		case "pipe":
			check(syscall.Mkfifo(name, 0o666))
		default:
			check(os.WriteFile(name, []byte(n.Content), map[bool]fs.FileMode{false: 0o644, true: 0o755}[n.Executable]))
			check(os.Chtimes(name, time.Time{}, time.Unix(0, n.Modified)))
		}
	}
}

func readTree(top string) tree {
	found := tree{}
	check(filepath.Walk(top, func(name string, info fs.FileInfo, err error) error {
		switch p := strings.TrimPrefix(name, top+"/"); {
		case err != nil || name == top:
		case info.IsDir():
			found[p+"/"] = node{Kind: "directory"}
		case info.Mode().IsRegular():
			found[p] = node{"file", string(must(os.ReadFile(name))), info.Mode()&0o100 != 0, info.ModTime().UnixNano()}
		default:
			found[p] = node{Kind: "link", Content: must(os.Readlink(name))}
		}
		return err
	}))
	return found
}

// expected is what an upload must report.
type expected struct {
	Files, Unchanged int
	Deleted          uint64
	Skipped          []string
}

func outcomeOf(result Result, top string) expected {
	return expected{result.Files, result.Unchanged, result.Deleted, pathsOf(result.Skipped, top)}
}

func isBelowAny(p string, others []string) bool {
	return slices.ContainsFunc(others, func(other string) bool { return strings.HasPrefix(p+"/", other+"/") })
}

// applyPut changes the model of the folder.
func (h *history) applyPut(top string, config Config) (want expected) {
	isExcluded := func(p string) bool { return config.Exclude != nil && slices.Contains(strings.Split(p, "/"), excluded) }
	var protected, refused []string
	wanted := make(map[string]bool)
	for _, p := range h.local.paths() {
		if isExcluded(p) || isBelowAny(p, want.Skipped) {
			continue
		}
		n, name, key := h.local[p], path.Base(p), norm.NFC.String(p)
		_, hasTwin := h.local[strings.TrimSuffix(p, name)+norm.NFC.String(name)]
		isTwin := hasTwin && !norm.NFC.IsNormalString(name)
		if _, err := os.Stat(top + "/" + p); err != nil || isTwin || n.Kind == "pipe" || name == "new\nline" || name == "\xff" {
			want.Skipped, protected = append(want.Skipped, p), append(protected, key)
			continue
		}
		leadsOut := n.Kind == "link" && !isBelowAny(realPath(top+"/"+p), []string{realPath(top)})
		if leadsOut && h.stored[key].Kind == "file" {
			want.Skipped, protected, refused = append(want.Skipped, p), append(protected, key), append(refused, key)
			continue
		}
		deletes := config.Delete && !slices.Contains(protected, key)
		staysInTheWay := func(stored string) bool {
			if n.Kind == "directory" {
				return stored == key && !deletes
			}
			return strings.HasPrefix(stored, key+"/") && (!deletes || isExcluded(stored))
		}
		if slices.ContainsFunc(h.stored.paths(), staysInTheWay) {
			switch {
			case config.Delete && !deletes:
				want.Skipped = append(want.Skipped, p)
				continue
			case leadsOut:
				continue
			case n.Kind == "directory":
				defer h.renameOld(key, "")
			default:
				defer h.renameOld(key, "/")
			}
		}
		if n.Kind == "directory" {
			key += "/"
		}
		wanted[key] = true
		old := h.stored[key]
		switch {
		case n.Kind == "directory":
		case n.Kind == old.Kind && n.Content == old.Content:
			want.Unchanged++
		default:
			want.Files++
		}
		h.stored[key] = n
	}
	if !config.Delete {
		return want
	}
	// A skipped name protects what is stored under it, unless that belongs to its twin, which was uploaded.
	isProtected := func(p string) bool {
		return slices.ContainsFunc(protected, func(key string) bool {
			return p == key || strings.HasPrefix(p, key+"/") && !wanted[key+"/"]
		})
	}
	for _, p := range slices.Backward(h.stored.paths()) {
		hasChild := slices.ContainsFunc(h.stored.paths(), func(other string) bool { return other != p && strings.HasPrefix(other, p) })
		isFolder := h.stored[p].Kind == "directory"
		isAboveRefused := slices.ContainsFunc(refused, func(key string) bool { return strings.HasPrefix(key, p+"/") })
		if wanted[p] || isAboveRefused || isExcluded(p) || isProtected(p) || isFolder && hasChild {
			continue
		}
		if delete(h.stored, p); !isFolder {
			want.Deleted++
		}
	}
	return want
}

// renameOld renames a stored file, or with a slash a folder.
func (h *history) renameOld(name, slash string) {
	to := name + ".old1"
	for n := 2; h.stored[to].Kind != "" || h.stored[to+"/"].Kind != ""; n++ {
		to = fmt.Sprint(name, ".old", n)
	}
	for _, p := range h.stored.paths() {
		if rest, ok := strings.CutPrefix(p, name+slash); ok && (slash != "" || rest == "") {
			h.stored[to+slash+rest] = h.stored[p]
			delete(h.stored, p)
		}
	}
}

// hashed returns the tree as a listing shows it, with hashes instead of contents.
func (t tree) hashed() tree {
	out := tree{}
	for p, n := range t {
		if n.Kind != "directory" {
			n.Content = fmt.Sprintf("%x", sha256.Sum256([]byte(n.Content)))
		}
		out[p] = n
	}
	return out
}

func (s *site) list(folder string) tree {
	found := tree{}
	for f, err := range drive.Below(s.t.Context(), s.api.DriveClient, folder) {
		check(err)
		n := node{"file", f.Sha256, f.Executable, f.ModifiedUnixNanos}
		if f.Folder {
			n = node{Kind: "directory"}
		} else if f.Symlink {
			n.Kind, n.Modified = "link", 0
		}
		found[strings.TrimPrefix(f.Path, folder+"/")] = n
	}
	return found
}

func (h *history) round(folder, reused string) {
	for range 1 + h.random.IntN(14) {
		h.changeLocal()
	}
	top := h.t.TempDir()
	h.local.write(top)
	config := Config{Delete: h.random.IntN(3) > 0, Checksum: h.random.IntN(4) == 0, Exclude: pick(h.random, nil, []string{"*.tmp"})}
	what := fmt.Sprintf("%s with %+v", folder, config)

	dry := config
	dry.DryRun = true
	planned := h.put(top, folder, dry)
	equal(h.t, what+": after the dry run", h.list(folder), h.stored.hashed())
	want := h.applyPut(top, config)
	slices.Sort(want.Skipped)
	equal(h.t, what+": dry run", outcomeOf(planned, top), want)
	equal(h.t, what+": upload", outcomeOf(h.put(top, folder, config), top), want)
	equal(h.t, what+": folder", h.list(folder), h.stored.hashed())
	equal(h.t, what+": changes of another run", h.put(top, folder, dry).Changes, nil)

	fresh := h.t.TempDir()
	if err := h.get(folder, fresh); err != nil {
		h.t.Fatalf("%s: download: %v", what, err)
	}
	equal(h.t, what+": download", readTree(fresh), h.stored)
	_ = h.get(folder, reused) // where it clashes with earlier downloads, it must not write through their links
	equal(h.t, what+": outside the downloads", readTree(h.outside), nil)
	equal(h.t, what+": beside the downloads", len(must(os.ReadDir(filepath.Dir(reused)))), 1)
}

func TestRandomTrees(t *testing.T) {
	onSite(t, func(s *site) {
		for seed := range *histories {
			h := &history{site: s, random: rand.New(rand.NewPCG(uint64(seed), 0)), local: tree{}, stored: tree{}, outside: s.t.TempDir(), clock: 1e18}
			folder, reused := fmt.Sprint(run7, "/seed", seed), filepath.Join(s.t.TempDir(), "copy")
			s.put(s.t.TempDir(), folder, Config{})
			for range 8 {
				h.round(folder, reused)
			}
		}
	})
}
