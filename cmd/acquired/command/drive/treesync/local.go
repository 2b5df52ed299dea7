package treesync

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"unicode"
	"unicode/utf8"

	"golang.org/x/sys/unix"
	"golang.org/x/text/unicode/norm"
)

// entry is a local file, link or directory.
type entry struct {
	source string
	// name is the entry's name in the drive, in Unicode form NFC.
	name string
	// info is that of the link itself, unless the link is followed.
	info fs.FileInfo
	// problem is the reason why the entry must be skipped, or nil.
	problem error
}

func (e *entry) isDir() bool        { return e.problem == nil && e.info.IsDir() }
func (e *entry) isLink() bool       { return e.info.Mode()&fs.ModeSymlink != 0 }
func (e *entry) isExecutable() bool { return e.info.Mode().IsRegular() && e.info.Mode()&0o100 != 0 }

// mayBeRewrittenSince reports whether a file may have got new content with an old modification time, as
// from "cp -p" or a reproducible build. Programs cannot set the time of the inode's last change.
func (e *entry) mayBeRewrittenSince(unixNanos int64) bool {
	var stat unix.Stat_t
	if err := unix.Stat(e.source, &stat); err != nil {
		return true
	}
	return stat.Ctim != stat.Mtim && stat.Ctim.Nano() > unixNanos
}

// key orders entries like a listing, in which the name of a folder ends with a slash.
func (e *entry) key() string {
	if e.isDir() {
		return e.name + "/"
	}
	return e.name
}

// inspect looks at a local file. It follows a symbolic link only if asked to.
func inspect(source string, follow bool) entry {
	e := entry{source: source}
	if e.info, e.problem = os.Lstat(source); e.problem != nil {
		return e
	}
	if e.isLink() {
		target, err := os.Stat(source)
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.ELOOP):
			to, _ := os.Readlink(source)
			e.problem = fmt.Errorf("it is a dangling symbolic link to %q", to)
		case follow:
			e.info, e.problem = target, err
		}
	}
	if e.problem == nil && !e.info.Mode().IsRegular() && !e.isDir() && !e.isLink() {
		e.problem = errors.New("it is not a regular file, a directory or a symbolic link")
	}
	return e
}

// inspectRoot inspects a source that the user named. Without FollowLinks, a symbolic link is followed only if it is the
// only source, because with several sources a shell's * may have included the link unnoticed.
func (c *Config) inspectRoot(root Root) entry {
	return inspect(root.Source, c.FollowLinks || len(c.Roots) == 1)
}

func checkName(name string) error {
	if !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return errors.New("its name must be valid UTF-8, without control characters")
	}
	return nil
}

func (c *Config) excludes(name string) bool {
	return slices.ContainsFunc(c.Exclude, func(pattern string) bool {
		matches, _ := path.Match(norm.NFC.String(pattern), norm.NFC.String(name)) // the patterns are valid
		return matches
	})
}

// readDirectory returns the entries that are not excluded, in the order of their keys.
func (c *Config) readDirectory(directory string) ([]entry, error) {
	found, err := os.ReadDir(directory)
	if err != nil {
		return nil, err
	}
	entries := make([]entry, 0, len(found))
	owners := make(map[string]int, len(found)) // by name in the drive, the index of the entry that gets it
	for _, one := range found {
		if c.excludes(one.Name()) {
			continue
		}
		// filepath.Join would resolve "link/.." as text, and so name another directory.
		e := inspect(strings.TrimSuffix(directory, "/")+"/"+one.Name(), c.FollowLinks)
		e.name = norm.NFC.String(one.Name())
		e.problem = cmp.Or(checkName(one.Name()), e.problem)
		entries = append(entries, e)
		// Local names that differ only in their Unicode form get the same name in the drive, so only one can be
		// uploaded. A name that is already in NFC wins, and otherwise the first one does.
		loser := len(entries) - 1
		owner, taken := owners[e.name]
		if !taken || e.name == one.Name() {
			owners[e.name], loser, owner = loser, owner, loser
		}
		if taken {
			entries[loser].problem = fmt.Errorf("its name differs from %+q only in its Unicode form", filepath.Base(entries[owner].source))
		}
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.key(), b.key()) })
	return entries, nil
}

// sha256 returns the hash of a file's content, or of a link's target.
func (e *entry) sha256() (string, error) {
	if e.isLink() {
		target, err := os.Readlink(e.source)
		sum := sha256.Sum256([]byte(target))
		return hex.EncodeToString(sum[:]), err
	}
	file, err := os.Open(e.source)
	if err != nil {
		return "", err
	}
	defer file.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, file)
	return hex.EncodeToString(sum.Sum(nil)), err
}

// realPath returns an absolute path without symbolic links, or "" if there is none.
func realPath(name string) string {
	if !filepath.IsAbs(name) {
		current, err := os.Getwd()
		if err != nil {
			return ""
		}
		name = current + "/" + name
	}
	resolved, _ := filepath.EvalSymlinks(name)
	return resolved
}

// Measure counts the files at and below the roots, and their bytes, as far as they can be read.
func (c *Config) Measure() (files int, bytes uint64) {
	var measure func(e entry, above []fs.FileInfo)
	measure = func(e entry, above []fs.FileInfo) {
		switch {
		case e.problem != nil:
		case !e.isDir():
			files++
			bytes += uint64(e.info.Size())
		case !isAmong(e.info, above):
			entries, _ := c.readDirectory(e.source) // Run reports the error
			for _, child := range entries {
				measure(child, append(above, e.info))
			}
		}
	}
	for _, root := range c.Roots {
		measure(c.inspectRoot(root), nil)
	}
	return files, bytes
}

func isAmong(directory fs.FileInfo, others []fs.FileInfo) bool {
	return slices.ContainsFunc(others, func(other fs.FileInfo) bool { return os.SameFile(directory, other) })
}
