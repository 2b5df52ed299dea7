package people_test

import (
	"fmt"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/notify"
	"acquired/fsm/people"
	"acquired/fsm/source"
	pb "acquired/proto/acquired/v1"
)

func workOf(m *fsmtest.Machine, query func(*command.ReadView)) (work int64) {
	m.View(func(v *command.ReadView) {
		v.Caller = command.Caller{Principal: "/user/prof", Method: command.ByCertificate}
		v.View = v.CountingWork()
		query(v)
		work = kv.MeterOf(v.View).Used()
	})
	return work
}

func TestLookingUpAUserReadsNoOthers(t *testing.T) {
	t.Parallel()
	const hiro = "/user/uni/hk5699"
	m, _, _ := newUniversity(t)
	lookups := map[string]func(*command.ReadView){
		"a login by name": func(v *command.ReadView) {
			if got := source.ForLogin(v, "/user/hk5699"); got != hiro {
				t.Errorf("a login by name: got %s, want %s", got, hiro)
			}
		},
	}
	for _, name := range []string{"HK5699", "uni/hk5699", "Hiro@uni.example", "Hiro Kato (hk5699)"} {
		lookups[name] = func(v *command.ReadView) {
			answer, err := people.Find.Ask(v, &pb.FindPeopleRequest{Names: []string{name}})
			res, _ := answer.(*pb.FindPeopleResponse)
			if err != nil || res.Matches[0].Person.GetPath() != hiro {
				t.Errorf("%s: got %v and %v, want %s", name, res, err, hiro)
			}
		}
	}
	before := make(map[string]int64)
	for name, lookup := range lookups {
		before[name] = workOf(m, lookup)
	}
	for n := range 100 {
		m.Leaf(path.Path(fmt.Sprint("/user/uni/other", n)))
	}
	for name, lookup := range lookups {
		if got := workOf(m, lookup); got > before[name] {
			t.Errorf("%s: got %d units of work with 100 more users, want at most %d", name, got, before[name])
		}
	}
}

func TestLookupsFollowChanges(t *testing.T) {
	t.Parallel()
	m, manager, _ := newUniversity(t)
	m.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/user/uni/hk5699", Name: "Kato"}}})
	fsmtest.Must(m.Operator, notify.SetContact, &pb.SetContactRequest{Principal: "/user/uni/am1", Email: new("Anna@Uni.Example")})
	m.Remove("/user/guest/tomas")
	for range 2 {
		for name, want := range map[string]string{
			"kato": "uni/Kato", "UNI/kato": "uni/Kato", "hiro@uni.example": "uni/Kato", "hk5699": "unknown",
			"anna@uni.example": "uni/am1", "am1@uni.example": "unknown", "tomas": "uni/tomas",
		} {
			if got := find(t, manager, name); got != want {
				t.Errorf("%q: got %q, want %q", name, got, want)
			}
		}
		m.Restart()
	}
}
