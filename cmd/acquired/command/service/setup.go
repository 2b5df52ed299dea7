package service

import (
	"context"
	"errors"
	"os"
	"slices"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/acl"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

// This file has the steps of "service create" that write. A service consists of a resource with a price plan, a role
// with the Meter permission (to report usage) on that resource, and a workload that has the role and an access key.

const (
	// serviceTag marks the nodes of a service, so that a later run can tell them from somebody else's.
	serviceTag = pricing.ServiceTag
	// pendingTag marks the workload until the resource has its serviceTag. A resource cannot be created and tagged in
	// one write, so this tag lets a later run recognize the untagged resource of an interrupted run.
	pendingTag = "service-pending"
)

// setup is one run of "service create".
type setup struct {
	*definition
	client *client.Client
	file   cli.ContextFile

	// What existed before this run.
	workload, resource *pb.DescribeResponse
	hasRole, hasPlan   bool

	// preview is the dry run of the price. It is nil if the user only wants another access key.
	preview *pb.SetPriceResponse

	// undo has a function for each thing that this run has created.
	undo []func() error
}

func (s *setup) run(ctx context.Context) error {
	steps := []func(context.Context) error{
		s.inspectNames, s.inspectPlan, s.inspectRevenue, s.inspectFile,
		s.createWorkload, s.createResource, s.allowMeter, s.checkMeter, s.createKey, s.putPlan,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return s.rollBack(err)
		}
	}
	return nil
}

// rollBack removes what this run has created, unless the cluster cannot be reached.
func (s *setup) rollBack(cause error) error {
	unfinished := cli.WithHint(cause, "the service may be partly set up: run the same command again to complete it")
	if errors.Is(cause, fault.Unavailable) {
		return unfinished
	}
	for _, undo := range slices.Backward(s.undo) {
		if undo() != nil {
			return unfinished
		}
	}
	return cause
}

func (s *setup) change(ctx context.Context, changes []*pb.Change) error {
	if len(changes) == 0 {
		return nil
	}
	_, err := s.client.Acl.Change(ctx, &pb.ChangeRequest{Changes: changes})
	return err
}

func annotate(path string, a *pb.Annotation) *pb.Change {
	return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: path, Annotation: a}}}
}

func (s *setup) mark(path, tag string) *pb.Change {
	return annotate(path, &pb.Annotation{Tag: tag, Content: &pb.Annotation_Text{Text: s.Resource}})
}

// createWorkload creates the workload and its role in one write.
func (s *setup) createWorkload(ctx context.Context) error {
	var changes, removals []*pb.Change
	create := func(path string) {
		changes = append(changes, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: path}}}, s.mark(path, serviceTag))
		removals = append(removals, &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: path}}})
	}
	if s.workload == nil {
		create(s.Workload)
	}
	if !s.hasRole {
		create(s.Role)
	}
	for _, role := range append([]string{s.Role}, s.otherRoles...) {
		isApplied := slices.ContainsFunc(s.workload.GetAnnotations(), func(a *pb.Annotation) bool { return a.GetRole().GetPath() == role })
		if !isApplied {
			applied := &pb.Annotation{Tag: "applied-role", Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: role}}}
			changes = append(changes, annotate(s.Workload, applied))
		}
	}
	if s.resource == nil && s.markOf(s.workload, pendingTag) == nil {
		changes = append(changes, s.mark(s.Workload, pendingTag))
	}
	if err := s.change(ctx, changes); err != nil {
		return err
	}
	s.undo = append(s.undo, func() error { return s.change(ctx, removals) })
	return nil
}

func (s *setup) createResource(ctx context.Context) error {
	if s.resource != nil {
		return nil
	}
	if _, err := s.client.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: s.Resource}); err != nil {
		return err
	}
	s.undo = append(s.undo, func() error {
		_, err := s.client.Claim.RemoveResource(ctx, &pb.RemoveResourceRequest{Path: s.Resource})
		return err
	})
	return nil
}

// allowMeter marks the resource, and gives the role Meter on it.
func (s *setup) allowMeter(ctx context.Context) error {
	resource, err := s.client.Acl.Describe(ctx, &pb.DescribeRequest{Path: s.Resource})
	if err != nil || s.markOf(resource, serviceTag) != nil {
		return err
	}
	workload, err := s.describe(ctx, s.Workload)
	if err != nil {
		return err
	}
	pending := &pb.Unannotate{Path: s.Workload, Tag: pendingTag, Unique: s.markOf(workload, pendingTag).GetUnique()}
	changes := []*pb.Change{s.mark(s.Resource, serviceTag), {Change: &pb.Change_Unannotate{Unannotate: pending}}}

	// Callers must meet every rule that applies. So if the resource inherits a rule for Meter, another rule would give
	// the role nothing, and would lock out the callers who meet the inherited rule.
	isForMeter := func(a *pb.InheritedAnnotation) bool { return a.Annotation.GetClause().GetOperation() == "Meter" }
	if !slices.ContainsFunc(resource.Inherited, isForMeter) {
		clause := &pb.Clause{Operation: "Meter", Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: s.Role}}}}}
		isGranted, err := acl.IsGranted(ctx, s.client, "Meter", s.Resource)
		if err != nil {
			return err
		}
		// Grants bypass only default rules, so the mark preserves the access of those who have a grant.
		if isGranted {
			clause.IsDefault = new(true)
		}
		changes = append(changes, annotate(s.Resource, &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: clause}}))
	}
	return s.change(ctx, changes)
}

func (s *setup) checkMeter(ctx context.Context) error {
	answer, err := s.client.Acl.Explain(ctx, &pb.ExplainRequest{Principal: s.Workload, Operation: "Meter", Path: s.Resource})
	if err != nil || answer.Allowed {
		return err
	}
	if answer.Reason == "denied" {
		refusal := fault.Conflict.New("%s would be unable to charge for %s: it is denied %s there", s.Workload, s.Resource, answer.Operation)
		return cli.WithHint(refusal, "acquired permission list %s --inherited --to %s", s.Resource, s.Workload)
	}
	for _, clause := range answer.Clauses {
		if !clause.Met && !clause.Waived {
			refusal := fault.Conflict.New("%s would be unable to charge for %s: it does not meet the rule for %s at %s#clause-%d",
				s.Workload, s.Resource, clause.Operation, clause.At, clause.Unique)
			return cli.WithHint(refusal, "add --role with a role of that rule; acquired acl describe %s lists them", clause.At)
		}
	}
	return fault.Conflict.New("%s would be unable to charge for %s: no rule allows %s there", s.Workload, s.Resource, answer.Operation)
}

func (s *setup) createKey(ctx context.Context) error {
	if s.AccessKeyID != "" {
		return nil
	}
	key, err := s.client.Identity.CreateAccessKey(ctx, &pb.CreateAccessKeyRequest{Principal: s.Workload})
	if err != nil {
		return err
	}
	s.undo = append(s.undo, func() error {
		_, err := s.client.Identity.RemoveAccessKey(ctx, &pb.RemoveAccessKeyRequest{Principal: s.Workload, Id: key.Id})
		return err
	})
	s.AccessKeyID, s.file.Token = key.Id, key.Id+":"+key.Secret
	content, err := s.file.Encode()
	if err != nil {
		return err
	}
	if err := cli.WriteSecret(s.ContextFile, content); err != nil {
		return err
	}
	s.undo = append(s.undo, func() error { return os.Remove(s.ContextFile) })
	return nil
}
