package format8

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// These files list the state machine's texts by package, because recorded logs cover only half of its refusals.
// Remove a line only if no command can store, return or audit that text.
const (
	wordsOfFormat8 = "testdata/01211b33.txt"
	// wordsOfFormat9 has the texts that format 9 added or reworded.
	wordsOfFormat9 = "testdata/470710fb.txt"
	// wordsOfFormat10 has the texts that format 10 added.
	wordsOfFormat10 = "testdata/9efa4347.txt"
)

type textInPackage struct{ directory, text string }

func readWords(t *testing.T, file string) (words []textInPackage) {
	t.Helper()
	list, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	directory := ""
	for _, line := range strings.Split(strings.TrimSpace(string(list)), "\n") {
		text, err := strconv.Unquote(line)
		if err != nil {
			directory = line
			continue
		}
		words = append(words, textInPackage{directory, text})
	}
	return words
}

func TestReleasedWordsAreStillProduced(t *testing.T) {
	atFormat8 := make(map[textInPackage]bool)
	fromFormat9 := make(map[textInPackage]bool)
	for _, l := range literalsOfStateMachine(t) {
		fromFormat9[textInPackage{l.directory, l.text}] = true
		text := l.text
		if l.isTemplate {
			text, _ = Template(l.text)
		}
		atFormat8[textInPackage{l.directory, text}] = true
	}
	for _, words := range readWords(t, wordsOfFormat8) {
		if !atFormat8[words] {
			t.Errorf("%s no longer produces %q below format 9", words.directory, words.text)
		}
	}
	for _, words := range readWords(t, wordsOfFormat9) {
		if !fromFormat9[words] {
			t.Errorf("%s no longer produces %q at format 9", words.directory, words.text)
		}
	}
	for _, words := range readWords(t, wordsOfFormat10) {
		if !fromFormat9[words] {
			t.Errorf("%s no longer produces %q at format 10", words.directory, words.text)
		}
	}
}

// A new key would change the words of format 9.
func TestTablesAreFrozen(t *testing.T) {
	isReleased := make(map[string]bool)
	for _, words := range readWords(t, wordsOfFormat9) {
		isReleased[words.text] = true
	}
	for _, table := range tables {
		for current := range table {
			if !isReleased[current] {
				t.Errorf("format 9 does not have %q: put new words behind a format check instead", current)
			}
		}
	}
}

// A key that is used in any other way would give today's words at every format.
func TestKeysAreUsedOnlyAsTemplates(t *testing.T) {
	isUsed := make(map[string]bool)
	for _, l := range literalsOfStateMachine(t) {
		if _, isKey := Template(l.text); isKey && !l.isTemplate {
			t.Errorf("%s: %q is not the template of a fault or a phrase", l.position, l.text)
		}
		isUsed[l.text] = true
	}
	for _, table := range tables {
		for current, earlier := range table {
			if !isUsed[current] {
				t.Errorf("no source under fsm has %q", current)
			}
			if found, _ := Template(current); found != earlier {
				t.Errorf("%q stands for both %q and %q", current, found, earlier)
			}
		}
	}
}

// A dropped argument loses a figure, and a new one could reveal what the caller may not see.
func TestBothWordingsTakeTheSameArguments(t *testing.T) {
	for _, table := range tables {
		for current, earlier := range table {
			if got, want := argumentsOf(current), argumentsOf(earlier); !slices.Equal(got, want) {
				t.Errorf("%q takes %v, and %q takes %v", current, got, earlier, want)
			}
		}
	}
}

var verbPattern = regexp.MustCompile(`%([-+# 0-9.]*)(?:\[(\d+)\])?([a-zA-Z%])`)

// argumentsOf returns the number and verb of each argument that a template uses, such as "2s".
func argumentsOf(template string) []string {
	used := make(map[string]bool)
	number := 0
	for _, match := range verbPattern.FindAllStringSubmatch(template, -1) {
		flags, index, verb := match[1], match[2], match[3]
		if verb == "%" {
			continue
		}
		number++
		if index != "" {
			number, _ = strconv.Atoi(index)
		}
		used[strconv.Itoa(number)+flags+verb] = true
	}
	return slices.Sorted(maps.Keys(used))
}
