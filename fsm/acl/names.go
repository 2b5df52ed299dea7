package acl

import (
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// hiddenSegment is the last segment of a redacted path, as in "/user/~hidden".
const hiddenSegment = "~hidden"

// IsStandIn reports whether a name in a response is the placeholder for a hidden path.
func IsStandIn(name string) bool { return strings.HasSuffix(name, "/"+hiddenSegment) }

// Names redacts the paths that the reader of a response may not View. Queries use it when they show
// other people's accounts, names or texts. It caches its decisions, so use it for one response only.
type Names struct {
	reader subject
	known  map[path.Path]bool // the results of Known
}

// NamesFor returns the Names for a response to the caller, at the given log time.
func NamesFor(r kv.Reader, caller *command.Caller, now int64) *Names {
	return &Names{reader: subjectOf(r, now, caller), known: make(map[path.Path]bool)}
}

// Known reports whether a path may be revealed to the reader. That requires View, except for the reader's
// own path, the system's, and those passed to With. A path that no longer exists is judged by the rules that
// it would inherit.
func (n *Names) Known(p path.Path) bool {
	known, ok := n.known[p]
	if !ok {
		known = p == command.System || n.reader.mayKnowName(p)
		n.known[p] = known
	}
	return known
}

// With adds paths that the reader already knows, and returns n.
func (n *Names) With(known []path.Path) *Names {
	for _, p := range known {
		n.known[p] = true
	}
	return n
}

// Of returns the path if it may be revealed, and otherwise a placeholder.
func (n *Names) Of(p path.Path) string {
	if p == "" || n.Known(p) {
		return string(p)
	}
	return standIn(p)
}

// standIn returns the placeholder for a hidden path, such as "/account/~hidden". It keeps the top-level
// directory, so that programs that parse paths keep working. All principals appear below /user, which
// conceals whether one is a person or a workload.
func standIn(p path.Path) string {
	top := tree.Users
	if !identity.IsPrincipalPath(p) {
		first, _, _ := strings.Cut(string(p[1:]), "/")
		top = path.Path("/" + first)
	}
	return string(top) + "/" + hiddenSegment
}

// In redacts every path in a text that the state machine wrote, as Of does. A truncated path is replaced
// by an ellipsis, because its permissions cannot be checked.
func (n *Names) In(text string) string {
	if n.reader.operator || !strings.Contains(text, "/") {
		return text
	}
	var redacted strings.Builder
	redacted.Grow(len(text))
	for rest := text; rest != ""; {
		start := indexOfPath(rest)
		end := start
		for end < len(rest) && isPathByte(rest[end]) {
			end++
		}
		if strings.HasPrefix(rest[start:end], "//") { // the URL "am://user/x" names the path "/user/x"
			start++
		}
		redacted.WriteString(rest[:start])
		word := rest[start:end]
		rest = rest[end:]

		endsTruncatedText := rest == "" && strings.HasSuffix(word, ellipsis)
		endsTruncatedQuote := strings.HasPrefix(rest, `"`+ellipsis)
		if endsTruncatedText || endsTruncatedQuote {
			redacted.WriteString(ellipsis)
		} else {
			redacted.WriteString(n.redactWord(word))
		}
	}
	return redacted.String()
}

// redactWord returns a placeholder if the word is a hidden path, and otherwise the word itself.
func (n *Names) redactWord(word string) string {
	if word == "" || n.known[path.Path(word)] {
		return word
	}
	if p, err := path.Parse(word); err == nil && !n.Known(p) {
		return standIn(p)
	}
	return word
}

// ellipsis marks the end of a truncated text.
const ellipsis = "..."

// indexOfPath returns the index of the first "/" that starts a word, or len(text) if there is none.
func indexOfPath(text string) int {
	for i := range len(text) {
		if text[i] == '/' && (i == 0 || !isPathByte(text[i-1])) {
			return i
		}
	}
	return len(text)
}

// isPathByte reports whether c can occur in a path.
func isPathByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.IndexByte("/-._~@+", c) >= 0
}

// Refusal redacts the message and the details of a fault. Invalid, NotFound and Exists faults are
// returned unchanged, because they only repeat names from the reader's own request.
func (n *Names) Refusal(f *fault.Fault) *fault.Fault {
	switch f.Kind {
	case fault.Invalid, fault.NotFound, fault.Exists:
		return f
	}
	redacted := &fault.Fault{Kind: f.Kind, Message: n.In(f.Message)}
	for _, key := range f.DetailKeys() {
		redacted = redacted.With(key, n.In(f.Details[key]))
	}
	return redacted
}
