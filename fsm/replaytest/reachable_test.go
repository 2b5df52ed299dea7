package replaytest

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// declaration is a function, method or variable at the top level of a package.
type declaration struct {
	// file starts with the import path, as in a coverage profile.
	file                string
	firstLine, lastLine int
	// uses has the names of the declarations that it mentions.
	uses      []string
	reachable bool
}

// references has declarations by their full names. Methods are also listed without their receiver,
// which stands for a call through an interface.
type references map[string][]*declaration

// entryPoints is the name under which references lists the declarations that run without being mentioned.
const entryPoints = "entry points"

type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
}

// reachableDeclarations returns, by file, the declarations that applying a log entry may use.
func reachableDeclarations() (map[string][]*declaration, error) {
	list := exec.Command("go", "list", "-json", "-export", "-deps", "acquired/fsm")
	list.Stderr = os.Stderr
	listing, err := list.Output()
	if err != nil {
		return nil, err
	}
	packages, err := decodeAll[listedPackage](json.NewDecoder(bytes.NewReader(listing)))
	if err != nil {
		return nil, err
	}
	positions := token.NewFileSet()
	compiled := importer.ForCompiler(positions, "gc", func(path string) (io.ReadCloser, error) {
		i := slices.IndexFunc(packages, func(p listedPackage) bool { return p.ImportPath == path })
		return os.Open(packages[i].Export)
	})
	graph := make(references)
	for _, p := range packages {
		if !strings.HasPrefix(p.ImportPath, "acquired/fsm") {
			continue
		}
		if err := graph.addPackage(p, positions, compiled); err != nil {
			return nil, err
		}
	}
	byFile := make(map[string][]*declaration)
	graph.visit(entryPoints, byFile)
	graph.visit("(*acquired/fsm.Machine).Apply", byFile)
	return byFile, nil
}

func (graph references) visit(name string, byFile map[string][]*declaration) {
	for _, d := range graph[name] {
		if d.reachable {
			continue
		}
		d.reachable = true
		byFile[d.file] = append(byFile[d.file], d)
		for _, used := range d.uses {
			graph.visit(used, byFile)
		}
	}
}

func (graph references) addPackage(p listedPackage, positions *token.FileSet, compiled types.Importer) error {
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	info := &types.Info{Defs: make(map[*ast.Ident]types.Object), Uses: make(map[*ast.Ident]types.Object)}
	config := types.Config{Importer: compiled}
	if _, err := config.Check(p.ImportPath, positions, files, info); err != nil {
		return err
	}
	for i, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			names := declaredNames(node, info)
			if len(names) == 0 {
				return true
			}
			d := &declaration{
				file:      p.ImportPath + "/" + p.GoFiles[i],
				firstLine: positions.Position(node.Pos()).Line,
				lastLine:  positions.Position(node.End()).Line,
				uses:      usedNames(node, info),
			}
			if slices.Contains(d.uses, "acquired/fsm/core/command.Define") {
				names = append(names, entryPoints)
			}
			for _, name := range names {
				graph[name] = append(graph[name], d)
			}
			return false
		})
	}
	return nil
}

func declaredNames(node ast.Node, info *types.Info) (names []string) {
	switch node := node.(type) {
	case *ast.FuncDecl:
		names = append(names, fullName(info.Defs[node.Name]))
		if node.Recv != nil {
			names = append(names, interfaceCall(info.Defs[node.Name]))
		} else if node.Name.Name == "init" {
			names = append(names, entryPoints)
		}
	case *ast.ValueSpec:
		for _, name := range node.Names {
			if name.Name == "_" { // it registers something, such as the audit facts of a table
				names = append(names, entryPoints)
			} else {
				names = append(names, fullName(info.Defs[name]))
			}
		}
	}
	return names
}

func usedNames(node ast.Node, info *types.Info) (names []string) {
	ast.Inspect(node, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.KeyValueExpr:
			key, _ := node.Key.(*ast.Ident)
			return !isCalledOutsideLog(info.Uses[key])
		case *ast.Ident:
			if name := fullName(info.Uses[node]); name != "" {
				names = append(names, name)
			}
		}
		return true
	})
	return names
}

// isCalledOutsideLog reports whether a field is one of the two in fsm.Domain that Apply never calls.
func isCalledOutsideLog(field types.Object) bool {
	if field == nil || field.Pkg() == nil || field.Pkg().Path() != "acquired/fsm" {
		return false
	}
	return field.Name() == "Due" || field.Name() == "Restore"
}

// fullName returns the name of a function, method or top-level variable in references, or else "".
func fullName(object types.Object) string {
	switch object := object.(type) {
	case *types.Func:
		receiver := object.Signature().Recv()
		if receiver != nil && types.IsInterface(receiver.Type()) {
			return interfaceCall(object)
		}
		return object.Origin().FullName()
	case *types.Var:
		if object.Pkg() != nil && object.Parent() == object.Pkg().Scope() {
			return object.Pkg().Path() + "." + object.Name()
		}
	}
	return ""
}

func interfaceCall(method types.Object) string { return "method " + method.Id() }
