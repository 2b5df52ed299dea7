package acl

import (
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// hidden is the last segment of the path that stands in an answer for a name that its
// reader may not View.
const hidden = "~hidden"

// Names decides which names an answer may say. Every query that shows accounts, people or
// texts of others asks it. It is good for one answer.
type Names struct {
	who   subject
	known map[path.Path]bool
}

// NamesFor gives what the caller may be told, at the log time.
func NamesFor(r kv.Reader, caller *command.Caller, now int64) *Names {
	return &Names{who: subjectOf(r, now, caller), known: make(map[path.Path]bool)}
}

// Known says whether the reader may be told a name. It may if it may View what has the name
// or, when nothing has it any more, could View it.
func (n *Names) Known(p path.Path) bool {
	known, ok := n.known[p]
	if !ok {
		known = p == command.System || n.who.mayKnowName(p)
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

// Of gives the name, or the path that stands for it.
func (n *Names) Of(p path.Path) string {
	if p == "" || n.Known(p) {
		return string(p)
	}
	return standIn(p)
}

// standIn gives a path of the same kind, so that programs which read paths go on. Whether a
// person or a workload is hidden, it does not say.
func standIn(p path.Path) string {
	top := tree.Users
	if !identity.IsPrincipalPath(p) {
		first, _, _ := strings.Cut(string(p[1:]), "/")
		top = path.Path("/" + first)
	}
	return string(top) + "/" + hidden
}

// In gives a text of the machine with each path in it as Of gives it. A path that was cut
// off where the text ends is left out, as nobody knows which one it was.
func (n *Names) In(text string) string {
	if n.who.operator || !strings.Contains(text, "/") {
		return text
	}
	var b strings.Builder
	b.Grow(len(text))
	for rest := text; rest != ""; {
		begin := beginOfPath(rest)
		end := begin
		for end < len(rest) && inPath(rest[end]) {
			end++
		}
		if strings.HasPrefix(rest[begin:end], "//") { // "am://user/x" is "/user/x" too
			begin++
		}
		b.WriteString(rest[:begin])
		word := rest[begin:end]
		rest = rest[end:]
		if rest == "" && strings.HasSuffix(word, cutOff) || strings.HasPrefix(rest, `"`+cutOff) {
			b.WriteString(cutOff)
		} else {
			b.WriteString(n.ofWord(word))
		}
	}
	return b.String()
}

// ofWord is Of for a word that need not be a path.
func (n *Names) ofWord(word string) string {
	if word == "" || n.known[path.Path(word)] {
		return word
	}
	if p, err := path.Parse(word); err == nil && !n.Known(p) {
		return standIn(p)
	}
	return word
}

// cutOff is what a text ends with that was too long.
const cutOff = "..."

// beginOfPath gives where the first path begins: at a "/" before which there is nothing that
// could belong to it. It is the length of the text when there is none.
func beginOfPath(text string) int {
	for i := range len(text) {
		if text[i] == '/' && (i == 0 || !inPath(text[i-1])) {
			return i
		}
	}
	return len(text)
}

func inPath(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.IndexByte("/-._~@+", c) >= 0
}

// Refusal gives a refusal as the reader may be told it. What is invalid, missing or taken
// says no more than what the reader named itself.
func (n *Names) Refusal(f *fault.Fault) *fault.Fault {
	switch f.Kind {
	case fault.Invalid, fault.NotFound, fault.Exists:
		return f
	}
	told := &fault.Fault{Kind: f.Kind, Message: n.In(f.Message)}
	for _, key := range f.DetailKeys() {
		told = told.With(key, n.In(f.Details[key]))
	}
	return told
}
