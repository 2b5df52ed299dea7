package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

// TestDocumentLinks checks the relative links of all Markdown files, and the paths below docs/
// that any file names, such as a help text, an error message or an alert.
func TestDocumentLinks(t *testing.T) {
	t.Parallel()
	for _, problem := range brokenLinks(t, os.DirFS(repository)) {
		t.Error(problem)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	t.Parallel()
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	files := fstest.MapFS{
		"docs/a.md":          file("# A\n\n## Use `agent.yaml`\n\n## A\n\n<a id=\"old\"></a>\n\n```\n# Comment\n[x](code.md)\n```\n"),
		"docs/adr/0001-b.md": file("[1](../a.md#use-agentyaml) [2](../a.md#a-1) [3](../a.md#old) [4](..) [5](https://example.org/docs/c.md)"),
		"docs/bad.md":        file("[1](gone.md) [2](a.md#comment) [3](#nowhere)"),
		"main.go":            file(`"see docs/a.md#old, docs/adr/0001, testdata/docs/x, docs/a.md#gone and ../docs/moved.md."`),
	}
	want := []string{
		"docs/bad.md: docs/bad.md has no anchor #nowhere",
		"docs/bad.md: docs/a.md has no anchor #comment",
		"docs/bad.md: docs/gone.md does not exist",
		"main.go: docs/a.md has no anchor #gone",
		"main.go: docs/moved.md does not exist",
	}
	if diff := cmp.Diff(want, brokenLinks(t, files)); diff != "" {
		t.Errorf("broken links (-want +got):\n%s", diff)
	}
}

// TestReleasedLinks keeps the pages that the last release's binary and alert rules send operators to.
func TestReleasedLinks(t *testing.T) {
	t.Parallel()
	for _, link := range []string{
		"docs/connect/identity-plugin.md",
		"docs/manage/units.md",
		"docs/operate/upgrade.md",
		"docs/reference/agent-yaml.md",
		"docs/runbooks/disk-full.md",
		"docs/runbooks/expired-certificates.md",
		"docs/runbooks/lost-quorum.md",
		"docs/runbooks/replace-a-node.md",
		"docs/runbooks/stolen-document-key.md",
		"docs/runbooks/wrong-clock.md",
		"docs/use/logins.md",
	} {
		if err := checkLink(os.DirFS(repository), link); err != nil {
			t.Error(err)
		}
	}
}

// TestIndexListsEveryPage matters for the site too, whose navigation is derived from the index.
func TestIndexListsEveryPage(t *testing.T) {
	t.Parallel()
	files := os.DirFS(repository)
	linksOf := func(index string) []string {
		text, err := fs.ReadFile(files, index)
		if err != nil {
			t.Fatal(err)
		}
		return relativeLinks(index, string(text))
	}
	listed := linksOf("docs/README.md")
	for _, index := range []string{"docs/runbooks/README.md", "docs/contribute/README.md", "docs/adr/README.md"} {
		listed = append(listed, linksOf(index)...)
	}
	pages, err := fs.Glob(files, "docs/*/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("the manual has no pages: %v", err)
	}
	for _, page := range pages {
		if !slices.Contains(listed, strings.TrimSuffix(page, "/README.md")) {
			t.Errorf("no index lists %s", page)
		}
	}
}

var (
	markdownLink    = regexp.MustCompile(`\]\(([^):\s]+)\)`)
	markdownHeading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	htmlAnchor      = regexp.MustCompile(`<a id="([^"]+)">`)
	notInAnchor     = regexp.MustCompile(`[^\pL\pN_ -]`)
	// manualPath matches a path from the root of the repository, also after "../".
	manualPath = regexp.MustCompile(`(?:^|[^\w/]|\.\./)(docs/[\w./-]*\w(?:#[\w-]+)?)`)
	// decisionNumber matches the short name of a design decision.
	decisionNumber = regexp.MustCompile(`^docs/adr/\d+$`)
)

// brokenLinks returns a message for each link or path of the manual that leads nowhere.
func brokenLinks(t *testing.T, files fs.FS) (problems []string) {
	t.Helper()
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && isNotSource(name) {
			return fs.SkipDir
		}
		// The examples in this file are broken on purpose.
		if !entry.Type().IsRegular() || entry.Name() == "docs_links_test.go" {
			return nil
		}
		content, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		for _, link := range linksIn(name, content) {
			if err := checkLink(files, link); err != nil {
				problems = append(problems, fmt.Sprintf("%s: %v", name, err))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return problems
}

// isNotSource reports whether a directory has build output, test clusters or recordings of old releases.
func isNotSource(directory string) bool {
	return path.Base(directory) == "node_modules" ||
		slices.Contains([]string{".git", "bin", "dist", "cluster", "demo", "client/python/build", "jepsen/released/testdata"}, directory)
}

// linksIn returns what a file refers to, as paths from the root of the repository.
func linksIn(name string, content []byte) (links []string) {
	if bytes.IndexByte(content, 0) >= 0 {
		return nil // not text
	}
	if path.Ext(name) == ".md" {
		links = relativeLinks(name, string(content))
	}
	// The expression is slow on large files, so it only sees the lines that can match.
	for line := range bytes.Lines(content) {
		if bytes.Contains(line, []byte("docs/")) {
			links = append(links, matches(manualPath, string(line))...)
		}
	}
	return links
}

func relativeLinks(page, text string) (links []string) {
	for _, link := range matches(markdownLink, withoutCodeBlocks(text)) {
		if strings.HasPrefix(link, "#") {
			links = append(links, page+link)
		} else {
			links = append(links, path.Join(path.Dir(page), link))
		}
	}
	return links
}

func withoutCodeBlocks(text string) string {
	var prose strings.Builder
	inBlock := false
	for line := range strings.Lines(text) {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			inBlock = !inBlock
		} else if !inBlock {
			prose.WriteString(line)
		}
	}
	return prose.String()
}

func checkLink(files fs.FS, link string) error {
	name, anchor, _ := strings.Cut(link, "#")
	if decisionNumber.MatchString(name) {
		if found, _ := fs.Glob(files, name+"-*.md"); len(found) == 1 {
			name = found[0]
		}
	}
	if _, err := fs.Stat(files, name); err != nil {
		return fmt.Errorf("%s does not exist", name)
	}
	if anchor == "" {
		return nil
	}
	text, err := fs.ReadFile(files, name)
	if err != nil {
		return err
	}
	if !slices.Contains(anchors(string(text)), anchor) {
		return fmt.Errorf("%s has no anchor #%s", name, anchor)
	}
	return nil
}

// anchors returns the anchors of a page as Git hosts name them. A repeated heading gets a number.
func anchors(text string) []string {
	prose := withoutCodeBlocks(text)
	all := matches(htmlAnchor, prose)
	seen := map[string]int{}
	for _, heading := range matches(markdownHeading, prose) {
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
		if earlier := seen[anchor]; earlier > 0 {
			all = append(all, fmt.Sprintf("%s-%d", anchor, earlier))
		} else {
			all = append(all, anchor)
		}
		seen[anchor]++
	}
	return all
}
