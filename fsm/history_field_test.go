package fsm_test

import (
	"slices"

	"acquired/fsm/claim"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// fieldLog gives a resource a unit, and a project its fields.
var fieldLog = slices.Concat(driveLog[:5], []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 4}},
	{claim.PutResource.Name, &pb.PutResourceRequest{Path: "/resource/ram", Unit: new("MiB")}},
	{project.PutField.Name, &pb.PutFieldRequest{Name: "funder", Label: "Funder", Choices: []string{"DFG", "ERC"}}},
	{project.PutField.Name, &pb.PutFieldRequest{Name: "room"}},
	{project.Create.Name, &pb.CreateProjectRequest{Path: "/project/fields", Manager: "/user/ada", Fields: []*pb.ProjectField{
		{Name: "department", Value: "Physics"}, {Name: "room", Value: "12"},
	}}},
	{project.PutField.Name, &pb.PutFieldRequest{Name: "room", Remove: true}},
	{project.Change.Name, &pb.ChangeProjectRequest{Path: "/project/fields", Fields: []*pb.ProjectField{{Name: "funder", Value: "erc"}}}},
})
