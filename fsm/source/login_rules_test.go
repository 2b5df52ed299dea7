package source_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestContradictoryLoginRulesAreRefused(t *testing.T) {
	s := newSite(t)
	for want, change := range map[string]func(*pb.SourceConfig){
		"use --user-filter":       func(c *pb.SourceConfig) { c.RequiredClaims = []string{"a=b"} },
		"requires --no-passwords": func(c *pb.SourceConfig) { c.LocalPasswords = true },
		"does not apply":          func(c *pb.SourceConfig) { c.NoPasswords, c.RequireTwoFactor = true, true },
		"would bypass": func(c *pb.SourceConfig) {
			c.NoPasswords, c.LocalPasswords, c.RequiredGroups = true, true, []string{"hpc"}
		},
		"1 to 2048 bytes": func(c *pb.SourceConfig) { c.RequiredGroups = []string{""} },
	} {
		c := ldap()
		change(c)
		_, err := fsmtest.Do(s.Operator, source.Record, &statev1.RecordSourceRequest{Source: c})
		if !errors.Is(err, fault.Invalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestLoginPolicyLastsWhileThePrincipalIsLinked(t *testing.T) {
	s := newSite(t)
	wantPolicy := func(when string, want command.LoginPolicy) {
		t.Helper()
		s.View(func(v *command.ReadView) {
			if got := command.FindLoginPolicy(v, v.Hooks, rosa); !cmp.Equal(got, want) {
				t.Errorf("%s: got %+v, want %+v", when, got, want)
			}
		})
	}
	c := ldap()
	c.RequireTwoFactor, c.KeyLifetimeSeconds = true, 60
	s.put(c)
	s.want(&statev1.SourceUser{})
	wantPolicy("linked", command.LoginPolicy{ManagedBy: "uni", Synced: true, Directory: true, RequireCodes: true, KeyLifetime: 60e9, Sources: []string{"uni"}, SyncedBy: "uni"})
	fsmtest.Must(s.Operator, source.Remove, &pb.RemoveSourceRequest{Name: "uni"})
	wantPolicy("without the source", command.LoginPolicy{})

	c = ldap()
	c.NoPasswords = true
	s.put(c)
	wantPolicy("synced only", command.LoginPolicy{ManagedBy: "uni", Synced: true, Sources: []string{"uni"}, SyncedBy: "uni"})
	fsmtest.Must(s.Operator, source.Unlink, &pb.UnlinkSourceRequest{Name: "uni", Principal: string(rosa)})
	wantPolicy("unlinked", command.LoginPolicy{})
}
