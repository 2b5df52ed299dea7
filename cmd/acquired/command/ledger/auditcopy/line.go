// Package auditcopy collects a copy of the audit log, and verifies one without the cluster. The format
// is in docs/reference/audit-format.md.
package auditcopy

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// line is one JSON object of a copy.
type line struct {
	Cursor string    `json:"cursor"`
	Time   time.Time `json:"time"`
	*pb.AuditLine
	Proof *pb.AuditProof `json:"proof"`
}

func cursorOf(l *pb.AuditLine) string { return fmt.Sprintf("%d.%d", l.Index, l.Counter) }

const restoreCommand = "cluster.restore"

// isRestore reports whether a line records the restore of a backup. Such a line follows the backup's last line, which
// may be earlier than the last line of the copy.
func isRestore(l *pb.AuditLine) bool { return l.Command == restoreCommand && l.Part == 0 }

// missedBefore returns how many lines a restore dropped that the copy never collected. last is the number of the copy's
// last line: if it is 90 and the log had 100 lines, 10 were missed. After a rebuild the details have another form and
// the count is unknown, so the result is 0.
func missedBefore(restore *pb.AuditProof, last uint64) uint64 {
	var dropped, total uint64
	_, err := fmt.Sscanf(restore.Details, "dropped %d of %d audit lines", &dropped, &total)
	if err != nil || last == 0 || total <= last {
		return 0
	}
	return total - last
}

// appendLine appends a line as JSON. The proof may be nil.
func appendLine(b []byte, l *pb.AuditLine, proof *pb.AuditProof) ([]byte, error) {
	fields, err := jsonFields(l)
	if err != nil {
		return nil, err
	}
	b = fmt.Appendf(b, `{"cursor":"%s",%s`, cursorOf(l), fields)
	if proof != nil {
		if fields, err = jsonFields(proof); err != nil {
			return nil, err
		}
		b = fmt.Appendf(b, `,"proof":{%s}`, fields)
	}
	return append(b, "}\n"...), nil
}

// jsonFields returns a JSON object on one line, without its braces.
func jsonFields(m proto.Message) ([]byte, error) {
	object, err := cli.Answer{Message: m.ProtoReflect()}.MarshalJSON()
	if err != nil {
		return nil, err
	}
	return bytes.ReplaceAll(object[1:len(object)-1], []byte("\n"), nil), nil // strings have theirs escaped
}

// parseLine ignores unknown fields, which a log shipper may have added.
func parseLine(text []byte) (*line, error) {
	l := &line{AuditLine: new(pb.AuditLine)}
	if err := json.Unmarshal(text, l); err != nil {
		return nil, fmt.Errorf(`not a line of "audit -f" output (delete it if a crash truncated it): %w`, err)
	}
	if err := checkKeys(json.NewDecoder(bytes.NewReader(text))); err != nil {
		return nil, err
	}
	if l.Proof == nil {
		return nil, errors.New("the line has no proof: collect the log as an auditor, without --path or --principal")
	}
	if l.Cursor != cursorOf(l.AuditLine) {
		return nil, errors.New("the line was changed: its cursor does not match the index and counter")
	}
	l.UnixNanos = l.Time.UnixNano()
	return l, nil
}

// checkKeys rejects a JSON value in which an object has the same key twice, ignoring case. json.Unmarshal uses the last
// of them, so another program could show a different value from the one that was verified.
func checkKeys(d *json.Decoder) error {
	start, err := d.Token()
	if _, isNested := start.(json.Delim); !isNested {
		return err
	}
	var keys []string
	for d.More() {
		if start == json.Delim('{') {
			token, err := d.Token()
			if err != nil {
				return err
			}
			key := token.(string)
			if slices.ContainsFunc(keys, func(other string) bool { return strings.EqualFold(key, other) }) {
				return fmt.Errorf("the line has the field %q twice", key)
			}
			keys = append(keys, key)
		}
		if err := checkKeys(d); err != nil {
			return err
		}
	}
	_, err = d.Token()
	return err
}
