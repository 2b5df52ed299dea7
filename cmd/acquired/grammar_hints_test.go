package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/clitest"
)

var (
	mention = regexp.MustCompile("(?:^|[\\s\"'`(>])acquired ")
	// commandCue precedes a command, as opposed to a sentence about the program.
	commandCue = regexp.MustCompile("(: |\\b(run|see|use) |`| \"|\\$ |<code>)acquired $")
	commandEnd = regexp.MustCompile("[\n`|;()<]|\"([ .,:]|$)|[.,:]( |$)|(^| )(and|or|for|with|acquired) ")
	quotedText = regexp.MustCompile(` '[^'\n]*'| "[^"\n]*"`)
	plainWord  = regexp.MustCompile(`^[a-z][a-z-]*$`)
	longFlag   = regexp.MustCompile(`^--([a-z][a-z0-9-]*)(=|$)`)
	// versionLabel matches the labels of keys and signed documents, which look like commands.
	versionLabel = regexp.MustCompile(`^[a-z -]+ v\d`)
	parenthesis  = regexp.MustCompile(`\(([a-z][a-z -]*)`)
	codeSpan     = regexp.MustCompile("`([a-z][^`\n]*)`")
)

// commandProblems parses each command that a text mentions.
func commandProblems(root *cobra.Command, text string) (problems []string) {
	for _, at := range mention.FindAllStringIndex(text, -1) {
		line, _, _ := strings.Cut(text[at[1]:], "\n")
		line = commandEnd.Split(quotedText.ReplaceAllString(line, " TEXT"), 2)[0]
		words := strings.Fields(line)
		before := text[max(0, at[0]-8):at[1]]
		isCued := commandCue.MatchString(before) && !strings.Contains(before, "prints `")
		cmd, _, _ := root.Find(words)
		mayBeProse := cmd == root || cmd.Parent() == root && words[0] != cmd.Name() // "acquired prices each record"
		if mayBeProse && !isCued || versionLabel.MatchString(line) {
			continue
		}
		if problem := commandProblem(root, words); problem != "" {
			problems = append(problems, fmt.Sprintf("acquired %s: %s", line, problem))
		}
	}
	return problems
}

func commandProblem(root *cobra.Command, words []string) string {
	cmd, rest, _ := root.Find(words)
	if !isPreferredSpelling(cmd, words) {
		return "use the preferred name"
	}
	if isNoun(cmd) && len(rest) > 0 && plainWord.MatchString(rest[0]) {
		return "there is no such command"
	}
	for i, word := range rest {
		if word == "--" && cmd.CommandPath() == "acquired request make" {
			return commandProblem(root, rest[i+1:])
		}
		if word == "--" || word == "--help" || isNoun(cmd) {
			break
		}
		if flag := longFlag.FindStringSubmatch(word); flag != nil && cmd.Flag(flag[1]) == nil {
			return "there is no flag " + word
		}
	}
	return ""
}

func isPreferredSpelling(cmd *cobra.Command, words []string) bool {
	isMissing := func(name string) bool { return !slices.Contains(words, name) }
	return !isSynonym(cmd) && !slices.ContainsFunc(strings.Fields(cmd.CommandPath())[1:], isMissing)
}

// textsOf returns the strings of a Go file, or the whole of a template.
func textsOf(t *testing.T, path string) (texts []string) {
	source := clitest.ReadFile(t, path)
	if filepath.Ext(path) != ".go" {
		return []string{source}
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(node ast.Node) bool {
		if field, ok := node.(*ast.KeyValueExpr); ok && fmt.Sprint(field.Key) == "Example" {
			return false // checked in the help, once the command has its final name
		}
		texts = append(texts, joinedString(node))
		return true
	})
	return texts
}

// joinedString returns the text of a literal or a concatenation, with X for each part that is computed.
func joinedString(node ast.Node) string {
	switch node := node.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(node.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		if node.Op == token.ADD {
			return joinedString(node.X) + joinedString(node.Y)
		}
	}
	return "X"
}

func TestGrammarHintsNameRealCommands(t *testing.T) {
	root := commandTree()
	for _, top := range []string{"client", "cmd", "fsm", "server"} {
		err := filepath.WalkDir(filepath.Join(repository, top), func(path string, _ fs.DirEntry, err error) error {
			isSource := slices.Contains([]string{".go", ".html"}, filepath.Ext(path)) && !strings.HasSuffix(path, "_test.go")
			if err != nil || !isSource {
				return err
			}
			text := strings.Join(textsOf(t, path), "\n")
			if top == "fsm" || filepath.Base(path) == "advice_words.go" { // the console quotes the stored refusals there
				text = help.RespellRefusal(text)
			}
			for _, problem := range commandProblems(root, text) {
				t.Errorf("%s: %s", path, problem)
			}
			for _, aside := range matches(parenthesis, text) {
				if cmd, _, _ := root.Find(strings.Fields(aside)); isSynonym(cmd) {
					t.Errorf("%s: %s: use the preferred name", path, aside)
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestGrammarHelpNamesRealCommands(t *testing.T) {
	root := commandTree()
	for _, cmd := range commandsFrom(root) {
		if isSynonym(cmd) {
			continue // its examples may show either name
		}
		for _, problem := range commandProblems(root, cmd.Long+"\n"+cmd.Example+"\n"+cmd.LocalFlags().FlagUsages()) {
			t.Errorf("the help of %s: %s", cmd.CommandPath(), problem)
		}
	}
}

func TestGrammarManualUsesPreferredNames(t *testing.T) {
	root := commandTree()
	for _, page := range documents(t) {
		if filepath.Base(page) == "CHANGELOG.md" {
			continue // it names the commands of earlier releases
		}
		text := clitest.ReadFile(t, page)
		for _, problem := range commandProblems(root, text) {
			t.Errorf("%s: %s", page, problem)
		}
		for _, span := range matches(codeSpan, text) {
			words := strings.Fields(span)
			if cmd, _, _ := root.Find(words); cmd == root || len(words) == 1 {
				continue
			}
			if problem := commandProblem(root, words); problem != "" {
				t.Errorf("%s: %s: %s", page, span, problem)
			}
		}
	}
}

func TestGrammarWrongHintsAreFound(t *testing.T) {
	root := commandTree()
	for _, hint := range []string{
		"see acquired projekt list",
		"acquired project frobnicate does that",
		"acquired project ls",
		"acquired identity whoami",
		"acquired project show %s --frobnicate",
		"acquired request make --reason 'a, b' -- claim limit",
	} {
		if got := commandProblems(root, hint); len(got) != 1 {
			t.Errorf("%s: got %q, want one problem", hint, got)
		}
	}
}
