package project

import (
	"bytes"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// TestTablesAreReadAndPrinted: what list prints is a file for load.
func TestTablesAreReadAndPrinted(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"ec2-2011.txt", "ec2-roles.txt"} {
		content, err := tables.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		put, err := parseActions(string(content))
		if err != nil || put.Service != "ec2" || len(put.Actions) != 33 {
			t.Fatalf("%s: %d actions of %q, %v", name, len(put.GetActions()), put.GetService(), err)
		}
		var printed bytes.Buffer
		printActions(&printed, &pb.ActionsResponse{Actions: put.Actions})
		again, err := parseActions(printed.String())
		if err != nil || !proto.Equal(again, put) {
			t.Errorf("%s, printed and read: %v, %v", name, again, err)
		}
	}
}

func TestActionsThatAreNone(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                               "the file contains no actions",
		"run allow all":                  "1: \"run\" is not an action",
		"# x\na/run all":                 "2: the action must be followed by allow or deny",
		"a/run allow all\nb/x allow all": "2: a file must cover only one service",
	} {
		if _, err := parseActions(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}
