package main

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"acquired/cmd/acquired/clitest"
)

// guideDirectories are the parts of the manual that a new site reads.
var guideDirectories = []string{"start", "use", "manage", "connect", "operate", "runbooks", "reference"}

var olderRelease = regexp.MustCompile(`(?i)\b(formats?\s+\d|(earlier|older|previous)\s+releases?|release\s+v?\d)`)

// TestGuidesDescribeThisRelease checks that the guides and the written reference do not mention old formats or releases.
func TestGuidesDescribeThisRelease(t *testing.T) {
	t.Parallel()
	for _, page := range documents(t) {
		isGuide := slices.Contains(guideDirectories, filepath.Base(filepath.Dir(page)))
		if !isGuide || strings.HasPrefix(filepath.Base(page), "upgrade") {
			continue
		}
		prose := withoutCodeBlocks(clitest.ReadFile(t, page))
		for _, mention := range olderRelease.FindAllString(prose, -1) {
			t.Errorf("%s mentions %q: move that to CHANGELOG.md or docs/reference/upgraded-clusters.md", page, mention)
		}
	}
}
