package console

import (
	"cmp"
	"html/template"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"golang.org/x/crypto/ssh"

	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/textfile"
)

// functions are the helper functions that the HTML templates can call.
var functions = template.FuncMap{
	"day":           day,
	"money":         money,
	"field":         fieldOf,
	"zero":          isZero,
	"resourcename":  resourceName,
	"accountname":   func(account string) string { return strings.TrimPrefix(account, "/account/") },
	"resourcenote":  resourceNote,
	"claimholder":   claimHolder,
	"resourcenames": resourceNames,
	"quantity":      func(name string, n uint64) string { return unit.Unit(name).Round(n) },
	"limit":         func(name, text string) string { return unit.Unit(name).FormatLimit(text) },
	"time":          timeText,
	"times":         readableTimes,
	"lastday":       lastDay,
	"size":          textfile.FormatSize,
	"do":            formAddress,
	"address":       address,
	"file":          filePage,
	"jobstate":      jobStateWord,
	"plainlog":      plainLog,
	"accessend":     accessEnd,
	"filename":      fileName,
	"resource":      resourcePage,
	"failure":       func(reason string) string { return cmp.Or(failureReasons[reason], reason) },
	"fingerprint":   fingerprint,
	"unixday":       func(seconds int64) string { return at(seconds*int64(time.Second), dayLayout) },
	"unixtime":      func(seconds int64) string { return timeText(seconds * int64(time.Second)) },
	"base":          func(path string) string { return path[strings.LastIndexByte(path, '/')+1:] },
	"page":          pageOf,
	"crumbs":        crumbs,
	"negative":      func(amount string) bool { return strings.HasPrefix(amount, "-") },
	"groups":        groups,
	"sentence":      sentence,
	"headline":      auditHeadline,
	"reworded":      inConsoleWords,
	"person":        showPerson,
	"personlogin":   showPersonLogin,
	"named":         showNamed,
	"join":          strings.Join,
	"folder":        func(path string) string { return path[:strings.LastIndexByte(path, '/')+1] },
	"release":       func(version string) string { name, _, _ := strings.Cut(version, " "); return name },
	"spending":      spendingAddress,
	"about":         about,
	"groupname":     groupName,
	"others":        othersText,
}

// money writes an amount with its asset, as forms accept it.
func money(amount, asset string) string { return unit.Amount(amount, asset) }

func isZero(amount string) bool { return strings.Trim(amount, "-0.") == "" }

// resourceName is the path of a resource as people say it.
func resourceName(resource string) string { return strings.TrimPrefix(resource, "/resource/") }

func isAtOrBelow(path, top string) bool { return path == top || strings.HasPrefix(path, top+"/") }

const dayLayout = "2 Jan 2006"

func day(nanos int64) string { return at(nanos, dayLayout) }

// about returns a request's headline, or else the first line of its summary and how many more there are.
func about(r *pb.AskedCommand) string {
	if headline := cmp.Or(payerHeadline(r), linkHeadline(r), r.Headline); headline != "" {
		return headline
	}
	switch len(r.Summary) {
	case 0:
		return r.Command
	case 1:
		return r.Summary[0]
	}
	return r.Summary[0] + ", and " + strconv.Itoa(len(r.Summary)-1) + " more"
}

// at formats a time in UTC.
func at(nanos int64, layout string) string {
	if nanos == 0 {
		return "–"
	}
	return time.Unix(0, nanos).UTC().Format(layout)
}

const timeLayout = "2 Jan 2006, 15:04 UTC"

func timeText(nanos int64) string { return at(nanos, timeLayout) }

// quotedText matches what a message quotes, such as the name of a file.
const quotedText = `"(?:[^"\\]|\\.)*"`

var (
	timestamp = lazyRegexp(quotedText + `|(?:^|[ (])\d{4}-\d\d-\d\dT[\d:.]+Z`)
	// flagHint is how a message names the command line's flag for a setting, as in "the metric (--metric) is required".
	flagHint  = lazyRegexp(quotedText + `| \(--[a-z-]+(?: \w+)?\)`)
	endOfWord = lazyRegexp(`^[).,:;]*(?:\s|$)`)
)

