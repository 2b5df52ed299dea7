package notifyapi

import (
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/core/unit"
	"acquired/fsm/identity"
	"acquired/fsm/notify"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// Dates are written as in the console.
const (
	dayLayout  = "2 Jan 2006"
	timeLayout = "2 Jan 2006, 15:04 UTC"
)

// A letter turns an event into the paragraphs of a mail. The event's own fields are formatted for webhooks. Paths
// that the recipient may not view are already masked in the event, so looking them up finds nothing.
type letter struct {
	*outgoing
	// view is the state as the recipient sees it.
	view *command.ReadView
}

// say adds a paragraph. It removes line breaks, so that a name or title cannot inject another paragraph.
func (l letter) say(format string, args ...any) {
	l.paragraphs = append(l.paragraphs, oneLine(fmt.Sprintf(format, args...)))
}

// quote adds a user's text, if there is any. Every line begins with ">", so that it cannot pass for our own text.
func (l letter) quote(author, text string) {
	if text == "" {
		return
	}
	lines := []string{oneLine(author) + " wrote:"}
	for line := range strings.Lines(text) {
		lines = append(lines, strings.TrimSpace("> "+oneLine(line)))
	}
	l.paragraphs = append(l.paragraphs, strings.Join(lines, "\n"))
}

func (l letter) detail(key string) string { return l.event.Detail(key) }

const unnamed = "Someone"

// person returns the name of the principal in a detail, for the start of a sentence.
func (l letter) person(key string) string {
	p, err := path.Parse(l.detail(key))
	if err != nil || !identity.IsPrincipal(tree.Find(l.view, p)) { // hidden, removed, or an operator
		return unnamed
	}
	return notify.NameOf(l.view, p, l.view.Time)
}

// by returns " by NAME" for the principal in a detail, or "" if it cannot be named.
func (l letter) by(key string) string {
	if name := l.person(key); name != unnamed {
		return " by " + name
	}
	return ""
}

// project returns the title of the event's project.
func (l letter) project() string {
	res, err := project.Describe.Ask(l.view, &pb.DescribeProjectRequest{Path: string(l.event.About)})
	if err != nil {
		return "the project"
	}
	return "“" + res.(*pb.ProjectDescription).Title + "”"
}

func (l letter) resource() string {
	return strings.TrimPrefix(l.detail("resource"), string(tree.Resources)+"/")
}

// amount groups the digits of a detail such as "250000.00 SU".
func (l letter) amount(key string) string {
	number, asset, _ := strings.Cut(l.detail(key), " ")
	return unit.Amount(number, asset)
}

// lastDay returns the last day of the period whose end is in a detail.
func (l letter) lastDay(key string) string {
	end, err := time.Parse(time.RFC3339Nano, l.detail(key))
	if err != nil {
		return l.detail(key)
	}
	return lastDay(end.UnixNano())
}

// lastDay formats the last day of a period with an exclusive end: an end at midnight on 1 May gives 30 April.
func lastDay(end int64) string { return time.Unix(0, end-1).UTC().Format(dayLayout) }

// sentence turns a phrase of the state machine into a sentence.
func sentence(phrase string) string {
	_, size := utf8.DecodeRuneInString(phrase)
	return readableDates(strings.ToUpper(phrase[:size])+phrase[size:]) + "."
}

// isoDate matches a month, day or time with the word before it.
var isoDate = regexp.MustCompile(`(\w*) (\d{4}-\d\d(?:-\d\d(?:T[\d:.]+Z)?)?)\b`)

// readableDates rewrites the dates in a sentence of the state machine. An end at midnight becomes the last day.
func readableDates(text string) string {
	return isoDate.ReplaceAllStringFunc(text, func(found string) string {
		word, date, _ := strings.Cut(found, " ")
		if t, err := time.Parse(time.RFC3339Nano, date); err == nil {
			if (word == "until" || word == "end") && t.Equal(t.Truncate(24*time.Hour)) {
				return word + " " + lastDay(t.UnixNano())
			}
			return word + " " + t.Format(timeLayout)
		}
		if day, err := time.Parse(time.DateOnly, date); err == nil && (word == "on" || word == "until") {
			return word + " " + day.Format(dayLayout)
		}
		if month, err := time.Parse("2006-01", date); err == nil && word == "for" {
			return word + " " + month.Format("January 2006")
		}
		return found
	})
}
