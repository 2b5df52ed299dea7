package selector_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/selector"
	"acquired/fsm/erasure/erasuretest"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var (
	keys   = []string{"team", "department", "example.org/ticket"}
	values = []string{"ocean", "Ng, Zoë", "/user/carla"}
)

// history makes random changes. Many are refused, which must leave the indexes alone.
type history struct {
	*world
	*rand.Rand
	carla *fsmtest.Client
}

func pick[T any](h *history, from ...T) T { return from[h.IntN(len(from))] }

func (h *history) path(top string) string {
	return top + pick(h, "/open", "/open", "/hidden", "/unread") + pick(h, "/a", "/a/b", "/a-b", "/c", "/d")
}

func (h *history) change(changes ...*pb.Change) {
	_, _ = fsmtest.Do(h.Operator, acl.Change, &pb.ChangeRequest{Changes: changes})
}

func (h *history) step() {
	node, key, value := h.path(pick(h, "/data", "/user")), pick(h, keys...), pick(h, values...)
	valueOrNone := pick(h, value, value, "")
	switch h.IntN(14) {
	case 0, 1, 2, 3:
		h.change(creation(node))
		a, soon := text(key, value), h.Position().Time+h.Int64N(200)*h.EntryNanos
		a.Unique = h.Uint64N(2)
		*pick(h, &a.StartUnixNanos, &a.EndUnixNanos, new(int64), new(int64)) = soon
		h.change(annotation(pick(h, node, node, string(path.Path(node).Parent())), a))
	case 4:
		h.change(&pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: node, Tag: key, Unique: 1}}})
		h.change(annotation(node, text(key, value)), creation("/rolled-back"))
	case 5:
		move := pick(h, &pb.MoveNode{Path: node, Name: pick(h, "a", "c", "e")}, &pb.MoveNode{Path: node, Parent: pick(h, "/data/open", "/data/hidden")})
		h.change(&pb.Change{Change: &pb.Change_Move{Move: move}})
	case 6:
		h.change(&pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: node, Recursive: true}}})
		_, _ = fsmtest.Do(h.Operator, project.Remove, &pb.RemoveProjectRequest{Path: h.path("/project")})
	case 7, 8:
		p, metadata := h.path("/account"), []*pb.Metadatum{{Key: key, Value: valueOrNone}}
		_, _ = fsmtest.Do(h.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: p, Asset: "EUR", Metadata: metadata})
		_, _ = fsmtest.Do(h.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: p, Metadata: metadata})
	case 9, 10:
		p := pick(h, h.path("/project"), h.path("/project"), h.path("/project"), "/project/open", "/project/hidden")
		_, _ = fsmtest.Do(h.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: pick(h, "/user/manager", "/user/bob")})
		_, _ = fsmtest.Do(h.Operator, project.Change, &pb.ChangeProjectRequest{Path: p, Fields: []*pb.ProjectField{{Name: key, Value: valueOrNone}}})
	case 11, 12:
		spec := &pb.JobSpec{Queue: pick(h, "/queue/open", "/queue/adas"), Command: []string{"true"}, Array: pick(h, "", "", "1-2"), Project: pick(h, "", "/project/open")}
		for range h.IntN(4) {
			spec.Tags = append(spec.Tags, &pb.Metadatum{Key: pick(h, keys...), Value: pick(h, values...)})
		}
		by := pick(h, h.ada, h.bob, h.carla, h.Operator)
		if res, err := fsmtest.Do(by, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}); err == nil && h.IntN(3) == 0 {
			fsmtest.Must(by, job.Cancel, &pb.CancelJobsRequest{Ids: []string{res.Jobs[0].Id}})
		}
	case 13:
		_, _ = fsmtest.Do(h.Operator, project.PutField, &pb.PutFieldRequest{Name: key, Remove: h.IntN(3) == 0})
		_, _ = fsmtest.Do(h.Operator, project.PutField, &pb.PutFieldRequest{Name: key})
	}
}