// reword replaces the matches of a pattern in a message. It keeps those that are quoted or are only the start of a word,
// because a user wrote them.
func reword(message string, pattern *regexp.Regexp, replace func(string) string) string {
	var reworded strings.Builder
	done := 0
	for _, match := range pattern.FindAllStringIndex(message, -1) {
		start, end := match[0], match[1]
		if message[start] != '"' && endOfWord().MatchString(message[end:]) {
			reworded.WriteString(message[done:start] + replace(message[start:end]))
			done = end
		}
	}
	return reworded.String() + message[done:]
}

// readableTimes rewrites the RFC 3339 times in a text from the API as the console writes them.
func readableTimes(text string) string {
	return reword(text, timestamp(), func(found string) string {
		instant := strings.TrimLeft(found, " (")
		t, err := time.Parse(time.RFC3339Nano, instant)
		if err != nil {
			return found
		}
		return strings.TrimSuffix(found, instant) + t.Format(timeLayout)
	})
}

// lastDay formats the last day of a period. end is exclusive, so an end at midnight on 1 May is shown as 30 April.
func lastDay(end int64) string { return at(max(end-1, 0), dayLayout) }

// fingerprint names an SSH public key by its hash and comment.
func fingerprint(line string) string {
	key, comment, _, _, err := ssh.ParseAuthorizedKey([]byte(line))
	if err != nil {
		return line
	}
	return ssh.FingerprintSHA256(key) + " " + comment
}

// sections maps top-level directories to the parts of the console that show them.
var sections = map[string]string{"account": "accounts", "project": "projects", "user": "users"}

// pageOf returns the address of the page for a path.
func pageOf(path string) string {
	top, rest, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if section := sections[top]; section != "" {
		return address("/" + section + "/" + rest)
	}
	return address("/tree" + path)
}

// groups splits an amount at the thousands. CSS adds the commas, so a copied amount has none.
func groups(amount string) (parts []string) {
	whole, _, _ := strings.Cut(amount, ".")
	if strings.Trim(whole, "-0123456789") != "" {
		return []string{amount} // "unlimited"
	}
	for end := len(whole) - 3; end > 0 && whole[end-1] != '-'; end -= 3 {
		parts = append([]string{amount[end:]}, parts...)
		amount = amount[:end]
	}
	return append([]string{amount}, parts...)
}

// sentence prepares a message of the API for a page. It rewrites its times and its advice, drops its hints at flags,
// capitalizes it and adds a full stop.
func sentence(message string) string {
	message = readableTimes(reword(inConsoleWords(message), flagHint(), func(string) string { return "" }))
	if message == "" || strings.HasPrefix(message, "/") {
		return message
	}
	_, size := utf8.DecodeRuneInString(message)
	message = strings.ToUpper(message[:size]) + message[size:]
	if strings.HasSuffix(message, ".") || strings.HasSuffix(message, "?") {
		return message
	}
	return message + "."
}

// crumb is one link of a breadcrumb trail.
type crumb struct{ Name, Page string }

func crumbs(path string) (all []crumb) {
	for i := 1; i < len(path); i++ {
		if path[i] == '/' {
			all = append(all, crumb{path[strings.LastIndexByte(path[:i], '/')+1 : i], pageOf(path[:i])})
		}
	}
	if path != "/" {
		all = append(all, crumb{path[strings.LastIndexByte(path, '/')+1:], ""})
	}
	return all
}

// roleWords describes a set of alternative roles.
func roleWords(roles []*pb.RoleName) string {
	var names []string
	for _, r := range roles {
		switch {
		case r.Redacted:
			names = append(names, "a hidden role")
		case r.Dangling:
			names = append(names, r.Path+" (deleted)")
		default:
			names = append(names, r.Path)
		}
	}
	if len(names) == 0 {
		return "nobody"
	}
	return strings.Join(names, " or ")
}

// clauseWords describes the roles that a clause requires.
func clauseWords(c *pb.Clause) string {
	if len(c.Sets) == 0 {
		return "no role"
	}
	var sets []string
	for _, set := range c.Sets {
		if len(set.Roles) == 0 {
			return "a role that does not exist"
		}
		sets = append(sets, roleWords(set.Roles))
	}
	return strings.Join(sets, ", and also ")
}

// lazyRegexp compiles a pattern at its first use, because every command of the program initializes this package.
func lazyRegexp(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}
