package drive

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/unicode/rangetable"

	"acquired/fsm/core/kv"
	"acquired/fsm/system"
)

// stableRunes are the only characters that are normalized. The tables of package norm depend on the Go release, but
// Unicode never changes the normal form of assigned characters, so all builds agree on these.
// TestNormalFormsNeverChange checks that. Moving to another Unicode version requires a new format.
var stableRunes = rangetable.Assigned("15.0.0")

// costOfNormalizing is the work charged per byte of a non-ASCII name, in the units of package worklimit.
const costOfNormalizing = 2

// normalize converts a name to a normal form of Unicode 15.0. Newer characters are left unchanged.
func normalize(form norm.Form, name string) string {
	var normal strings.Builder
	start := 0
	for i, r := range name {
		if !unicode.Is(stableRunes, r) {
			normal.WriteString(form.String(name[start:i]))
			normal.WriteRune(r)
			start = i + utf8.RuneLen(r)
		}
	}
	normal.WriteString(form.String(name[start:]))
	return normal.String()
}

// normalName returns the name that a new file or folder gets: NFC, unless that is too long.
func normalName(name string) string {
	if normal := normalize(norm.NFC, name); len(normal) <= maxName {
		return normal
	}
	return name
}

func hasNonASCII(name string) bool {
	return strings.ContainsFunc(name, func(r rune) bool { return r >= utf8.RuneSelf })
}

// normalizesNames reports whether the current format normalizes names. The read is not charged as work, because
// format 3 did not make it.
func normalizesNames(r kv.Reader) bool {
	var format uint32
	kv.MeterOf(r).Uncounted(func() { format = system.CurrentFormat(r) })
	return format >= 4
}

// resolveNames replaces each path element by its stored spelling, or by its normal form if it does not exist.
func (p *resolvedPath) resolveNames(r kv.Reader) {
	if !slices.ContainsFunc(p.names, hasNonASCII) || !normalizesNames(r) {
		return
	}
	p.givenNames = slices.Clone(p.names)
	folder := p.base.last() // nil below a folder that does not exist
	for i, name := range p.givenNames {
		spellings := []string{name}
		if hasNonASCII(name) {
			kv.MeterOf(r).Charge(len(name) * costOfNormalizing)
			p.names[i] = normalName(name)
			// Format 3 did not normalize names. Try the exact spelling first, so that every stored name stays
			// reachable.
			spellings = slices.Compact([]string{name, p.names[i], normalize(norm.NFD, name)})
		}
		mayBeFile := i == len(p.givenNames)-1 && !p.folder
		if folder = findChild(r, folder, spellings, mayBeFile); folder != nil {
			p.names[i] = strings.TrimSuffix(folder.name, "/")
		}
	}
}

// findChild tries each spelling in turn, and returns the first matching child of a folder, or nil.
func findChild(r kv.Reader, folder *item, names []string, mayBeFile bool) *item {
	if folder == nil {
		return nil
	}
	for _, name := range names {
		if mayBeFile {
			if file := items.Ref(r, itemKey{folder.id, name}); file != nil {
				return file
			}
		}
		if child := items.Ref(r, itemKey{folder.id, name + "/"}); child != nil {
			return child
		}
	}
	return nil
}

// spellings returns the Unicode spellings of the path under which a trash entry may have been recorded.
func (p *resolvedPath) spellings() []string {
	resolved := strings.Join(p.names, "/")
	if p.givenNames == nil {
		return []string{resolved}
	}
	given := strings.Join(p.givenNames, "/")
	return slices.Compact([]string{given, resolved, normalize(norm.NFC, given), normalize(norm.NFD, given)})
}
