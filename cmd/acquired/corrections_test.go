package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/proto/api"
	"acquired/server/shared/frontend/correction"
)

// correctionsScript compares previews with results. Each of its checks names the command that the verb must send.
const correctionsScript = "testdata/docs/corrections.txtar"

// A write that returns postings or changes of bills is a correction, so a new one fails here until it has a preview.
func TestEveryCorrectionIsPreviewed(t *testing.T) {
	script, err := os.ReadFile(correctionsScript)
	if err != nil {
		t.Fatal(err)
	}
	evidence := regexp.MustCompile(`^(Recharge|BillChange|FundingChange|Credited|DueChanges)$`)
	for _, service := range api.Services() {
		for i := range service.Methods().Len() {
			method := service.Methods().Get(i)
			name := "/" + string(service.FullName()) + "/" + string(method.Name())
			corrects := false
			for j := range method.Output().Fields().Len() {
				part := method.Output().Fields().Get(j).Message()
				corrects = corrects || part != nil && evidence.MatchString(string(part.Name()))
			}
			call, _ := api.Find(name)
			if !corrects || call.Read {
				continue
			}
			if correction.NewResponse(name) == nil {
				t.Errorf("the response of %s lacks the field due_changes", name)
			}
			if !strings.Contains(string(script), "\nexec sh check.sh "+call.Command+" ") {
				t.Errorf("%s does not check the preview of %s", correctionsScript, call.Command)
			}
		}
	}
}

func TestEveryVerbThatRefundsHasADryRun(t *testing.T) {
	var visit func(commands []*cobra.Command)
	visit = func(commands []*cobra.Command) {
		for _, cmd := range commands {
			if cmd.Flags().Lookup("refund-to") != nil && cmd.Flags().Lookup("dry-run") == nil {
				t.Errorf("%s lacks --dry-run: make it with billchange.Correction", cmd.CommandPath())
			}
			visit(cmd.Commands())
		}
	}
	visit(nouns(cli.DefaultGlobals()))
}
