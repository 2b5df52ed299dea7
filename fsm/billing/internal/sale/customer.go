package sale

import (
	"cmp"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// authorizeCustomer returns the user and the project of an order. It returns an error unless the user may spend the
// project's funds on the resource. A repeated order is checked again, because the service will do the work again.
func authorizeCustomer(tx *command.Tx, req *statev1.ReserveSale, resource *tree.Node) (*funds.Admission, error) {
	user := command.LoggedCaller(req.User)
	person := tree.Find(tx, user.Principal)
	// CheckCredentialFor checks that the user's credential is still valid for this resource's service.
	if !identity.IsPrincipal(person) || identity.CheckCredentialFor(tx, &user, resource, tx.Time) != nil {
		return nil, fault.Denied.New("the user's credential has expired or was revoked").With("reason", "credential")
	}
	projectPath, err := payingProject(tx, &user, req.Project)
	if err != nil {
		return nil, err
	}
	limits := identity.LimitsOf(tx, &user)
	if limits.IsReadOnly() || !limits.Covers(tx, projectPath) {
		return nil, fault.Denied.New("the limits of the user's access key do not allow spending the funds of %s", projectPath).With("reason", "credential")
	}
	// The service already knows both names from the user, so they need not be hidden.
	tx.Disclosed = []path.Path{user.Principal, projectPath}
	customer := &funds.Admission{Person: tree.Ref{Path: person.Path, NodeID: person.NodeID}, Resource: resource.Path}
	if err := admitUser(tx, &user, projectPath, customer); err != nil {
		return nil, err
	}
	if err := customer.CheckProject(tx); err != nil {
		return nil, err
	}
	if req.Action != "" && !mayPerformAction(tx, customer, req.Action) {
		return nil, fault.Denied.New("%s is not allowed to perform the action %s in %s", user.Principal, fault.Quote(req.Action), projectPath).
			With("reason", "action").With("project", string(projectPath))
	}
	return customer, nil
}

// resourceViewFormat is the first format in which the users of a service need View on its resource.
const resourceViewFormat = 11

// admitUser decides who may use a service at all, whether or not the request costs money. It requires View on the
// customer's resource, and membership of the project unless projectPath is empty. It fills in the customer's project.
func admitUser(tx *command.Tx, user *command.Caller, projectPath path.Path, customer *funds.Admission) error {
	if tx.Format >= resourceViewFormat {
		mayView := acl.MayOne(tx, user, tx.Time, command.View)
		if !mayView(customer.Resource) {
			// Services show this text to the user, so it must not name the resource.
			return fault.Denied.New("%s may not use this service: that requires View on its resource", user.Principal).With("reason", "resource")
		}
	}
	if projectPath == "" {
		return nil
	}
	customer.Project = tree.RefTo(tx, projectPath)
	customer.Standing = project.CallerIn(tx, user, projectPath, tx.Time)
	return customer.CheckMember(tx)
}

// AdmitUser answers Identity.Authenticate for a user whose credential is valid for the resource. Unlike Reserve, it
// admits the members of an archived project, who may still read, and ignores security levels, which limit only where a
// project's work may run.
func AdmitUser(v *command.ReadView, user *command.Caller, resourceName string) (*pb.AuthenticateResponse, error) {
	resource, err := schema.ParseResource(resourceName)
	if err != nil {
		return nil, err
	}
	projectPath, _ := identity.KeyProject(v, user)
	customer := &funds.Admission{Person: tree.RefTo(v, user.Principal), Resource: resource}
	if err := admitUser(v.Trial(kv.FormatOf(v)), user, projectPath, customer); err != nil {
		return nil, err
	}
	isArchived := projectPath != "" && project.IsArchived(v, projectPath)
	return &pb.AuthenticateResponse{Principal: string(user.Principal), ReadOnly: user.ReadOnly || isArchived, Project: string(projectPath)}, nil
}

// payingProject returns the project that the order names, or else the project of the user's access key.
func payingProject(r kv.Reader, user *command.Caller, name string) (path.Path, error) {
	keyProject, isRestricted := identity.KeyProject(r, user)
	named, err := parseProject(cmp.Or(name, string(keyProject)))
	if err == nil && isRestricted && named != keyProject {
		return "", fault.Denied.New("the user's access key is for another project").With("reason", "credential")
	}
	return named, err
}

// parseProject accepts a project's full path, or its name relative to /project.
func parseProject(name string) (path.Path, error) {
	if name == "" {
		return "", fault.Invalid.New("no project was given: name the project that pays, or use an access key that has one").With("field", "project")
	}
	if !strings.HasPrefix(name, "/") {
		name = string(tree.Projects) + "/" + name
	}
	p, err := schema.ParseProject(name)
	if err != nil {
		return "", fault.Invalid.New("%v", err).With("field", "project")
	}
	return p, nil
}

// mayPerformAction reports whether the customer may perform an action. A service's own actions are allowed
// until a table of actions is loaded for that service.
func mayPerformAction(r kv.Reader, customer *funds.Admission, action string) bool {
	service := customer.Resource.Base()
	if strings.HasPrefix(action, service+"/") && !project.HasActions(r, service) {
		return true
	}
	return customer.Standing.May(r, action, "")
}
