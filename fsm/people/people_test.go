package people_test

import (
	"strings"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/notify"
	"acquired/fsm/people"
	"acquired/fsm/project"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// newUniversity returns a manager, and a user who shares no project with anybody.
func newUniversity(t *testing.T) (m *fsmtest.Machine, manager, stranger *fsmtest.Client) {
	m = fsmtest.New(t)
	m.Upgrade()
	m.Clause("/", command.View)
	m.Directory("/project")
	for _, u := range [][3]string{
		{"uni/hk5699", "Hiro Kato", "hiro@uni.example"}, {"uni/am1", "Anna Meier", "am1@uni.example"}, {"uni/am2", "Meier, Anna", ""},
		{"uni/jm", "Jörg Müller", ""}, {"uni/tomas", "Tomas Novak", ""}, {"guest/tomas", "Tomas Berg", ""}, {"secret/spy", "Hiro Kato", "spy@uni.example"},
	} {
		m.Leaf(path.Path("/user/" + u[0]))
		fsmtest.Must(m.Operator, notify.SetContact, &pb.SetContactRequest{Principal: "/user/" + u[0], DisplayName: &u[1], Email: &u[2]})
	}
	m.Leaf("/role/secret")
	m.Clause("/user/secret", command.View, "/role/secret")
	manager, stranger = m.Principal("/user/prof"), m.Principal("/user/stranger")
	fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/a", Manager: "/user/prof"})
	return m, manager, stranger
}

// find returns the user's path below /user, or the reason and the candidates.
func find(t *testing.T, c *fsmtest.Client, name string) string {
	t.Helper()
	res, err := fsmtest.Ask(c, people.Find, &pb.FindPeopleRequest{Names: []string{name}})
	if err != nil {
		t.Fatal(err)
	}
	match := res.Matches[0]
	found := match.Person.GetPath() + match.Reason
	for _, p := range match.Candidates {
		found += " " + p.Path
	}
	return strings.ReplaceAll(found, "/user/", "")
}

func TestOneWayToNameAPerson(t *testing.T) {
	t.Parallel()
	_, manager, _ := newUniversity(t)
	for name, want := range map[string]string{
		"hk5699": "uni/hk5699", " HK5699 ": "uni/hk5699", "uni/hk5699": "uni/hk5699", "/user/uni/hk5699": "uni/hk5699",
		"Hiro@Uni.Example": "uni/hk5699", "hiro  kato": "uni/hk5699", "Kato, Hiro": "uni/hk5699",
		`"Kato, H." <hiro@uni.example>`: "uni/hk5699", "Hiro Kato (hk5699)": "uni/hk5699", "Tomas Berg (tomas)": "guest/tomas",
		"Anna Meier (/user/uni/am2)": "uni/am2", "Jo\u0308rg Mu\u0308ller": "uni/jm",

		"tomas": "ambiguous guest/tomas uni/tomas", "Anna Meier": "ambiguous uni/am1 uni/am2",
		"Jorg Muller": "unknown uni/jm", "kat": "unknown uni/hk5699", "hk5696": "unknown uni/hk5699", "Dr. Hiro Kato": "unknown uni/hk5699",
		"spy": "unknown", "spy@uni.example": "unknown", "/user/secret/spy": "unknown", "/user/uni": "unknown", "": "unknown", "()": "unknown",
	} {
		if got := find(t, manager, name); got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}

func TestAChosenNameOrAddressIsOnlyACandidate(t *testing.T) {
	t.Parallel()
	m, manager, stranger := newUniversity(t)
	for name, want := range map[string]string{"Rosa Klein": "unverified stranger", "hk5699": "uni/hk5699", "Hiro Kato": "ambiguous stranger uni/hk5699"} {
		fsmtest.Must(stranger, notify.SetContact, &pb.SetContactRequest{Principal: "/user/stranger", DisplayName: &name})
		if got := find(t, manager, name); got != want {
			t.Errorf("a stranger calls herself %q: got %q, want %q", name, got, want)
		}
	}
	for kind, byAddress := range map[string]string{source.SAML: "unverified saml/x", source.OpenID: "openid/x"} {
		config := &pb.SourceConfig{Name: kind, Kind: kind, Url: "https://localhost", Into: "/user/" + kind, Create: true}
		if kind == source.OpenID {
			config.Client = "acquired"
		}
		put := fsmtest.Must(m.Operator, source.Record, &statev1.RecordSourceRequest{Source: config})
		user := &statev1.SourceUser{Id: "https://localhost 1", Name: "x", Email: kind + "@uni.example", DisplayName: "Dean of " + kind}
		fsmtest.Must(m.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{Source: kind, Version: put.Index, Users: []*statev1.SourceUser{user}})
		if got, want := find(t, manager, user.DisplayName), "unverified "+kind+"/x"; got != want {
			t.Errorf("a name from %s: got %q, want %q", kind, got, want)
		}
		if got := find(t, manager, user.Email); got != byAddress {
			t.Errorf("an address from %s: got %q, want %q", kind, got, byAddress)
		}
		if kind != source.OpenID {
			continue
		}
		impostor := &statev1.SourceUser{Id: "https://localhost 2", Name: "ada@uni.example"}
		fsmtest.Must(m.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{Source: kind, Version: put.Index, Users: []*statev1.SourceUser{impostor}})
		if got, want := find(t, manager, impostor.Name), "unverified openid/ada@uni.example"; got != want {
			t.Errorf("an address as a login: got %q, want %q", got, want)
		}
	}
}

func TestHiddenAddressesCannotBeSearched(t *testing.T) {
	t.Parallel()
	m, manager, stranger := newUniversity(t)
	if got := find(t, stranger, "hiro@uni.example"); got != "unknown" {
		t.Errorf("a user without a project found %s by address", got)
	}
	search := func(text string) (found string) {
		res, err := fsmtest.Ask(manager, people.Search, &pb.SearchPeopleRequest{Text: text})
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range res.People {
			found += p.Login + "<" + p.Email + ">"
		}
		return found
	}
	fsmtest.Must(m.Operator, project.AddMember, &pb.AddMemberRequest{Project: "/project/a", Principal: "/user/uni/am1"})
	for text, want := range map[string]string{"@uni.example": "am1<am1@uni.example>", "kato HIRO": "hk5699<>", "muller": "jm<>", "spy": ""} {
		if got := search(text); got != want {
			t.Errorf("search %q: got %q, want %q", text, got, want)
		}
	}
}

func TestTermsAreAcceptedOnceForEachVersion(t *testing.T) {
	t.Parallel()
	m, user, _ := newUniversity(t)
	wantPending := func(when string, c *fsmtest.Client, want bool) {
		t.Helper()
		if res, err := fsmtest.Ask(c, people.Terms, &pb.TermsRequest{}); err != nil || res.Pending != want {
			t.Errorf("%s: %v, %v, want pending %t", when, res, err, want)
		}
	}
	wantPending("without terms", user, false)
	first := fsmtest.Must(m.Operator, people.SetTerms, &pb.SetTermsRequest{Text: "No minning."})
	wantPending("at first", user, true)
	wantPending("a workload", m.Principal("/workload/ci"), false)
	fsmtest.Must(user, people.AcceptTerms, &pb.AcceptTermsRequest{Version: first.Version})
	fsmtest.Must(m.Operator, people.SetTerms, &pb.SetTermsRequest{Text: "No mining.", Correction: true})
	fsmtest.Must(m.Operator, people.SetTerms, &pb.SetTermsRequest{Text: "No mining."})
	wantPending("after a correction, and the same text again", user, false)
	fsmtest.Must(m.Operator, people.SetTerms, &pb.SetTermsRequest{Text: "No games."})
	if _, err := fsmtest.Do(user, people.AcceptTerms, &pb.AcceptTermsRequest{Version: first.Version}); fault.KindOf(err) != fault.Conflict {
		t.Errorf("accepting a text that was replaced: %v", err)
	}
	wantPending("after a change", user, true)
}
