package erasure_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
	"acquired/fsm/erasure"
	"acquired/fsm/erasure/erasuretest"
	"acquired/fsm/feed"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/request"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// marker is in each name of the person who is erased, and in nothing else.
const marker = "zyxw"

func newQuilla() *user {
	return &user{entry: "entry-zyxw", login: "qzyxw", unixName: "uzyxw", name: "Quillazyxw Zyxwörth", address: "q.zyxw@example.org"}
}

// marry changes all of the user's names.
func (c *centre) marry(u *user) {
	c.Wait(hour)
	u.login, u.unixName, u.name, u.address = "mzyxw", "vzyxw", "Quillazyxw Zyxwell", "m.zyxw@example.org"
	c.sync(u)
}

func (c *centre) wantErased(id uint64) {
	c.t.Helper()
	for _, problem := range append(c.traces(id, marker), c.verify()...) {
		c.t.Errorf("%s", problem)
	}
}

func TestEveryDomainIsUsedAndHasAHook(t *testing.T) {
	used := make(map[*kv.Schema]bool)
	for _, domain := range uses {
		used[domain.schema] = true
	}
	ruled := make(map[string]bool)
	for _, d := range fsm.Domains {
		if d.Personal == nil || !used[d.Schema] {
			t.Fatalf("the domain with the tables %q needs Personal in fsm.Domains, and an entry in uses", d.Schema.TableNames())
		}
		for _, rule := range d.Personal.Rules {
			for _, table := range rule.Tables {
				if ruled[table] {
					t.Errorf("%s has two rules", table)
				}
				ruled[table] = true
			}
		}
	}
}

func TestNothingIsLeft(t *testing.T) {
	for name, before := range map[string]func(*centre, *user){
		"present": func(*centre, *user) {},
		"renamed": func(c *centre, u *user) {
			c.marry(u)
			c.useEverything(u)
		},
		"removed": func(c *centre, u *user) { c.Remove(path.Path(u.path())) },
		"renamed and removed long ago": func(c *centre, u *user) {
			c.marry(u)
			c.Remove(path.Path(u.path()))
			c.Wait(11 * 366 * calendar.Day) // beyond the history of permissions
			for range 20 {
				c.tick()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, u := newCentre(t), newQuilla()
			c.useEverything(u)
			before(c, u)
			earned := mustAsk(c, ledger.Balance, &pb.BalanceRequest{Path: revenue}).Balance
			backup := c.Save()
			preview := mustAsk(c, erasure.Preview, &pb.PreviewErasureRequest{User: "qzyxw"})
			for _, count := range preview.Counts {
				if got, want := count.Remaining > 0, count.Kind == "signed documents"; got != want {
					t.Errorf("the preview has %v, want only signed documents to remain", count)
				}
			}
			c.erase(preview.Subject.Id)
			c.wantErased(u.id)
			if got := mustAsk(c, ledger.Balance, &pb.BalanceRequest{Path: revenue}).Balance; got != earned || got == "0.00" {
				t.Errorf("the revenue is %s, and was %s", got, earned)
			}
			if t.Failed() {
				return
			}
			c.Restore(backup)
			c.wantErased(u.id)
			c.Wait(400 * calendar.Day) // what expires must not bring a name back
			for range 20 {
				c.tick()
			}
			c.wantErased(u.id)
		})
	}
}

// withoutReplay skips the checks that fsmtest makes of a machine when the test ends.
type withoutReplay struct{ *testing.T }

func (withoutReplay) Cleanup(func()) {}

