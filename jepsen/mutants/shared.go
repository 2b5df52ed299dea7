package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
)

// Compiling a mutant takes much longer than catching it, so most mutants share one build. In that build,
// an edited function begins with a branch for each of its mutants, which runs the edited body instead.

// selectorVariable names the environment variable that activates one mutant of the shared build.
const selectorVariable = "ACQUIRED_MUTANT"

// selectorFile is added to each package that has a branch.
const selectorFile = `package %s

import "os"

var activeMutant = os.Getenv(%q)
`

// A sharedBuild holds the files of the shared build, by path.
type sharedBuild map[string]*goFile

// add includes a mutant, given its edited files. It reports false, and adds nothing, if the mutant needs
// its own build because it changes something outside a function's body.
func (b sharedBuild) add(name string, edited sources) (bool, error) {
	changed := make(map[*function]string)
	for path, source := range edited {
		original, err := b.load(path)
		if err != nil {
			return false, err
		}
		mutated, err := parseFile(path, source)
		if err != nil {
			return false, err
		}
		if mutated.withoutBodies() != original.withoutBodies() {
			return false, nil
		}
		for i, f := range original.functions {
			if body := mutated.functions[i].body; body != f.body {
				changed[f] = body
			}
		}
	}
	for f, body := range changed {
		f.addBranch(name, body)
	}
	return true, nil
}

func (b sharedBuild) load(path string) (*goFile, error) {
	if file, ok := b[path]; ok {
		return file, nil
	}
	source, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	file, err := parseFile(path, string(source))
	if err != nil {
		return nil, err
	}
	b[path] = file
	return file, nil
}

// sources returns the files that the shared build replaces or adds.
func (b sharedBuild) sources() sources {
	files := make(sources)
	for path, file := range b {
		files[path] = file.withBranches()
		selector := filepath.Join(filepath.Dir(path), "active_mutant.go")
		files[selector] = fmt.Sprintf(selectorFile, file.packageName, selectorVariable)
	}
	return files
}

// A goFile is a source file, split at the bodies of its outermost functions.
type goFile struct {
	packageName string
	functions   []*function
	tail        string // the text after the last body
}

// A function is a declaration or literal that is not inside another function.
type function struct {
	before   string // the text between the previous body and this one
	results  string
	body     string // without its braces
	branches string
}

func parseFile(path, source string) (*goFile, error) {
	tree, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	text := func(from, to token.Pos) string { return source[from-tree.FileStart : to-tree.FileStart] }
	file := &goFile{packageName: tree.Name.Name}
	previousEnd := tree.FileStart
	ast.Inspect(tree, func(node ast.Node) bool {
		signature, body := asFunction(node)
		if body == nil {
			return true
		}
		file.functions = append(file.functions, &function{
			before:  text(previousEnd, body.Lbrace+1),
			results: text(signature.Params.End(), signature.End()),
			body:    text(body.Lbrace+1, body.Rbrace),
		})
		previousEnd = body.Rbrace
		return false
	})
	file.tail = text(previousEnd, tree.FileEnd)
	return file, nil
}

// asFunction returns nil for a node that is not a function.
func asFunction(node ast.Node) (*ast.FuncType, *ast.BlockStmt) {
	switch node := node.(type) {
	case *ast.FuncDecl:
		return node.Type, node.Body
	case *ast.FuncLit:
		return node.Type, node.Body
	}
	return nil, nil
}

// addBranch wraps the mutant's body in a closure, which gives it its own labels and named results.
func (f *function) addBranch(mutant, body string) {
	call := fmt.Sprintf("func()%s {%s}()", f.results, body)
	statement := "return " + call
	if f.results == "" {
		statement = call + "; return"
	}
	f.branches += fmt.Sprintf("if activeMutant == %q { %s }\n", mutant, statement)
}

func (file *goFile) withoutBodies() string {
	var text string
	for _, f := range file.functions {
		text += f.before
	}
	return text + file.tail
}

func (file *goFile) withBranches() string {
	var text string
	for _, f := range file.functions {
		text += f.before + f.branches + f.body
	}
	return text + file.tail
}
