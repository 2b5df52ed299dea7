package acl

import (
	"slices"

	fsmacl "acquired/fsm/acl"
	"acquired/fsm/bucket"
	"acquired/fsm/claim"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/job"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/accessfile"
)

// This file loads projects, resources, drives and queues into a trialMachine, the in-memory state machine on which
// assertions are checked offline. Such nodes have the kind "kept": only their own commands can create them, and a
// change to the access tree cannot.

// keptNodes are the projects, resources and drives of an access file.
type keptNodes struct {
	// universe has only these nodes, sorted by path.
	universe accessfile.Universe
	// people has the holders of each project's roles.
	people map[path.Path][]roleHolder
}

// roleHolder is a principal that has a role such as "+member".
type roleHolder struct{ principal, role string }

func keptOf(u accessfile.Universe) keptNodes {
	kept := keptNodes{people: make(map[path.Path][]roleHolder)}
	for _, n := range u.Nodes {
		if n.Kind == accessfile.Kept && !tree.Queues.Covers(n.Path) {
			kept.universe.Nodes = append(kept.universe.Nodes, n)
		}
		for _, r := range n.Roles {
			if tree.ProjectRoles.Covers(r.Role) {
				of := tree.ProjectOf(r.Role)
				kept.people[of] = append(kept.people[of], roleHolder{string(n.Path), r.Role.Base()})
			}
		}
	}
	return kept
}

// load creates the nodes with the commands of their domains, and then makes their annotations match the file.
func (k *keptNodes) load(m *trialMachine) error {
	if len(k.universe.Nodes) == 0 {
		return nil
	}
	for i := range k.universe.Nodes {
		var err error
		switch p := k.universe.Nodes[i].Path; {
		case tree.Projects.Covers(p):
			err = k.createProject(m, p)
		case tree.Resources.Covers(p):
			err = applyTrial(m, claim.PutResource, &pb.PutResourceRequest{Path: string(p)})
		}
		if err != nil {
			return err
		}
	}
	if err := k.createDrives(m); err != nil {
		return err
	}
	existing, err := m.export("/")
	if err != nil {
		return err
	}
	plan, err := k.universe.Plan(existing, accessfile.Replace)
	if err != nil || len(plan.Changes) == 0 {
		return err
	}
	return applyTrial(m, fsmacl.Change, &pb.ChangeRequest{Changes: plan.Changes, Force: true})
}

// createDrives creates the drives of the universe, and with them the directories of their projects.
func (k *keptNodes) createDrives(m *trialMachine) error {
	for _, n := range k.universe.Nodes {
		// /drive/NAME is not a drive if /project/NAME exists: it is the directory for that project's drives.
		if !tree.Drives.Covers(n.Path) || k.people[tree.Projects+n.Path[len(tree.Drives):]] != nil {
			continue
		}
		if err := applyTrial(m, bucket.RecordStore, &statev1.RecordStoreRequest{Store: &pb.StoreSettings{Name: "trial", Folder: true}}); err != nil {
			return err
		}
		if err := applyTrial(m, drive.Create, &pb.CreateDriveRequest{Path: string(n.Path)}); err != nil {
			return err
		}
	}
	return nil
}

// createQueues creates the queues of the universe. They come before other nodes, which can be below them.
func (m *trialMachine) createQueues(u accessfile.Universe) error {
	for _, n := range u.Nodes {
		if n.Kind != accessfile.Kept || !tree.Queues.Covers(n.Path) {
			continue
		}
		if err := applyTrial(m, job.CreateQueue, &pb.CreateQueueRequest{Path: string(n.Path)}); err != nil {
			return err
		}
	}
	return nil
}

// createProject creates a project, and gives its roles to their holders. The first holder of the manager role becomes
// the manager, and the others become deputies. Both are members without being added.
func (k *keptNodes) createProject(m *trialMachine, p path.Path) error {
	people := k.people[p]
	i := slices.IndexFunc(people, func(h roleHolder) bool { return h.role == tree.ManagerRole })
	if i < 0 {
		return fault.Invalid.New("no principal in the file manages %s", p)
	}
	manager := people[i].principal
	if err := applyTrial(m, project.Create, &pb.CreateProjectRequest{Path: string(p), Manager: manager}); err != nil {
		return err
	}
	for _, one := range people {
		var err error
		switch {
		case one.principal == manager && (one.role == tree.ManagerRole || one.role == tree.MemberRole):
		case one.role == tree.ManagerRole: // a deputy, who has the same permissions
			err = applyTrial(m, project.ChangeMember, &pb.ChangeMemberRequest{Project: string(p), Principal: one.principal, Deputy: new(true)})
		case one.role == tree.MemberRole && slices.Contains(people, roleHolder{principal: one.principal, role: tree.ManagerRole}):
		case one.role == tree.MemberRole:
			err = applyTrial(m, project.AddMember, &pb.AddMemberRequest{Project: string(p), Principal: one.principal})
		default:
			err = applyTrial(m, project.GiveRole, &pb.GiveRoleRequest{Project: string(p), Principal: one.principal, Role: one.role[1:]})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
