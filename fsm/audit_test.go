package fsm_test

import (
	"errors"
	"fmt"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// TestRightsAreAudited: since format 2 there is a line for who changed a right, or tried to,
// beside those of money; and it is for those who may Read what it is about.
func TestRightsAreAudited(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.Clause("/", command.View)
	m.Clause("/data/secret", command.View, "/role/boss")
	m.Clause("/data", command.Read, "/role/reader")
	reader, stranger := m.Principal("/user/reader", "/role/reader"), m.Principal("/user/stranger")
	m.Leaf("/data/open") // as long as the format is 1, money alone is audited
	m.Upgrade()
	fsmtest.Must(m.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	m.Leaf("/data/new")
	m.Leaf("/data/secret/new")
	m.Clause("/data/new", command.Write, "/role/reader")
	fsmtest.Must(m.Operator, identity.Revoke, &pb.RevokeRequest{Principal: "/user/stranger", Session: "0123456789abcdef0123456789abcdef"})
	remove := &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: "/data/new"}}}}}
	if _, err := fsmtest.Do(stranger, acl.Change, remove); err == nil {
		t.Fatal("a stranger removes /data/new")
	}
	invalid := &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/user/Ann Lee"}}}}}
	if _, err := fsmtest.Do(m.Operator, acl.Change, invalid); err == nil {
		t.Fatal("a name with a space is accepted")
	}
	if _, err := fsmtest.Ask(reader, ledger.Audit, &pb.AuditRequest{All: true, Account: "/data/secret/new"}); !errors.Is(err, fault.NotFound) {
		t.Errorf("of what is hidden: %v, want not found", err)
	}
	const created, clause, refused = "create /data/new", "set clause of /data/new: Write to /role/reader", "remove /data/new denied"
	for _, test := range []struct {
		name string
		by   *fsmtest.Client
		req  *pb.AuditRequest
		want []string
	}{
		{"an operator", m.Operator, &pb.AuditRequest{All: true}, []string{
			"create USD, scale 2", created, "create /data/secret/new", clause, "revoke a session of /user/stranger", refused, "create /user/Ann Lee invalid",
		}},
		{"an operator, of money", m.Operator, &pb.AuditRequest{}, []string{"create USD, scale 2"}},
		{"who may Read /data", reader, &pb.AuditRequest{All: true}, []string{created, clause, refused}},
		{"who may Read /data, of a path", reader, &pb.AuditRequest{All: true, Account: "/data/new"}, []string{created, clause, refused}},
		{"who was refused", stranger, &pb.AuditRequest{All: true}, []string{refused}},
	} {
		res, err := fsmtest.Ask(test.by, ledger.Audit, test.req)
		if err != nil {
			t.Errorf("%s: %v", test.name, err)
			continue
		}
		var got []string
		for _, l := range res.Lines {
			what := l.What
			if l.Refusal != "" {
				what += " " + l.Refusal
			}
			got = append(got, what)
		}
		if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", test.want) {
			t.Errorf("%s sees %q, want %q", test.name, got, test.want)
		}
	}
}
