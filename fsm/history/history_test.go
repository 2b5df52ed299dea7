package history_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/history"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/request"
	"acquired/fsm/source"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const hour = 3600 * calendar.Second

// lab has /data/sky, which /role/reader may Read. Each log entry takes an hour.
type lab struct {
	*fsmtest.Machine
	t     *testing.T
	start int64
}

func newLab(t *testing.T) *lab {
	t.Parallel()
	l := &lab{Machine: fsmtest.New(t), t: t}
	l.EntryNanos = hour
	l.Upgrade()
	l.Clause("/", command.View)
	l.Leaf("/data/sky")
	l.Clause("/data/sky", command.Read, "/role/reader")
	l.start = l.now()
	return l
}

func (l *lab) now() int64 { return l.Position().Time }

// sinceStart is the period from the end of newLab to now.
func (l *lab) sinceStart() *pb.HistoryPeriod {
	return &pb.HistoryPeriod{FromUnixNanos: l.start, UntilUnixNanos: l.now() + hour}
}

func (l *lab) whoCan(as *fsmtest.Client, p string, period *pb.HistoryPeriod) (*pb.PastWhoCanResponse, error) {
	return fsmtest.Ask(as, history.WhoCan, &pb.PastWhoCanRequest{Operation: "Read", Path: p, Period: period})
}

func (l *lab) refused(p string, period *pb.HistoryPeriod, as *fsmtest.Client, kind fault.Kind, text string) {
	l.t.Helper()
	if _, err := l.whoCan(as, p, period); !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		l.t.Errorf("who could Read %s in %v: got %v, want %s with %q", p, period, err, kind, text)
	}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func spanText(s *pb.HistorySpan) string { return fmt.Sprint(s.FromUnixNanos, "-", s.UntilUnixNanos) }

func span(from, until int64) string { return fmt.Sprint(from, "-", until) }

func (l *lab) grantOfReader(principal string) *pb.RoleGrant {
	l.t.Helper()
	res := mustAsk(l.t, l.Operator, history.Explain, &pb.PastCheckRequest{Principal: principal, Operation: "Read", Path: "/data/sky"})
	if len(res.Grants) != 1 || len(res.ClauseOrigins) != len(res.Explanation.Clauses) {
		l.t.Fatalf("got %v, want one grant, and an origin for each clause", res)
	}
	return res.Grants[0]
}

func TestHistoryStartsAtTheUpgrade(t *testing.T) {
	t.Parallel()
	l := &lab{Machine: fsmtest.New(t), t: t}
	fsmtest.Must(l.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 3})
	l.Clause("/", command.View)
	l.Clause("/data/sky", command.Read, "/role/reader")
	l.Principal("/user/ada", "/role/reader")
	before := l.now()
	l.refused("/data/sky", at(before), l.Operator, fault.Conflict, "cluster upgrade")

	l.Upgrade()
	l.refused("/data/sky", at(before), l.Operator, fault.Conflict, "too early")
	l.refused("/data/sky", &pb.HistoryPeriod{FromUnixNanos: before, UntilUnixNanos: l.now() + hour}, l.Operator, fault.Conflict, "too early")
	l.refused("/data/sky", at(l.now()+1), l.Operator, fault.Conflict, "in the future")
	l.refused("/data/sky", &pb.HistoryPeriod{FromUnixNanos: l.now(), UntilUnixNanos: l.now()}, l.Operator, fault.Invalid, "must end after")
	equal(t, "a grant from before the upgrade", l.grantOfReader("/user/ada").Granted.BeforeHistory, true)
}

