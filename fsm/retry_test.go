package fsm_test

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// submitWithID applies a job submission of the user under a request id, and a fingerprint if not empty.
func submitWithID(m *fsmtest.Machine, user path.Path, id, fingerprint, program string) fsm.Result {
	spec := &pb.JobSpec{Queue: "/queue/q", Command: []string{program}}
	c := fsmtest.Command(m.Principal(user), job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
	c.RequestId, c.Fingerprint = id, fingerprint
	return m.Apply(c)[0]
}

func machineWithQueue(t fsmtest.T, format uint32) *fsmtest.Machine {
	m := fsmtest.New(t)
	fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
	m.Clause("/", command.View)
	m.Clause("/queue", command.Submit)
	fsmtest.Must(m.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/q"})
	return m
}

func changeTree(m *fsmtest.Machine, change *pb.Change) {
	fsmtest.Must(m.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{change}})
}

func removeNode(m *fsmtest.Machine, p path.Path) {
	changeTree(m, &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: string(p)}}})
}

// TestRetriesFollowThePerson renames, removes and re-creates users who repeat a few request ids. In the
// model, each person has their own responses, whatever they are called.
func TestRetriesFollowThePerson(t *testing.T) {
	t.Parallel()
	type sent struct {
		content string
		result  fsm.Result
	}
	rapid.Check(t, func(t *rapid.T) {
		m := machineWithQueue(t, system.Format)
		people := make(map[string]map[string]sent) // by present name and request id
		names := rapid.SampledFrom([]string{"ada", "bo", "cy"})
		user := func(name string) path.Path { return path.Path("/user/" + name) }
		t.Repeat(map[string]func(*rapid.T){
			"create or remove": func(t *rapid.T) {
				name := names.Draw(t, "name")
				if people[name] != nil {
					removeNode(m, user(name))
					delete(people, name)
					return
				}
				m.Leaf(user(name))
				people[name] = make(map[string]sent)
			},
			"rename": func(t *rapid.T) {
				from, to := names.Draw(t, "from"), names.Draw(t, "to")
				if people[from] == nil || people[to] != nil {
					return
				}
				changeTree(m, &pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: string(user(from)), Name: to}}})
				people[to] = people[from]
				delete(people, from)
			},
			"send": func(t *rapid.T) {
				id := rapid.SampledFrom([]string{"1", "2"}).Draw(t, "id")
				program := rapid.SampledFrom([]string{"true", "false"}).Draw(t, "program")
				fingerprint := rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "fingerprint")
				content := "fingerprint " + fingerprint
				if fingerprint == "" {
					content = program
				}
				for _, name := range []string{"ada", "bo", "cy"} {
					if people[name] == nil {
						continue
					}
					got := submitWithID(m, user(name), id, fingerprint, program)
					switch first, repeated := people[name][id]; {
					case !repeated:
						if got.Response == nil {
							t.Fatalf("a new request of %s: got %+v, want it applied", name, got)
						}
						people[name][id] = sent{content, got}
					case first.content == content || first.content == program:
						if got.Response != nil || got.Index != first.result.Index || string(got.Body) != string(first.result.Body) {
							t.Fatalf("a retry of %s: got %+v, want %+v", name, got, first.result)
						}
					case fault.KindOf(got.Err) != fault.Conflict:
						t.Fatalf("another request of %s with a used id: got %+v, want a conflict", name, got)
					}
				}
			},
		})
	})
}

func TestRetriesAcrossTheUpgrade(t *testing.T) {
	t.Parallel()
	for _, format := range []uint32{2, 3} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			m := machineWithQueue(t, format)
			m.Leaf("/user/ada")
			m.Leaf("/user/bo")
			first := submitWithID(m, "/user/ada", "1", "", "true")
			submitWithID(m, "/user/bo", "1", "", "true")
			m.Upgrade()
			sameAnswer(t, submitWithID(m, "/user/ada", "1", "was-dropped", "true"), first)

			removeNode(m, "/user/bo")
			m.Leaf("/user/bo")
			if got := submitWithID(m, "/user/bo", "1", "", "true"); got.Response == nil {
				t.Errorf("the request of a namesake: got %+v, want it applied", got)
			}
		})
	}
}
