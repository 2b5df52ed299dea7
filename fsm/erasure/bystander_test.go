package erasure_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/erasure"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
)

var histories = flag.Uint64("histories", 4, "how many random histories erase people with common words as logins")

// commonWords are in people's texts, in the cluster's own, and in the names of things.
const commonWords = "Jan may physics usage refund USD key hpc bank basic"

// remark is a text that names nobody. It is always by or about somebody who is not erased.
const remark = "[[" + commonWords + "]]"

var damagedRemark = regexp.MustCompile(`\[\[[A-Za-z ]*(person-|\*\*\*)`)

// office is a centre in which leavers, whose logins are common words, work beside bystanders.
type office struct {
	*centre
	random              *rand.Rand
	leavers, bystanders []*user
	// closedFiles are as they were first seen, by a time in their month.
	closedFiles map[int64]*pb.RechargesResponse
}

func newOffice(t *testing.T, seed uint64) *office {
	o := &office{centre: newCentre(t), random: rand.New(rand.NewPCG(seed, 0)), closedFiles: make(map[int64]*pb.RechargesResponse)}
	logins := strings.Fields(strings.ToLower(commonWords))
	for i := range 3 {
		login := logins[(3*int(seed)+i)%len(logins)]
		o.leavers = append(o.leavers, o.hire(login, fmt.Sprint(marker, i), ""))
	}
	for _, login := range []string{"quinn", "robin"} {
		o.bystanders = append(o.bystanders, o.hire(login, login, " "+remark))
	}
	return o
}

// hire creates a user, whose names other than the login contain a tag.
func (o *office) hire(login, tag, postscript string) *user {
	u := &user{entry: "entry-" + tag, login: login, unixName: tag, name: "Dr " + tag, address: tag + "@example.org", postscript: postscript}
	o.useSource(u)
	o.setUnixName(u)
	fsmtest.Must(o.manager, project.AddMembers, &pb.AddMembersRequest{Project: physics, Members: []*pb.NewMember{{Principal: u.path()}}})
	return u
}

func (o *office) oneOf(users []*user) *user { return users[o.random.IntN(len(users))] }

// work lets everybody use some domains, in any order.
func (o *office) work() {
	var steps []func()
	for _, u := range slices.Concat(o.leavers, o.bystanders) {
		for _, domain := range uses {
			if o.random.IntN(3) == 0 {
				steps = append(steps, func() { domain.use(o.centre, u) })
			}
		}
		writer := o.oneOf(slices.DeleteFunc(slices.Clone(o.bystanders), func(other *user) bool { return other == u }))
		steps = append(steps,
			func() { o.refund(writer, u, remark) },
			func() { o.refund(writer, u, u.name+" "+remark) },
			func() { o.refund(u, writer, "an outage") },
			func() { o.payOnRequest(o.as(writer), o.as(u), remark) },
			func() { o.addNote(u, writer, remark) },
			func() { o.writeAbout(writer, u) })
	}
	for _, i := range o.random.Perm(len(steps)) {
		steps[i]()
	}
}

// refund charges a consumer for a record, and voids it.
func (c *centre) refund(by, consumer *user, reason string) {
	id, at := c.newID(), c.now()/1e6*1e6
	fsmtest.Must(c.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
		Id: id, Source: "meter", Project: physics, Resource: cluster, Plan: "basic", Instance: "cpu", Consumer: consumer.path(),
		StartUnixNanos: at, EndUnixNanos: at, Measures: []*pb.UsageMeasure{{Name: "start", Quantity: "3"}},
	}}})
	fsmtest.Must(c.as(by), billing.Settle, &pb.SettleUsageRequest{Project: physics})
	fsmtest.Must(c.as(by), billing.Void, &pb.VoidUsageRequest{Resource: cluster, Source: "meter", Ids: []string{id}, Reason: reason})
}

func (c *centre) addNote(by, on *user, note string) {
	fsmtest.Must(c.as(by), acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{annotation(on.path(), text("note", note))}})
}

