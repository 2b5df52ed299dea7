package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/history"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

// TestChecksAgreeWithOwnCalls changes people at random. After each step, every way to ask about a person by
// name must give the answer that she gets herself, with a new credential.
func TestChecksAgreeWithOwnCalls(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := newResumeCentre(t, system.Format)
			c.random = rand.New(rand.NewPCG(seed, 0))
			c.Clause("/data", command.Write, "/role/staff")
			c.Clause("/data/secret", command.View, "/role/staff")
			c.LocalClause("/", command.Audit, "/role/auditor")
			steps := c.personnelSteps()
			for range 150 {
				pick(c, steps...)()
				c.Wait(calendar.Second)
				c.Apply()
				for _, user := range centreUsers {
					c.compareWithOwnCalls(t, user)
				}
				if t.Failed() {
					t.Fatalf("after:\n%s", strings.Join(c.log, "\n"))
				}
			}
		})
	}
}

func (c *centre) personnelSteps() []func() {
	backup := c.Save()
	someEnd := func() int64 { return pick(c, 0, c.Position().Time+5*calendar.Second) }
	enable := func() { attempt(c, c.Operator, identity.Enable, &pb.EnableRequest{Principal: c.user()}) }
	grant := func() {
		role := fsmtest.AppliedRole(pick[path.Path](c, "/role/staff", "/role/staff", "/role/auditor"))
		role.EndUnixNanos = someEnd()
		c.change(annotate(c.user(), role))
	}
	return []func(){
		c.createUser, c.createUser, c.renameUser, c.removeUser, c.disableUser, c.revokeUser, c.removeMember, c.Restart, enable, enable, grant, grant,
		func() {
			attempt(c, c.Operator, identity.Disable, &pb.DisableRequest{Principal: c.user(), EndUnixNanos: new(someEnd())})
		},
		func() {
			attempt(c, c.Operator, project.AddMember, &pb.AddMemberRequest{Project: centreProject, Principal: c.user(), EndUnixNanos: someEnd()})
		},
		func() { backup = c.Save() },
		func() { c.Restore(backup) },
	}
}

func (c *centre) compareWithOwnCalls(t *testing.T, user path.Path) {
	herself := c.As(command.Caller{Principal: user, Method: command.ByCertificate, Issued: c.Position().Time})
	compare := func(o command.Operation, p path.Path, own bool) {
		c.View(func(v *command.ReadView) {
			for question, got := range answersAbout(v, user, o, p) {
				if got != own {
					t.Errorf("may %s %s %s? %s says %t, her own call %t", user, o, p, question, got, own)
				}
			}
		})
	}
	_, err := fsmtest.Do(herself, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{create("/data/" + c.newName())}})
	compare(command.Write, "/data", err == nil)

	o := pick(c, command.View, command.Read, command.Write, command.Admin)
	p := pick[path.Path](c, "/data/secret", "/account/bank", centreProject, centreDrive)
	checked, _ := fsmtest.Ask(herself, acl.Check, &pb.CheckRequest{Operation: o.String(), Path: string(p)})
	compare(o, p, checked.GetAllowed())

	own, _ := fsmtest.Ask(herself, project.May, &pb.MayRequest{Project: centreProject})
	named, _ := fsmtest.Ask(c.Operator, project.May, &pb.MayRequest{Project: centreProject, Principal: string(user)})
	if named.GetEnters() != own.GetEnters() {
		t.Errorf("Project.May about %s says %v, her own call %v", user, named, own)
	}
}

// answersAbout asks one question in every way.
func answersAbout(v *command.ReadView, user path.Path, o command.Operation, p path.Path) map[string]bool {
	who, operation, at := string(user), o.String(), string(p)
	many := query(v, acl.CheckMany, &pb.CheckManyRequest{Principal: who, Operations: []string{operation}, Paths: []string{at}})
	past := &pb.PastCheckRequest{Principal: who, Operation: operation, Path: at, Period: &pb.HistoryPeriod{FromUnixNanos: v.Time, UntilUnixNanos: v.Time + 1}}
	answers := map[string]bool{
		"Check":           query(v, acl.Check, &pb.CheckRequest{Principal: who, Operation: operation, Path: at}).GetAllowed(),
		"CheckMany":       slices.Contains(many.GetAllowed(), 1),
		"Explain":         query(v, acl.Explain, &pb.ExplainRequest{Principal: who, Operation: operation, Path: at}).GetAllowed(),
		"Capabilities":    slices.Contains(query(v, acl.Capabilities, &pb.CapabilitiesRequest{Principal: who, Path: at}).GetOperations(), operation),
		"WhatCan":         slices.Contains(query(v, acl.WhatCan, &pb.WhatCanRequest{Principal: who, Operation: operation, Under: at, Limit: 1}).GetPaths(), at),
		"History.Check":   query(v, history.Check, past).GetAllowed(),
		"History.Explain": query(v, history.Explain, past).GetExplanation().GetAllowed(),
	}
	answers["May"], _ = acl.May(v, user, o, p)
	// These two are about clauses, and an auditor reads without one.
	if isAuditor, _ := acl.May(v, user, command.Audit, path.Root); !isAuditor || o != command.View && o != command.Read {
		answers["Permits"] = acl.Permits(v, v.Time, user, o, p)
		answers["WhoCan"] = slices.Contains(query(v, acl.WhoCan, &pb.WhoCanRequest{Operation: operation, Path: at}).GetPrincipals(), who)
	}
	return answers
}
