package keylimit_test

import (
	"os"
	"regexp"
	"testing"

	"acquired/fsm"
	"acquired/proto/api"
)

// A misspelled name would refuse its call silently.
func TestListedCallsExist(t *testing.T) {
	known := make(map[string]bool)
	for _, domain := range fsm.Domains {
		for _, d := range append(domain.Commands.Commands, domain.Commands.Queries...) {
			known[d.Name] = true
		}
	}
	for _, service := range api.Services() {
		for i := range service.Methods().Len() {
			call, _ := api.Find("/" + string(service.FullName()) + "/" + string(service.Methods().Get(i).Name()))
			known[call.Command] = true
		}
	}
	for _, name := range listedCalls(t) {
		if !known[name] {
			t.Errorf("%s is neither a command, a query nor a call", name)
		}
	}
}

// listedCalls reads the keys of the private map from its source. A test file inside the package would make
// Go recompile the whole state machine.
func listedCalls(t *testing.T) (names []string) {
	t.Helper()
	source, err := os.ReadFile("calls.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range regexp.MustCompile(`(?m)^\t"([^"]*)":`).FindAllSubmatch(source, -1) {
		names = append(names, string(key[1]))
	}
	if len(names) == 0 {
		t.Fatal("calls.go lists no calls")
	}
	return names
}
