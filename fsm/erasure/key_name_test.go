package erasure_test

import (
	"strings"
	"testing"

	"acquired/fsm/erasure/erasuretest"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
)

func TestKeyNamesAreExportedAndErased(t *testing.T) {
	c, u := newCentre(t), newQuilla()
	c.useSource(u)
	c.logIn(u)
	if got, want := erasuretest.Export(t, c.Machine, u.id), "name=laptop of "+u.login; !strings.Contains(got, want) {
		t.Errorf("got the export\n%s\nwant %q in it", got, want)
	}
	c.erase(u.id)
	keys := mustAsk(c, identity.AccessKeys, &pb.AccessKeysRequest{Principal: wiki}).Keys
	if want := "for " + aliasOf(u.id); len(keys) != 1 || keys[0].Name != want {
		t.Errorf("the wiki has the keys %v, want one named %q", keys, want)
	}
}
