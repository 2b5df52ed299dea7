package released

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// lost says what a program that reads the answer that was would miss in the one
// that is: a field, an element, a value. Fields may have been added.
func lost(was, is string, sameCluster bool) string {
	old, now := values(was), values(is)
	if len(old) != len(now) {
		return fmt.Sprintf("%d values, want %d", len(now), len(old))
	}
	for i := range old {
		if missing := lostIn("", old[i], now[i], sameCluster); missing != "" {
			return missing
		}
	}
	return ""
}

// values returns the JSON values of an answer, in order. A line that is not JSON
// is returned as a string.
func values(answer string) (all []any) {
	for answer != "" {
		decoder := json.NewDecoder(strings.NewReader(answer))
		decoder.UseNumber()
		var value any
		if err := decoder.Decode(&value); err == nil {
			all = append(all, value)
			answer = strings.TrimLeft(answer[decoder.InputOffset():], "\n")
			continue
		} else if errors.Is(err, io.EOF) {
			break
		}
		line, rest, _ := strings.Cut(answer, "\n")
		all, answer = append(all, line), rest
	}
	return all
}

func lostIn(at string, was, is any, sameCluster bool) string {
	switch was := was.(type) {
	case map[string]any:
		now, ok := is.(map[string]any)
		if !ok {
			return fmt.Sprintf("%s is %v, want an object", at, is)
		}
		for name, value := range was {
			if _, text := value.(string); text && forPeople[name] {
				continue
			}
			found, ok := now[name]
			if !ok {
				return at + "." + name + " is missing"
			}
			if ofOneCluster[name] && !sameCluster || forecasts[name] || saidSince[name] && value == "" {
				continue
			}
			if missing := lostIn(at+"."+name, value, found, sameCluster); missing != "" {
				return missing
			}
		}
		return ""
	case []any:
		now, ok := is.([]any)
		if !sameCluster && auditPaths.MatchString(at) {
			now = slices.DeleteFunc(now, func(path any) bool { return !slices.Contains(was, path) })
		}
		if !ok || len(now) != len(was) {
			return fmt.Sprintf("%s is %v, want %d elements", at, is, len(was))
		}
		for i := range was {
			if missing := lostIn(fmt.Sprintf("%s[%d]", at, i), was[i], now[i], sameCluster); missing != "" {
				return missing
			}
		}
		return ""
	}
	old, now := fmt.Sprintf("%T %v", was, was), fmt.Sprintf("%T %v", is, is)
	if !sameCluster {
		if idField.MatchString(at) && indexID.MatchString(old) && indexID.MatchString(now) {
			return ""
		}
		if auditText.MatchString(at) {
			return ""
		}
		old, now = ofOneRun.ReplaceAllString(old, "*"), ofOneRun.ReplaceAllString(now, "*")
	}
	if old != now {
		return fmt.Sprintf("%s is %v, want %v", at, is, was)
	}
	return ""
}

var (
	// forPeople are fields of answers whose words may change.
	forPeople = map[string]bool{"message": true, "hint": true, "detail": true, "text": true}
	// saidSince are fields that the release left empty though there was something to say:
	// when the certificate of the caller ends.
	saidSince = map[string]bool{"expires": true}
	// forecasts are fields whose value depends on the time of asking.
	forecasts = map[string]bool{"runs_out": true, "funds_run_out": true}
	// ofOneCluster are fields with a value that another cluster does not have.
	ofOneCluster = map[string]bool{
		"addresses": true, "cluster": true, "created": true, "cursor": true, "failed_index": true, "format": true, "index": true,
		"milliseconds": true, "note": true, "principal_birth": true, "serial": true, "session": true, "signature": true, "size": true, "term": true, "verifier": true,
		"cpu_microseconds": true, "elapsed_microseconds": true, "peak_memory_bytes": true, "host": true,
	}
	// ofOneRun is what strings say of one run: times, hashes, ids and keys that were made,
	// and the version of the program.
	ofOneRun = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z|\b[0-9a-f]{64}\b|\b[a-z2-7]{26}\b|` +
		`\b[a-z2-7]{16}(\+[0-9a-f]{8}\+\S+)?|\(devel\)|v\d+\.\d+\.\d+\S*( [0-9a-f]{40})?|\bunknown$|` +
		`\b[0-9a-f]{16}\b|\b\d{19}\b|\b[A-Z2-7]{20,26}\b|#\d+\.\d+`)
	// directoryRoles are the roles that the recording's LDAP directory granted, as elements of a list.
	directoryRoles = regexp.MustCompile(`\{\s*"path": "/role/in/physics/\+\w+"\s*\},`)
	// auditText is the wording of an audit line, which a newer format may change for new lines.
	auditText = regexp.MustCompile(`^\.lines\[\d+\]\.(what|details)$`)
	// auditPaths are the paths that an audit line concerns, to which a newer format may add for new lines.
	auditPaths = regexp.MustCompile(`^\.lines\[\d+\]\.accounts$`)
	// indexID is an id that is made from the index of a log entry, and idField a field that holds one.
	indexID = regexp.MustCompile(`^string \d+\.\d+$`)
	idField = regexp.MustCompile(`\.(id|ids\[\d+\]|job|jobs\[\d+\]|version)$`)
)
