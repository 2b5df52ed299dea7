package centre

import (
	"fmt"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/ledger"
	"acquired/fsm/notify"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/accessfile"
)

const departments = 12

// setUp creates everything that exists before the first job.
func (g *generator) setUp() {
	apply(g.log, string(command.System), system.RaiseFormat, &statev1.RaiseFormatRequest{Format: system.Format})
	starter, err := accessfile.Starter().Plan(nil, accessfile.Add)
	if err != nil {
		g.fail("the starter access tree", err)
		return
	}
	g.changeTree(starter.Changes...)
	g.changeTree(createNode(Auditor), grantRole(Auditor, "/role/auditor"))
	g.setUpSlurm()
	g.setUpStorage()
	for user := range g.Users {
		g.createUser(user)
	}
	g.changeTree(grantRole("/user/uni", "/role/member"))
	for p := range g.Projects {
		g.createProject(p)
	}
}

func (g *generator) setUpSlurm() {
	apply(g.log, Admin, ledger.CreateAsset, &pb.CreateAssetRequest{Code: asset, Scale: 2})
	apply(g.log, Admin, ledger.OpenAccount, &pb.OpenAccountRequest{Path: Pool, Asset: asset, Overdraft: ledger.Unlimited})
	apply(g.log, Admin, ledger.OpenAccount, &pb.OpenAccountRequest{Path: Revenue, Asset: asset})
	apply(g.log, Admin, claim.PutResource, &pb.PutResourceRequest{Path: Resource})
	apply(g.log, Admin, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: Resource, Name: Plan, Revenue: []string{Revenue}, WithoutPrice: "fail",
		Metrics: []*pb.UsageMetric{
			{Name: "billing", Unit: "billed core-hour", Function: "sum", Per: BillingPerUnit, Prices: []*pb.UsagePrice{{Asset: asset, Amount: "1"}}},
			{Name: "core", Unit: "core-hour", Function: "sum", Per: 3600},
			{Name: "memory", Unit: "GiB-hour", Function: "sum", Per: 3600 * 1024},
			{Name: "gpu", Unit: "GPU-hour", Function: "sum", Per: 3600},
		},
	}})
	g.changeTree(
		createNode("/role/slurm"), allow(Resource, "Meter", "/role/slurm"), allow(Resource, "Read", "/role/admin"),
		createNode(Connector), grantRole(Connector, "/role/slurm"), grantRole(Connector, "/role/itsec"),
	)
}

func (g *generator) createUser(user int) {
	principal := UserPath(user)
	g.changeTree(createNode(principal))
	apply(g.log, Admin, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: principal, Name: Login(user)})
	apply(g.log, Admin, notify.SetContact, &pb.SetContactRequest{
		Principal: principal, DisplayName: new(fmt.Sprint("Researcher ", user)), Email: new(Login(user) + "@example.org"),
	})
}

func (g *generator) createProject(p int) {
	manager := UserPath(g.Member(p, 0))
	apply(g.log, Admin, project.Create, &pb.CreateProjectRequest{
		Path: ProjectPath(p), Manager: manager, Quiet: true,
		Fields: []*pb.ProjectField{{Name: "department", Value: fmt.Sprint("Department ", p%departments)}},
	})
	for n := 1; n < g.memberCount(p); n++ {
		apply(g.log, manager, project.AddMember, &pb.AddMemberRequest{Project: ProjectPath(p), Principal: UserPath(g.Member(p, n)), Quiet: true})
	}
	apply(g.log, Admin, claim.SetLimit, &pb.SetLimitRequest{Project: ProjectPath(p), Resource: Storage, Total: "1000"})
	if hasPayer(p) {
		g.setPayer(p)
	}
	if hasMemberCap(p) {
		apply(g.log, manager, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: ProjectPath(p), Amount: "1000000", Asset: asset})
	}
}

func (g *generator) changeTree(changes ...*pb.Change) {
	apply(g.log, operator, acl.Change, &pb.ChangeRequest{Changes: changes})
}

func createNode(path string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: path, Parents: true}}}
}

func grantRole(path, role string) *pb.Change {
	return annotate(path, &pb.Annotation{Tag: "applied-role", Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: role}}})
}

func allow(path, operation, role string) *pb.Change {
	clause := &pb.Clause{Operation: operation, Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: role}}}}}
	return annotate(path, &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: clause}})
}

func annotate(path string, annotation *pb.Annotation) *pb.Change {
	return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: path, Annotation: annotation}}}
}
