package drive

import (
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"acquired/cmd/acquired/cli"
)

// createdLinks collects the symbolic links that a download creates. Their targets are untrusted, because anybody who
// can write to the drive can choose them.
type createdLinks struct {
	mu      sync.Mutex
	targets map[string]string
}

func (c *createdLinks) add(name, target string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.targets == nil {
		c.targets = make(map[string]string)
	}
	c.targets[name] = target
}

// warn names the links that lead out of a directory, once the download has ended.
func (c *createdLinks) warn(w io.Writer, directory string) {
	for _, name := range slices.Sorted(maps.Keys(c.targets)) {
		if target := c.targets[name]; leadsOut(name, target, directory) {
			fmt.Fprintf(w, "warning: %s is a symbolic link to %s, which leads out of %s\n", cli.Printable(name), cli.Printable(target), cli.Printable(directory))
		}
	}
}

// leadsOut reports whether the symbolic link at name points outside directory. An absolute target always counts as
// outside. Chains of links are followed, and a dangling link is judged by the text of its target.
func leadsOut(name, target, directory string) bool {
	if filepath.IsAbs(target) {
		return true
	}
	end, err := filepath.EvalSymlinks(name)
	if err != nil {
		end = filepath.Join(filepath.Dir(name), target)
	} else if directory, err = filepath.EvalSymlinks(directory); err != nil {
		return true
	}
	relative, err := filepath.Rel(directory, end)
	return err != nil || !filepath.IsLocal(relative)
}
