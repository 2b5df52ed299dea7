package usage_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// An alias makes every exported field and method of an internal type permanent, and apidiff does not
// compare the members of internal types. So testdata/aliases.txt lists them. Never change or remove a
// line there. If only billing needs a new member, write a function of the internal package instead.
func TestAliasedTypesKeepTheirMembers(t *testing.T) {
	t.Parallel()
	var got []string
	inspectPackage(t, ".", func(node ast.Node) {
		alias, ok := node.(*ast.TypeSpec)
		if !ok || !alias.Assign.IsValid() {
			return
		}
		internal, name, _ := strings.Cut(types.ExprString(alias.Type), ".")
		got = append(got, exportedMembers(t, filepath.Join("internal", internal), name)...)
	})
	slices.Sort(got)

	listed, err := os.ReadFile("testdata/aliases.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(listed)), "\n")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the members of aliased types differ from testdata/aliases.txt (-listed +now):\n%s", diff)
	}
}

// exportedMembers returns a line for each exported method, exported field and embedded field of a type.
func exportedMembers(t *testing.T, directory, typeName string) (members []string) {
	inspectPackage(t, directory, func(node ast.Node) {
		switch node := node.(type) {
		case *ast.FuncDecl:
			if node.Recv == nil || !node.Name.IsExported() {
				return
			}
			receiver := types.ExprString(node.Recv.List[0].Type)
			if strings.TrimPrefix(receiver, "*") == typeName {
				members = append(members, receiver+"."+node.Name.Name+" "+types.ExprString(node.Type))
			}
		case *ast.TypeSpec:
			if node.Name.Name == typeName {
				members = append(members, exportedFields(node)...)
			}
		}
	})
	return members
}

func exportedFields(spec *ast.TypeSpec) (fields []string) {
	structure, ok := spec.Type.(*ast.StructType)
	if !ok {
		return []string{spec.Name.Name + " " + types.ExprString(spec.Type)}
	}
	for _, field := range structure.Fields.List {
		fieldType := types.ExprString(field.Type)
		if len(field.Names) == 0 {
			fields = append(fields, spec.Name.Name+" embeds "+fieldType)
		}
		for _, name := range field.Names {
			if name.IsExported() {
				fields = append(fields, spec.Name.Name+"."+name.Name+" "+fieldType)
			}
		}
	}
	return fields
}

// inspectPackage visits the syntax of a package, without its tests.
func inspectPackage(t *testing.T, directory string, visit func(ast.Node)) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(directory, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			visit(node)
		}
	}
}