// problemsWithSuccessor exports and erases a person whose login somebody else gets, so that a path alone
// does not identify her.
func problemsWithSuccessor(t *testing.T) (problems []string) {
	c, u := newCentre(withoutReplay{t}), newQuilla()
	u.login = "shared"
	c.useEverything(u)
	exported := c.export(u.id)
	for _, domain := range uses {
		if !slices.ContainsFunc(exported, func(line string) bool { return strings.HasPrefix(line, domain.kind) }) {
			problems = append(problems, "the export has no "+domain.kind)
		}
	}
	c.Remove(path.Path(u.path()))
	c.Leaf(path.Path(u.path()))
	c.erase(u.id)
	c.View(func(v *command.ReadView) {
		for row := range kv.HistorySchema.Tables()[0].Rows(v, "") {
			if kv.CauseIn(row.Record).By == path.Path(u.path()) {
				problems = append(problems, "the history has a change by her login")
			}
		}
	})
	if e := mustAsk(c, erasure.List, &pb.ErasuresRequest{Id: u.id}).Erasures[0]; e.Remaining > 0 {
		problems = append(problems, fmt.Sprint("the erasure reports ", e))
	}
	return slices.Concat(problems, c.traces(u.id, marker), c.verify())
}

func TestEveryHookIsNeeded(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	if problems := problemsWithSuccessor(t); len(problems) > 0 {
		t.Fatalf("with all hooks:\n%s", strings.Join(problems, "\n"))
	}
	domains := fsm.Domains
	defer func() { fsm.Domains = domains }()
	for i, d := range domains {
		// The feed's hook erases and exports nothing: it only saves the sweep from reading the index.
		if d.Personal == personal.ReferencesOnly || d.Personal == feed.Personal {
			continue
		}
		fsm.Domains = slices.Clone(domains)
		fsm.Domains[i].Personal = personal.ReferencesOnly
		if len(problemsWithSuccessor(t)) == 0 {
			t.Errorf("nothing notices that the hook for %q is missing", d.Schema.TableNames())
		}
	}
}

func TestOthersAreNotTouched(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for name, other := range map[string]*user{
		"longer names":        {login: "qzyxw2", unixName: "x.uzyxw", name: "Quillazyxw Zyxwörth-Lee", address: "aq.zyxw@example.org"},
		"a second first name": {login: "a-qzyxw", unixName: "uzyxw_a", name: "Ann Quillazyxw Zyxwörth", address: "q.zyxw@example.org.uk"},
		"the same full name":  {login: "other", unixName: "other", name: "Quillazyxw Zyxwörth", address: "other@example.org"},
		"her login":           {login: "qzyxw", unixName: "uzyxw", name: "New Comer", address: "new@example.org"},
		"all her names":       newQuilla(),
	} {
		for _, order := range []string{"before her", "after her"} {
			t.Run(name+" "+order, func(t *testing.T) {
				c, u := newCentre(t), newQuilla()
				other.entry = "another-entry"
				first, second := u, other
				if order == "before her" {
					first, second = other, u
				}
				c.useEverything(first)
				if first.login == second.login || first == other {
					c.Remove(path.Path(first.path()))
				}
				c.Wait(2 * hour)
				c.useEverything(second)
				before := c.export(other.id)
				c.erase(u.id)
				after := c.export(other.id)
				for _, line := range before {
					if !slices.Contains(after, line) {
						t.Errorf("this record of the other person has changed: %s", line)
					}
				}
				if diff := cmp.Diff([]string(nil), c.verify()); diff != "" {
					t.Errorf("findings (-want +got):\n%s", diff)
				}
			})
		}
	}
}

func TestASyncDoesNotUndoAnErasure(t *testing.T) {
	c, u := newCentre(t), newQuilla()
	older := c.Save()
	c.useSource(u)
	c.erase(u.id)
	c.sync(u)
	c.wantErased(u.id)
	c.Restore(older)
	c.sync(u)
	c.wantErased(u.id)

	c.Leaf(path.Path(u.path()))
	c.sync(u)
	if len(c.rowsWith(u.address)) == 0 {
		t.Error("the sync ignores a user whom an administrator has created again")
	}
}

