package usage

import (
	"fmt"
	"io"
	"strconv"
	"strings"
)

// skippedParts collects skipped lines such as job steps, and reports them as ranges of line numbers for each reason.
// A note for each line would be too much, because a file has more such lines than jobs.
type skippedParts struct {
	reasons []string
	ranges  map[string][][2]int
}

// rangesPerNote is how many ranges of lines one note lists.
const rangesPerNote = 200

func (p *skippedParts) add(w io.Writer, line int, reason string) {
	ranges, known := p.ranges[reason]
	if !known {
		p.reasons = append(p.reasons, reason)
	}
	if last := len(ranges) - 1; last >= 0 && ranges[last][1] == line-1 {
		ranges[last][1] = line
		return
	}
	if len(ranges) == rangesPerNote {
		p.write(w, reason)
	}
	p.ranges[reason] = append(p.ranges[reason], [2]int{line, line})
}

func (p *skippedParts) write(w io.Writer, reason string) {
	var texts []string
	for _, r := range p.ranges[reason] {
		text := strconv.Itoa(r[0])
		if r[1] > r[0] {
			text += "-" + strconv.Itoa(r[1])
		}
		texts = append(texts, text)
	}
	noun := "lines"
	if len(texts) == 1 && !strings.Contains(texts[0], "-") {
		noun = "line"
	}
	clearLine(w)
	fmt.Fprintf(w, "%s %s: skipped: %s\n", noun, strings.Join(texts, ", "), reason)
	p.ranges[reason] = nil
}

func (p *skippedParts) flush(w io.Writer) {
	for _, reason := range p.reasons {
		p.write(w, reason)
	}
}
