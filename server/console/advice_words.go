package console

import (
	"regexp"
	"strings"
	"sync"
)

// The API's refusals and warnings give their advice in terms of the command line, and the text of a command's refusal
// cannot change. This file rewords that advice where the console has a page for it. Advice that only the command line
// can follow stays as it is.

// A rewording replaces a phrase of the API. In said, %s stands for one word, which shown can repeat as $1, $2 and so on.
type rewording struct{ said, shown string }

var rewordings = []rewording{
	// Money.
	{`name another account with --refund-to`, "name a fallback account"},
	{`and --refund-to requires Spend on it`, "and a fallback account requires Spend on it"},
	{`see "acquired usage bills --unpaid"`, "see the project's statements"},
	{`see "acquired usage bills"`, "see the project's statements"},
	{`list them with "acquired usage bills", and settle them with "acquired usage settle"`, "try again when they have been settled"},
	{`use "acquired usage plan correct"`, "choose Correct beside the price"},
	{`set future prices with "acquired usage plan put"`, "choose Change beside the price to set a future one"},
	{`to change the account, edit the output of "acquired price show %s -o yaml", and give it to "acquired price put"`, "enter that account, because all its prices share it"},
	{`remove them (--no-tiers) and set them again`, "remove them under Discounts and set them again"},
	{`award with "acquired allocation change %s --renews none"`, `award with "Change what it renews" on the project's page`},
	{`(on the project's page, or with acquired usage pay)`, "on the project's page"},
	{`refund them with acquired job refund ID AMOUNT --reason TEXT`, "choose Refund on the page of each"},
	{`have paid with acquired usage credit`, "have paid with a credit on the project's statement"},
	{`backdate funds and run acquired usage reassign`, "backdate funds, and choose Move paid charges on the project's page"},
	{`specify the credit's amount, and the month or day that it was given for`, "a credit for one day needs that day, and the refund of a job is not a credit"},
	{`no mail server is set, or its events leave out %s`, "no mail server is set to send them. Ask an operator to set one up, or download each statement from its project's page"},
	{`are allowed (scale %s)`, "are allowed"},
	{`see acquired usage settle --help`, "not paid out yet"},
	{`pay it, and run "acquired usage settle"`, "the project needs funds to pay it"},
	{`(create it with "acquired resource create %s")`, "(create it under Resources)"},

	// Files and jobs.
	{`add --purge to delete them permanently`, "move its files to the trash, and empty the trash first"},
	{`to add one with "acquired drive store put"`, "to add one"},
	{"an admin can do that with `acquired drive place`", "an admin can do that"},
	{`that folder again, for example with acquired drive mkdir`, "that folder again"},
	{`backers (people whose permissions it relies on)`, "people whose permissions it relies on"},
	{`share %s does not allow`, "the share does not allow"},
	{`share %s not found`, "the share was not found"},

	// People and access.
	{"end that with `acquired project member rm`", "end that under Members on the project's page"},
	{"give access with `acquired permission grant`", "choose Grant access on its page"},
	{`ask an admin to add the key, or to give the source a --key-lifetime`, "ask an admin to add the key"},
	{`to end all logins and access keys: acquired identity revoke %s`, "to end all logins and access keys, choose Log out everywhere"},
}

// rewordingPatterns has the pattern of each of rewordings.
var rewordingPatterns = sync.OnceValue(func() (patterns []*regexp.Regexp) {
	for _, r := range rewordings {
		phrase := strings.ReplaceAll(regexp.QuoteMeta(r.said), "%s", `([^\s"]+)`)
		patterns = append(patterns, regexp.MustCompile(quotedText+"|"+phrase))
	}
	return patterns
})

// start returns the phrase up to its first variable word.
func (r rewording) start() string {
	start, _, _ := strings.Cut(r.said, "%s")
	return start
}

// inConsoleWords applies rewordings to a message of the API.
func inConsoleWords(message string) string {
	for i, r := range rewordings {
		if strings.Contains(message, r.start()) {
			pattern := rewordingPatterns()[i]
			message = reword(message, pattern, func(found string) string { return pattern.ReplaceAllString(found, r.shown) })
		}
	}
	return message
}
