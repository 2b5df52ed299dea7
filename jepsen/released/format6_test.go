package released

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
)

// changesFile lists what the payment rules of format 6 change in a release's answers. It is a session whose
// commands begin with the cluster ("new" or "upgraded") and the session's file. Each line of an answer is
// OLD => NEW, where OLD occurs once in the compact form of the recorded answer.
const changesFile = "format6.changes"

// underRulesOfFormat6 returns a recorded answer with those changes.
func (x terminal) underRulesOfFormat6(t *testing.T, session, command, answer string) string {
	t.Helper()
	release := filepath.Dir(session)
	if name := filepath.Base(release); name != "format4" && name != "format5" {
		return answer
	}
	kind := "upgraded"
	if x.withoutDirectory {
		kind = "new"
	}
	wanted := kind + " " + filepath.Base(session) + " " + command
	for _, changes := range readSession(t, filepath.Join(release, changesFile)) {
		if changes.command == wanted && (kind == "new" || x.format(t) >= 6) {
			return applyChanges(t, changes, answer)
		}
	}
	return answer
}

func applyChanges(t *testing.T, changes exchange, answer string) string {
	t.Helper()
	var compact bytes.Buffer
	if err := json.Compact(&compact, []byte(answer)); err == nil {
		answer = compact.String()
	}
	for line := range strings.Lines(changes.answer) {
		was, is, _ := strings.Cut(line, " =>")
		if count := strings.Count(answer, was); count != 1 {
			t.Errorf("%s: the recorded answer has %s %d times, want once", changes.command, was, count)
		}
		answer = strings.Replace(answer, was, strings.TrimSpace(is), 1)
	}
	return answer
}
