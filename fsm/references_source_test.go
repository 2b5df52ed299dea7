package fsm_test

import (
	"fmt"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// linkUser links a user to a new account of a directory.
func (s *site) linkUser(p path.Path) {
	config := &pb.SourceConfig{Name: p.Parent().Base(), Kind: source.LDAP, Base: "dc=org", Into: string(p.Parent())}
	put, err := fsmtest.Do(s.Operator, source.Record, &statev1.RecordSourceRequest{Source: config})
	if err == nil {
		users := []*statev1.SourceUser{{Id: fmt.Sprint(put.Index), Name: p.Base()}}
		_, err = fsmtest.Do(s.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{Source: config.Name, Version: put.Index, Users: users})
	}
	s.done(err, "link %s", p)
}

func (s *site) checkSources() {
	s.View(func(v *command.ReadView) {
		for _, one := range source.All(v) {
			for id, p := range one.Linked(v) {
				if one.Account(v, p) != id {
					s.violated("account %s of source %s is linked to %s, which was removed", id, one.Name, p)
				}
			}
		}
	})
}
