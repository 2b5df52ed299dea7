package accessfile_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/fsmtest"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/accessfile"
)

// directory is a machine with an LDAP source that has one user.
type directory struct {
	*fsmtest.Machine
	t       *testing.T
	version uint64
}

func newDirectory(t *testing.T) directory {
	m := machineOf(t, mustParse(t, `
nodes:
  /: {clauses: [{allow: [View, Admin, ApplyRole, Write], to: everyone}]}
  /role/mapped:
  /role/manual:
  /user/uni/:
  /workload/sync:
`))
	config := &pb.SourceConfig{Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni", By: "/workload/sync", Roles: []string{"staff=/role/mapped"}}
	return directory{m, t, fsmtest.Must(m.Operator, source.Record, &statev1.RecordSourceRequest{Source: config}).Index}
}

func (d directory) sync(user *statev1.SourceUser) {
	user.Id, user.Name = "1", "ida"
	fsmtest.Must(d.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{Source: "uni", Version: d.version, Users: []*statev1.SourceUser{user}})
}

func (d directory) dump() string {
	u, err := accessfile.FromCluster(clusterOf(d.t, d.Machine))
	if err != nil {
		d.t.Fatal(err)
	}
	file, err := u.EncodeYAML()
	if err != nil {
		d.t.Fatal(err)
	}
	return string(file)
}

func (d directory) wantPlan(file string, mode accessfile.Mode, note string, want ...string) {
	d.t.Helper()
	plan := mustPlanFor(d.t, mustParse(d.t, file), clusterOf(d.t, d.Machine), mode)
	if diff := cmp.Diff(want, lines(plan.Differences)); diff != "" {
		d.t.Errorf("-want +got\n%s\nof\n%s", diff, file)
	}
	hasNote := slices.ContainsFunc(lines(plan.Notes), func(line string) bool { return strings.Contains(line, note) })
	if hasNote != (note != "") {
		d.t.Errorf("got the notes %q, want %q", lines(plan.Notes), note)
	}
	load(d.t, d.Machine, plan)
}

func TestLoadLeavesAloneWhatASourceManages(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	d.sync(&statev1.SourceUser{Email: "old@example.org", SshKeys: []string{"first key"}, Grants: []string{"/role/mapped"}})
	d.wantPlan("nodes:\n  /user/uni/ida: {roles: /role/manual, annotations: [{tag: ssh-pubkey, text: own}]}", accessfile.Merge, "",
		"+ /user/uni/ida role /role/manual", `+ /user/uni/ida annotation ssh-pubkey "own"`)
	dump := d.dump()
	olderDump := strings.NewReplacer(", source: uni", "", "    source_roles: [/role/mapped]\n", "", "    source: uni\n", "").Replace(dump)
	d.wantPlan(dump, accessfile.Replace, "")
	d.wantPlan(olderDump, accessfile.Replace, "")

	d.sync(&statev1.SourceUser{Email: "new@example.org", SshKeys: []string{"second key"}})
	for _, mode := range []accessfile.Mode{accessfile.Merge, accessfile.Replace} {
		d.wantPlan(dump, mode, "left out, because an identity source manages it: ")
		d.wantPlan(olderDump, mode, "may have removed it since the dump")
		d.wantPlan(olderDump, mode, "has withdrawn it")
	}

	d.wantPlan("nodes:\n  /user/uni/:", accessfile.Replace, "kept, because an identity source manages it: the user, and 2 more",
		"- /user/uni/ida role /role/manual", `- /user/uni/ida annotation ssh-pubkey "own"`)
	d.wantPlan(dump, accessfile.Merge, "left out", `+ /user/uni/ida annotation ssh-pubkey "own"`, "+ /user/uni/ida role /role/manual")
	d.Remove("/user/uni/ida")
	d.wantPlan(dump, accessfile.Replace, "left out, because an identity source manages it: the user")
}
