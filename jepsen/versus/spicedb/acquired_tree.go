package main

import (
	"path"
	"strconv"

	pb "acquired/proto/acquired/v1"
)

// The caller, and the role that lets it ask about users and manage their groups.
const (
	service     = "/workload/files"
	serviceRole = "/role/files"
)

// inbox is the folder in which the caller creates files.
const inbox = "/data/inbox"

func userPath(user int) string    { return "/user/" + strconv.Itoa(user) }
func groupPath(group int) string  { return "/role/group/" + strconv.Itoa(group) }
func folderPath(group int) string { return "/data/" + strconv.Itoa(group) }
func filePath(file int) string    { return folderPath(file/filesPerFolder) + "/" + strconv.Itoa(file) }

// numbersOf is the inverse of userPath and filePath.
func numbersOf(paths []string) (numbers []int, err error) {
	numbers = make([]int, len(paths))
	for i, p := range paths {
		if numbers[i], err = strconv.Atoi(path.Base(p)); err != nil {
			return nil, err
		}
	}
	return numbers, nil
}

// treeOf returns the changes that create the world in an empty cluster.
func treeOf(w *world) []*pb.Change {
	changes := []*pb.Change{create(service), create(serviceRole), applyRole(service, serviceRole)}
	for file := range w.files() {
		changes = append(changes, create(filePath(file)))
	}
	for group := range w.groups() {
		changes = append(changes, create(groupPath(group)), create(userPath(w.guestOf(group))))
		changes = append(changes, rule(folderPath(group), "Read", groupPath(group)))
	}
	for user, groups := range w.groupsOf {
		changes = append(changes, create(userPath(user)))
		for _, group := range groups {
			changes = append(changes, applyRole(userPath(user), groupPath(group)))
		}
	}
	return append(changes,
		rule("/", "View"),
		create(inbox+"/first"),
		rule(inbox, "Write", serviceRole),
		rule("/user", "Read", serviceRole),
		rule("/user", "Admin", serviceRole),
		rule("/role/group", "ApplyRole", serviceRole),
	)
}

// grantsOf returns the changes that add the world's grants to its tree, and let the caller change them.
func grantsOf(w *world) []*pb.Change {
	changes := []*pb.Change{rule("/data", "Admin", serviceRole)}
	for group := range w.groups() {
		changes = append(changes, markFolderRuleAsDefault(group))
	}
	for _, grant := range w.grants.all {
		changes = append(changes, &pb.Change{Change: &pb.Change_Grant{Grant: grantRequest(grant)}})
	}
	return changes
}

// markFolderRuleAsDefault replaces a folder's only rule with one that does not bind those who have a grant.
func markFolderRuleAsDefault(group int) *pb.Change {
	change := rule(folderPath(group), "Read", groupPath(group))
	replacement := change.GetAnnotate()
	replacement.IfVersion = -1 // any version
	replacement.Annotation.Unique = 1
	replacement.Annotation.GetClause().IsDefault = new(true)
	return change
}

func grantRequest(grant personalGrant) *pb.GrantPermissionRequest {
	return &pb.GrantPermissionRequest{Path: filePath(grant.file), Operations: []string{"Read"}, To: []string{userPath(grant.user)}}
}

func create(p string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: p, Parents: true}}}
}

func annotate(p string, a *pb.Annotation) *pb.Change {
	return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: p, Annotation: a}}}
}

func applyRole(principal, role string) *pb.Change {
	return annotate(principal, &pb.Annotation{Tag: "applied-role", Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: role}}})
}

func revokeOnlyRole(principal string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: principal, Tag: "applied-role", Unique: 1}}}
}

// rule allows an operation to those who hold all of the roles.
func rule(p, operation string, roles ...string) *pb.Change {
	clause := &pb.Clause{Operation: operation}
	for _, role := range roles {
		clause.Sets = append(clause.Sets, &pb.RoleSet{Roles: []*pb.RoleName{{Path: role}}})
	}
	return annotate(p, &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: clause}})
}
