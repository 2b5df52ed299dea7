package released

import (
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"acquired/fsm"
	pb "acquired/proto/acquired/v1"
)

var updateTable = flag.Bool("update", false, "rewrite fsm/system/released.txt and ordinary/outcomes.md")

const tableFile = "../../fsm/system/released.txt"

// TestReleasedTable checks the table with which nodes decide what an older release can apply
// against the source of each release.
func TestReleasedTable(t *testing.T) {
	t.Parallel()
	var want strings.Builder
	listed := make(map[string]bool)
	for _, release := range releases(t) {
		for _, name := range slices.Sorted(maps.Keys(namesIn(t, sourceOf(t, release)))) {
			if !listed[name] {
				listed[name] = true
				fmt.Fprintf(&want, "%d %s\n", formatOf(t, release), name)
			}
		}
	}
	if *updateTable {
		if err := os.WriteFile(tableFile, []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(tableFile)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want.String(), string(got)); diff != "" {
		t.Errorf("%s differs from the releases; -update rewrites it (-want +got):\n%s", tableFile, diff)
	}
}

// The table of the next release is generated from today's source.
func TestEveryCommandIsFoundInTheSource(t *testing.T) {
	t.Parallel()
	found := namesIn(t, "../..")
	for _, domain := range fsm.Domains {
		for _, definition := range domain.Commands.Commands {
			if !found[definition.Name] {
				t.Errorf("the definition of %s does not match %s", definition.Name, commandDefinition)
			}
		}
	}
}

var commandDefinition = regexp.MustCompile(`command\.Define\(&[\w.]+, "([a-z_.]+)"`)

// forwardedReads are the reads that a follower passes to the leader with AskLeader. Their format is
// checked like that of a write.
var forwardedReads = map[string]bool{pb.Usage_SlurmJobs_FullMethodName: true}

// namesIn returns the commands and forwarded calls in a source tree, and the fields and enum values
// that can occur in their requests or in a log entry.
func namesIn(t *testing.T, source string) map[string]bool {
	t.Helper()
	names := make(map[string]bool)
	var protos []string
	tree := os.DirFS(source)
	err := fs.WalkDir(tree, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && !strings.Contains(path, "/") && !slices.Contains([]string{".", "fsm", "proto"}, path):
			return fs.SkipDir
		case strings.HasPrefix(path, "proto/acquired/") && strings.HasSuffix(path, ".proto"):
			protos = append(protos, strings.TrimPrefix(path, "proto/"))
		case strings.HasPrefix(path, "fsm/") && strings.HasSuffix(path, ".go") && !strings.Contains(path, "test/") && !strings.HasSuffix(path, "_test.go"):
			code, err := fs.ReadFile(tree, path)
			for _, match := range commandDefinition.FindAllSubmatch(code, -1) {
				names[string(match[1])] = true
			}
			return err
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	compiler := protocompile.Compiler{
		Resolver: protocompile.WithStandardImports(&protocompile.SourceResolver{ImportPaths: []string{filepath.Join(source, "proto")}}),
	}
	files, err := compiler.Compile(t.Context(), protos...)
	if err != nil {
		t.Fatal(err)
	}
	requests := commandRequests(t, names)
	for _, file := range files {
		for i := range file.Messages().Len() {
			m := file.Messages().Get(i)
			inLog := filepath.Base(file.Path()) == "log.proto" && !strings.HasSuffix(string(m.Name()), "Response")
			if inLog || requests[m.FullName()] {
				addFields(names, m)
			}
		}
		for i := range file.Services().Len() {
			if file.Package() == "acquired.v1" {
				addCalls(names, file.Services().Get(i))
			}
		}
	}
	return names
}

// commandRequests returns the request messages of the named commands. Those that only the cluster
// proposes belong to no call.
func commandRequests(t *testing.T, commands map[string]bool) map[protoreflect.FullName]bool {
	t.Helper()
	requests := make(map[protoreflect.FullName]bool)
	for _, domain := range fsm.Domains {
		for _, d := range domain.Commands.Commands {
			empty, err := d.Decode(nil)
			if err != nil {
				t.Fatal(err)
			}
			if commands[d.Name] {
				requests[empty.ProtoReflect().Descriptor().FullName()] = true
			}
		}
	}
	return requests
}

func addCalls(names map[string]bool, service protoreflect.ServiceDescriptor) {
	for i := range service.Methods().Len() {
		m := service.Methods().Get(i)
		name := fmt.Sprintf("/%s/%s", service.FullName(), m.Name())
		options, _ := m.Options().(*descriptorpb.MethodOptions)
		isRead := options.GetIdempotencyLevel() == descriptorpb.MethodOptions_NO_SIDE_EFFECTS
		if !isRead || forwardedReads[name] {
			names[name] = true
			addFields(names, m.Input())
		}
	}
}

func addFields(names map[string]bool, m protoreflect.MessageDescriptor) {
	for i := range m.Fields().Len() {
		field := m.Fields().Get(i)
		if names[string(field.FullName())] {
			continue
		}
		names[string(field.FullName())] = true
		if field.IsMap() {
			field = field.MapValue()
		}
		if field.Message() != nil {
			addFields(names, field.Message())
		}
		if enum := field.Enum(); enum != nil {
			for j := range enum.Values().Len() {
				names[string(enum.Values().Get(j).FullName())] = true
			}
		}
	}
}
