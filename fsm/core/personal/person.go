package personal

import (
	"slices"
	"strings"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

const (
	// Format is the first in which people can be erased.
	Format = 5
	// Erased replaces a free text that is erased as a whole.
	Erased = "(erased)"
	// AliasPrefix and the person's id make up the alias.
	AliasPrefix = "person-"
)

// The tags of the annotations with a user's full name and e-mail address.
const (
	TagName    = "display-name"
	TagAddress = "email"
)

// Person is the user who is exported or erased.
type Person struct {
	// ID is the unique id of the user's node (tree.Node.NodeID).
	ID uint64
	// Alias replaces the person's names, as in "person-4711".
	Alias string
	// Tenures are the periods in which the person had each path, with the latest last. There is at least one.
	Tenures []Tenure
	// Logins are the last segments of the paths, and the names at other systems.
	Logins, Names, Addresses []string
	// Shared are the paths, logins, names and addresses that could also mean somebody else.
	Shared []string
	// Format5 selects the erasure rules of format 5, which treat a matching word in other people's texts as a
	// login, and rewrite closed monthly files. It is not stored, so an erasure that is running during an upgrade
	// switches to the new rules.
	Format5 bool
}

// Tenure is a period in which the person had a path, in log times and log indexes. It includes both ends.
type Tenure struct {
	Path                  path.Path
	From, Until           int64
	FromIndex, UntilIndex uint64
}

// maxStored limits the length of a decoded list, so that a damaged record cannot cause unbounded work.
const maxStored = 1 << 20

// Fields is its [kv.Layout].
func (p *Person) Fields(f kv.Fields) kv.Fields {
	f = kv.List(f.Uint(&p.ID).Text(&p.Alias), &p.Tenures, maxStored, func(t *Tenure, f kv.Fields) kv.Fields {
		return f.Path(&t.Path).Int(&t.From, &t.Until).Uint(&t.FromIndex, &t.UntilIndex)
	})
	return f.Texts(&p.Logins, maxStored).Texts(&p.Names, maxStored).Texts(&p.Addresses, maxStored).Texts(&p.Shared, maxStored)
}

// AddLogin adds a login or a Unix name.
func (p *Person) AddLogin(login string) { p.add(&p.Logins, login) }

// AddName adds a full name.
func (p *Person) AddName(name string) { p.add(&p.Names, name) }

// AddAddress adds an e-mail address.
func (p *Person) AddAddress(address string) { p.add(&p.Addresses, address) }

// AddAnnotation adds the text of an annotation, if that is a name or an address.
func (p *Person) AddAnnotation(tag, text string) {
	switch tag {
	case TagName:
		p.AddName(text)
	case TagAddress:
		p.AddAddress(text)
	}
}

// Include adds what another state knows about the same person. The latest path stays the same.
func (p *Person) Include(other *Person) {
	p.Tenures = slices.Concat(other.Tenures, p.Tenures)
	p.Logins = slices.Concat(p.Logins, other.Logins)
	p.Names = slices.Concat(p.Names, other.Names)
	p.Addresses = slices.Concat(p.Addresses, other.Addresses)
	p.Shared = slices.Concat(p.Shared, other.Shared)
}

func (p *Person) add(list *[]string, text string) {
	text = strings.TrimSpace(text)
	if text != "" && text != Erased && text != p.Alias && !containsFolded(*list, text) {
		*list = append(*list, text)
	}
}

// HasLogin reports whether the person has had a login or Unix name. Others may have had it at other times.
func (p *Person) HasLogin(login string) bool { return containsFolded(p.Logins, login) }

// HasAddress reports whether an e-mail address is the person's, and no other user's.
func (p *Person) HasAddress(address string) bool {
	return containsFolded(p.Addresses, address) && !p.Shares(address)
}

// Shares reports whether a path, login, name or address of the person could also mean somebody else.
func (p *Person) Shares(name string) bool { return containsFolded(p.Shared, name) }

func containsFolded(list []string, text string) bool {
	return slices.ContainsFunc(list, func(one string) bool { return len(one) == len(text) && Fold(one) == Fold(text) })
}

// Path returns the person's latest path. Somebody else may have it now.
func (p *Person) Path() path.Path { return p.Tenures[len(p.Tenures)-1].Path }

// Paths returns each path that the person has had. The latest is last.
func (p *Person) Paths() (paths []path.Path) {
	for _, t := range p.Tenures {
		paths = slices.DeleteFunc(paths, func(earlier path.Path) bool { return earlier == t.Path })
		paths = append(paths, t.Path)
	}
	return paths
}

// Held reports whether the person has ever had a path.
func (p *Person) Held(at path.Path) bool {
	return slices.ContainsFunc(p.Tenures, func(t Tenure) bool { return t.Path == at })
}

// HeldAlone reports whether the person has had a path, and nobody else ever has.
func (p *Person) HeldAlone(at path.Path) bool {
	return p.Held(at) && !slices.Contains(p.Shared, string(at))
}

// HeldAt reports whether a path means the person in a record that was written at the log time nanos. A path that
// nobody else has had means the person at any time.
func (p *Person) HeldAt(at path.Path, nanos int64) bool {
	covers := func(t Tenure) bool { return t.Path == at && t.From <= nanos && nanos <= t.Until }
	return p.HeldAlone(at) || nanos != UnknownTime && slices.ContainsFunc(p.Tenures, covers)
}

// UnknownTime is the time of a record that has none. A path that others have had is then left alone.
const UnknownTime = 0

// HeldAtIndex is HeldAt for a log index.
func (p *Person) HeldAtIndex(at path.Path, index uint64) bool {
	covers := func(t Tenure) bool { return t.Path == at && t.FromIndex <= index && index <= t.UntilIndex }
	return p.HeldAlone(at) || slices.ContainsFunc(p.Tenures, covers)
}

// AliasOf returns what replaces a path of the person. It is in the same directory, from which the person
// inherited roles, so that the history of permissions stays true.
func (p *Person) AliasOf(at path.Path) path.Path { return at.Parent() + "/" + path.Path(p.Alias) }

// ErasePaths replaces each path with the alias if it meant the person at the given log index.
func (p *Person) ErasePaths(index uint64, paths ...*path.Path) {
	for _, at := range paths {
		if p.HeldAtIndex(*at, index) {
			*at = p.AliasOf(*at)
		}
	}
}
