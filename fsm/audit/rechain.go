package audit

import (
	"encoding/hex"
	"fmt"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// logHashLabel introduces a line's original hash in its details. It cannot occur in stored details, which have
// no line breaks.
const logHashLabel = "\nlog_hash "

// Rechain recomputes the hashes of an exported batch, starting from batch.After, for a client of the given
// format. Older clients can neither store nor hash the newer fields, so those are moved into the details as
// text. If a line's hash changes, its original hash is added to the details too.
//
// A request to drop archived lines is checked against the result, so changing it requires a new format.
func Rechain(batch *pb.ExportAuditResponse, clientFormat uint32) {
	start, _ := hex.DecodeString(batch.After.Hash)
	before := string(start)
	for i, exported := range batch.Lines {
		l, _ := importLine(exported)
		if clientFormat < SaltedFormat && l.IsSalted() {
			l.Details += l.format5Text()
			l.Number = 0 // without a number, the other format 5 fields are neither hashed nor exported
		}
		if clientFormat < 4 && l.hasFormat4Fields() {
			l.Details += l.format4Text()
			l.AccountIDs, l.Changes, l.Part = nil, nil, 0
		}
		keepsHash := hex.EncodeToString([]byte(l.Chained(before))) == exported.Line.Hash
		if !keepsHash && !strings.Contains(l.Details, logHashLabel) {
			l.Details += logHashLabel + exported.Line.Hash
		}
		l.Hash = l.Chained(before)
		batch.Lines[i] = l.Export()
		before = l.Hash
	}
}

// format4Text renders all fields that format 4 added.
func (l *Line) format4Text() string {
	var text strings.Builder
	fmt.Fprintf(&text, "\npart %d account_ids %d", l.Part, l.AccountIDs)
	for _, c := range l.Changes {
		fmt.Fprintf(&text, "\n%s %s %s of %s id %d audience %d", c.Action, quote(c.Kind), quote(c.Name), quote(string(c.Node.Path)), c.Node.NodeID, c.Audience)
		for _, field := range c.Fields {
			fmt.Fprintf(&text, "\n %s %s -> %s", quote(field.Name), quote(field.Before), quote(field.After))
		}
		for _, ref := range c.Related {
			fmt.Fprintf(&text, "\n related %s id %d", quote(string(ref.Path)), ref.NodeID)
		}
	}
	return text.String()
}

// format5Text renders all fields that format 5 added.
func (l *Line) format5Text() string {
	return fmt.Sprintf("\nnumber %d actor_ids %d credential %s seed %x salts %x erasure %d",
		l.Number, l.ActorIDs, quote(l.Credential), l.Seed, l.Salts, l.Erasure)
}

var escapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// quote quotes a string. Unlike strconv.Quote, it does not depend on Go's Unicode version.
func quote(s string) string { return `"` + escapes.Replace(s) + `"` }
