// Package imported adds the members that importers copy from other systems, without taking them out of a
// directory's control or sending them a welcome. It also reports whose access an import changes.
package imported

import (
	"context"
	"errors"
	"slices"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// CreateProject creates a project whose manager's membership is marked as imported.
func CreateProject(ctx context.Context, projects pb.ProjectClient, req *pb.CreateProjectRequest) error {
	req.Imported, req.Quiet = true, true
	_, err := projects.Create(ctx, req)
	return err
}

// AddMember adds a membership that is marked as imported. An existing one stays as it is.
func AddMember(ctx context.Context, projects pb.ProjectClient, req *pb.AddMemberRequest) error {
	req.Imported, req.Quiet = true, true
	_, err := projects.AddMember(ctx, req)
	if errors.Is(err, fault.Exists) {
		return nil
	}
	return err
}

// EnsurePrincipal creates a principal unless it exists.
func EnsurePrincipal(ctx context.Context, c *client.Client, principal string) error {
	_, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: principal})
	if !errors.Is(err, fault.NotFound) {
		return err
	}
	create := &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: principal, Parents: true}}}
	_, err = c.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{create}})
	return err
}

// Leavers lists, for each principal, the projects that it lost by leaving a group in an LDAP directory. Other systems
// often keep such members, and an import must not bring them back.
type Leavers map[string][]string

// HasLeft reports whether a principal has left the group of a project.
func (l Leavers) HasLeft(principal, project string) bool {
	return slices.Contains(l[principal], project)
}

// ReadLeavers reads the leavers of all LDAP sources. The result is empty if the caller may not list identity sources.
func ReadLeavers(ctx context.Context, c *client.Client) (Leavers, error) {
	listed, err := c.Source.List(ctx, &pb.SourcesRequest{})
	if errors.Is(err, fault.Denied) || errors.Is(err, fault.NotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	leavers := make(Leavers)
	for _, status := range listed.Sources {
		if status.Source.Kind != "ldap" || len(status.Source.Members) == 0 {
			continue
		}
		for page, err := range client.Pages(ctx, c.Source.Links, &pb.SourceLinksRequest{Name: status.Source.Name, Limit: 1000}) {
			if err != nil {
				return nil, err
			}
			for _, link := range page.Links {
				leavers[link.Principal] = link.Withdrawn
			}
		}
	}
	return leavers, nil
}
