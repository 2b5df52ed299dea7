package accessfile

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// Limits of a file of assertions.
const (
	// MaxAssertionsSize is in bytes.
	MaxAssertionsSize = 1 << 20
	// MaxAssertions is the most assertions in one file.
	MaxAssertions = 10_000
)

// Assertion is a statement about who may do what, such as
//
//	/user/hpe/alice may READ /data/x
//	alice may not READ,WRITE /data/hpe/**
//	nobody may ADMIN /role/admin
//	nobody outside /user/hpe may VIEW /data/hpe/**
//	everybody under /user/hpe may VIEW /data/hpe
//	somebody may ADMIN /
//	only /user/a /workload/b may SPEND /account/x
//
// A named subject must be a principal. It is written as its path, or as its last segment if that is unique.
// A path followed by "/**" includes everything below it. An assertion holds as follows:
//
//   - A principal, or "everybody": all the operations are allowed on all the paths.
//   - "may not", or "nobody": none of them is allowed.
//   - "somebody": each operation on each path is allowed to someone, not necessarily the same principal.
//   - "only": the named principals may do all of them, and nobody else may do any.
type Assertion struct {
	// Line is the line number in the file, counting from 1.
	Line int
	// Text is the assertion as it was written, without a comment.
	Text string

	who        quantity
	not        bool
	names      []string  // the named principals
	scope      path.Path // limits nobody, everybody and somebody; empty for all principals
	outside    bool      // selects the principals outside the scope instead
	operations []command.Operation
	target     path.Path
	below      bool // includes the paths below target
}

// quantity is the kind of subject that an assertion has.
type quantity uint8

const (
	byName quantity = iota
	nobody
	everybody
	somebody
	only
)

var quantities = map[string]quantity{"nobody": nobody, "everybody": everybody, "somebody": somebody, "only": only}

// ParseAssertions parses a file with one assertion per line. A "#" starts a comment. The error is a
// fault.Invalid with the file's name and the line.
func ParseAssertions(data []byte, name string) ([]Assertion, error) {
	if len(data) > MaxAssertionsSize {
		return nil, fault.Invalid.New("%s is too large: it has %d bytes, and the limit is %d", name, len(data), MaxAssertionsSize)
	}
	var all []Assertion
	number := 0
	for line := range strings.Lines(string(data)) {
		number++
		text, _, _ := strings.Cut(line, "#")
		words := strings.Fields(text)
		if len(words) == 0 {
			continue
		}
		if len(all) == MaxAssertions {
			return nil, fault.Invalid.New("%s:%d: too many assertions: the limit is %d per file", name, number, MaxAssertions)
		}
		a := Assertion{Line: number, Text: strings.Join(words, " ")}
		if err := a.parse(words); err != nil {
			return nil, fault.Invalid.New("%s:%d: %s", name, number, err)
		}
		all = append(all, a)
	}
	return all, nil
}

func (a *Assertion) parse(words []string) error {
	may := slices.Index(words, "may")
	if may < 1 {
		return fault.Invalid.New("an assertion must have the form: WHO may [not] OPERATIONS PATH")
	}
	if err := a.parseWho(words[:may]); err != nil {
		return err
	}
	rest := words[may+1:]
	if len(rest) > 0 && rest[0] == "not" {
		a.not, rest = true, rest[1:]
	}
	if a.not && a.who != byName {
		return fault.Invalid.New(`%q cannot be combined with "may not": write "nobody may", or name a principal`, words[0])
	}
	if len(rest) < 2 {
		return fault.Invalid.New("an assertion must end with operations and a path")
	}
	if err := a.parseOperations(strings.Join(rest[:len(rest)-1], " ")); err != nil {
		return err
	}
	return a.parseTarget(rest[len(rest)-1])
}

func (a *Assertion) parseWho(words []string) error {
	a.who = quantities[words[0]] // any other word gives byName
	switch {
	case a.who == only:
		return a.parseNames(strings.Fields(strings.ReplaceAll(strings.Join(words[1:], " "), ",", " ")))
	case a.who == byName && len(words) > 1:
		return fault.Invalid.New(`invalid subject %.80q: expected one principal, "nobody", "everybody", "somebody", or "only" and a list of principals`, strings.Join(words, " "))
	case a.who == byName:
		return a.parseNames(words)
	case len(words) == 1:
		return nil
	case len(words) != 3 || words[1] != "under" && words[1] != "outside":
		return fault.Invalid.New(`%q can be followed only by "under PATH" or "outside PATH"`, words[0])
	}
	a.outside = words[1] == "outside"
	scope, err := path.Parse(words[2])
	if err == nil && scope != path.Root && !holdsPrincipals(scope) {
		err = fault.Invalid.New("%s cannot contain principals: use a path below /user or /workload", scope)
	}
	a.scope = scope
	return err
}

// holdsPrincipals reports whether a path is in /user or /workload, where the principals are.
func holdsPrincipals(p path.Path) bool { return p.Under("/user") || p.Under("/workload") }

func (a *Assertion) parseNames(names []string) error {
	if len(names) == 0 {
		return fault.Invalid.New(`"only" must be followed by at least one principal`)
	}
	// A name without a slash is validated as if it were below /user, but is stored as written and resolved later.
	for _, name := range names {
		bare := !strings.Contains(name, "/")
		full := name
		if bare {
			full = "/user/" + name
		}
		p, err := path.Parse(full)
		switch {
		case err != nil:
			return err
		case !holdsPrincipals(p) || p.Depth() < 2:
			return fault.Invalid.New("%s is not a principal: principals are below /user and /workload", p)
		case !bare:
			name = string(p)
		}
		a.names = append(a.names, name)
	}
	return nil
}

func (a *Assertion) parseOperations(list string) error {
	for name := range strings.SplitSeq(list, ",") {
		o, err := command.ParseOperation(strings.TrimSpace(name))
		if err != nil {
			return err
		}
		if !slices.Contains(a.operations, o) {
			a.operations = append(a.operations, o)
		}
	}
	return nil
}

func (a *Assertion) parseTarget(name string) (err error) {
	const all = "/**"
	a.below = strings.HasSuffix(name, all)
	if a.below {
		name = name[:len(name)-len(all)]
		if name == "" {
			name = "/"
		}
	}
	a.target, err = path.Parse(name)
	return err
}