func TestASuccessorInheritsNothing(t *testing.T) {
	c, u := newCentre(t), newQuilla()
	c.useSource(u)
	c.logInToWiki(u)
	certificate := command.Caller{Principal: path.Path(u.path()), Operator: true, Method: command.ByCertificate, Issued: c.now()}
	c.Wait(hour)
	c.erase(u.id)

	successor := &user{entry: "another-entry", login: u.login}
	c.useSource(successor)
	c.logInToWiki(successor)
	if exported := strings.Join(c.export(successor.id), "\n"); !strings.Contains(exported, `user_name="qzyxw~`) {
		t.Errorf("the successor must get another name in applications:\n%s", exported)
	}
	c.View(func(v *command.ReadView) {
		if identity.CheckCredential(v, &certificate, v.Time) == nil {
			t.Error("her certificate still works")
		}
		certificate.Issued = v.Time - 60*calendar.Second
		if err := identity.CheckCredential(v, &certificate, v.Time); err != nil {
			t.Errorf("a new, backdated certificate: %v", err)
		}
	})
}

func wantFault(t *testing.T, err error, kind fault.Kind, text string) {
	t.Helper()
	if err == nil || fault.KindOf(err) != kind || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %v with %q", err, kind, text)
	}
}

func TestAManagerMustHandOver(t *testing.T) {
	c, u := newCentre(t), newQuilla()
	c.useSource(u)
	fsmtest.Must(c.Operator, project.Change, &pb.ChangeProjectRequest{Path: physics, Manager: u.path()})
	backup := c.Save()
	_, err := fsmtest.Ask(c.Operator, erasure.Preview, &pb.PreviewErasureRequest{User: u.login})
	wantFault(t, err, fault.Conflict, "name another manager")
	_, err = fsmtest.Do(c.Operator, erasure.Erase, &pb.ErasePersonRequest{Id: u.id})
	wantFault(t, err, fault.Conflict, "name another manager")

	handOver := &pb.ChangeProjectRequest{Path: physics, Manager: "/user/pat"}
	fsmtest.Must(c.Operator, project.Change, handOver)
	c.erase(u.id)
	c.Restore(backup)
	c.wantErased(u.id)
	mustAsk(c, project.Projects, &pb.ProjectsRequest{})
	fsmtest.Must(c.Operator, project.Change, handOver)
}

func TestErase(t *testing.T) {
	c := newMachine(t)
	c.Clause("/", command.View)
	c.Clause("/", command.Admin, "/role/admin")
	admin := c.Principal("/user/admin", "/role/admin")
	c.Leaf("/user/ada")
	first := c.idAt("/user/ada")
	c.Remove("/user/ada")
	second := c.Principal("/user/ada")

	_, err := fsmtest.Ask(admin, erasure.Preview, &pb.PreviewErasureRequest{User: "ada"})
	wantFault(t, err, fault.Conflict, aliasOf(first)+" (/user/ada until ")
	_, err = fsmtest.Ask(admin, erasure.Export, &pb.ExportPersonRequest{User: "admin", Cursor: "?"})
	wantFault(t, err, fault.Invalid, "cursor")
	_, err = fsmtest.Do(second, erasure.Erase, &pb.ErasePersonRequest{Id: first})
	wantFault(t, err, fault.Denied, "Admin")
	_, err = fsmtest.Do(admin, erasure.Erase, &pb.ErasePersonRequest{Id: c.idAt("/user/admin")})
	wantFault(t, err, fault.Conflict, "yourself")
	_, err = fsmtest.Do(admin, erasure.Erase, &pb.ErasePersonRequest{Id: c.idAt("/role/admin")})
	wantFault(t, err, fault.NotFound, "no present or former user")

	for _, name := range []string{aliasOf(first), "nobody@example.org"} {
		fsmtest.Must(admin, erasure.RecordExport, &pb.ExportPersonRequest{User: name})
	}
	if lines, unknown := c.rowsWith("export the data of "+aliasOf(first)), c.rowsWith("nobody@"); len(lines) != 1 || len(unknown) > 0 {
		t.Errorf("the exports left %q and %q, want only one audit line", lines, unknown)
	}

	c.erase(first)
	if again := fsmtest.Must(admin, erasure.Erase, &pb.ErasePersonRequest{Id: first}).Erasure; again.FinishedUnixNanos == 0 {
		t.Errorf("erasing again returns %v, want the finished erasure", again)
	}
	_, err = fsmtest.Do(c.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{rename("/user/ada", aliasOf(first))}})
	wantFault(t, err, fault.Conflict, "is reserved for an erased user")
}

