package sourceapi

import (
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/idp"
)

func TestAReportNamesWhatALeaverKeeps(t *testing.T) {
	const rosa, left = "/user/uni/rosa", "leave /project/bio; leave /project/bio/mapped"
	for _, c := range []struct {
		reader *command.Caller
		want   string
	}{
		{&command.Caller{Principal: "/user/op", Operator: true}, left + "; the membership of /project/bio/ethics stays, with any role as manager or deputy: check its members" +
			"; grants to the user stay, on /data/cohort, /data/secret"},
		{&command.Caller{Principal: "/user/admin"}, left + "; grants to the user stay, on /data/cohort"},
		{nil, left},
	} {
		centre := newCentre(t)
		centre.reader, centre.force = c.reader, true
		centre.Principal("/user/admin", "/role/admin")
		centre.Principal("/user/head")
		centre.Leaf("/data/cohort")
		centre.Leaf("/data/secret")
		centre.Principal("/user/keeper", "/role/admin", "/role/staff", "/role/cloudadmin")
		centre.Clause("/data", command.Admin, "/role/admin")
		centre.Clause("/data/secret", command.View, "/role/staff")
		for _, p := range []string{"/project/bio", "/project/bio/mapped", "/project/bio/ethics", "/project/other"} {
			fsmtest.Must(centre.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: "/user/head"})
		}
		centre.LocalClause("/project/bio/ethics", command.View, "/role/staff") // which the source's workload lacks
		fsmtest.Must(centre.Operator, source.Record, &statev1.RecordSourceRequest{Replace: true, Source: &pb.SourceConfig{
			Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni", By: "/workload/uni", Members: []string{"bio=/project/bio", "bio=/project/bio/mapped"},
		}})
		bio := groupIn("groups", "bio", 1)
		centre.sync([]idp.User{entryIn("rosa", bio), entryIn("tom", bio)}, bio)
		for _, p := range []string{"/project/bio/ethics", "/project/other"} {
			fsmtest.Must(centre.Operator, project.AddMember, &pb.AddMemberRequest{Project: p, Principal: rosa})
		}
		for _, p := range []string{"/data/cohort", "/data/secret"} {
			fsmtest.Must(centre.Operator, acl.Grant, &pb.GrantPermissionRequest{Path: p, Operations: []string{"Read", "Write"}, To: []string{rosa}})
		}
		res := centre.sync([]idp.User{entryIn("rosa"), entryIn("tom", bio)}, bio)
		if len(res.Changes) != 1 || res.Changes[0].Actions != c.want {
			t.Errorf("%v reads %v, want %q", c.reader, res.Changes, c.want)
		}
	}
}
