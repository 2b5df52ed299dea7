package auditcopy

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// maxLine limits the length of a line. It exceeds the JSON of any audit line with its proof.
const maxLine = 128 << 20

// Files returns the files of a copy of the audit log, in the order of their first lines. place is one file or a
// directory. Files returns none if place does not exist, or if it contains files that "audit archive" wrote.
func Files(place string) ([]string, error) {
	info, err := os.Stat(place)
	if err != nil {
		return nil, unlessMissing(err)
	}
	if !info.IsDir() {
		return []string{place}, nil
	}
	entries, err := os.ReadDir(place)
	if err != nil || slices.ContainsFunc(entries, isArchiveFile) {
		return nil, err
	}
	var files []string
	starts := make(map[string]lineID)
	for _, entry := range entries {
		if entry.IsDir() {
			continue
		}
		file := filepath.Join(place, entry.Name())
		if starts[file], err = firstID(file); err != nil {
			return nil, err
		}
		if starts[file].Index > 0 {
			files = append(files, file)
		}
	}
	slices.SortStableFunc(files, func(a, b string) int {
		return cmp.Or(cmp.Compare(starts[a].Index, starts[b].Index), cmp.Compare(starts[a].Counter, starts[b].Counter))
	})
	return files, nil
}

func isArchiveFile(entry os.DirEntry) bool {
	matches, _ := filepath.Match("audit-????????????-????????????????.jsonl.gz", entry.Name())
	return matches
}

// lineID grows with time, also across restores.
type lineID struct{ Index, Counter uint64 }

// firstID returns the id of a file's first audit line, or zero for another file, such as the cursor file.
func firstID(file string) (id lineID, err error) {
	errFound := errors.New("found")
	err = readLines(file, func(text []byte) error {
		if json.Unmarshal(text, &id) == nil && id.Index > 0 {
			return errFound
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return id, nil
	}
	return lineID{}, err
}

// readLines calls visit for each line of a file that is not blank, and prefixes errors with the file name and line.
func readLines(name string, visit func(text []byte) error) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	var content io.Reader = file
	if strings.HasSuffix(name, ".gz") {
		if content, err = gzip.NewReader(file); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	lines := bufio.NewScanner(content)
	lines.Buffer(nil, maxLine)
	number := 1
	for ; lines.Scan(); number++ {
		text := bytes.TrimSpace(bytes.TrimPrefix(lines.Bytes(), []byte("\ufeff")))
		if len(text) == 0 {
			continue
		}
		if err := visit(text); err != nil {
			return fmt.Errorf("%s:%d: %w", name, number, err)
		}
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return fmt.Errorf("%s:%d: the line is longer than %d MiB, so it is no audit line: the file is damaged, or does not belong to the copy", name, number, maxLine>>20)
	case err != nil:
		return fmt.Errorf("%s:%d: %w", name, number, err)
	}
	return nil
}