func rename(p, name string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: p, Name: name}}}
}

func TestALargeErasureTakesSteps(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	c, u := newCentre(t), newQuilla()
	c.useEverything(u)
	const batches, batchSize = 30, 200
	for range batches {
		batch := new(pb.TransferRequest)
		for range batchSize {
			batch.Transfers = append(batch.Transfers, &pb.Transfer{Id: c.newID(), Debit: bank, Credit: revenue, Amount: "1", Description: u.mention()})
		}
		fsmtest.Must(c.Operator, ledger.Transfer, batch)
	}
	if first := mustAsk(c, erasure.Export, &pb.ExportPersonRequest{User: u.login}); first.Cursor == "" {
		t.Error("the export has only one page")
	}
	exported := erasuretest.Export(t, c.Machine, u.id)
	if got := strings.Count(exported, "journal entries: description="+u.mention()+"\n"); got != batches*batchSize {
		t.Errorf("the export has %d of the transfers, want %d", got, batches*batchSize)
	}
	progress := fsmtest.Must(c.Operator, erasure.Erase, &pb.ErasePersonRequest{Id: u.id}).Erasure
	var halfway fsmtest.Backup
	for step := 0; progress.FinishedUnixNanos == 0; step++ {
		if step == 4 {
			c.Restart()
			halfway = c.Save()
			if findings := c.verify(); len(findings) > 0 {
				t.Errorf("during the erasure: %q", findings)
			}
		}
		c.tick()
		before := progress.Erased
		progress = mustAsk(c, erasure.List, &pb.ErasuresRequest{}).Erasures[0]
		if got := progress.Erased - before; got > 2000 {
			t.Errorf("one step has erased %d records, want at most 2000", got)
		}
	}
	c.wantErased(u.id)
	c.Restore(halfway)
	c.wantErased(u.id)
}

func TestThePreviewNamesWhatRemains(t *testing.T) {
	c := newMachine(t)
	for _, p := range []path.Path{"/user/ada", "/user/ada-lee", "/data/ada-thesis", "/data/canada"} {
		c.Leaf(p)
	}
	counts := mustAsk(c, erasure.Preview, &pb.PreviewErasureRequest{User: "ada"}).Counts
	got := counts[slices.IndexFunc(counts, func(count *pb.ErasureCount) bool { return count.Kind == "names in the access tree" })]
	if got.Erased != 1 || got.Remaining != 1 || got.Example != "/data/ada-thesis" {
		t.Errorf("got %v, want one name erased, and /data/ada-thesis remaining", got)
	}
}

// TestAnUpgradedCluster erases a user who was removed at format 4, and restores a backup from before that.
func TestAnUpgradedCluster(t *testing.T) {
	c := &centre{Machine: fsmtest.New(t), t: t}
	fsmtest.Must(c.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 4})
	c.Principal("/user/qzyxw", "/role/staff")
	c.Annotate("/user/qzyxw", text("display-name", "Quilla Zyxworth"))
	backup := c.Save()
	c.Change(rename("/user/qzyxw", "mzyxw"))
	c.Remove("/user/mzyxw")

	c.Upgrade()
	c.erase(mustAsk(c, erasure.Preview, &pb.PreviewErasureRequest{User: "qzyxw"}).Subject.Id)
	left := c.rowsWith(marker)
	c.Restore(backup)
	for _, row := range append(left, c.rowsWith(marker)...) {
		if !strings.HasPrefix(row, "ledger/audit") { // older lines cannot be erased
			t.Error(row)
		}
	}
}

