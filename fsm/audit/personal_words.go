package audit

import (
	"net/netip"
	"slices"
	"strings"

	"acquired/fsm/internal/input"
	"acquired/fsm/internal/personal"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// wordFinder decides which parts of a line's texts identify a person. People choose their own names, so
// a name such as "admin" must not blank what the line says about a role, a project or somebody else.
type wordFinder struct {
	r      kv.Reader
	person *personal.Person
	line   *Line
	// isOwn is set if the line is by or about the person. A shared full name then means the person too.
	isOwn bool
	// isPrivate is set if the line has no texts of other people. A bare login then means the person anywhere
	// in it, and otherwise only in the person's settings.
	isPrivate bool
	// settings are the names and values of the line's changes to the person, which its summary may repeat.
	settings []string
	// outdated are former paths that still mean the person in the line's changes.
	outdated []path.Path
}

func newWordFinder(r kv.Reader, p *personal.Person, l *Line) *wordFinder {
	isOwn := l.isBy(p) || l.isAbout(p)
	for _, text := range []string{l.What, l.Details, l.Message} {
		isOwn = isOwn || p.Scrub(text, l.Time) != text
	}
	isAuthor := p.Wrote(l.Command, l.What, l.Time, l.isBy(p)) && !l.describesOtherUser(p)
	isPrivate := isOwn && (p.Format5 || isAuthor || l.isOnlyAbout(p) || l.namesClient())
	return &wordFinder{r, p, l, isOwn, isPrivate, settingsOf(p, l), outdatedPaths(p, l)}
}

// describesOtherUser reports whether a line changes somebody else's name, or a note on that user.
func (l *Line) describesOtherUser(p *personal.Person) bool {
	return slices.ContainsFunc(l.Changes, func(c Change) bool {
		return c.Kind == "annotation" && c.Node.Born != p.ID && tree.Users.Covers(c.Node.Path)
	})
}

// isOnlyAbout reports whether a line concerns a person, and nothing else but the directories above.
func (l *Line) isOnlyAbout(p *personal.Person) bool {
	for ref := range l.Concerns() {
		isAbove := slices.ContainsFunc(p.Tenures, func(t personal.Tenure) bool { return ref.Path.Covers(t.Path) })
		if !isAbove && !l.means(p, ref) {
			return false
		}
	}
	return l.isAbout(p)
}

func settingsOf(p *personal.Person, l *Line) (texts []string) {
	for _, c := range l.Changes {
		if c.Node.Born != p.ID {
			continue
		}
		texts = append(texts, c.Name)
		for _, field := range c.Fields {
			texts = append(texts, field.Before, field.After)
		}
	}
	return slices.DeleteFunc(texts, func(text string) bool { return text == "" })
}

// outdatedPaths returns the former paths of a person whom a line concerns, unless it concerns their new
// holders too. A record such as a quota keeps the path with which it was written, and so does its removal.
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
		paths = slices.DeleteFunc(paths, func(at path.Path) bool { return at == ref.Path && ref.Born != p.ID })
	}
	return paths
}

// marks has an element for each byte of a text.
type marks []bool

func (m marks) set(start, length int) {
	for i := range length {
		m[start+i] = true
	}
}

// find marks the personal bytes of a text that eachText visits.
func (f *wordFinder) find(at *string, owner uint64, change *Change) marks {
	text, p := *at, f.person
	found := make(marks, len(text))
	switch {
	case owner == p.ID:
		markLastSegment(found, 0, text)
		return found
	case owner != 0 && tree.Users.Covers(path.Path(text)):
		return found
	}
	isOfPerson := change != nil && change.Node.Born == p.ID
	isOfOtherUser := change != nil && !isOfPerson && tree.Users.Covers(change.Node.Path)
	if isOfPerson {
		markIdentifiers(found, at, change)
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
		case !isOwn || isFieldName(at, change):
		case f.isPrivate || isOfPerson:
			f.markLogin(found, text, name)
		case change == nil:
			f.markLoginInSettings(found, text, name)
		}
	}
	if isOwn && change == nil && f.line.namesClient() {
		markNetworkAddresses(found, text)
	}
	return found
}

func markLastSegment(found marks, offset int, p string) {
	start := strings.LastIndexByte(p, '/') + 1
	found.set(offset+start, len(p)-start)
}

// markIdentifiers marks the values of a person's own settings that identify the person whatever they say:
// names, addresses, keys, and accounts at identity sources.
func markIdentifiers(found marks, at *string, c *Change) {
	if quote := strings.IndexByte(*at, '"'); c.Kind == "link" && at == &c.Name && quote >= 0 {
		found.set(quote, len(found)-quote)
	}
	for i := range c.Fields {
		field := &c.Fields[i]
		isValue := at == &field.Before || at == &field.After
		if isValue && slices.Contains([]string{"text", "name", "public_key"}, field.Name) {
			found.set(0, len(found))
		}
	}
}

func isFieldName(at *string, c *Change) bool {
	for i := 0; c != nil && i < len(c.Fields); i++ {
		if at == &c.Fields[i].Name {
			return true
		}
	}
	return false
}

// separators lets a search find a login in "rosa-laptop" or "rosa@host". It keeps all offsets.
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

// parsedWords are those by which the ledger recognizes lines. They may also be somebody's initials.
var parsedWords = strings.Fields(`archive asked audit by change close create descriptions drop each entries erased
	for hash in journal last log made member open period refused request scale see the time to transfers up`)

// markName marks where searched, a form of text with the same offsets, has a name.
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
	for start > max(0, offset-path.MaxLength) && (inWord[text[start-1]] || text[start-1] == '/') {
		start--
	}
	for end < min(len(text), offset+path.MaxSegment) && inWord[text[end]] {
		end++
	}
	p, err := path.Parse(text[start:end])
	if err != nil || text[start] != '/' {
		return false
	}
	return tree.Users.Covers(p) || tree.Roles.Covers(p) || tree.Find(f.r, p) != nil
}

// namesClient reports whether an IP address in the line is a person's, and not a setting.
func (l *Line) namesClient() bool {
	return strings.Contains(l.Command, "login") || strings.Contains(l.What, "login") || l.Command == "system.record_backup"
}

// markNetworkAddresses marks IP addresses.
func markNetworkAddresses(found marks, text string) {
	offset := 0
	for word := range strings.SplitSeq(text, " ") {
		address := strings.Trim(word, `,;()"`)
		_, notAddress := netip.ParseAddr(address)
		_, notEndpoint := netip.ParseAddrPort(address)
		_, notNetwork := netip.ParsePrefix(address)
		if notAddress == nil || notEndpoint == nil || notNetwork == nil {
			found.set(offset, len(word))
		}
		offset += len(word) + 1
	}
}
