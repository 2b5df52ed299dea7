package billing_test

import (
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (e *estate) setPoolResources(list string) {
	metadata := []*pb.Metadatum{{Key: ledger.PoolResourcesKey, Value: list}}
	fsmtest.Must(e.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: pool, Metadata: metadata})
}

// wantNewestFor compares the resources of the newest allocation.
func (e *estate) wantNewestFor(what string, want ...string) {
	e.t.Helper()
	all := e.allocations()
	wantText(e.t, "the resources of "+what, strings.Join(all[len(all)-1].Resources, " "), strings.Join(want, " "))
}

func TestGrantsInheritTheResourcesOfTheirPool(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.setPoolResources(vm)
	e.grant(grantOf("10", "03-01", "06-01"))
	e.spend(1, "03-02") // on the store
	e.wantAllocations("active 0.00 10.00")

	e.setPoolResources("vm, store")
	e.wantNewestFor("an existing allocation", vm)
	fsmtest.Must(e.Operator, billing.RenewAllocation, &pb.RenewAllocationRequest{Allocation: "1"})
	e.wantNewestFor("its renewal", vm)

	first := grantOf("10", "03-01", "06-01")
	first.Project = ""
	e.Principal("/user/applicant")
	fsmtest.Must(e.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/new", Manager: "/user/applicant", Allocation: first})
	e.wantNewestFor("a first allocation", store, vm)

	named := grantOf("10", "03-01", "06-01")
	named.Resources = []string{store}
	e.grant(named)
	e.wantNewestFor("a grant that names its own", store)

	for _, list := range []string{"gone", "vm,gone", physics, ",", " ", "vm,", "vm store"} {
		e.setPoolResources(list)
		_, err := fsmtest.Do(e.Operator, billing.GrantAllocation, grantOf("10", "03-01", "06-01"))
		wantFault(t, err, fault.Conflict, "correct its metadata pool-resources")
	}
	e.verify()
}

func TestAllocationsOfFormat4KeepPayingForEverything(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 4)
	e.account(pool, "1000.00")
	e.setPoolResources(vm)
	e.grant(carryingOver(grantOf("10", "03-01", "06-01")))
	e.Upgrade()
	e.wantNewestFor("an older allocation")
	fsmtest.Must(e.Operator, billing.RenewAllocation, &pb.RenewAllocationRequest{Allocation: "1"})
	e.wantNewestFor("its renewal")
}
