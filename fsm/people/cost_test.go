package people_test

import (
	"fmt"
	"slices"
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

func searchLogins(t *testing.T, v *command.ReadView, text string) (logins []string) {
	t.Helper()
	answer, err := people.Search.Ask(v, &pb.SearchPeopleRequest{Text: text})
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range answer.(*pb.SearchPeopleResponse).People {
		logins = append(logins, p.Login)
	}
	return logins
}

// It is not parallel, because all machines of a process share the cache.
func TestRepeatedSearchCostsOneUnitForEachUser(t *testing.T) {
	m, _, _ := newUniversity(t)
	search := func(v *command.ReadView) {
		if got := searchLogins(t, v, "muller"); !slices.Equal(got, []string{"jm"}) {
			t.Errorf("got %q, want jm", got)
		}
	}
	workOf(m, search)
	before := workOf(m, search)
	for n := range 100 {
		m.Leaf(path.Path(fmt.Sprint("/user/uni/other", n)))
	}
	workOf(m, search)
	m.Leaf("/data/elsewhere")
	if got := workOf(m, search); got != before+100 {
		t.Errorf("got %d units of work with 100 more users, want %d and one for each", got, before)
	}
}

func TestSearchFollowsChanges(t *testing.T) {
	m, _, _ := newUniversity(t)
	want := func(text string, logins ...string) {
		t.Helper()
		workOf(m, func(v *command.ReadView) {
			if got := searchLogins(t, v, text); !slices.Equal(got, logins) {
				t.Errorf("search %q: got %q, want %q", text, got, logins)
			}
		})
	}
	want("novak", "tomas")
	fsmtest.Must(m.Operator, notify.SetContact, &pb.SetContactRequest{Principal: "/user/uni/jm", DisplayName: new("Jörg Novák")})
	want("novak", "jm", "tomas")
	m.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/user/uni/jm", Name: "joerg"}}})
	want("novak", "joerg", "tomas")
	m.Leaf("/user/uni/novak")
	want("novak", "joerg", "novak", "tomas")
	m.Remove("/user/uni/tomas")
	want("novak", "joerg", "novak")
	m.Restart()
	want("novak", "joerg", "novak")
}
