//go:build !quick

package oauthapi

import (
	"fmt"
	"testing"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func TestApplicationsGetNoUnverifiedAddress(t *testing.T) {
	m := fsmtest.New(t)
	m.Upgrade()
	config := &pb.SourceConfig{Name: "sso", Kind: source.OpenID, Url: "https://sso", Client: "app", Into: "/user/uni", Create: true}
	version := fsmtest.Must(m.Operator, source.Record, &statev1.RecordSourceRequest{Source: config}).Index
	grant := &identity.Grant{Scopes: []string{scopeEmail}}
	grant.Principal.Path = "/user/uni/rosa"

	for i, verified := range []bool{false, true, false} {
		fsmtest.Must(m.Cluster, source.AcceptLogin, &statev1.AcceptSourceLoginRequest{
			Source: "sso", Version: version, Id: fmt.Sprint(i), ExpiresUnixNanos: m.Position().Time + 60*calendar.Second,
			User: &statev1.SourceUser{Id: "https://sso 1", Name: "rosa", Email: "boss@example.org", UnverifiedEmail: !verified},
		})
		m.View(func(v *command.ReadView) {
			_, got := userClaims(v, v.Time, grant, &identity.Client{})["email"]
			if got != verified {
				t.Errorf("login %d: the claims have an address: got %t, want %t", i, got, verified)
			}
		})
	}
}
