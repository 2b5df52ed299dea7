package audit

import (
	"net/netip"
	"slices"
	"strings"

	"acquired/fsm/core/input"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
	"acquired/fsm/tree"
)

// wordFinder decides which parts of a line's texts identify a person. People choose their own names, so
// a name such as "admin" must not blank what the line says about a role, a project or somebody else.
type wordFinder struct {
	r      kv.Reader
	person *personal.Person
	line   *Line
	// isOwn is set if the line is by or about the person, or mentions them. A full name that others share is
	// then also taken to mean the person.
	isOwn bool
	// isPrivate is set if the line has no texts about other people. A bare login name is then erased anywhere
	// in the line, and otherwise only in the person's settings.
	isPrivate bool
	// settings are the names and values of the line's changes to the person, which its summary may repeat.
	settings []string
	// outdated lists former paths that still refer to the person in the line's changes.
	outdated []path.Path
}

func newWordFinder(r kv.Reader, p *personal.Person, l *Line) *wordFinder {
	isOwn := l.isBy(p) || l.isAbout(p)
	for _, text := range []string{l.What, l.Details, l.Message} {
		isOwn = isOwn || p.Scrub(text, l.Time) != text
	}
	isAuthor := p.Wrote(l.Command, l.What, l.Time, l.isBy(p)) && !l.describesOtherUser(p)
	isPrivate := isOwn && (p.Format5 || isAuthor || l.isOnlyAbout(p) || l.hasClientAddress())
	return &wordFinder{
		r:         r,
		person:    p,
		line:      l,
		isOwn:     isOwn,
		isPrivate: isPrivate,
		settings:  settingsOf(p, l),
		outdated:  outdatedPaths(p, l),
	}
}

// describesOtherUser reports whether the line changes another user's annotation, such as a name or a note.
func (l *Line) describesOtherUser(p *personal.Person) bool {
	return slices.ContainsFunc(l.Changes, func(c Change) bool {
		return c.Kind == "annotation" && c.Node.NodeID != p.ID && tree.Users.Covers(c.Node.Path)
	})
}

// isOnlyAbout reports whether the line concerns the person, and nothing else except their parent directories.
func (l *Line) isOnlyAbout(p *personal.Person) bool {
	for ref := range l.Concerns() {
		isAbove := slices.ContainsFunc(p.Tenures, func(t personal.Tenure) bool { return ref.Path.Covers(t.Path) })
		if !isAbove && !l.refersTo(p, ref) {
			return false
		}
	}
	return l.isAbout(p)
}

func settingsOf(p *personal.Person, l *Line) (texts []string) {
	for _, c := range l.Changes {
		if c.Node.NodeID != p.ID {
			continue
		}
		texts = append(texts, c.Name)
		for _, field := range c.Fields {
			texts = append(texts, field.Before, field.After)
		}
	}
	return slices.DeleteFunc(texts, func(text string) bool { return text == "" })
}

// outdatedPaths returns the former paths of a person whom the line concerns, except those whose new holder it
// also concerns. A record such as a quota keeps the path with which it was written, so its removal is logged
// with the old path.
func outdatedPaths(p *personal.Person, l *Line) (paths []path.Path) {
	if !l.isAbout(p) {
		return nil
	}
	for _, t := range p.Tenures {
		if t.UntilIndex < l.ID.Index {
			paths = append(paths, t.Path)
		}
	}
	for ref := range l.Concerns() {
		paths = slices.DeleteFunc(paths, func(at path.Path) bool { return at == ref.Path && ref.NodeID != p.ID })
	}
	return paths
}

// marks flags the bytes of a text that identify the person.
type marks []bool

func (m marks) set(start, length int) {
	for i := range length {
		m[start+i] = true
	}
}

// find marks the personal bytes of a text. Its arguments are those that eachText passes to its visitor.
func (f *wordFinder) find(textPtr *string, owner uint64, change *Change) marks {
	text, p := *textPtr, f.person
	found := make(marks, len(text))
	switch {
	case owner == p.ID: // the person's own path
		markLastSegment(found, 0, text)
		return found
	case owner != 0 && tree.Users.Covers(path.Path(text)): // another user's path
		return found
	}
	isOfPerson := change != nil && change.Node.NodeID == p.ID
	isOfOtherUser := change != nil && !isOfPerson && tree.Users.Covers(change.Node.Path)
	if isOfPerson {
		markIdentifiers(found, textPtr, change)
	}
	for _, held := range p.Paths() {
		isOutdated := change != nil && slices.Contains(f.outdated, held)
		if isOfPerson || isOutdated || p.HeldAtIndex(held, f.line.ID.Index) {
			for _, start := range personal.FindWord(text, string(held)) {
				markLastSegment(found, start, string(held))
			}
		}
	}
	isOwn := f.isOwn && !isOfOtherUser
	for _, name := range p.Words() {
		switch {
		case personal.IsDistinctive(name) && (isOwn || !p.Shares(name)):
			f.markName(found, text, text, name)
		case !isOwn || isFieldName(textPtr, change): // a bare login name does not identify the person here
		case f.isPrivate || isOfPerson:
			f.markLogin(found, text, name)
		case change == nil:
			f.markLoginInSettings(found, text, name)
		}
	}
	if isOwn && change == nil && f.line.hasClientAddress() {
		markNetworkAddresses(found, text)
	}
	return found
}

