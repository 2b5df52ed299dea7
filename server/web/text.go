package web

import (
	"cmp"
	"html/template"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/crypto/ssh"

	pb "acquired/proto/acquired/v1"
	"acquired/server/textfile"
)

// functions are those of the templates.
var functions = template.FuncMap{
	"day":         func(nanos int64) string { return at(nanos, "2 Jan 2006") },
	"time":        timeText,
	"times":       readableTimes,
	"lastday":     lastDay,
	"runsout":     runsOut,
	"size":        textfile.FormatSize,
	"do":          formAddress,
	"address":     address,
	"file":        filePage,
	"filename":    fileName,
	"filecrumbs":  fileCrumbs,
	"resource":    resourcePage,
	"failure":     func(reason string) string { return cmp.Or(failureReasons[reason], reason) },
	"fingerprint": fingerprint,
	"unixday":     func(seconds int64) string { return at(seconds*int64(time.Second), "2 Jan 2006") },
	"unixtime":    func(seconds int64) string { return timeText(seconds * int64(time.Second)) },
	"base":        func(path string) string { return path[strings.LastIndexByte(path, '/')+1:] },
	"page":        pageOf,
	"crumbs":      crumbs,
	"negative":    func(amount string) bool { return strings.HasPrefix(amount, "-") },
	"groups":      groups,
	"sentence":    sentence,
	"person":      showPerson,
	"personlogin": showPersonLogin,
	"named":       showNamed,
	"join":        strings.Join,
	"folder":      func(path string) string { return path[:strings.LastIndexByte(path, '/')+1] },
	"release":     func(version string) string { name, _, _ := strings.Cut(version, " "); return name },
	"about":       about,
	"parts":       func() []part { return parts },
}

// part is an entry of the main menu. Icon is an SVG path in a 16 by 16 box.
type part struct{ At, Address, Name, Icon string }

var parts = []part{
	{"", "/", "Overview", "M2.5 2.5H7V7H2.5zM9 2.5h4.5V7H9zM2.5 9H7v4.5H2.5zM9 9h4.5v4.5H9z"},
	{"projects", "/projects/", "Projects", "M2 12.5v-9h4.5l1.5 2h6v7z"},
	{"allocations", "/allocations/", "Allocations", "M8 14A6 6 0 1 0 8 2a6 6 0 0 0 0 12zM8 2v6l4.2 4.2"},
	{"jobs", "/jobs/", "Jobs", "M8 14A6 6 0 1 0 8 2a6 6 0 0 0 0 12zM6.75 5.75v4.5L10.25 8z"},
	{"files", "/files/", "Files", "M3.5 2H9l3.5 3.5V14h-9zM9 2v3.5h3.5"},
	{"requests", "/requests/", "Requests", "M2 9l2-6h8l2 6v4H2zM2 9h3.5l1 2h3l1-2H14"},
	{"accounts", "/accounts/", "Accounts", "M2 4h12v8.5H2zM2 7h12M4.5 10h3"},
	{"claims", "/claims/", "Resources", "M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3"},
	{"users", "/users/", "Users", "M8 7.5A2.75 2.75 0 1 0 8 2a2.75 2.75 0 0 0 0 5.5zM2.5 14c.5-3 2.5-4.5 5.5-4.5s5 1.5 5.5 4.5"},
	{"tree", "/tree/", "Access", "M5 13.5a2.75 2.75 0 1 0 0-5.5 2.75 2.75 0 0 0 0 5.5zM7 8.8L13 2.8M10.5 5.3l2 2"},
	{"audit", "/audit", "Audit log", "M3 2h10v12H3zM5.5 5.5h5M5.5 8h5M5.5 10.5h3"},
	{"cluster", "/cluster", "Cluster", "M8 5.5A1.75 1.75 0 1 0 8 2a1.75 1.75 0 0 0 0 3.5zM3.75 14a1.75 1.75 0 1 0 0-3.5 1.75 1.75 0 0 0 0 3.5zM12.25 14a1.75 1.75 0 1 0 0-3.5 1.75 1.75 0 0 0 0 3.5zM7.2 5.4l-2.6 5.3M8.8 5.4l2.6 5.3M5.5 12.25h5"},
}

// partOf returns the menu entry that an address belongs to.
func partOf(address string) string {
	at, _, _ := strings.Cut(strings.TrimPrefix(address, "/"), "/")
	if at == "statements" {
		return "projects"
	}
	return at
}

// about returns the first line of a request's summary, and says how many more there are.
func about(r *pb.AskedCommand) string {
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

var timestamp = regexp.MustCompile(` \d{4}-\d\d-\d\dT[\d:.]+Z`)

// readableTimes rewrites the RFC 3339 times in a text from the API as the console writes them.
func readableTimes(text string) string {
	return timestamp.ReplaceAllStringFunc(text, func(found string) string {
		t, err := time.Parse(time.RFC3339Nano, found[1:])
		if err != nil {
			return found
		}
		return " " + t.Format(timeLayout)
	})
}

// lastDay returns the last day of a period that excludes its end.
func lastDay(end int64) string { return at(max(end-1, 0), "2 Jan 2006") }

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

// groups splits an amount at the thousands. CSS spaces the groups, so a copied amount has no gaps.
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

// sentence capitalizes an error message and adds a full stop.
func sentence(message string) string {
	if message == "" || strings.HasPrefix(message, "/") {
		return message
	}
	_, size := utf8.DecodeRuneInString(message)
	return strings.ToUpper(message[:size]) + message[size:] + "."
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
		return "everyone"
	}
	var sets []string
	for _, set := range c.Sets {
		sets = append(sets, roleWords(set.Roles))
	}
	return strings.Join(sets, ", and also ")
}
