package sample

import (
	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/notify"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/accessfile"
	"acquired/server/shared/frontend/pricing"
)

// setUp is the centre's first day.
func (h *history) setUp() {
	h.setUpPeople()
	by := admin.path()
	do(h.log, by, ledger.CreateAsset, &pb.CreateAssetRequest{Code: asset, Scale: 2})
	do(h.log, by, ledger.OpenAccount,
		&pb.OpenAccountRequest{Path: pool, Asset: asset, Overdraft: "unlimited"}, &pb.OpenAccountRequest{Path: revenue, Asset: asset})
	do(h.log, by, claim.PutResource, &pb.PutResourceRequest{Path: hpc}, &pb.PutResourceRequest{Path: cloud, Unit: new("cores")})
	do(h.log, by, billing.PutPlan,
		planOf(hpc, slurmPlan, pricing.SlurmMetrics(priceOf("1")[0], 1)...),
		planOf(cloud, "machines", &pb.UsageMetric{Name: "core", Unit: "core-hour", Function: "sum", Prices: priceOf("0.5")}),
		planOf(cloud, "jobs",
			&pb.UsageMetric{Name: "start", Unit: "run", Function: "sum", Prices: priceOf("1")},
			pricing.QueueMetric(priceOf("1")[0])))
	do(h.log, by, job.CreateQueue, &pb.CreateQueueRequest{Path: queue, Resource: cloud, Plan: "jobs", CountCores: cloud})
	do(h.log, by, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{
		allow(hpc, "Meter", "/role/meter"), allow(cloud, "Meter", "/role/meter"),
		allow(hpc, "Read", "/role/admin"), allow(cloud, "Read", "/role/admin"),
		allow(queue, "Submit", "/role/member"),
		create(Worker),
	}})
	do(h.log, by, acl.Grant, permission(queue, "Work", Worker))
}

func (h *history) setUpPeople() {
	starter, err := accessfile.Starter().Plan(nil, accessfile.Add)
	h.fail("the starter access tree", err)
	do(h.log, operator, acl.Change, &pb.ChangeRequest{Changes: starter.Changes})

	changes := []*pb.Change{create("/role/meter")}
	for _, workload := range []string{Connector, meter} {
		changes = append(changes, create(workload), give(workload, "/role/meter"), give(workload, "/role/itsec"))
	}
	var contacts []*pb.SetContactRequest
	var unixNames []*pb.SetUnixNameRequest
	for _, p := range h.people {
		changes = append(changes, create(p.path()))
		contacts = append(contacts, &pb.SetContactRequest{Principal: p.path(), DisplayName: new(string(p)), Email: new(p.email())})
		unixNames = append(unixNames, &pb.SetUnixNameRequest{Principal: p.path(), Name: p.login()})
	}
	changes = append(changes, give(users, "/role/member"),
		give(admin.path(), "/role/admin"), give(admin.path(), "/role/cloudadmin"), give(director.path(), "/role/auditor"))
	do(h.log, operator, acl.Change, &pb.ChangeRequest{Changes: changes})
	do(h.log, operator, notify.SetContact, contacts...)
	do(h.log, operator, acl.SetUnixName, unixNames...)
}

func planOf(resource, name string, metrics ...*pb.UsageMetric) *pb.PutPlanRequest {
	return &pb.PutPlanRequest{Plan: &pb.UsagePlan{Resource: resource, Name: name, Metrics: metrics, Revenue: []string{revenue}, WithoutPrice: "fail"}}
}

func priceOf(amount string) []*pb.UsagePrice { return []*pb.UsagePrice{{Asset: asset, Amount: amount}} }

func create(path string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: path, Parents: true}}}
}

func annotate(path string, annotation *pb.Annotation) *pb.Change {
	return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: path, Annotation: annotation}}}
}

func give(path, role string) *pb.Change {
	return annotate(path, &pb.Annotation{Tag: "applied-role", Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: role}}})
}

func allow(path, operation, role string) *pb.Change {
	clause := &pb.Clause{Operation: operation, Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: role}}}}}
	return annotate(path, &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: clause}})
}
