package advice

import (
	"strings"
	"testing"

	pb "acquired/proto/acquired/v1"
)

func TestHintChangesNoWorkingQuota(t *testing.T) {
	const resource = "/resource/r"
	for name, c := range map[string]struct {
		queue           *pb.QueueDescription
		dimension, want string
	}{
		"counted elsewhere":  {&pb.QueueDescription{CountCores: "/resource/cloud"}, "cores", "quotas for /resource/cloud"},
		"priced and counted": {&pb.QueueDescription{Resource: resource, CountCores: "/resource/cloud"}, "", "quotas for /resource/cloud"},
		"a provider":         {&pb.QueueDescription{Resource: resource, Brokered: new(true)}, "cores", "brokered"},
		"perhaps a provider": {&pb.QueueDescription{Resource: resource}, "", "brokered"},
	} {
		got := explainUncounted(c.queue, resource, c.dimension)
		if !strings.Contains(got, c.want) || strings.Contains(got, "--count-") {
			t.Errorf("%s: the hint is %q, want %q and no command", name, got, c.want)
		}
	}
}
