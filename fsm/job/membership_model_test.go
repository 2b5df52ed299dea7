package job_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

const (
	institute = "/project/inst"
	director  = "/user/director"
	leaver    = "/user/uni/dora"
	colleague = "/user/uni/erik"
)

var instituteProjects = []string{institute, institute + "/a", institute + "/a/b", institute + "/c", institute + "2"}

// departure is a history in which the leaver and the colleague are deputies of the institute.
type departure struct {
	*centre
	people        map[string]*fsmtest.Client
	sourceVersion uint64
	// selfGranted has the projects in which the leaver has given herself her present role.
	selfGranted map[string]bool
	// wasMember has those in which somebody else had made her a member before.
	wasMember      map[string]bool
	jobs, requests []pendingWork
}

type pendingWork struct{ id, owner, project string }

// waysToEnd return the response's effects, if they have one.
var waysToEnd = map[string]func(*departure) *pb.MembershipEffects{
	"removal":                func(d *departure) *pb.MembershipEffects { return d.remove(d.people[director]) },
	"removal by an operator": func(d *departure) *pb.MembershipEffects { return d.remove(d.Operator) },
	"leaving":                func(d *departure) *pb.MembershipEffects { return d.remove(d.people[leaver]) },
	"removal by a temporary deputy": func(d *departure) *pb.MembershipEffects {
		tutor, end := d.Principal("/user/tutor"), d.Position().Time+second
		fsmtest.Must(d.Operator, project.ChangeMember, &pb.ChangeMemberRequest{Project: institute, Principal: "/user/tutor", Deputy: new(true), EndUnixNanos: &end})
		return d.remove(tutor)
	},
	"end date": func(d *departure) *pb.MembershipEffects {
		end := d.Position().Time + second
		fsmtest.Must(d.people[director], project.ChangeMember, &pb.ChangeMemberRequest{Project: institute, Principal: leaver, EndUnixNanos: &end})
		return nil
	},
	"directory": func(d *departure) *pb.MembershipEffects {
		d.sync()
		return nil
	},
	"demotion": func(d *departure) *pb.MembershipEffects {
		return fsmtest.Must(d.people[director], project.ChangeMember, &pb.ChangeMemberRequest{Project: institute, Principal: leaver, Deputy: new(false)}).Effects
	},
	"demotion as manager": func(d *departure) *pb.MembershipEffects {
		fsmtest.Must(d.people[leaver], project.Change, &pb.ChangeProjectRequest{Path: institute, Manager: leaver})
		return fsmtest.Must(d.Operator, project.Change, &pb.ChangeProjectRequest{Path: institute, Manager: director}).Effects
	},
}