func TestOldHistoryIsRefusedAndPrunedInSteps(t *testing.T) {
	l := newLab(t)
	var changes []*pb.Change
	for i := range 5000 {
		changes = append(changes, create(fmt.Sprint("/data/many/", i), false))
	}
	fsmtest.Must(l.Operator, acl.Change, &pb.ChangeRequest{Changes: changes})
	l.Principal("/user/ada", "/role/reader")
	old := l.now()
	l.Wait(3 * calendar.Day)
	l.Remove("/user/ada")
	removed := l.now()

	fsmtest.Must(l.Operator, history.SetRetention, &pb.SetHistoryRetentionRequest{Days: 2})
	l.refused("/data/sky", at(old), l.Operator, fault.Conflict, "too early")
	oldest := func() (m kv.Moment, due bool) {
		l.View(func(v *command.ReadView) {
			m = kv.OldestChange(v)
			_, due = history.Due(v, v.Time)
		})
		return m, due
	}
	if m, due := oldest(); m.Time > old || !due {
		t.Errorf("after one step the oldest change is at %d and more is due: %t; want some left", m.Time, due)
	}
	fsmtest.Must(l.Operator, history.SetRetention, &pb.SetHistoryRetentionRequest{Days: 2})
	if m, due := oldest(); m.Time != removed || due {
		t.Errorf("after two steps the oldest change is at %d and more is due: %t; want %d", m.Time, due, removed)
	}

	fsmtest.Must(l.Operator, history.SetRetention, &pb.SetHistoryRetentionRequest{Days: 100})
	l.refused("/data/sky", at(old), l.Operator, fault.Conflict, "too early")
	res := mustAsk(t, l.Operator, history.WhoCan, &pb.PastWhoCanRequest{Operation: "Read", Path: "/data/sky", Period: at(removed - hour)})
	if len(res.Principals) != 1 || !res.Principals[0].Removed {
		t.Errorf("within the retention: got %v, want /user/ada, removed since", res)
	}
}

func TestARebuildLeavesAGap(t *testing.T) {
	l := newLab(t)
	fsmtest.Must(l.Cluster, identity.PutRootKey, &statev1.PutRootKeyRequest{Id: "root", KeyEncryptionKey: "outside", Wrapped: []byte{1}})
	l.Principal("/user/ada", "/role/reader")
	saved, backup := l.now(), l.Save()
	l.Principal("/user/bo", "/role/reader")
	lost := l.now()
	l.Lose()
	l.Upgrade()
	if !l.Restore(backup).Rebuild {
		t.Fatal("the restore is no rebuild")
	}
	l.refused("/data/sky", at(lost), l.Operator, fault.Conflict, "rebuilt from a backup")
	l.refused("/data/sky", l.sinceStart(), l.Operator, fault.Conflict, "rebuilt from a backup")
	for _, time := range []int64{saved, l.now()} {
		if res, err := l.whoCan(l.Operator, "/data/sky", at(time)); len(res.GetPrincipals()) != 1 {
			t.Errorf("at %d: got %v, %v; want /user/ada", time, res, err)
		}
	}
}