// selector returns a random selector, and a naive filter with the same meaning.
func (h *history) selector(keys []string) (text string, matches func(map[string][]string) bool) {
	key, a, b := pick(h, keys...), pick(h, values...), pick(h, values...)
	form := h.IntN(8)
	text = fmt.Sprintf([]string{"%[1]s=%[2]q", "%[1]s==%[2]q", "%[1]s=%[2]q", "%[1]s!=%[2]q", "%s in (%q,%q)", "%s notin (%q,%q)", "%[1]s", "!%[1]s"}[form], key, a, b)
	first := func(labels map[string][]string) bool {
		hasA, hasB, hasKey := slices.Contains(labels[key], a), slices.Contains(labels[key], b), len(labels[key]) > 0
		return []bool{hasA, hasA, hasA, !hasA, hasA || hasB, !hasA && !hasB, hasKey, !hasKey}[form]
	}
	if h.IntN(3) > 0 {
		return text, first
	}
	more, second := h.selector(keys)
	return text + "," + more, func(labels map[string][]string) bool { return first(labels) && second(labels) }
}

// pagesOf returns the only pages that reveal nothing but the names. A full page of jobs always has a cursor.
func (l list) pagesOf(names []string, limit int) (all []page) {
	for len(names) > limit || len(names) == limit && strings.HasPrefix(l.name, "jobs") {
		all = append(all, page{names[:limit], names[limit-1], true})
		names = names[limit:]
	}
	return append(all, page{append([]string(nil), names...), "", true})
}

// compare checks all lists against the naive filter, and counts each list's matches.
func (h *history) compare(t *testing.T, keys []string, matched map[string]int) {
	t.Helper()
	for _, l := range []list{
		h.paths("/", true), h.paths("/data/open", true), h.paths("/data/open", false), h.users(""), h.users("/user/open"),
		projects("", ""), projects("/project/open", ""), projects("", "/user/bob"), accounts(""), accounts("/account/open"),
		jobs("", "", ""), jobs("/queue/open", "", ""), jobs("/queue/adas", "", ""), jobs("/queue/adas", "ready", ""), jobs("", "", "/project/open"),
	} {
		for who, c := range []*fsmtest.Client{h.Operator, h.ada, h.bob} {
			all := l.pages(t, c, "", 1000)[0].Names
			labels := make(map[string]map[string][]string)
			for _, name := range all {
				labels[name] = l.labels(c, name)
			}
			for range 4 {
				text, matches := h.selector(keys)
				want := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return labels[name] == nil || !matches(labels[name]) })
				limit := 1 + h.IntN(4)
				if diff := cmp.Diff(l.pagesOf(want, limit), l.pages(t, c, text, uint32(limit))); diff != "" {
					t.Fatalf("%s, %s, for caller %d (-want +got):\n%s", l.name, text, who, diff)
				}
				matched[l.name] += len(want)
			}
		}
	}
}

func TestListsAgreeWithANaiveFilter(t *testing.T) {
	t.Parallel()
	matched := make(map[string]int)
	for seed := range uint64(6) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			h := &history{world: newWorld(t, 9), Rand: rand.New(rand.NewPCG(seed, 0))}
			h.carla = h.Principal("/user/carla")
			for _, p := range []path.Path{"/data/open", "/user/open", "/account/open"} {
				h.Directory(p)
			}
			for _, member := range []string{"/user/ada", "/user/bob"} {
				fsmtest.Must(h.Operator, project.AddMember, &pb.AddMemberRequest{Project: "/project/open", Principal: member})
			}
			run := func(keys []string) {
				for range 100 {
					h.step()
				}
				h.compare(t, keys, matched)
			}
			run(keys[:2])
			backup := h.Save()
			h.Upgrade()
			fsmtest.Must(h.Operator, project.PutField, &pb.PutFieldRequest{Name: keys[2]})
			run(keys)

			h.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/user/bob", Name: "robert"}}})
			h.Leaf("/user/bob")
			h.bob = h.Principal("/user/robert")
			run(keys)

			carla := erasuretest.IDOf(h.Machine, "/user/carla")
			h.Remove("/user/carla")
			erasuretest.Start(h.Machine, carla)
			erasuretest.Finish(h.Machine)
			h.compare(t, keys, matched)
			h.Restart()
			run(keys)

			h.Restore(backup)
			h.ada, h.bob = h.Principal("/user/ada"), h.Principal("/user/bob")
			run(keys[:2])
		})
	}
	for name, count := range matched {
		if count < 20 {
			t.Errorf("%s had only %d matches, which tests too little", name, count)
		}
	}
}

