package history_test

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

func create(p string, directory bool) *pb.Change {
	return &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: p, Directory: directory, Parents: true}}}
}

func remove(p string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: p, Recursive: true}}}
}

func move(p, name string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: p, Name: name}}}
}

func annotate(p string, a *pb.Annotation) *pb.Change {
	return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: p, Annotation: a, IfVersion: -1}}}
}

func unannotate(p, tag string, unique uint64) *pb.Change {
	return &pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: p, Tag: tag, Unique: unique}}}
}

// clause allows an operation to the holders of any of the roles.
func clause(operation string, roles ...string) *pb.Annotation {
	set := &pb.RoleSet{}
	for _, role := range roles {
		set.Roles = append(set.Roles, &pb.RoleName{Path: role})
	}
	return &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: operation, Sets: []*pb.RoleSet{set}}}}
}

func at(time int64) *pb.HistoryPeriod { return &pb.HistoryPeriod{FromUnixNanos: time} }

func mustAsk[Req, Res proto.Message](t *testing.T, c *fsmtest.Client, q command.Query[Req, Res], req Req) Res {
	t.Helper()
	res, err := fsmtest.Ask(c, q, req)
	if err != nil {
		t.Fatalf("%s of %v: %v", q.Name, req, err)
	}
	return res
}