func TestGrantsNameTheirRequestOrSourceAcrossRenames(t *testing.T) {
	l := newLab(t)
	for _, o := range []command.Operation{command.Admin, command.ApplyRole, command.Write} {
		l.Clause("/", o, "/role/admin")
	}
	admin, bo := l.Principal("/user/admin", "/role/admin"), l.Principal("/user/bo")
	asked, err := anypb.New(&pb.ChangeRequest{Changes: []*pb.Change{annotate("/user/bo", fsmtest.AppliedRole("/role/reader"))}})
	if err != nil {
		t.Fatal(err)
	}
	id := fsmtest.Must(bo, request.Make, &pb.MakeRequestRequest{Command: asked}).Id
	fsmtest.Must(admin, request.Approve, &pb.ApproveRequestRequest{Id: id})
	approved := l.now()
	l.Change(move("/user/bo", "bob"))
	extended := fsmtest.AppliedRole("/role/reader")
	extended.Unique, extended.EndUnixNanos = 1, l.now()+calendar.Day
	l.Change(annotate("/user/bob", extended))
	changed := l.now()
	l.Change(move("/user/bob", "robert"))
	grant := l.grantOfReader("/user/robert")
	equal(t, "the grant", fmt.Sprint(grant.Granted.UnixNanos, " ", grant.Granted.By, " ", grant.Granted.Request, " ", grant.Granted.AskedBy),
		fmt.Sprint(approved, " /user/admin ", id, " /user/bo"))
	equal(t, "its change", fmt.Sprint(grant.Changed.GetUnixNanos(), " ", grant.Changed.GetBy()), fmt.Sprint(changed, " /user/operator"))

	l.Principal("/workload/uni", "/role/admin")
	fsmtest.Must(l.Operator, source.Record, &statev1.RecordSourceRequest{SealedSecret: []byte{1}, Source: &pb.SourceConfig{
		Name: "uni", Kind: source.LDAP, Url: "ldaps://ldap", Into: "/user/uni", By: "/workload/uni", UserName: "{uid}", Ca: "ca",
		Roles: []string{"staff=/role/reader"}, BindDn: "cn=a", Base: "dc=org", UserFilter: "(uid=*)", GroupFilter: "(cn=*)", IntervalSeconds: 60,
	}})
	fsmtest.Must(l.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{
		Source: "uni", Version: l.Position().Index, Users: []*statev1.SourceUser{{Id: "1", Name: "cy", Grants: []string{"/role/reader"}}},
	})
	granted := l.grantOfReader("/user/uni/cy").Granted
	equal(t, "the synced grant", granted.By+" "+granted.Source+" "+granted.Command, "/workload/uni uni source.update_users")
}

func TestAuditOnANodeShowsOnlyThatNode(t *testing.T) {
	l := newLab(t)
	l.Clause("/data", command.Audit, "/role/steward")
	l.LocalClause("/", command.Audit, "/role/auditor")
	l.Clause("/user/secret", command.View, "/role/nobody")
	steward, auditor := l.Principal("/user/steward", "/role/steward"), l.Principal("/user/auditor", "/role/auditor")
	reader := l.Principal("/user/ada", "/role/reader")
	l.Principal("/user/secret/agent", "/role/reader")
	then := at(l.now())

	l.refused("/data/sky", then, reader, fault.Denied, "may not Audit")
	l.refused("/user/ada", then, steward, fault.Denied, "may not Audit")
	if _, err := fsmtest.Do(reader, history.RecordRead, &statev1.RecordHistoryReadRequest{Query: history.WhoCan.Name, Path: "/data/sky"}); !errors.Is(err, fault.Denied) {
		t.Errorf("a reader records a question: got %v, want denied", err)
	}
	res, err := l.whoCan(steward, "/data/sky", then)
	if len(res.GetPrincipals()) != 1 || !res.Incomplete || strings.Contains(res.String(), "secret") {
		t.Errorf("the steward: got %v, %v; want only /user/ada, and incomplete", res, err)
	}
	hidden := &pb.PastCheckRequest{Principal: "/user/secret/agent", Operation: "Read", Path: "/data/sky", Period: then}
	if _, err := fsmtest.Ask(steward, history.Check, hidden); !errors.Is(err, fault.NotFound) {
		t.Errorf("the steward checks a hidden principal: got %v, want not found", err)
	}

	l.Remove("/data/sky")
	l.Leaf("/data/sky")
	l.refused("/data/sky", then, steward, fault.NotFound, "/data/sky did not exist")
	if res, err := l.whoCan(auditor, "/data/sky", then); len(res.GetPrincipals()) != 2 || res.Incomplete {
		t.Errorf("the auditor: got %v, %v; want both readers", res, err)
	}
}

