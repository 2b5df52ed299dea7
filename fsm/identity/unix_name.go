package identity

import (
	"regexp"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/internal/tenure"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// The origins of a Unix name. Each overrides those that follow it.
const (
	UnixNameByAdministrator = "administrator"
	UnixNameByDirectory     = "directory"
	UnixNameByConnector     = "connector"
)

// maxUnixName is in bytes.
const maxUnixName = 64

// unixNamePattern excludes numbers, which programs take for user ids, and what they take for options.
var unixNamePattern = regexp.MustCompile(`^[0-9]*[A-Za-z_][A-Za-z0-9_.@-]*$`)

// unixName is the name that a principal has on Slurm clusters.
type unixName struct {
	principal    tree.Ref
	name, origin string
}

func (u *unixName) fields(f kv.Fields) kv.Fields {
	return f.With(u.principal.Fields).Text(&u.name, &u.origin)
}

var (
	unixNames = kv.NewTable(&Schema, "identity/unix_name", (*unixName).fields,
		func(u unixName) kv.Uint64Key { return kv.Uint64Key(u.principal.Born) }, 0).Filtered()

	// unixNameHolders ignores letter case, because Slurm's accounting does.
	unixNameHolders = kv.NewUnique(&Schema, unixNames, "identity/unix_name_holder",
		func(u unixName) kv.StringKey { return kv.StringKey(strings.ToLower(u.name)) }).Filtered()
)

func unixNameOf(r kv.Reader, p path.Path) unixName {
	n := tree.Find(r, p)
	if !IsPrincipal(n) {
		return unixName{}
	}
	u, _ := unixNames.Get(r, kv.Uint64Key(n.Born))
	return u
}

// UnixName returns the Unix name of a principal, or "" if it has none.
func UnixName(r kv.Reader, p path.Path) string { return unixNameOf(r, p).name }

// UnixNameOrigin returns who set the Unix name of a principal, or "" if it has none.
func UnixNameOrigin(r kv.Reader, p path.Path) string { return unixNameOf(r, p).origin }

// ByUnixName returns the principal that has a Unix name in any letter case, or "" if none has.
func ByUnixName(r kv.Reader, name string) path.Path {
	if CheckUnixName(name) != nil { // some other letters have an ASCII letter as their lower case
		return ""
	}
	u, ok := unixNameHolders.Find(r, kv.StringKey(strings.ToLower(name)))
	if !ok {
		return ""
	}
	return u.principal.Current(r)
}

// CheckUnixName refuses a text that cannot be a Unix name.
func CheckUnixName(name string) error {
	if len(name) > maxUnixName || !unixNamePattern.MatchString(name) {
		return fault.Invalid.New("%s is not a valid Unix name: use up to %d bytes of A-Z, a-z, 0-9 and _.@-, starting with a letter or _ after any digits",
			fault.Quote(name), maxUnixName)
	}
	return nil
}

// SetUnixName gives a principal a Unix name, and requires format 4. It does nothing if the present name
// takes precedence: the directory does not replace an administrator's, and the connector replaces none.
// An empty name removes one of the same origin, or any for an administrator.
//
// An error means that nothing has changed. If another principal has the name, it is a Conflict that names
// that principal, so pass it through acl.Names before a caller sees it.
func SetUnixName(tx *command.Tx, p path.Path, name, origin string) error {
	if _, err := findPrincipal(tx, string(p)); err != nil {
		return err
	}
	present := unixNameOf(tx, p)
	if !present.yieldsTo(origin) || present.name == name && present.origin == origin {
		return nil
	}
	if name == "" {
		if origin == UnixNameByAdministrator || origin == present.origin {
			forgetUnixName(tx, p)
		}
		return nil
	}
	if err := CheckUnixName(name); err != nil {
		return err
	}
	if holder := ByUnixName(tx, name); holder != "" && holder != p {
		return fault.Conflict.New("the Unix name %s belongs to %s", name, holder).With("path", string(holder)).With("unix_name", name)
	}
	if !strings.EqualFold(present.name, name) {
		releaseUnixName(tx, p, present.name)
		tenure.Take(tx, name)
	}
	unixNames.Put(tx.Tx, unixName{tree.RefTo(tx, p), name, origin})
	return nil
}

func (u unixName) yieldsTo(origin string) bool {
	switch origin {
	case UnixNameByAdministrator:
		return true
	case UnixNameByDirectory:
		return u.origin != UnixNameByAdministrator
	}
	return u.name == ""
}

func forgetUnixName(tx *command.Tx, p path.Path) {
	if tx.Format < 4 {
		return
	}
	if u := unixNameOf(tx, p); u.name != "" {
		releaseUnixName(tx, p, u.name)
		unixNames.Delete(tx.Tx, kv.Uint64Key(u.principal.Born))
	}
}