// With too many candidates a list scans instead, which the caller must not be able to tell.
func TestManyHiddenMatchesChangeNoPage(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("creates thousands of things")
	}
	for _, k := range kinds {
		t.Run(k.name, func(t *testing.T) {
			w := newWorld(t, system.Format)
			k.fill(w, 0, 4, "ocean", false)
			k.fill(w, 4, 8, "ice", false)
			ask := func() (all [][]page) {
				for _, text := range []string{"team=ocean", "team=secret", "team in (ice,secret)", "team,team!=ocean"} {
					all = append(all, k.list(w).pages(t, w.ada, text, 2), k.list(w).pages(t, w.ada, text, 3))
				}
				return all
			}
			want := ask()
			k.fill(w, 10, 11+selector.MaxCandidates, "secret", true)
			if diff := cmp.Diff(want, ask()); diff != "" || len(want[0][0].Names) != 2 {
				t.Errorf("the pages %v changed (-before +after):\n%s", want, diff)
			}
		})
	}
}

// A selector without an equality always scans. Its pages must end where those of the whole list do, or a long queue
// of other people's jobs exceeds the budget of a query.
func TestScanOfUnreadableJobsIsPaged(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("creates thousands of jobs")
	}
	w := newWorld(t, system.Format)
	queue := kind{add: addJobs("/queue/open", adaUnlessHidden)}
	queue.fill(w, 0, 1, "ocean", false)
	queue.fill(w, 0, 10_000, "secret", true)
	for text, wantPages := range map[string]int{"team!=ice": 2, "team": 2, "team=ocean": 1, "team in (ocean,secret)": 1} {
		pages := jobs("/queue/open", "", "").pages(t, w.ada, text, 10)
		if len(pages) != wantPages || len(pages[len(pages)-1].Names) != 1 {
			t.Errorf("%s: got %v, want %d pages, with ada's job on the last", text, pages, wantPages)
		}
	}
}

// selectAs runs a kind's query for ada, and returns the number of results and the counted work.
func (k kind) selectAs(t testing.TB, v *command.ReadView, text string) (results int, work int64) {
	counted := *v
	counted.View = v.CountingWork()
	counted.Caller = command.Caller{Principal: "/user/ada", Method: command.ByCertificate, Issued: v.Time}
	query, req := k.query(text)
	res, err := query.Ask(&counted, req)
	if err != nil {
		t.Fatal(err)
	}
	m := res.ProtoReflect()
	return m.Get(m.Descriptor().Fields().Get(0)).List().Len(), kv.MeterOf(counted.View).Used()
}

func TestWorkDoesNotGrowWithTheNumberOfThings(t *testing.T) {
	t.Parallel()
	for _, k := range kinds {
		t.Run(k.name, func(t *testing.T) {
			w := newWorld(t, system.Format)
			k.fill(w, 0, 10, "ocean", false)
			measure := func() (works []int64) {
				for _, text := range []string{"team=ocean", "team!=ice,team in (ocean,land)", "team in (ice,ocean),team=ocean"} {
					w.View(func(v *command.ReadView) {
						k.selectAs(t, v, text) // fills the caches of permissions
						results, work := k.selectAs(t, v, text)
						if results != 10 {
							t.Fatalf("%s: got %d results, want 10", text, results)
						}
						works = append(works, work)
					})
				}
				return works
			}
			k.fill(w, 10, 100, "ice", false)
			among100 := measure()
			k.fill(w, 100, 1000, "ice", false)
			if among1000 := measure(); !slices.Equal(among100, among1000) {
				t.Errorf("the work is %v among 100 things, but %v among 1,000", among100, among1000)
			}
		})
	}
}

