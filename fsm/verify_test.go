package fsm_test

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// TestLostAnswers: an answer that is not found is a command that could happen twice.
func TestLostAnswers(t *testing.T) {
	t.Parallel()
	for format, lost := range map[byte]string{
		1: "machine/answer_by_request\x00/user/bob\x00once\x00",
		2: "machine/answer_page\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00",
	} {
		testLostAnswer(t, format, lost)
	}
}

func testLostAnswer(t *testing.T, format byte, lost string) {
	t.Helper()
	engine := kv.NewMemory()
	machine := fsm.New(engine)
	apply(t, machine, 1, 1, &statev1.Command{
		Name: system.RaiseFormat.Name, Caller: &statev1.Caller{Principal: string(command.System)}, Body: []byte{0x08, format},
	})
	body, err := proto.Marshal(&pb.RemoveRequest{Id: "node1"})
	if err != nil {
		t.Fatal(err)
	}
	apply(t, machine, 2, 1, &statev1.Command{
		Name: system.RemoveNode.Name, Caller: fsm.EncodeCaller(&command.Caller{Principal: "/user/bob", Operator: true, Method: command.ByCertificate}),
		Body: body, RequestId: "once",
	})
	problems := func() (all []string) {
		m := fsm.New(engine)
		v := m.View(command.Caller{})
		defer v.Close()
		if err := fsm.VerifyIndexes(v.View, func() error { return nil }, func(p string) { all = append(all, p) }); err != nil {
			t.Error(err)
		}
		return all
	}
	if got := problems(); len(got) > 0 {
		t.Errorf("of a sound state of format %d it says %q", format, got)
	}
	engine.Commit([]kv.Write{{Key: []byte(lost), Delete: true}})
	if got := problems(); len(got) != 1 {
		t.Errorf("of an answer that is lost in format %d it says %q, want one problem", format, got)
	}
}
