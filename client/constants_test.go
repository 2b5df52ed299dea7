package client_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/core/command"
	"acquired/proto"
)

// constantsIn returns the values of a file's string constants by their names.
func constantsIn(t *testing.T, file string) map[string]string {
	t.Helper()
	source, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	constants := make(map[string]string)
	for _, match := range regexp.MustCompile(`(\w+) += "(\w+)"`).FindAllStringSubmatch(string(source), -1) {
		constants[match[1]] = match[2]
	}
	return constants
}

func TestEveryOperationHasAConstant(t *testing.T) {
	constants := constantsIn(t, "operation.go")
	for _, o := range command.Operations() {
		if got := constants["Operation"+o.String()]; got != o.String() {
			t.Errorf("Operation%s is %q, want %q", o, got, o.String())
		}
	}
	if got, want := len(constants), len(command.Operations()); got != want {
		t.Errorf("got %d constants, want %d", got, want)
	}
}

// The comment of each field lists its values.
func TestEveryStateHasAConstant(t *testing.T) {
	constants := constantsIn(t, "state.go")
	for _, test := range []struct{ file, prefixes string }{
		{"job.proto", "Job"},
		{"allocation.proto", "Allocation"},
		{"ledger.proto", "Account"},
		{"ledger_document.proto", "Hold Cheque Invoice Document"},
		{"request.proto", "Request"},
		{"usage.proto", "Usage"},
	} {
		source, err := proto.Files.ReadFile("acquired/v1/" + test.file)
		if err != nil {
			t.Fatal(err)
		}
		var documented, declared []string
		for _, comment := range regexp.MustCompile(`(?: *//.*\n)+ *string (?:state|outcome) =`).FindAllString(string(source), -1) {
			for _, match := range regexp.MustCompile(`"(\w+)"`).FindAllStringSubmatch(comment, -1) {
				documented = append(documented, match[1])
			}
		}
		for name, value := range constants {
			if slices.ContainsFunc(strings.Fields(test.prefixes), func(prefix string) bool { return strings.EqualFold(name, prefix+value) }) {
				declared = append(declared, value)
			}
		}
		slices.Sort(documented)
		slices.Sort(declared)
		if documented, declared = slices.Compact(documented), slices.Compact(declared); !slices.Equal(declared, documented) {
			t.Errorf("the constants for %s are %q, want %q", test.file, declared, documented)
		}
	}
}