// writeAbout puts the remark into records that also name somebody.
func (c *centre) writeAbout(writer, u *user) {
	fsmtest.Must(c.as(writer), acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{
		annotation("/data/sky", text("note", u.name+" "+remark)),
		annotation(u.path(), text("note", "known as "+u.login)),
	}})
	packed, _ := anypb.New(&pb.CreateProjectRequest{Path: "/project/" + c.newID(), Manager: u.path(), Title: remark})
	asked := fsmtest.Must(c.as(writer), request.Make, &pb.MakeRequestRequest{Command: packed, Reason: remark})
	fsmtest.Must(c.manager, request.Deny, &pb.DenyRequestRequest{Id: asked.Id, Reason: remark})
}

func (c *centre) finishBackgroundWork() {
	for range 20 {
		c.tick()
	}
}

func (c *centre) fileAt(at int64) *pb.RechargesResponse {
	month, _ := calendar.Month(at)
	return mustAsk(c, billing.Recharges, &pb.RechargesRequest{MonthUnixNanos: month, Final: true})
}

func (o *office) closeMonth() {
	at := o.now()
	o.Wait(40 * calendar.Day)
	o.finishBackgroundWork()
	file := o.fileAt(at)
	if file.Provisional || len(file.Rows) == 0 {
		o.t.Fatalf("got %v, want a closed file with postings", file)
	}
	o.closedFiles[at] = file
}

func (c *centre) dump() map[string]string {
	rows := make(map[string]string)
	c.View(func(v *command.ReadView) {
		for key, value := range v.Dump() {
			rows[string(key)] = string(value)
		}
	})
	return rows
}

// isIn reports whether a raw row has more of a user than the login.
func (u *user) isIn(row string) bool {
	signs := []string{u.path(), u.unixName, string(kv.AppendUint(nil, u.id))}
	return slices.ContainsFunc(signs, func(sign string) bool { return strings.Contains(row, sign) })
}

// eraseLeaver requires that no row of any table changes only because it contains the leaver's login.
func (o *office) eraseLeaver() {
	u := o.leavers[0]
	o.leavers = o.leavers[1:]
	o.Remove(path.Path(u.path())) // which cancels jobs, and so moves money
	o.finishBackgroundWork()
	before := o.dump()
	o.erase(u.id)
	after := o.dump()
	for key, value := range before {
		if after[key] != value && strings.Contains(strings.ToLower(value), u.login) && !u.isIn(key+value) {
			o.t.Errorf("erasing %s has changed %q\nfrom %q\nto   %q", u.login, key, value, after[key])
		}
	}
	o.checkBooksAndRemarks()
}

func (o *office) checkBooksAndRemarks() {
	for key, value := range o.dump() {
		if damagedRemark.MatchString(value) {
			o.t.Errorf("somebody else's text has changed in %q: %q", key, value)
		}
	}
	for at, want := range o.closedFiles {
		if diff := cmp.Diff(want, o.fileAt(at), protocmp.Transform()); diff != "" {
			o.t.Errorf("a closed file has changed (-want +got):\n%s", diff)
		}
	}
	if findings := o.verify(); len(findings) > 0 {
		o.t.Errorf("the verifiers find %q", findings)
	}
}

func TestErasureTouchesOnlyThatPerson(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range *histories {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			o := newOffice(t, seed)
			var backups []fsmtest.Backup
			for len(o.leavers) > 0 {
				o.work()
				backups = append(backups, o.Save())
				steps := []func(){o.closeMonth, o.eraseLeaver}
				for _, i := range o.random.Perm(len(steps)) {
					steps[i]()
				}
			}
			o.Restore(backups[o.random.IntN(len(backups))])
			o.finishErasures()
			o.checkBooksAndRemarks()
		})
	}
}

func TestOnlyAClosedFileKeepsAFullName(t *testing.T) {
	o := newOffice(t, 0)
	u, writer := o.leavers[0], o.bystanders[0]
	o.refund(writer, u, "asked for by "+u.name)
	o.closeMonth()
	o.refund(writer, u, "asked for by "+u.name)
	counts := mustAsk(o.centre, erasure.Preview, &pb.PreviewErasureRequest{User: u.login}).Counts
	i := slices.IndexFunc(counts, func(count *pb.ErasureCount) bool { return count.Kind == "monthly files" })
	if i < 0 || counts[i].Erased != 1 || counts[i].Remaining != 1 {
		t.Errorf("the preview has %v, want one posting erased and one remaining", counts)
	}
	o.eraseLeaver()
	if left := o.traces(u.id, u.unixName); len(left) != 1 {
		t.Errorf("got %q, want only the posting of the closed file", left)
	}
}