func TestQuestionsAreHiddenFromTheReadersOfTheirPath(t *testing.T) {
	l := newLab(t)
	l.LocalClause("/", command.Audit, "/role/auditor")
	l.LocalClause("/", command.Admin, "/role/admin")
	l.Clause("/data", command.Audit, "/role/steward")
	l.Clause("/data/sky", command.Admin, "/role/owner")
	steward := l.Principal("/user/steward", "/role/steward")
	fsmtest.Must(steward, history.RecordRead, &statev1.RecordHistoryReadRequest{Query: history.WhoCan.Name, Path: "/data/sky"})

	for _, c := range []struct {
		who  string
		as   *fsmtest.Client
		want int
	}{
		{"its author", steward, 1},
		{"an auditor", l.Principal("/user/auditor", "/role/auditor"), 1},
		{"an administrator", l.Principal("/user/admin", "/role/admin", "/role/reader"), 1},
		{"a reader", l.Principal("/user/ada", "/role/reader"), 0},
		{"the path's owner", l.Principal("/user/owner", "/role/owner", "/role/reader"), 0},
	} {
		questions := 0
		for _, line := range mustAsk(t, c.as, ledger.Audit, &pb.AuditRequest{All: true, Account: "/data/sky"}).Lines {
			if line.Command == history.RecordRead.Name {
				questions++
			}
		}
		equal(t, "questions shown to "+c.who, questions, c.want)
	}
}

func TestARenamedPathNamesItsOtherPath(t *testing.T) {
	l := newLab(t)
	l.Change(move("/data/sky", "stars"))
	l.refused("/data/stars", at(l.start), l.Operator, fault.NotFound, "its path was /data/sky")
	res, _ := l.whoCan(l.Operator, "/data/stars", l.sinceStart())
	equal(t, "other paths", res.GetOtherPaths(), []string{"/data/sky"})
}

func (l *lab) delegated(p string) (rows []string) {
	for req := (&pb.PastWhoCanRequest{Operation: "Read", Path: p, Period: l.sinceStart(), Limit: 1}); ; {
		res := mustAsk(l.t, l.Operator, history.WhoCan, req)
		for _, d := range res.Delegated {
			rows = append(rows, fmt.Sprint(d.Kind, " ", d.File, " ", d.With, d.By, " ", spanText(d.Span)))
		}
		if req.Cursor = res.Cursor; req.Cursor == "" {
			return rows
		}
	}
}

func TestSharesAndLinksAreListed(t *testing.T) {
	l := newLab(t)
	mia := l.withDrive()
	l.Principal("/user/bo")
	share := fsmtest.Must(mia, drive.Share, &pb.CreateShareRequest{Path: run7 + "/plots", With: []string{"/user/bo"}})
	shared := l.now()
	_, err := fsmtest.Ask(l.Operator, history.Check, &pb.PastCheckRequest{Principal: "/user/bo", Operation: "Read", Path: run7 + "/plots", Period: at(shared)})
	if err == nil || !strings.Contains(err.Error(), `run "acquired acl who-can" on its drive`) {
		t.Errorf("a check of a shared folder: got %v, want to be sent to the drive", err)
	}
	expires := l.now() + 5*hour/2
	fsmtest.Must(mia, drive.Share, &pb.CreateShareRequest{Path: run7 + "/plots", Link: true, ExpiresUnixNanos: expires})
	linked := l.now()
	l.Wait(hour)
	fsmtest.Must(l.Operator, identity.Disable, &pb.DisableRequest{Principal: "/user/mia"})
	disabled := l.now()
	fsmtest.Must(l.Operator, identity.Enable, &pb.EnableRequest{Principal: "/user/mia"})
	enabled := l.now()
	fsmtest.Must(l.Operator, drive.EndShare, &pb.EndShareRequest{Id: share.Id})

	equal(t, "shares", l.delegated(run7), []string{
		"share " + run7 + "/plots/ [/user/bo] [/user/mia] " + span(shared, disabled),
		"share " + run7 + "/plots/ [/user/bo] [/user/mia] " + span(enabled, l.now()),
		"link " + run7 + "/plots/ [] [/user/mia] " + span(linked, expires),
	})
}

func TestLentKeysAreListedAfterTheyArePruned(t *testing.T) {
	l := newLab(t)
	ada := l.Principal("/user/ada", "/role/reader")
	l.withBucket()
	first := l.lend(ada, "/data/sky", l.now()+3*hour)
	l.Wait(calendar.Day)
	second := l.lend(ada, "/data/sky", first+2*calendar.Day)
	equal(t, "keys", l.delegated("/data/sky"), []string{"key  [] [/user/ada] " + span(first, first+2*hour), "key  [] [/user/ada] " + span(second, 0)})
}