func BenchmarkSelectTen(b *testing.B) {
	for _, k := range kinds {
		b.Run(k.name, func(b *testing.B) {
			w := newWorld(withoutFinalChecks{b}, system.Format)
			k.fill(w, 0, 10, "ocean", false)
			filled := 10
			for _, size := range []int{100_000, 1_000_000} {
				b.Run(strconv.Itoa(size), func(b *testing.B) {
					for ; filled < size; filled = min(filled+1000, size) {
						k.fill(w, filled, min(filled+1000, size), fmt.Sprint("team", filled), k.name == "queue-jobs")
					}
					query, req := k.query("team=ocean")
					w.View(func(v *command.ReadView) {
						v.Caller = command.Caller{Principal: "/user/ada", Method: command.ByCertificate, Issued: v.Time}
						runtime.GC()
						for b.Loop() {
							if _, err := fsm.Ask(v, command.Query[proto.Message, proto.Message]{Definition: query}, req); err != nil {
								b.Fatal(err)
							}
						}
						results, work := k.selectAs(b, v, "team=ocean")
						b.ReportMetric(float64(results), "results")
						b.ReportMetric(float64(work), "work")
					})
				})
			}
		})
	}
}

// withoutFinalChecks keeps fsmtest from verifying a benchmark's large state.
type withoutFinalChecks struct{ testing.TB }

func (withoutFinalChecks) Cleanup(func()) {}

func TestHiddenAddressesMatchNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t, system.Format)
	w.Annotate("/user/bob", text("email", "bob@example.org"))
	w.Annotate("/user/ada", text("email", "ada@example.org"))
	for _, l := range []list{w.users(""), w.paths("/user", false)} {
		for text, want := range map[string][]string{
			"email=bob@example.org": nil, "email!=ada@example.org": nil, "!email": nil, "ssh-pubkey!=x": {"/user/ada"},
			"email": {"/user/ada"}, "email=ada@example.org": {"/user/ada"},
		} {
			if got := l.pages(t, w.ada, text, 10)[0].Names; !slices.Equal(got, want) {
				t.Errorf("%s, %s: got %v, want %v", l.name, text, got, want)
			}
		}
		if got := l.pages(t, w.Operator, "email=bob@example.org", 10)[0].Names; !slices.Equal(got, []string{"/user/bob"}) {
			t.Errorf("%s for the operator: got %v, want bob", l.name, got)
		}
	}
}

func TestListsRefuseWhatTheyCannotMatch(t *testing.T) {
	t.Parallel()
	w := newWorld(t, system.Format)
	refused := func(l list, text, want string) {
		t.Helper()
		if _, err := l.page(ask{client: w.ada, selector: text}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s, %s: got %v, want an error with %q", l.name, text, err, want)
		}
	}
	for _, k := range kinds {
		refused(k.list(w), "team=a b", "invalid selector")
	}
	refused(w.users(""), "applied-role=/role/ada", "only text annotations")
	refused(w.paths("/", true), "!clause", "only text annotations")
	refused(w.users(""), "Team!=ocean", `invalid tag "Team"`)
	refused(w.paths("/", true), "team:ocean", `invalid tag "team:ocean"`)
	refused(accounts(""), "Team!=ocean", `key "Team" must be`)
	refused(projects("", ""), "taem!=ocean", `unknown project field "taem"`)
}

func TestPrefixedKeysNeedFormat10(t *testing.T) {
	t.Parallel()
	const key = "example.org/ticket"
	w := newWorld(t, 9)
	store := func() map[string]error {
		_, annotating := fsmtest.Do(w.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{annotation("/user/ada", text(key, "7"))}})
		_, defining := fsmtest.Do(w.Operator, project.PutField, &pb.PutFieldRequest{Name: key})
		_, filling := fsmtest.Do(w.Operator, project.Change, &pb.ChangeProjectRequest{Path: "/project/open", Fields: []*pb.ProjectField{{Name: key, Value: "7"}}})
		_, opening := fsmtest.Do(w.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/a", Asset: "EUR", Metadata: []*pb.Metadatum{{Key: key, Value: "7"}}})
		return map[string]error{
			"and not begin with a hyphen": annotating, "the name must be 1 to 32": defining, "and begin with a letter": filling, "a-z, 0-9 and ._-": opening,
		}
	}
	for words, err := range store() {
		if !errors.Is(err, fault.Invalid) || !strings.Contains(err.Error(), words) {
			t.Errorf("format 9: got %v, want a refusal with %q", err, words)
		}
	}
	w.Upgrade()
	for _, err := range store() {
		if err != nil {
			t.Errorf("format 10: %v", err)
		}
	}
}
