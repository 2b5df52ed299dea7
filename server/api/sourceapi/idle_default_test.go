package sourceapi

import (
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/source"
	pb "acquired/proto/acquired/v1"
)

func TestOnlyANewProviderGetsTheDefaultIdleLimit(t *testing.T) {
	const day = 24 * 60 * 60
	s := newProviderSite(t, 9)
	s.Upgrade()
	strict := providerRecord()
	strict.Source.Name, strict.Source.Into, strict.Source.DisableAfterSeconds = "strict", "/user/strict", 30*day
	fsmtest.Must(s.Operator, source.Record, strict)

	for _, test := range []struct {
		name, kind string
		given      uint32
		keep       bool
		want       uint32
		isRefused  bool
	}{
		{name: "new", kind: source.OpenID, want: 180 * day},
		{name: "new", kind: source.SAML, want: 180 * day},
		{name: "new", kind: source.LDAP},
		{name: "new", kind: source.OpenID, keep: true},
		{name: "new", kind: source.OpenID, given: day, want: day},
		{name: "new", kind: source.OpenID, given: day, keep: true, isRefused: true},
		{name: "sso", kind: source.OpenID},
		{name: "strict", kind: source.OpenID, want: 30 * day},
	} {
		config := &pb.SourceConfig{Name: test.name, Kind: test.kind, DisableAfterSeconds: test.given}
		s.View(func(v *command.ReadView) {
			got, err := idleLimitOf(v, &pb.PutSourceRequest{Source: config, KeepIdleUsers: test.keep})
			if got != test.want || (err != nil) != test.isRefused {
				t.Errorf("%+v: got %d, %v", test, got, err)
			}
		})
	}
}
