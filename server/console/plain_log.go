package console

import (
	"regexp"
	"strings"
	"sync"
)

// escapeSequence matches a terminal's control sequences, window titles and links, and two-character escapes.
var escapeSequence = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\x1b(\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b\n]*(\x07|\x1b\\)|[ -/]*[0-~])`)
})

// plainLog makes output that was meant for a terminal readable elsewhere. It removes colours, and keeps
// only the last state of a line that was redrawn, such as a progress bar.
func plainLog(output string) string {
	lines := strings.Split(escapeSequence().ReplaceAllString(output, ""), "\n")
	for i, line := range lines {
		line = strings.TrimRight(line, "\r")
		lastDrawn := line[strings.LastIndexByte(line, '\r')+1:]
		lines[i] = applyBackspaces(lastDrawn)
	}
	return strings.Join(lines, "\n")
}

// applyBackspaces renders a line as a terminal would. A backspace only moves the cursor left, and later characters
// overwrite the earlier ones.
func applyBackspaces(line string) string {
	var shown []rune
	cursor := 0
	for _, r := range line {
		switch {
		case r == '\b':
			cursor = max(cursor-1, 0)
			continue
		case r == '\a':
			continue
		case cursor < len(shown):
			shown[cursor] = r
		default:
			shown = append(shown, r)
		}
		cursor++
	}
	return string(shown)
}