func newDeparture(t *testing.T, throughDirectory bool) *departure {
	d := &departure{centre: newCentre(t), selfGranted: make(map[string]bool), wasMember: make(map[string]bool)}
	d.Clause("/", command.View)
	d.Clause("/user", command.Write, "/role/cloudadmin")
	d.Clause("/user", command.Admin, "/role/cloudadmin")
	d.Principal("/workload/uni", "/role/cloudadmin")
	d.people = map[string]*fsmtest.Client{director: d.Principal(director, "/role/people"), colleague: d.Principal(colleague, "/role/people")}
	fsmtest.Must(d.Operator, project.Create, &pb.CreateProjectRequest{Path: institute, Manager: director})
	d.fund(physics, "100000")
	fsmtest.Must(d.Operator, billing.GrantAllocation, d.grantTo(institute))
	config := &pb.SourceConfig{Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni", By: "/workload/uni"}
	d.sourceVersion = fsmtest.Must(d.Operator, source.Record, &statev1.RecordSourceRequest{Source: config}).Index
	if throughDirectory {
		d.sync(institute)
	} else {
		d.sync()
	}
	d.people[leaver] = d.Principal(leaver, "/role/people")
	for _, who := range []string{leaver, colleague} {
		fsmtest.Must(d.Operator, project.ChangeMember, &pb.ChangeMemberRequest{Project: institute, Principal: who, Deputy: new(true)})
	}
	return d
}

func (d *departure) grantTo(p string) *pb.GrantAllocationRequest {
	return &pb.GrantAllocationRequest{Project: p, Amount: "10000", Source: physics, EndUnixNanos: d.Position().Time + 100*day}
}

func (d *departure) sync(groups ...string) {
	users := []*statev1.SourceUser{{Id: "1", Name: "dora", Grants: groups}}
	fsmtest.Must(d.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{Source: "uni", Version: d.sourceVersion, Users: users})
}

func (d *departure) remove(by *fsmtest.Client) *pb.MembershipEffects {
	return fsmtest.Must(by, project.RemoveMember, &pb.RemoveMemberRequest{Project: institute, Principal: leaver}).Effects
}

func oneOf[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func (d *departure) grantAtRandom(random *rand.Rand) {
	by := oneOf(random, d.people[leaver], d.people[leaver], d.people[colleague], d.Operator)
	whom, p := oneOf(random, leaver, leaver, colleague), oneOf(random, instituteProjects[1:]...)
	before := d.state()[p+" "+leaver]
	switch random.IntN(4) { // refusals are part of the history
	case 0:
		_, _ = fsmtest.Do(by, project.AddMember, &pb.AddMemberRequest{Project: p, Principal: whom})
	case 1:
		_, _ = fsmtest.Do(by, project.ChangeMember, &pb.ChangeMemberRequest{Project: p, Principal: whom, Deputy: new(true)})
	default:
		_, _ = fsmtest.Do(by, project.Create, &pb.CreateProjectRequest{Path: p, Manager: whom})
	}
	if d.state()[p+" "+leaver] != before {
		d.wasMember[p] = before != "" && !d.selfGranted[p]
		d.selfGranted[p] = by == d.people[leaver]
	}
}

// confirmAtRandom names a project's manager again, which counts if somebody else does it.
func (d *departure) confirmAtRandom(random *rand.Rand) {
	by, p := oneOf(random, d.people[leaver], d.people[colleague], d.Operator), oneOf(random, instituteProjects[1:]...)
	manager := d.state()[p]
	_, err := fsmtest.Do(by, project.Change, &pb.ChangeProjectRequest{Path: p, Manager: manager})
	if err == nil && manager == leaver && by != d.people[leaver] {
		d.selfGranted[p] = false
	}
}

func (d *departure) workAtRandom(random *rand.Rand) {
	who, p := oneOf(random, leaver, colleague), oneOf(random, instituteProjects...)
	if random.IntN(3) == 0 {
		if d.state()[p] != "" {
			d.requests = append(d.requests, pendingWork{askFor(d.people[who], d.grantTo(p)), who, p})
		}
		return
	}
	ids, err := submit(d.people[who], &pb.JobSpec{
		Queue: oneOf(random, short, free), Project: p, Command: []string{"true"},
		Array: oneOf(random, "", "", "1-5%2"), StartAfterUnixNanos: oneOf(random, 0, d.Position().Time+day),
	})
	if err == nil {
		d.jobs = append(d.jobs, pendingWork{ids[0], who, p})
	}
}

// state has the manager of each project, each membership, and the state of each job and request.
func (d *departure) state() map[string]string {
	state := make(map[string]string)
	for _, p := range instituteProjects {
		shown, err := fsmtest.Ask(d.Operator, project.Describe, &pb.DescribeProjectRequest{Path: p})
		if err != nil {
			continue
		}
		state[p] = shown.Manager
		listed, _ := fsmtest.Ask(d.Operator, project.Members, &pb.ProjectMembersRequest{Project: p})
		for _, m := range listed.Members {
			role := "member"
			if slices.Contains(m.Roles, "manager") || slices.Contains(m.Roles, "deputy") {
				role = "leader"
			}
			if m.EndUnixNanos != 0 {
				role += " for a time"
			}
			state[p+" "+m.Principal] = role
		}
	}
	for i, j := range d.jobs {
		shown := d.show(j.id)
		state[fmt.Sprint("job ", i)] = shown.State + " " + shown.Outcome + " " + shown.Reason
	}
	for _, r := range d.requests {
		state["request "+r.id] = d.requestState(r.id)
	}
	return state
}

// predict is the model. All that it knows of the way to end is whether the leaver stays an ordinary member.
func (d *departure) predict(staysMember bool) (map[string]string, *pb.MembershipEffects) {
	state, effects := d.state(), &pb.MembershipEffects{}
	delete(state, institute+" "+leaver)
	if staysMember {
		state[institute+" "+leaver] = "member"
	}
	lost := map[string]bool{institute: true}
	for _, p := range instituteProjects {
		if !strings.HasPrefix(p, institute+"/") {
			continue
		}
		parent := string(path.Path(p).Parent())
		leadsAbove := state[parent+" "+leaver] == "leader"
		if d.selfGranted[p] && !leadsAbove {
			if d.wasMember[p] {
				state[p+" "+leaver] = "member"
			} else {
				delete(state, p+" "+leaver)
				effects.LeftSubprojects = append(effects.LeftSubprojects, p)
			}
			if state[p] == leaver {
				state[p], state[p+" "+state[parent]] = state[parent], "leader"
				effects.HandedOver = append(effects.HandedOver, p)
			}
		}
		if state[p+" "+leaver] != "" {
			effects.KeptSubprojects = append(effects.KeptSubprojects, p)
		} else {
			lost[p] = !leadsAbove
		}
	}
	for i, j := range d.jobs {
		if j.owner == leaver && state[j.project+" "+leaver] == "" {
			state[fmt.Sprint("job ", i)] = "ended cancelled membership"
			effects.CancelledJobs++
		}
	}
	for _, r := range d.requests {
		if r.owner == leaver && lost[r.project] {
			state["request "+r.id] = "revoked"
			effects.RevokedRequests = append(effects.RevokedRequests, r.id)
		}
	}
	return state, effects
}

func TestEveryWayToEndAMembershipHasTheSameEffects(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for _, way := range slices.Sorted(maps.Keys(waysToEnd)) {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			histories := uint64(15)
			for seed := range histories {
				random := rand.New(rand.NewPCG(seed, 0))
				d := newDeparture(t, way == "directory")
				for range 25 {
					d.grantAtRandom(random)
				}
				for range 30 {
					d.workAtRandom(random)
				}
				for range 3 {
					d.confirmAtRandom(random)
				}
				want, wantEffects := d.predict(strings.HasPrefix(way, "demotion"))
				effects := waysToEnd[way](d)
				d.tick(2 * second)
				if diff := cmp.Diff(want, d.state()); diff != "" {
					t.Fatalf("seed %d (-want +got):\n%s", seed, diff)
				}
				if effects == nil {
					effects = &pb.MembershipEffects{}
				}
				hasResponse := way != "end date" && way != "directory"
				if hasResponse && effects.String() != wantEffects.String() {
					t.Fatalf("seed %d: the response has %v, want %v", seed, effects, wantEffects)
				}
				d.check()
			}
		})
	}
}
