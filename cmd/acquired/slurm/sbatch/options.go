// Package sbatch reads the #SBATCH lines of a script that was written for Slurm.
package sbatch

import (
	"fmt"
	"strings"

	"acquired/server/shared/frontend/jobspec"
)

const marker = jobspec.Marker

// option is one option of an #SBATCH line, under its long name.
type option struct {
	line        int
	name, value string
}

func (o option) String() string {
	switch {
	case len(o.name) == 1:
		return strings.TrimSpace("-" + o.name + " " + o.value)
	case o.value == "":
		return "--" + o.name
	}
	return "--" + o.name + "=" + o.value
}

// refusal returns an error that names the option and its line.
func (o option) refusal(reason error) error {
	return fmt.Errorf("line %d: %s %s: %w", o.line, marker, o, reason)
}

var longNames = map[string]string{
	"a": "array", "A": "account", "c": "cpus-per-task", "d": "dependency", "D": "chdir", "e": "error", "G": "gpus",
	"J": "job-name", "n": "ntasks", "N": "nodes", "o": "output", "p": "partition", "t": "time",
	"depend": "dependency", "workdir": "chdir", "out": "output", "err": "error", "tasks": "ntasks", "tasks-per-node": "ntasks-per-node",
}

// readOptions returns the #SBATCH options above the script's first command, where Slurm stops reading. The notes
// describe lines and words that look like options, but are ignored.
func readOptions(script []byte) (options []option, notes []string, err error) {
	number, pastHeader := 0, false
	for line := range strings.Lines(string(script)) {
		number++
		trimmed := strings.TrimSpace(line)
		text, isDirective := strings.CutPrefix(trimmed, marker)
		switch {
		case !isDirective:
			pastHeader = pastHeader || trimmed != "" && trimmed[0] != '#'
		case pastHeader:
			notes = append(notes, fmt.Sprintf("line %d: as in Slurm, it must come before the first command", number))
		case !strings.HasPrefix(line, marker):
			notes = append(notes, fmt.Sprintf("line %d: as in Slurm, it must not be indented", number))
		default:
			words, closed := splitWords(text)
			if !closed {
				return nil, nil, fmt.Errorf("line %d: a quote is not closed", number)
			}
			found, stray := optionsIn(number, words)
			options = append(options, found...)
			for _, word := range stray {
				if strings.EqualFold(word, "hetjob") || strings.EqualFold(word, "packjob") {
					return nil, nil, fmt.Errorf("line %d: %s %s: a job has one size and runs on one machine, so request the total of all components, or submit them separately",
						number, marker, word)
				}
				notes = append(notes, fmt.Sprintf("line %d: %q is not an option", number, word))
			}
		}
	}
	return options, notes, nil
}

// optionsIn accepts --name=value, --name value, -Xvalue and -X value.
func optionsIn(line int, words []string) (options []option, stray []string) {
	for i := 0; i < len(words); i++ {
		o, hasValue := option{line: line}, false
		switch word := words[i]; {
		case len(word) > 2 && strings.HasPrefix(word, "--"):
			o.name, o.value, hasValue = strings.Cut(word[2:], "=")
		case len(word) > 1 && word[0] == '-':
			o.name, o.value, hasValue = word[1:2], word[2:], len(word) > 2
		default:
			stray = append(stray, word)
			continue
		}
		if !hasValue && i+1 < len(words) && !strings.HasPrefix(words[i+1], "-") {
			i++
			o.value = words[i]
		}
		if long, ok := longNames[o.name]; ok {
			o.name = long
		}
		options = append(options, o)
	}
	return options, stray
}

// splitWords follows sbatch rather than a shell: nothing is expanded, and an unquoted # starts a
// comment even within a word.
func splitWords(text string) (words []string, closed bool) {
	var word []rune
	var quote rune
	inWord, escaped := false, false
	endWord := func() {
		if inWord {
			words = append(words, string(word))
		}
		word, inWord = nil, false
	}
	for _, r := range text {
		switch {
		case escaped:
			word, escaped = append(word, r), false
		case r == '\\':
			inWord, escaped = true, true
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word = append(word, r)
		case r == '"' || r == '\'':
			inWord, quote = true, r
		case r == '#':
			endWord()
			return words, true
		case r == ' ' || r == '\t':
			endWord()
		default:
			word, inWord = append(word, r), true
		}
	}
	endWord()
	return words, quote == 0
}