func markLastSegment(found marks, offset int, p string) {
	start := strings.LastIndexByte(p, '/') + 1
	found.set(offset+start, len(p)-start)
}

// markIdentifiers marks the settings of the person that are identifying regardless of their value: names,
// addresses, keys, and accounts at identity sources.
func markIdentifiers(found marks, textPtr *string, c *Change) {
	quote := strings.IndexByte(*textPtr, '"')
	if c.Kind == "link" && textPtr == &c.Name && quote >= 0 {
		found.set(quote, len(found)-quote)
	}
	for i := range c.Fields {
		field := &c.Fields[i]
		isValue := textPtr == &field.Before || textPtr == &field.After
		if isValue && slices.Contains([]string{"text", "name", "public_key"}, field.Name) {
			found.set(0, len(found))
		}
	}
}

func isFieldName(textPtr *string, c *Change) bool {
	for i := 0; c != nil && i < len(c.Fields); i++ {
		if textPtr == &c.Fields[i].Name {
			return true
		}
	}
	return false
}

// separators replaces punctuation with spaces, so that a search finds the login in "rosa-laptop" or
// "rosa@host". It preserves all offsets.
var separators = strings.NewReplacer("-", " ", "_", " ", "@", " ", ".", " ")

func (f *wordFinder) markLogin(found marks, text, login string) {
	f.markName(found, text, separators.Replace(text), separators.Replace(login))
}

// markLoginInSettings marks a login where a summary repeats one of the person's settings exactly.
func (f *wordFinder) markLoginInSettings(found marks, summary, login string) {
	for _, setting := range f.settings {
		if !strings.Contains(personal.Fold(setting), personal.Fold(login)) {
			continue
		}
		for _, start := range personal.FindWord(summary, setting) {
			if strings.HasPrefix(summary[start:], setting) && !f.namesOtherNode(summary, start) {
				f.markLogin(found[start:], setting, login)
			}
		}
	}
}

// parsedWords are the words by which the ledger recognizes its lines. They are not erased as a name, even if
// they happen to be someone's initials.
var parsedWords = strings.Fields(`archive asked audit by change close create descriptions drop each entries erased
	for hash in journal last log made member open period refused request scale see the time to transfers up`)

// markName marks each occurrence of a name in searched, which is a form of text with the same offsets. It skips
// assets, amounts and the paths of other nodes.
func (f *wordFinder) markName(found marks, text, searched, name string) {
	isParsed := !slices.ContainsFunc(strings.Fields(personal.Fold(name)), func(word string) bool {
		return !slices.Contains(parsedWords, word)
	})
	if isParsed {
		return
	}
	for _, start := range personal.FindWord(searched, name) {
		end := start + len(name)
		isAsset := strings.HasPrefix(text[end:], ", scale ")
		isAmount := input.IsDigits(name) && strings.HasSuffix(text[:start], "amount ")
		if !isAsset && !isAmount && !f.namesOtherNode(text, start) {
			found.set(start, len(name))
		}
	}
}

// namesOtherNode reports whether the word at an offset ends the path of a user, a role or a node that
// still exists. The person's own paths are marked separately.
func (f *wordFinder) namesOtherNode(text string, offset int) bool {
	start, end := offset, offset
	for start > max(0, offset-path.MaxLength) && (isWordByte[text[start-1]] || text[start-1] == '/') {
		start--
	}
	for end < min(len(text), offset+path.MaxSegment) && isWordByte[text[end]] {
		end++
	}
	p, err := path.Parse(text[start:end])
	if err != nil || text[start] != '/' {
		return false
	}
	return tree.Users.Covers(p) || tree.Roles.Covers(p) || tree.Find(f.r, p) != nil
}

// hasClientAddress reports whether any IP address in the line is a person's, as opposed to a setting.
func (l *Line) hasClientAddress() bool {
	return strings.Contains(l.Command, "login") || strings.Contains(l.What, "login") || l.Command == "system.record_backup"
}

// markNetworkAddresses marks IP addresses.
func markNetworkAddresses(found marks, text string) {
	offset := 0
	for word := range strings.SplitSeq(text, " ") {
		address := strings.Trim(word, `,;()"`)
		_, addressErr := netip.ParseAddr(address)
		_, endpointErr := netip.ParseAddrPort(address)
		_, networkErr := netip.ParsePrefix(address)
		if addressErr == nil || endpointErr == nil || networkErr == nil {
			found.set(offset, len(word))
		}
		offset += len(word) + 1
	}
}
