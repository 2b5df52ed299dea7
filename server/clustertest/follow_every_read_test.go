//go:build !quick

package clustertest

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// unfollowableQueries are the plain queries that the manual lists as exceptions.
var unfollowableQueries = []string{
	pb.Acl_Export_FullMethodName, pb.Identity_AskedLogin_FullMethodName, pb.People_Export_FullMethodName,
	pb.Claim_Verify_FullMethodName, pb.Drive_Verify_FullMethodName, pb.Usage_Verify_FullMethodName,
	pb.History_Check_FullMethodName, pb.History_Explain_FullMethodName, pb.History_WhoCan_FullMethodName,
	pb.History_Members_FullMethodName, pb.History_Roles_FullMethodName, pb.History_Review_FullMethodName,
}

// A comparedRead is followed, and compared with fresh reads.
type comparedRead struct {
	client   *client.Client
	method   string
	request  proto.Message
	followed *followedRead
}

// exampleOf returns the request of accessOf for a call, with the names of lab.
func (s *keySite) exampleOf(example access, n int) proto.Message {
	request := proto.Clone(example.request(n))
	walk := keyWalk{keySite: s}
	eachText(request.ProtoReflect(), func(_ protoreflect.FieldDescriptor, text string) string {
		if text == "1.7" {
			return s.lab.job
		}
		return walk.inLab(text)
	})
	return request
}

// everyRead returns each call that can be followed, with its example and with an empty request.
func (s *keySite) everyRead(c *client.Client) (reads []*comparedRead) {
	examples := accessOf()
	for _, name := range slices.Sorted(maps.Keys(examples)) {
		if call, _ := api.Find(name); !call.Followable() || slices.Contains(unfollowableQueries, name) {
			continue
		}
		example := s.exampleOf(examples[name], 1)
		reads = append(reads, &comparedRead{client: c, method: name, request: example})
		if proto.Size(example) > 0 {
			reads = append(reads, &comparedRead{client: c, method: name, request: example.ProtoReflect().New().Interface()})
		}
	}
	return reads
}

// compare fails the test unless the follower has the outcome of a fresh read. It replaces a follower that has ended,
// and returns the number of answers so far.
func (r *comparedRead) compare(ctx context.Context, t *testing.T, after string) int {
	t.Helper()
	method, _ := api.Method(r.method)
	want := api.MessageType(method.Output()).New().Interface()
	refusal := r.client.Invoke(ctx, r.method, r.request, want)
	if r.followed == nil {
		r.followed = followOnce(ctx, pb.NewLiveClient(r.client), followRequest(r.method, r.request))
	}
	answers, err := r.followed.settled()
	if err != nil || refusal != nil {
		if fmt.Sprint(err) != fmt.Sprint(refusal) {
			t.Fatalf("after %s, %s %v: got %v, want %v", after, r.method, r.request, err, refusal)
		}
		r.followed = nil
		return len(answers)
	}
	got := proto.Clone(answers[len(answers)-1])
	clearForecasts(got.ProtoReflect())
	clearForecasts(want.ProtoReflect())
	gotDigest, _ := api.AnswerDigest(got)
	if wantDigest, _ := api.AnswerDigest(want); gotDigest != wantDigest {
		t.Fatalf("after %s, %s %v:\ngot  %v\nwant %v", after, r.method, r.request, got, want)
	}
	return len(answers)
}

// clearForecasts clears the times at which funds run out. They move with the time, so only the slow interval updates them.
func clearForecasts(m protoreflect.Message) {
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch {
		case strings.HasSuffix(field.TextName(), "_out_unix_nanos"):
			m.Clear(field)
		case field.Message() == nil, field.IsMap():
		case field.IsList():
			for i := range value.List().Len() {
				clearForecasts(value.List().Get(i).Message())
			}
		default:
			clearForecasts(value.Message())
		}
		return true
	})
}

func TestFollowUpdatesAnAnswerThatDependsOnTime(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		ctx, request := t.Context(), &pb.ListAllocationsRequest{Project: s.lab.project}
		succeeds(t)(s.operator.Usage.Settle(ctx, &pb.SettleUsageRequest{Project: s.lab.project})) // a forecast requires some use
		wait(t, time.Second)
		f := followOnce(ctx, pb.NewLiveClient(s.operator), followRequest(pb.Allocation_List_FullMethodName, request))
		wait(t, time.Second)
		succeeds(t)(s.operator.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "EUR"})) // advances the log time
		wait(t, 5*time.Second)
		want, err := s.operator.Allocation.List(ctx, request)
		succeeds(t)(want, err)
		if got, err := f.settled(); len(got) < 2 || !proto.Equal(got[len(got)-1], want) {
			t.Errorf("got %v, %v, want an update to %v", got, err, want)
		}
	})
}

