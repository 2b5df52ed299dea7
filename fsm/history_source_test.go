package fsm_test

import (
	"acquired/fsm/acl"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/source"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// The version of a source is the place in sourceLog at which it is recorded.
const directoryVersion, providerVersion = 4, 5

// sourceLog has a directory whose users join, change, are locked and leave, and logins through a provider.
var sourceLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 3}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{
		create("/user/ada"), create("/workload/uni"), create("/role/staff"), create("/role/cloudadmin"),
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}},
		annotate("/workload/uni", fsmtest.AppliedRole("/role/cloudadmin")),
		allowAdmins("View"), allowAdmins("Write"), allowAdmins("Admin"), allowAdmins("ApplyRole"),
	}}},
	{project.Create.Name, &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/ada"}},
	{source.Record.Name, &statev1.RecordSourceRequest{SealedSecret: []byte{1}, Source: &pb.SourceConfig{
		Name: "uni", Kind: source.LDAP, Url: "ldaps://ldap", Into: "/user/uni", By: "/workload/uni", UserName: "{uid}", Ca: "ca",
		Members: []string{"{p}=/project/{p}"}, Roles: []string{"staff=/role/staff"},
		BindDn: "cn=a", Base: "dc=org", UserFilter: "(uid=*)", GroupFilter: "(cn=*)", IntervalSeconds: 60,
	}}},
	{source.Record.Name, &statev1.RecordSourceRequest{Source: &pb.SourceConfig{
		Name: "sso", Kind: source.OpenID, Url: "https://login", Into: "/user/uni", Client: "app", Scopes: []string{"extra"},
		Create: true, Title: "University", Contact: "help", Groups: "teams",
	}}},
	{source.Record.Name, &statev1.RecordSourceRequest{Source: &pb.SourceConfig{
		Name: "fed", Kind: source.SAML, Url: "https://fed", Into: "/user/fed", SignedBy: "certificate", Providers: []string{"https://idp"},
	}}},
	{source.Record.Name, &statev1.RecordSourceRequest{Source: &pb.SourceConfig{Name: "gone", Kind: source.SAML, Url: "https://gone", Into: "/user/gone"}}},
	{source.Remove.Name, &pb.RemoveSourceRequest{Name: "gone"}},
	{source.UpdateUsers.Name, &statev1.UpdateSourceUsersRequest{Source: "uni", Version: directoryVersion, Users: []*statev1.SourceUser{
		{Id: "1", Name: "rosa", Email: "rosa@uni", DisplayName: "Rosa", SshKeys: []string{"a", "b"}, Grants: []string{"/project/physics", "/role/staff"}},
		{Id: "2", Name: "bo", Grants: []string{"/project/physics", "/role/staff"}}, {Id: "3", Name: "cy"}, {Id: "4", Name: "di"},
	}}},
	{source.UpdateUsers.Name, &statev1.UpdateSourceUsersRequest{Source: "uni", Version: directoryVersion, Users: []*statev1.SourceUser{
		{Id: "1", Name: "rose", Email: "rose@uni", SshKeys: []string{"b"}}, {Id: "2", Gone: true}, {Id: "3", Name: "cy", Locked: true},
	}}},
	{source.UpdateUsers.Name, &statev1.UpdateSourceUsersRequest{Source: "uni", Version: directoryVersion, Users: []*statev1.SourceUser{{Id: "3", Name: "cy"}}}},
	{source.Unlink.Name, &pb.UnlinkSourceRequest{Name: "uni", Principal: "/user/uni/di"}},
	{source.RecordSync.Name, &statev1.RecordSyncRequest{
		Source: "uni", Version: directoryVersion, Problems: []*pb.SourceProblem{{Subject: "/user/uni/cy", Message: "skipped"}}, ProblemCount: 2,
	}},
	{source.RecordSync.Name, &statev1.RecordSyncRequest{Source: "uni", Version: directoryVersion, Error: "down"}},
	providerLogin("a", "rose"),
	providerLogin("b", "ed"),
	{source.RefuseLogin.Name, &statev1.RefuseSourceLoginRequest{Source: "sso", Reason: "wrong nonce", Address: "192.0.2.1"}},
	{source.PutSAMLKey.Name, &statev1.PutSamlKeyRequest{Certificate: []byte{2}, SealedKey: []byte{3}}},
}

func allowAdmins(operation string) *pb.Change {
	return annotate("/", &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{
		Operation: operation, Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/cloudadmin"}}}},
	}}})
}

func providerLogin(id, name string) step {
	return step{source.AcceptLogin.Name, &statev1.AcceptSourceLoginRequest{
		Source: "sso", Version: providerVersion, Id: id, ExpiresUnixNanos: 1000, Address: "192.0.2.1", User: &statev1.SourceUser{Id: id, Name: name},
	}}
}
