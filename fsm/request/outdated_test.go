package request_test

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// newTreeWorld lets the boss change the tree. /user/cy has /role/guest as its first role.
func newTreeWorld(t *testing.T) *world {
	w := newWorld(t)
	for _, o := range []command.Operation{command.Write, command.Admin, command.ApplyRole, command.UseRole} {
		w.Clause("/", o, "/role/boss")
	}
	w.Principal("/user/cy", "/role/guest")
	w.Leaf("/role/staff")
	w.Leaf("/data/lab/run")
	w.Clause("/data/lab", command.Read, "/role/guest", "/role/staff")
	return w
}

func unannotate(p, tag string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: p, Tag: tag, Unique: 1}}}
}

func grantStaff(end int64) *pb.Change {
	role := fsmtest.AppliedRole("/role/staff")
	role.EndUnixNanos = end
	return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: "/user/cy", Annotation: role}}}
}

func TestOutdatedRequests(t *testing.T) {
	t.Parallel()
	const hour = 3600 * 1e9
	for name, test := range map[string]struct {
		change    func(now int64) *pb.Change
		meanwhile func(*world)
	}{
		"another role has the number": {func(int64) *pb.Change { return unannotate("/user/cy", "applied-role") }, func(w *world) {
			w.Unannotate("/user/cy", "applied-role", 1)
			w.Change(grantStaff(0))
		}},
		"another clause has the number": {func(int64) *pb.Change { return unannotate("/data/lab", "clause") }, func(w *world) {
			w.Unannotate("/data/lab", "clause", 1)
			w.Clause("/data/lab", command.Read, "/role/staff")
		}},
		"another user has the name": {func(int64) *pb.Change { return grantStaff(0) }, func(w *world) {
			w.Change(rename("/user/cy", "cy2"))
			w.Principal("/user/cy")
		}},
		"the target is gone":    {func(int64) *pb.Change { return removeTree("/data/lab/run") }, func(w *world) { w.Remove("/data/lab/run") }},
		"the directory grew":    {func(int64) *pb.Change { return removeTree("/data/lab") }, func(w *world) { w.Leaf("/data/lab/new") }},
		"the grant has run out": {func(now int64) *pb.Change { return grantStaff(now + hour) }, func(w *world) { w.Wait(hour) }},
		"the permission has run out": {func(now int64) *pb.Change {
			grant := &pb.GrantPermissionRequest{Path: "/data/lab", Operations: []string{"Read"}, To: []string{"/user/cy"}, EndUnixNanos: now + hour}
			return &pb.Change{Change: &pb.Change_Grant{Grant: grant}}
		}, func(w *world) { w.Wait(hour) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newTreeWorld(t)
			id := w.ask(w.clerk, changes(test.change(w.Position().Time)))
			if got := w.list(w.boss, false); len(got) != 1 || got[0].State != "open" {
				t.Fatalf("at first the approver sees %v, want an open request", got)
			}
			test.meanwhile(w)
			w.want("approve", approve(w.boss, id), fault.Conflict, "is outdated")
			w.want("approve by a stranger", approve(w.stranger, id), fault.NotFound, "no request")
			if got := w.list(w.boss, false); len(got) != 1 || got[0].State != "outdated" {
				t.Errorf("the approver sees %v, want an outdated request", got)
			}
			w.want("deny", deny(w.boss, id), "", "")
		})
	}
}

func TestApprovalIsAllOrNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.fund("7.00")
	chains := transfers(transfer("a", "5.00"), transfer("b", "5.00"))
	chains.Chains = true
	w.want("approve", approve(w.boss, w.ask(w.clerk, chains)), fault.Insufficient, "")
	if grant, err := fsmtest.Ask(w.Operator, ledger.Balance, &pb.BalanceRequest{Path: "/account/grant"}); err != nil || grant.DebitsPosted != "0.00" {
		t.Errorf("the grant is %v, %v, want nothing paid", grant, err)
	}
}

func TestSummaries(t *testing.T) {
	t.Parallel()
	w := newTreeWorld(t)
	fsmtest.Must(w.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/vm"})
	w.Clause("/resource/vm", command.View, "/role/boss") // a request for something hidden is not checked
	fsmtest.Must(w.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/lab", Manager: "/user/boss"})
	spoof := transfer("a", "5.00")
	spoof.Description, spoof.UpTo = "x), and", true
	forced := changes(removeTree("/data/lab"), rename("/user/cy", "di"))
	forced.Force = true
	for want, message := range map[string]proto.Message{
		"remove role /role/guest from /user/cy":                                                   changes(unannotate("/user/cy", "applied-role")),
		"remove clause [Read for /role/guest or /role/staff] from /data/lab":                      changes(unannotate("/data/lab", "clause")),
		"grant role /role/staff to /user/cy until 2033-05-18T03:33:20Z":                           changes(grantStaff(2e18)),
		"remove /data/lab and everything below it (recursive); rename /user/cy to di; with force": forced,
		`transfer 5.00 from /account/grant to /account/shop (up to, description "x), and")`:       transfers(spoof),
		"discard usage records e-1 of /resource/vm (source /user/clerk, reason test)":             &pb.DiscardUsageRequest{Resource: "/resource/vm", Ids: []string{"e-1"}, Reason: "test"},
		"add /user/cy to /project/lab":                                                            &pb.AddMemberRequest{Project: "/project/lab", Principal: "/user/cy"},
	} {
		res, err := fsmtest.Ask(w.clerk, request.Describe, &pb.DescribeRequestRequest{Id: w.ask(w.clerk, message)})
		if got := strings.Join(res.GetSummary(), "; "); err != nil || got != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
	w.Clause("/role/guest", command.View, "/role/boss")
	res, err := fsmtest.Ask(w.clerk, request.Describe, &pb.DescribeRequestRequest{Id: w.ask(w.clerk, changes(unannotate("/user/cy", "applied-role")))})
	if want := "remove role /role/~hidden from /user/cy"; err != nil || res.Summary[0] != want {
		t.Errorf("with a hidden role: got %v, %v, want %q", res, err, want)
	}
}