func TestEveryCallIsFollowedOrRefused(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		ctx, owner := t.Context(), s.as(s.ownKey)
		for name, example := range accessOf() {
			if call, _ := api.Find(name); call.Followable() && !slices.Contains(unfollowableQueries, name) {
				continue
			}
			_, err := followOnce(ctx, pb.NewLiveClient(owner), followRequest(name, example.request(1))).settled()
			if want := (answer{fault.Invalid, "cannot be followed"}); !want.is(err) {
				t.Errorf("%s: got %v, want %v", name, err, want)
			}
		}
		readOnly, forLab := s.key(&pb.CreateAccessKeyRequest{ReadOnly: true}), s.keyUnder(s.lab.project, s.lab.account)
		reads := slices.Concat(s.everyRead(owner), s.everyRead(s.as(readOnly)), s.everyRead(s.as(forLab)))
		for _, r := range reads {
			r.compare(ctx, t, "the start")
		}
		// The index and the time advance, and nothing else changes.
		wait(t, 16*time.Minute)
		for _, r := range reads {
			if answers := r.compare(ctx, t, "a pause"); answers > 1 {
				t.Errorf("%s %v: got %d answers, want one: %v", r.method, r.request, answers, r.followed.answers)
			}
		}
	})
}

// randomWrite makes a change that many reads depend on, or tries the example of any command.
func (s *keySite) randomWrite(random *rand.Rand, owner *client.Client, step int) string {
	ctx, id := s.t.Context(), fmt.Sprint("step", step)
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	user, project := pick("/user/ann", "/user/bob"), pick(s.lab.project, s.zeta.project)
	role := pick("/role/admin", "/role/auditor")
	transfer := &pb.Transfer{Id: id, Debit: "/account/pool", Credit: pick(s.lab.account, s.zeta.account), Amount: "1"}
	change := func(c *pb.Change) proto.Message { return &pb.ChangeRequest{Changes: []*pb.Change{c}, Force: true} }
	writes := []struct {
		method  string
		request proto.Message
	}{
		{pb.Ledger_Transfer_FullMethodName, &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}}},
		{pb.Ledger_OpenAccount_FullMethodName, &pb.OpenAccountRequest{Path: "/account/" + id, Asset: "USD"}},
		{pb.Usage_Submit_FullMethodName, tokensUsed(project, id)},
		{pb.Project_AddMember_FullMethodName, &pb.AddMemberRequest{Project: project, Principal: user}},
		{pb.Project_RemoveMember_FullMethodName, &pb.RemoveMemberRequest{Project: project, Principal: user}},
		{pb.Project_Create_FullMethodName, &pb.CreateProjectRequest{Path: project + "/" + id, Manager: user}},
		{pb.Job_Submit_FullMethodName, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: "/queue/q", Project: project, Command: []string{id}}}}},
		{pb.Drive_Share_FullMethodName, &pb.CreateShareRequest{Path: s.lab.file, With: []string{user}}},
		{pb.Identity_Disable_FullMethodName, &pb.DisableRequest{Principal: "/user/bob"}},
		{pb.Identity_Enable_FullMethodName, &pb.EnableRequest{Principal: "/user/bob"}},
		{pb.Acl_Change_FullMethodName, change(servertest.Apply(user, role))},
		{pb.Acl_Change_FullMethodName, change(servertest.Text(s.lab.dataset, "note", id))},
		{pb.Acl_Change_FullMethodName, change(&pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: user, Tag: "applied-role", Unique: uint64(1 + random.IntN(3))}}})},
		{pb.Acl_Change_FullMethodName, change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: pick("/data/", "/user/") + id}}})},
	}
	write := writes[random.IntN(len(writes))]
	if random.IntN(2) == 0 {
		examples := accessOf()
		commands := slices.DeleteFunc(slices.Sorted(maps.Keys(examples)), func(name string) bool {
			call, _ := api.Find(name)
			return call.Read || call.Unbatched || strings.Contains(name, ".Identity/") // those could end the test's own credentials
		})
		write.method = pick(commands...)
		write.request = s.exampleOf(examples[write.method], step)
	}
	method, _ := api.Method(write.method)
	err := owner.Invoke(ctx, write.method, write.request, api.MessageType(method.Output()).New().Interface())
	return fmt.Sprintf("step %d, %s %v (%v)", step, write.method, write.request, err)
}

