package configapi_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm"
	"acquired/fsm/fsmtest"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/api/configapi"
)

// centre is a state machine to which a caller applies files.
type centre struct {
	*fsmtest.Machine
	t      *testing.T
	caller *fsmtest.Client
}

// newCentre returns an empty cluster to which an operator has applied the files.
func newCentre(t *testing.T, files ...string) *centre {
	t.Helper()
	m := fsmtest.New(t)
	m.Upgrade()
	c := &centre{Machine: m, t: t, caller: m.Operator}
	for _, file := range files {
		c.mustApply(file, false)
	}
	return c
}

func (c *centre) as(caller *fsmtest.Client) *centre {
	return &centre{Machine: c.Machine, t: c.t, caller: caller}
}

func (c *centre) plan(file string, prune bool) (*pb.PlanConfigResponse, error) {
	return fsmtest.Ask(c.caller, configapi.Plan, &pb.PlanConfigRequest{File: file, Prune: prune})
}

// apply is stricter than a client: no transaction may fail its precondition, and each round must make progress.
func (c *centre) apply(file string, prune bool) (changes []string, err error) {
	c.t.Helper()
	for remaining := ^uint32(0); ; {
		plan, err := c.plan(file, prune)
		if err != nil || plan.DifferenceCount == 0 {
			return changes, err
		}
		if plan.DifferenceCount >= remaining {
			c.t.Fatalf("no progress: %v", plan.Differences)
		}
		remaining = plan.DifferenceCount
		for _, transaction := range plan.Transactions {
			sent := fsmtest.Command(c.caller, fsm.Transact, &pb.TransactRequest{Steps: transaction.Steps})
			sent.Precondition = &statev1.Precondition{Since: plan.Index}
			if err := c.Apply(sent)[0].Err; err != nil {
				return changes, err
			}
			for _, d := range transaction.Differences {
				changes = append(changes, strings.Join(strings.Fields(strings.Join([]string{d.Action, d.Path, d.Key, d.Before, d.After}, " ")), " "))
			}
		}
	}
}

func (c *centre) mustApply(file string, prune bool) []string {
	c.t.Helper()
	changes, err := c.apply(file, prune)
	if err != nil {
		c.t.Fatalf("apply: %v\n%s", err, file)
	}
	return changes
}

func (c *centre) wantChanges(file string, prune bool, want ...string) {
	c.t.Helper()
	if diff := cmp.Diff(want, c.mustApply(file, prune)); diff != "" {
		c.t.Errorf("the changes of %s (-want +got):\n%s", file, diff)
	}
}

// wantRefusal checks that a file is refused, and changes nothing.
func (c *centre) wantRefusal(file string, prune bool, kind fault.Kind, says string) {
	c.t.Helper()
	changes, err := c.apply(file, prune)
	if err == nil || fault.KindOf(err) != kind || !strings.Contains(err.Error(), says) || len(changes) > 0 {
		c.t.Errorf("%s: got %v after %q, want %s %q", file, err, changes, kind, says)
	}
}

func (c *centre) export(under ...string) string {
	c.t.Helper()
	exported, err := fsmtest.Ask(c.caller, configapi.Export, &pb.ExportConfigRequest{Under: under})
	if err != nil {
		c.t.Fatalf("export: %v", err)
	}
	return exported.File
}

func (c *centre) wantExport(under string, parts ...string) {
	c.t.Helper()
	file := c.export(under)
	for _, part := range parts {
		if !strings.Contains(file, part) {
			c.t.Errorf("the export lacks %q:\n%s", part, file)
		}
	}
}

// node returns a file with one node, whose settings are on line 2.
func node(path, settings string) string { return "nodes:\n  " + path + ": {" + settings + "}\n" }

const lab = `nodes:
  /account:
    assets: {USD: {scale: 2}, EUR: {scale: 2}}
  /account/lab:
    account: {asset: USD, overdraft: 10.50, metadata: {code: a1, floor: "2"}}
  /account/other:
    account: {asset: USD}
  /account/revenue:
    account: {asset: USD}
  /account/euros:
    account: {asset: EUR}
  /user/ann:
  /user/bo:
    roles: /role/staff
  /user/cy:
  /role/staff:
  /resource/disk:
    resource: {unit: bytes}
  /resource/cores:
    resource: {unit: cores}
    prices:
      - name: basic
        revenue: [/account/revenue]
        without_price: fail
        metrics:
          - {name: core, unit: core-hour, function: sum, prices: {USD: 0.05}, class_prices: {external: {USD: 0.08}}}
          - {name: start, unit: run, function: sum, prices: {USD: 0.01}}
  /queue/short:
    queue: {resource: /resource/cores, plan: basic}
    grants: [{allow: Submit, to: /project/lab}]
  /project/lab:
    project: {title: Lab, manager: /user/ann, fields: {department: Physics}}
    members: [/user/bo, {principal: /user/cy, deputy: true}]
    payers: [{resources: [/resource], accounts: [/account/lab], most: 500}]
    caps: {asset: USD, default: 50, members: {/user/bo: 70}}
    quotas: {/resource/cores: {total: 64, principals: {/user/bo: 8}}, /resource/disk: {total: 1.5 TiB}}
    grants: [{allow: [Read, Write], to: /role/staff}]
    denials: [{deny: Write, to: /user/bo}]
`
