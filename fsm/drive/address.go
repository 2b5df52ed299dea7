package drive

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// Limits of a name, and of a path within a drive.
const (
	maxName       = 255
	maxDepth      = 64
	maxPathLength = 1024
)

const sharePrefix = "share:"

// address is a parsed path below /drive or below a share.
type address struct {
	text  string
	share command.ID
	names []string
	// folder is set if the path ends in a slash.
	folder bool
}

// parseAddress parses /drive/PROJECT/DRIVE/FILE or share:ID/FILE, and validates each path element.
func parseAddress(s string) (a address, err error) {
	a.text = s
	if len(s) > path.MaxLength+maxPathLength+2 {
		return a, fault.Invalid.New("path %s is too long: it has %d bytes, and the limit within a drive is %d", fault.Quote(s), len(s), maxPathLength)
	}
	s, a.folder = strings.CutSuffix(s, "/")
	rest, ok := strings.CutPrefix(s, string(tree.Drives)+"/")
	if shared, isShare := strings.CutPrefix(s, sharePrefix); isShare {
		var id string
		id, rest, ok = strings.Cut(shared, "/")
		if a.share, err = parseID("share", id); err != nil || !ok {
			return a, err
		}
	}
	if !ok {
		return a, fault.Invalid.New("path %s is neither in a drive, such as /drive/PROJECT/DRIVE/FILE, nor in a share, such as share:81240.1/FILE", fault.Quote(a.text))
	}
	a.names = strings.Split(rest, "/")
	for _, name := range a.names {
		if err := checkName(name); err != nil {
			return a, fault.In("path "+fault.Quote(a.text), err)
		}
	}
	return a, nil
}

// checkAddresses returns an error for the first malformed path.
func checkAddresses(paths ...string) error {
	for _, s := range paths {
		if _, err := parseAddress(s); err != nil {
			return err
		}
	}
	return nil
}

func checkName(name string) error {
	switch {
	case name == "" || len(name) > maxName:
		return fault.Invalid.New("a file or folder name must be 1 to %d bytes long, but has %d bytes", maxName, len(name))
	case name == "." || name == "..":
		return fault.Invalid.New(`the names "." and ".." are not allowed`)
	case !utf8.ValidString(name):
		return fault.Invalid.New("a name must be valid UTF-8")
	case strings.ContainsFunc(name, unicode.IsControl):
		return fault.Invalid.New("a name cannot contain control characters")
	}
	return nil
}

func errNotFound(text string) error { return command.NotFound(path.Path(text)) }

func errExists(text string) error {
	return fault.Exists.New("file or folder %s already exists", text).With("path", text)
}

// nameWithID inserts an id before a name's extension, as in "a (12.1).txt". It shortens the name if necessary.
func nameWithID(name string, id command.ID) string {
	stem, suffix := name, " ("+id.String()+")"
	if dot := strings.LastIndexByte(name, '.'); dot > 0 && len(name)-dot <= 16 {
		stem, suffix = name[:dot], suffix+name[dot:]
	}
	return strings.ToValidUTF8(stem[:min(len(stem), maxName-len(suffix))], "") + suffix
}
