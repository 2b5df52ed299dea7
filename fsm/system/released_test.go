package system_test

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func TestFormatOf(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]uint32{
		"ledger.transfer":                    1,
		"/acquired.v1.Ledger/Transfer":       1,
		"acquired.state.v1.Caller.principal": 1,
		"project.create":                     2,
		"acquired.v1.Issuer.match":           2,
		"usage.credit":                       4,
		"/acquired.v1.Usage/SlurmJobs":       4,
		"usage.reserve":                      5,
		"acquired.state.v1.Entry.entropy":    5,
		"batch.transact":                     6,
		"permission.grant":                   7,
		"system.complete_backup":             8,
		"identity.require_two_factor":        9,
		"/acquired.v1.Usage/SetPrice":        10,
		"acquired.v1.Issuer.never_released":  system.Format,
	} {
		if got := system.FormatOf(name); got != want {
			t.Errorf("%s has format %d, want %d", name, got, want)
		}
	}
}

func TestNewerField(t *testing.T) {
	t.Parallel()
	old := &statev1.RecordIssuerRequest{Issuer: &pb.Issuer{Issuer: "a"}}
	matching := &statev1.RecordIssuerRequest{Issuer: &pb.Issuer{Issuer: "a", Match: []string{"b=c"}}}
	// No release has this message, so it stands for one that is added later.
	unreleased := &structpb.Struct{Fields: map[string]*structpb.Value{"a": structpb.NewNullValue()}}
	for _, c := range []struct {
		message proto.Message
		format  uint32
		want    string
		known   proto.Message
	}{
		{old, 1, "", old},
		{matching, 1, "acquired.v1.Issuer.match", old},
		{matching, 2, "", matching},
		{unreleased, system.Format - 1, "google.protobuf.Struct.fields", new(structpb.Struct)},
		{unreleased, system.Format, "", unreleased},
	} {
		if got := system.NewerField(c.message, c.format); got != c.want {
			t.Errorf("at format %d, the newer field of %v is %q, want %q", c.format, c.message, got, c.want)
		}
		if got, want := system.KnownSize(c.message, c.format), proto.Size(c.known); got != want {
			t.Errorf("format %d knows %d bytes of %v, want %d", c.format, got, c.message, want)
		}
	}
}