func TestFollowersAgreeWithFreshReads(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			testKeySite(t, func(t *testing.T, s *keySite) {
				random := rand.New(rand.NewPCG(seed, 0))
				s.cluster.Make("/user/ann", "/user/bob")
				owner := s.as(s.ownKey)
				reads := slices.Concat(s.everyRead(owner), s.everyRead(s.cluster.As("/user/ann")))
				// Scans that end at the current index.
				reads = append(reads,
					&comparedRead{client: owner, method: pb.Ledger_Audit_FullMethodName, request: &pb.AuditRequest{All: true, NewestFirst: true, Limit: 3}},
					&comparedRead{client: owner, method: pb.Ledger_Statement_FullMethodName, request: &pb.StatementRequest{Path: s.lab.account, NewestFirst: true, Limit: 2}},
				)
				last, changed := "the start", make(map[string]bool)
				for step := 1; step <= 60; step++ {
					for _, r := range reads {
						if r.compare(t.Context(), t, last) > 1 {
							changed[r.method] = true
						}
					}
					wait(t, 700*time.Millisecond) // so that no follower has to pause for its share of work
					last = s.randomWrite(random, owner, step)
				}
				if len(changed) < 15 {
					t.Errorf("only the answers of %v changed", slices.Sorted(maps.Keys(changed)))
				}
				t.Logf("%d followers; the answers of %d calls changed", len(reads), len(changed))
			})
		})
	}
}

func TestFollowedSelectionChangesWhenAThingStartsOrStopsMatching(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		const selector = "team=ocean"
		ok, ctx, owner := succeeds(t), t.Context(), s.as(s.ownKey)
		s.cluster.Make("/user/ann")
		ok(s.operator.Project.PutField(ctx, &pb.PutFieldRequest{Name: "team"}))
		annotate := func(path string) func(string) {
			return func(team string) {
				s.cluster.Change(servertest.Annotate(path, &pb.Annotation{Tag: "team", Unique: 1, Content: &pb.Annotation_Text{Text: team}}))
			}
		}
		setField := func(team string) {
			ok(owner.Project.Change(ctx, &pb.ChangeProjectRequest{Path: s.lab.project, Fields: []*pb.ProjectField{{Name: "team", Value: team}}}))
		}
		setMetadata := func(team string) {
			ok(s.operator.Ledger.ChangeAccount(ctx, &pb.ChangeAccountRequest{Path: s.lab.account, Metadata: []*pb.Metadatum{{Key: "team", Value: team}}}))
		}
		var jobs []string
		replaceJob := func(team string) { // tags cannot be changed
			if jobs != nil {
				ok(owner.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: jobs}))
			}
			spec := &pb.JobSpec{Queue: "/queue/q", Project: s.lab.project, Command: []string{"true"}, Tags: []*pb.Metadatum{{Key: "team", Value: team}}}
			submitted, err := owner.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
			ok(submitted, err)
			jobs = []string{submitted.Jobs[0].Id}
		}
		for _, list := range []struct {
			method  string
			request proto.Message
			setTeam func(string)
		}{
			{pb.Acl_List_FullMethodName, &pb.ListRequest{Path: "/data", Recursive: true, Selector: selector}, annotate(s.lab.dataset)},
			{pb.People_Search_FullMethodName, &pb.SearchPeopleRequest{Selector: selector}, annotate("/user/ann")},
			{pb.Project_Projects_FullMethodName, &pb.ProjectsRequest{Selector: selector}, setField},
			{pb.Ledger_Accounts_FullMethodName, &pb.AccountsRequest{Selector: selector}, setMetadata},
			{pb.Job_List_FullMethodName, &pb.JobsRequest{Queue: "/queue/q", State: "ready", Selector: selector}, replaceJob},
		} {
			read := comparedRead{client: owner, method: list.method, request: list.request}
			read.compare(ctx, t, "the start")
			for i, team := range []string{"ocean", "land", "ocean", "air"} {
				list.setTeam(team)
				if got, want := read.compare(ctx, t, "team="+team), i+2; got != want {
					t.Errorf("%s, after team=%s: got %d answers, want %d", list.method, team, got, want)
				}
			}
		}
	})
}
