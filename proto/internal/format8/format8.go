// Package format8 holds the words that the state machine's messages had up to format 8.
//
// Each table maps a template of format 9 to the template of format 8. Both take the same arguments.
// Logs of the releases replay only with these exact words, so add no entry and change none.
package format8

// addedText has sentences that format 9 adds to another message.
var addedText = map[string]string{
	"this id was refused earlier, so use a new id to try again; its stored refusal is: %s": "%s",
}

var tables = []map[string]string{addedText, accessTemplates, ledgerTemplates, usageTemplates, workTemplates}

// Template returns the template that format 8 used in place of current, and whether it differs.
func Template(current string) (template string, isReworded bool) {
	for _, table := range tables {
		if earlier, ok := table[current]; ok {
			return earlier, true
		}
	}
	return current, false
}
