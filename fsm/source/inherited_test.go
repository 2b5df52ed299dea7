package source_test

import (
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/people"
	"acquired/fsm/source"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func openProvider() *pb.SourceConfig {
	return &pb.SourceConfig{Name: "uni", Kind: source.OpenID, Url: "https://idp.example.org", Client: "c", Into: "/user/uni", Create: true}
}

func TestAnUpgradeLetsNobodyBypassAProviderWithAnSSHKey(t *testing.T) {
	for _, formats := range [][]uint32{{system.Format}, {4, system.Format}, {5, system.Format}} {
		s := &site{Machine: fsmtest.New(t), t: t}
		fsmtest.Must(s.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 3})
		s.Clause("/", command.View)
		config := openProvider()
		s.put(config)
		if err := s.update(&statev1.SourceUser{Id: "1", Name: "rosa"}); err != nil {
			t.Fatal(err)
		}
		for _, format := range formats {
			fsmtest.Must(s.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
		}
		add := addOwnKey(rosa, numberedSSHKey(1), 0, 0)
		s.wantChange(s.withCertificate(rosa), add, "which an ssh key would bypass")

		config.LocalPasswords = true
		s.put(config)
		s.wantChange(s.withCertificate(rosa), add, "")
	}
}

func TestAnUnverifiedAddressFindsNobody(t *testing.T) {
	const address = "boss@example.org"
	for _, login := range []string{"rosa", address} {
		s := newSite(t)
		s.put(openProvider())
		for _, verified := range []bool{false, true} {
			if err := s.update(&statev1.SourceUser{Id: "1", Name: login, Email: address, UnverifiedEmail: !verified}); err != nil {
				t.Fatal(err)
			}
			res, err := fsmtest.Ask(s.Operator, people.Find, &pb.FindPeopleRequest{Names: []string{address}})
			if err != nil {
				t.Fatal(err)
			}
			found := res.Matches[0].Person != nil
			if found != verified {
				t.Errorf("login %s: got %v, want a match: %t", login, res.Matches[0], verified)
			}
		}
	}
}
