package clustertest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/drive"
	"acquired/fsm/identity"
	"acquired/proto/api"
)

// TestCallsReachDefinitions: each command and query answers the call of its name, with the
// messages of that, or is one that only the cluster itself gives. And no secret is in a
// command, because commands are in the log.
func TestCallsReachDefinitions(t *testing.T) {
	t.Parallel()
	calls := make(map[string]api.Call)
	methods := methodsIn("acquired.v1")
	for name := range methods {
		c, ok := api.Find(name)
		if !ok {
			t.Fatalf("%s is not found", name)
		}
		calls[c.Command] = c
	}
	calls[identity.RecordVouch.Name] = calls[identity.Vouch.Name]  // its method submits the command
	calls[drive.RecordRead.Name] = api.Call{Unbatched: true}       // so does a download
	calls[identity.RecordRenewal.Name] = api.Call{Unbatched: true} // and RenewCertificate
	calls["history.record_read"] = api.Call{Unbatched: true}       // and each question about the past
	calls["people.record_export"] = api.Call{Unbatched: true}      // and each export of a person
	view := fsm.New(kv.NewMemory()).View(command.Caller{})
	defer view.Close()
	for _, domain := range fsm.Domains {
		for i, d := range append(domain.Commands.Commands, domain.Commands.Queries...) {
			request, err := d.Decode(nil)
			if err != nil {
				t.Fatal(err)
			}
			c, called := calls[d.Name]
			if !called {
				needs, err := d.Needs(view, request)
				if err != nil || len(needs) != 1 || needs[0].Operation != command.ClusterItself {
					t.Errorf("no call reaches %s", d.Name)
				}
				continue
			}
			if c.Unbatched {
				continue // its method knows
			}
			response, err := d.DecodeAnswer(nil)
			if err != nil {
				t.Fatal(err)
			}
			m, isCommand := methods[c.Name], i < len(domain.Commands.Commands)
			got := [2]protoreflect.FullName{request.ProtoReflect().Descriptor().FullName(), response.ProtoReflect().Descriptor().FullName()}
			if want := [2]protoreflect.FullName{m.Input().FullName(), m.Output().FullName()}; got != want {
				t.Errorf("%s takes and gives %v, %s in the .proto %v", d.Name, got, c.Name, want)
			}
			if c.Read == isCommand {
				t.Errorf("%s: the .proto says that it has no side effects: %t; %s is a command: %t", c.Name, c.Read, d.Name, isCommand)
			}
			if secret := secretIn(m.Input(), nil); isCommand && secret != "" {
				t.Errorf("%s has the secret %s: it would be in the log; let the call go alone, and its method seal it", c.Name, secret)
			}
		}
	}
}

// secretIn names a field of the message, or of one in it, that is marked as a secret.
func secretIn(m protoreflect.MessageDescriptor, within []protoreflect.FullName) string {
	for _, outer := range within {
		if outer == m.FullName() {
			return ""
		}
	}
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		if options, _ := f.Options().(*descriptorpb.FieldOptions); options.GetDebugRedact() {
			return string(f.FullName())
		}
		if f.Message() != nil {
			if secret := secretIn(f.Message(), append(within, m.FullName())); secret != "" {
				return secret
			}
		}
	}
	return ""
}

// TestMethodsOfServices: a call that goes alone has a method, and no other has one: it would
// never run.
func TestMethodsOfServices(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../*.go")
	if err != nil {
		t.Fatal(err)
	}
	deeper, err := filepath.Glob("../*/*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	folders, err := filepath.Glob("../*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	written := make(map[string]bool) // "ledger.Document"
	for _, name := range slices.Concat(files, deeper, folders) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, declared := range file.Decls {
			if f, ok := declared.(*ast.FuncDecl); ok && f.Recv != nil && f.Name.IsExported() {
				if pointer, ok := f.Recv.List[0].Type.(*ast.StarExpr); ok {
					if service, ok := strings.CutSuffix(fmt.Sprint(pointer.X), "Service"); ok {
						written[service+"."+f.Name.Name] = true
					} else if slices.Contains([]string{"API", "api", "Provider"}, fmt.Sprint(pointer.X)) {
						written[strings.TrimSuffix(file.Name.Name, "api")+"."+f.Name.Name] = true
					}
				}
			}
		}
	}
	for name, m := range methodsIn("acquired.v1") {
		c, _ := api.Find(name)
		method := strings.ToLower(string(m.Parent().Name())) + "." + string(m.Name())
		if written[method] != c.Unbatched {
			t.Errorf("%s goes alone: %t; it has a Go method: %t", name, c.Unbatched, written[method])
		}
	}
}