func TestTheTwoPersonRuleApplies(t *testing.T) {
	c, u := newCentre(t), newQuilla()
	c.useSource(u)
	approver := c.Principal("/user/approver")
	c.Annotate("/user", text("two-people", "accounts"))
	if _, err := fsmtest.Ask(c.manager, erasure.Preview, &pb.PreviewErasureRequest{User: u.login}); err != nil {
		t.Errorf("the preview: %v", err)
	}
	erase := &pb.ErasePersonRequest{Id: u.id}
	_, err := fsmtest.Do(c.manager, erasure.Erase, erase)
	wantFault(t, err, fault.Denied, "two people")

	packed, _ := anypb.New(erase)
	asked := fsmtest.Must(c.manager, request.Make, &pb.MakeRequestRequest{Command: packed, Reason: u.mention() + " has asked for it"})
	fsmtest.Must(approver, request.Approve, &pb.ApproveRequestRequest{Id: asked.Id})
	c.finishErasures()
	c.wantErased(u.id)
}

func TestNamesakesAreFoundByTheirOtherNames(t *testing.T) {
	c, former := newCentre(t), newQuilla()
	c.useSource(former)
	c.Remove(path.Path(former.path()))
	present := &user{entry: "another-entry", login: former.login, unixName: "new", name: "New Comer", address: "new@example.org"}
	c.useSource(present)
	c.setUnixName(present)
	for name, want := range map[string]*user{former.address: former, former.name: former, "New@example.org": present, "new": present} {
		if got := mustAsk(c, erasure.Export, &pb.ExportPersonRequest{User: name}).Subject.Id; got != want.id {
			t.Errorf("%s: got the id %d, want %d", name, got, want.id)
		}
	}
	_, err := fsmtest.Ask(c.Operator, erasure.Preview, &pb.PreviewErasureRequest{User: "uni/qzyxw"})
	wantFault(t, err, fault.Conflict, aliasOf(present.id)+` (/user/uni/qzyxw now, "New Comer")`)
	_, err = fsmtest.Ask(c.Operator, erasure.Preview, &pb.PreviewErasureRequest{})
	wantFault(t, err, fault.NotFound, "no present or former user")
}

// TestCommonWordsAsNames erases people whose names also mean other things.
func TestCommonWordsAsNames(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for _, u := range []*user{
		{login: "usd", unixName: "bank", name: "open account"},
		{login: "physics", unixName: "hpc", name: "10"},
		{login: "user", unixName: "account", name: "/account/bank"},
		{login: "person", unixName: "basic", name: "erased"},
		{login: "hold", unixName: "id", name: "-"},
	} {
		t.Run(u.login, func(t *testing.T) {
			c := newCentre(t)
			u.entry, u.address = "entry-zyxw", "q.zyxw@example.org"
			c.useEverything(u)
			c.erase(u.id)
			c.wantErased(u.id)
		})
	}
}

// TestAFormerLoginWithANewHolder: her records keep her old path, which their removal writes to the audit log.
func TestAFormerLoginWithANewHolder(t *testing.T) {
	c, u := newCentre(t), newQuilla()
	u.login = "shared"
	former := u.path()
	for _, domain := range uses {
		if domain.kind != "jobs" { // their later payment stays: see docs/manage/personal-data.md
			domain.use(c, u)
		}
	}
	c.marry(u)
	c.Leaf(path.Path(former))
	c.erase(u.id)
	lines := slices.DeleteFunc(c.rowsWith(former), func(row string) bool { return !strings.HasPrefix(row, "ledger/audit ") })
	if len(lines) != 1 {
		t.Errorf("want only the new holder's creation, got:\n%s", strings.Join(lines, "\n"))
	}
	c.wantErased(u.id)
}

func TestAShortLoginIsNotFoundInHashes(t *testing.T) {
	c := newMachine(t)
	for i := range 50 {
		c.Leaf(path.Path(fmt.Sprint("/data/", i)))
	}
	c.Leaf("/user/q")
	for _, count := range mustAsk(c, erasure.Preview, &pb.PreviewErasureRequest{User: "q"}).Counts {
		if count.Remaining > 0 {
			t.Errorf("got %v, want nothing to remain", count)
		}
	}
}