func TestMembersAndReviewOfAProject(t *testing.T) {
	l := newLab(t)
	mia := l.Principal("/user/mia")
	l.Principal("/user/bo")
	fsmtest.Must(l.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/mia"})
	created := l.now()
	fsmtest.Must(mia, project.AddMember, &pb.AddMemberRequest{Project: "/project/physics", Principal: "/user/bo"})
	added := l.now()
	var bo tree.Ref
	l.View(func(v *command.ReadView) { bo = tree.RefTo(v, "/user/bo") })
	fsmtest.Must(l.Cluster, identity.NoteLogin, &statev1.NoteLoginRequest{Principal: string(bo.Path), Born: bo.NodeID})
	loggedIn := l.now()
	fsmtest.Must(mia, project.RemoveMember, &pb.RemoveMemberRequest{Project: "/project/physics", Principal: "/user/bo"})
	removed := l.now()

	var members []string
	for _, r := range mustAsk(t, l.Operator, history.Members, &pb.PastMembersRequest{Project: "/project/physics", Period: l.sinceStart()}).Roles {
		members = append(members, fmt.Sprint(r.Holder.Principal, " ", r.Grant.Role, " ", spanText(r.Holder.Span), " ", r.Grant.Granted.By))
	}
	equal(t, "members", members, []string{
		"/user/bo /role/in/physics/+member " + span(added, removed) + " /user/mia",
		"/user/mia /role/in/physics/+manager " + span(created, 0) + " /user/operator",
		"/user/mia /role/in/physics/+member " + span(created, 0) + " /user/operator",
	})

	review := func(period *pb.HistoryPeriod) (rows []string) {
		for _, r := range mustAsk(t, l.Operator, history.Review, &pb.AccessReviewRequest{Path: "/project/physics", Period: period}).Rows {
			if r.Principal == "/user/bo" && r.Path == "/project/physics" {
				rows = append(rows, fmt.Sprintln(r.Change, r.Cause.GetUnixNanos(), r.Cause.GetBy(), r.Operations[0], r.SinceUnixNanos, r.LastLoginUnixNanos))
			}
		}
		return rows
	}
	equal(t, "the review", review(at(added)), []string{fmt.Sprintln("", 0, "", "Read", added, loggedIn)})
	equal(t, "the changes", review(l.sinceStart()), []string{
		fmt.Sprintln("gained", added, "/user/mia", "Read", added, loggedIn), fmt.Sprintln("lost", removed, "/user/mia", "Read", added, loggedIn),
	})
}

func TestThePastNeverReadsATableWithoutHistory(t *testing.T) {
	t.Parallel()
	v := fsm.New(kv.NewMemory()).View(command.Caller{})
	defer v.Close()
	defer func() {
		if reason := fmt.Sprint(recover()); !strings.Contains(reason, "keeps no history") {
			t.Errorf("got %s, want a panic", reason)
		}
	}()
	tree.Texts(v.Past(kv.EndOf(1), kv.EndOf(1)).At(kv.EndOf(1)), "/")
}

func TestRemovingALowerClauseIsAGain(t *testing.T) {
	l := newLab(t)
	l.Clause("/data/p", command.Read, "/role/staff")
	l.Clause("/data/p/secret", command.Read, "/role/manager")
	l.Principal("/user/bo", "/role/staff")
	l.start = l.now() + 1
	l.Unannotate("/data/p/secret", "clause", 1)
	var changes []string
	for _, r := range mustAsk(t, l.Operator, history.Review, &pb.AccessReviewRequest{Path: "/data/p", Period: l.sinceStart()}).Rows {
		changes = append(changes, fmt.Sprint(r.Change, " ", r.Path, " ", r.Principal, " ", r.Operations))
	}
	equal(t, "the changes", changes, []string{"gained /data/p/secret /user/bo [Read]"})
}
