package ledger

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	pb "acquired/proto/acquired/v1"
)

func TestTheAuditTableCutsNoChange(t *testing.T) {
	long := strings.Repeat("x", 150)
	changes := []*pb.AuditChange{
		{Path: "/resource/api", Kind: "plan", Name: long, Action: "change", Fields: []*pb.AuditField{{Name: "price", Before: "1", After: "2"}}},
		{Path: "/user/bo", Kind: "node", Action: "add"},
	}
	first, second := "change plan "+long+" of /resource/api: price 1 -> 2", "add node /user/bo"
	for _, test := range []struct {
		line *pb.AuditLine
		want []string
	}{
		{&pb.AuditLine{What: "put", Details: first + "; " + second, Changes: changes}, []string{"put (" + first + ")", second}},
		{&pb.AuditLine{What: "put", Details: long + "; " + first, Changes: changes[:1]}, []string{"put (" + long[:100] + "…; " + first + ")"}},
		{&pb.AuditLine{Details: second, Changes: changes[1:]}, []string{second}},
		{&pb.AuditLine{What: "put", Details: "in other words " + long, Changes: changes}, []string{"put (in other words " + long + ")"}},
		{&pb.AuditLine{What: "pay", Details: long}, []string{"pay (" + long[:95] + "…"}},
	} {
		if diff := cmp.Diff(test.want, auditRows(test.line)); diff != "" {
			t.Errorf("the rows of %v (-want +got):\n%s", test.line, diff)
		}
	}
}
