package request

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"acquired/proto/api"
)

// TestEveryCommandHasAPhrase fails when a new command or step lacks a line in phrases, or a phrase
// names a field that does not exist.
func TestEveryCommandHasAPhrase(t *testing.T) {
	t.Parallel()
	var check func(protoreflect.MessageDescriptor)
	check = func(d protoreflect.MessageDescriptor) {
		switch name := d.Name(); {
		case name == "Annotate", name == "Unannotate": // see annotationLine
		case slices.Contains(containers, name):
			for i := range d.Fields().Len() {
				if part := d.Fields().Get(i).Message(); part != nil {
					check(part)
				}
			}
		default:
			m, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
			if err != nil {
				t.Fatal(err)
			}
			if line := fill(phrases[name], m.New()); line == "" || strings.Contains(line, "{") {
				t.Errorf("%s is described as %q: correct its line in phrases", name, line)
			}
		}
	}
	for _, service := range api.Services() {
		for i := range service.Methods().Len() {
			input := service.Methods().Get(i).Input()
			if command := askedCommand(input.FullName()); command != "" && !slices.Contains(personalCommands, command) {
				check(input)
			}
		}
	}
}
