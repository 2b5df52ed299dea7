package released

import (
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/fsm"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
)

// These guards fail when the product gains something that the cluster of TestOlderCommandLines
// does not use, so that no older command line meets it first at a user's site.

// wantEverythingInTree checks that the tree has every operation, kind of node and kind of annotation.
func wantEverythingInTree(t *testing.T, nodes []*pb.ExportedNode) {
	t.Helper()
	contents := new(pb.Annotation).ProtoReflect().Descriptor().Oneofs().ByName("content")
	used := make(map[string]bool)
	for _, n := range nodes {
		used["kind of node "+n.Node.Kind] = true
		for _, a := range n.Annotations {
			used["operation "+a.GetClause().GetOperation()] = true
			used["kind of annotation "+string(a.ProtoReflect().WhichOneof(contents).Name())] = true
		}
	}
	var wanted []string
	for _, operation := range command.Operations() {
		wanted = append(wanted, "operation "+operation.String())
	}
	const noKind = tree.Kind(255)
	for kind := range noKind {
		if kind.String() != noKind.String() {
			wanted = append(wanted, "kind of node "+kind.String())
		}
	}
	for i := range contents.Fields().Len() {
		wanted = append(wanted, "kind of annotation "+string(contents.Fields().Get(i).Name()))
	}
	for _, name := range wanted {
		if !used[name] {
			t.Errorf("the cluster does not use the %s: add a command to %s", name, todayFile)
		}
	}
}

// wantEveryEnumValue checks that today.session names each enum value that the last release's
// responses cannot have. The releases have no enums at all.
func wantEveryEnumValue(t *testing.T) {
	t.Helper()
	session, err := os.ReadFile(todayFile)
	if err != nil {
		t.Fatal(err)
	}
	visited := make(map[protoreflect.FullName]bool)
	var visit func(m protoreflect.MessageDescriptor)
	visit = func(m protoreflect.MessageDescriptor) {
		if visited[m.FullName()] || m.ParentFile().Package() != "acquired.v1" {
			return
		}
		visited[m.FullName()] = true
		for i := range m.Fields().Len() {
			field := elementOf(m.Fields().Get(i))
			if field.Message() != nil {
				visit(field.Message())
			}
			if field.Enum() == nil {
				continue
			}
			for j := range field.Enum().Values().Len() {
				if name := string(field.Enum().Values().Get(j).Name()); !strings.Contains(string(session), name) {
					t.Errorf("%s can be %s: add a command that causes this to %s, and name the value in its comment", field.FullName(), name, todayFile)
				}
			}
		}
	}
	for _, service := range api.Services() {
		for i := range service.Methods().Len() {
			visit(service.Methods().Get(i).Output())
		}
	}
}

// wantEveryDomain checks that every domain has records in the data directory of a stopped node.
func wantEveryDomain(t *testing.T, dataDir string) {
	t.Helper()
	keys := slices.Collect(maps.Keys(rowsOf(openState(t, dataDir))))
	for _, domain := range fsm.Domains {
		prefixes := tablePrefixes(domain.Schema)
		inDomain := func(key string) bool {
			return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
		}
		if len(prefixes) > 0 && !slices.ContainsFunc(keys, inDomain) {
			t.Errorf("the domain with the tables %q has no records: add a command to %s", prefixes, todayFile)
		}
	}
}

// tablePrefixes returns what the keys of a schema's tables begin with, which kv does not export.
func tablePrefixes(schema *kv.Schema) (prefixes []string) {
	for _, table := range reflect.ValueOf(schema).Elem().FieldByName("tables").Seq2() {
		prefixes = append(prefixes, string(table.Elem().FieldByName("prefix").Bytes()))
	}
	return prefixes
}
