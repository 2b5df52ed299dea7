package quota

import (
	"testing"

	"acquired/cmd/acquired/cli"
)

func TestStorageQuotasAndPlainNumbersNeedNoLookUp(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ resource, flag, given, want string }{
		{"/resource/storage", "total", "1TiB", "1099511627776"},
		{"/resource/storage/hot", "largest", "1.5K", "1536"},
		{"/resource/storage", "each-project", "1024", "1024"},
		{"/resource/storage", "each-principal", "unlimited", "unlimited"},
		{"/resource/ram", "total", "4096", "4096"},
	} {
		cmd := SetCommand(&cli.Globals{})
		// Without --for-claims, the command asks the cluster whether anything counts against the quota.
		if err := cmd.Flags().Parse([]string{"--for-claims", "--" + test.flag, test.given}); err != nil {
			t.Fatal(err)
		}
		err := cmd.PreRunE(cmd, []string{"/project/a", test.resource})
		if got := cmd.Flag(test.flag).Value.String(); err != nil || got != test.want {
			t.Errorf("%s --%s %s: got %q, %v, want %q", test.resource, test.flag, test.given, got, err, test.want)
		}
	}
}
