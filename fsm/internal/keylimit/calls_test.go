package keylimit_test

import (
	"testing"

	"acquired/fsm"
	"acquired/fsm/internal/keylimit"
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
	for _, name := range keylimit.CallNames() {
		if !known[name] {
			t.Errorf("%s is neither a command, a query nor a call", name)
		}
	}
}
