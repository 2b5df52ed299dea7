package machinetest

import (
	"errors"
	"testing"

	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const llm, lab = "/resource/llm", "/project/lab"

func newServices(t *testing.T) *fsmtest.Machine {
	t.Helper()
	m := newKeys(t)
	m.Directory("/resource")
	m.Directory("/project")
	fsmtest.Must(m.Operator, claim.PutResource, &pb.PutResourceRequest{Path: llm})
	fsmtest.Must(m.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/other"})
	fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: lab, Manager: aliceUser})
	return m
}

func TestServiceKeyNeverWidens(t *testing.T) {
	t.Parallel()
	m := newServices(t)
	id := fsmtest.Must(m.Operator, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: aliceUser, Resource: llm, Project: lab}).Id
	holder := command.Caller{Principal: aliceUser, Method: command.ByAccessKey, Key: id}
	wantOnly := func(when string, want path.Path) {
		t.Helper()
		m.View(func(v *command.ReadView) {
			for _, resource := range []path.Path{llm, "/resource/other", "/resource"} {
				err := identity.CheckCredentialFor(v, &holder, tree.Find(v, resource), v.Time)
				if (err == nil) != (resource == want) {
					t.Errorf("%s, for %s: got %v, want the key to work only for %q", when, resource, err, want)
				}
			}
		})
		_, err := fsmtest.Do(m.As(holder), identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: aliceUser, Project: lab})
		if !errors.Is(err, fault.Unauthenticated) {
			t.Errorf("%s, a command with the key: got %v, want unauthenticated", when, err)
		}
	}
	wantOnly("at first", llm)
	backup := m.Save()

	fsmtest.Must(m.Operator, claim.RemoveResource, &pb.RemoveResourceRequest{Path: llm})
	wantOnly("without the resource", "")
	fsmtest.Must(m.Operator, claim.PutResource, &pb.PutResourceRequest{Path: llm})
	wantOnly("with a namesake of the resource", "")
	m.Restore(backup)
	wantOnly("after a restore", llm)

	fsmtest.Must(m.Operator, project.Remove, &pb.RemoveProjectRequest{Path: lab})
	fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: lab, Manager: aliceUser})
	wantOnly("with a namesake of the project", "")

	fsmtest.Must(m.Operator, identity.RemoveAccessKey, &pb.RemoveAccessKeyRequest{Principal: aliceUser, Id: id})
	m.Restore(backup)
	wantOnly("after its removal and a restore", "")
}

func TestServiceKeyRefusals(t *testing.T) {
	t.Parallel()
	m := newServices(t)
	m.Leaf("/role/insider")
	m.Clause("/resource/other", command.View, "/role/insider")
	for range identity.MaxAccessKeys {
		accessKey(m.Operator, aliceUser)
	}
	for range 64 {
		fsmtest.Must(m.Operator, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: aliceUser, Resource: llm})
	}
	for _, test := range []struct {
		by                *fsmtest.Client
		resource, project string
		want              fault.Kind
	}{
		{m.Operator, llm, lab, fault.Exhausted},
		{m.Operator, "/resource", "", fault.Invalid},
		{m.Operator, lab, "", fault.Invalid},
		{m.Operator, "/resource/none", "", fault.NotFound},
		{m.Operator, llm, "/project/none", fault.NotFound},
		{m.As(certificate(m, aliceUser)), "/resource/other", "", fault.NotFound},
	} {
		req := &pb.CreateAccessKeyRequest{Principal: aliceUser, Resource: test.resource, Project: test.project}
		if _, err := fsmtest.Do(test.by, identity.CreateAccessKey, req); !errors.Is(err, test.want) {
			t.Errorf("%v: got %v, want %s", req, err, test.want)
		}
	}
}
