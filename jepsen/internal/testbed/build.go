package testbed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"acquired/jepsen/internal/clockpatch"
)

const mainPackage = "acquired/cmd/acquired"

// lastRelease returns the commit of the newest release that jepsen/released has recorded.
func lastRelease() (commit string, err error) {
	root, err := run("git", "rev-parse", "--show-toplevel")
	if err != nil {
		return "", err
	}
	recordings := filepath.Join(strings.TrimSpace(root), "jepsen", "released", "testdata")
	for format := 1; ; format++ {
		content, err := os.ReadFile(filepath.Join(recordings, fmt.Sprint("format", format), "commit"))
		if errors.Is(err, os.ErrNotExist) && commit != "" {
			return commit, nil
		}
		if err != nil {
			return "", err
		}
		commit = strings.TrimSpace(string(content))
	}
}

// BuildLastRelease builds the last release, from the history of the repository, into dir.
func BuildLastRelease(dir string) (binary string, err error) {
	commit, err := lastRelease()
	if err != nil {
		return "", err
	}
	source, binary := filepath.Join(dir, "release"), filepath.Join(dir, "acquired-release")
	if err := os.Mkdir(source, 0o700); err != nil {
		return "", err
	}
	const unpack = `cd "$(git rev-parse --show-toplevel)" && git archive -o "$2.tar" "$1" && tar -xf "$2.tar" -C "$2"`
	if _, err := run("sh", "-c", unpack, "sh", commit, source); err != nil {
		return "", err
	}
	// With -trimpath, the build cache works across directories.
	build := exec.Command("go", "build", "-trimpath", "-o", binary, mainPackage)
	build.Dir = source
	_, err = output(build)
	return binary, err
}

// clockFD is so high that the command line, which is the same binary, never has it open.
const clockFD = 99

// Build builds the working tree into dir, with a Go overlay file if overlay is not empty. Node.SetClock can
// step the program's wall clock.
func Build(dir, overlay string) (binary string, err error) {
	return clockpatch.Build(dir, overlay, clockFD)
}

// BuildCheckout is Build for the module around the directory checkout, without an overlay.
func BuildCheckout(checkout, dir string) (binary string, err error) {
	return clockpatch.BuildCheckout(checkout, dir, "", clockFD)
}
