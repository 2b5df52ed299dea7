package machinetest

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	second = 1_000_000_000
	minute = 60 * second
	day    = 24 * 60 * minute
)

// estate is a machine with people, projects and resources. An m1.large has 5 cores and 12,000 MB.
type estate struct {
	*fsmtest.Machine
	t fsmtest.T
	// compute provides instances, cores and memory.
	compute *fsmtest.Client
}

const large = "/resource/instance/m1.large"

func newEstate(t fsmtest.T) *estate {
	t.Helper()
	e := &estate{Machine: fsmtest.New(t), t: t}
	e.Upgrade()
	for _, one := range []path.Path{"/user/ada", "/user/bo", "/user/cy"} {
		e.Principal(one)
	}
	e.compute = e.Principal("/workload/compute", "/role/provider")
	e.put(&pb.PutResourceRequest{Path: "/resource/cores"})
	e.put(&pb.PutResourceRequest{Path: "/resource/ram"})
	e.put(&pb.PutResourceRequest{Path: large, Parts: items("/resource/cores=5 /resource/ram=12000")})
	e.Clause("/resource", command.View)
	e.Clause("/resource", command.Meter, "/role/provider")
	e.LocalClause("/project", command.View)
	e.project("/project/physics")
	return e
}

func (e *estate) put(req *pb.PutResourceRequest) { fsmtest.Must(e.Operator, claim.PutResource, req) }

// project makes a project that ada manages, with bo and cy.
func (e *estate) project(p string) {
	e.t.Helper()
	fsmtest.Must(e.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: "/user/ada", Members: []string{"/user/bo", "/user/cy"}})
}

// items reads "/resource/cores=5 /resource/port:5000".
func items(text string) (all []*pb.ClaimItem) {
	for word := range strings.FieldsSeq(text) {
		word, units, named := strings.Cut(word, ":")
		resource, amount, ok := strings.Cut(word, "=")
		i := &pb.ClaimItem{Resource: resource}
		if named {
			i.Units = []string{units}
		} else if i.Amount = 1; ok {
			i.Amount, _ = strconv.ParseUint(amount, 10, 64)
		}
		all = append(all, i)
	}
	return all
}

// limit sets limits: "total=8 largest=none".
func (e *estate) limit(p, of, text string) {
	e.t.Helper()
	fsmtest.Must(e.Operator, claim.SetLimit, limits(p, of, text))
}

func limits(p, of, text string) *pb.SetLimitRequest {
	req := &pb.SetLimitRequest{Project: p, Resource: of}
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		*map[string]*string{
			"total": &req.Total, "each_project": &req.EachProject, "each_principal": &req.EachPrincipal,
			"largest": &req.Largest, "principal": &req.Principal,
		}[name] = value
	}
	return req
}

// ids gives so many ids that begin alike.
func ids(name string, n int) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprintf("%s-%d", name, i+1))
	}
	return all
}

func (e *estate) request(p, who, what string, ids ...string) *pb.PlaceClaimsRequest {
	return &pb.PlaceClaimsRequest{Project: p, Principal: who, Items: items(what), Ids: ids}
}

// place places claims, as many as fit, and gives how many those are.
func (e *estate) place(p, who, what string, ids ...string) int {
	e.t.Helper()
	req := e.request(p, who, what, ids...)
	req.AtLeast = 1
	res, err := fsmtest.Do(e.Operator, claim.Place, req)
	if err != nil {
		e.refused(err, fault.Insufficient)
		return 0
	}
	return len(res.Claims)
}

// refused checks the kind of a refusal and its details: "limit=total", "used=20".
func (e *estate) refused(err error, kind fault.Kind, details ...string) {
	e.t.Helper()
	if fault.KindOf(err) != kind {
		e.t.Fatalf("%v (%s), want %s", err, fault.KindOf(err), kind)
	}
	for _, detail := range details {
		name, want, _ := strings.Cut(detail, "=")
		if got := err.(*fault.Fault).Details[name]; got != want {
			e.t.Fatalf("%v: its detail %s is %q, want %q", err, name, got, want)
		}
	}
}

// counted gives what is counted of a resource in a project, for everybody or a principal.
func (e *estate) counted(p, of, principal string) (n uint64) {
	e.View(func(v *command.ReadView) {
		wanted := []byte("claim/used\x00")
		for _, name := range []string{p, of, principal} {
			var id uint64 // 0 is everybody
			if name != "" {
				id = tree.Find(v, path.Path(name)).NodeID
			}
			wanted = kv.AppendUint64Key(wanted, id)
		}
		for key, value := range v.Dump() {
			order := bytes.Compare(key, wanted)
			if order == 0 {
				n = e.decodeCounter(value)
			}
			if order >= 0 {
				return
			}
		}
	})
	return n
}

// decodeCounter returns the count in a record of claim/used.
func (e *estate) decodeCounter(record []byte) uint64 {
	count, err := kv.Decode(record, func(count *uint64, f kv.Fields) kv.Fields {
		var project, resource, principal uint64
		return f.Uint(&project, &resource, &principal, count)
	})
	if err != nil {
		e.t.Fatalf("counter %x: %v", record, err)
	}
	return count
}

func (e *estate) used(p, of string) uint64 { return e.counted(p, of, "") }

// verify has all counters and units worked out again.
func (e *estate) verify() {
	e.t.Helper()
	res, err := fsmtest.Ask(e.Operator, claim.Verify, &pb.VerifyClaimsRequest{})
	if err != nil || len(res.Findings) > 0 {
		e.t.Fatalf("verify finds %v, %v", res.GetFindings(), err)
	}
}

func (e *estate) expect(what string, got, want any) {
	e.t.Helper()
	if got != want {
		e.t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

func (e *estate) release(ids ...string) {
	e.t.Helper()
	fsmtest.Must(e.Operator, claim.Release, &pb.ReleaseClaimsRequest{Ids: ids})
}

// TestAsManyAsFit: of 6 machines with 5 cores each, 4 fit into 20 cores. Of 4 more none is
// placed, as 2 were wanted at least.
func TestAsManyAsFit(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.limit("/project/physics", "/resource/cores", "total=20")
	req := e.request("/project/physics", "/user/bo", large, ids("i", 6)...)
	req.AtLeast = 2
	res := fsmtest.Must(e.compute, claim.Place, req)
	var placed []string
	for _, c := range res.Claims {
		placed = append(placed, c.Id)
	}
	if want := ids("i", 4); !slices.Equal(placed, want) || res.Bound.GetResource() != "/resource/cores" || res.Bound.Used != 20 || res.Bound.Max != 20 {
		t.Errorf("placed are %v, bound by %v; want %v, bound by 20 cores", placed, res.Bound, want)
	}
	e.release("i-4")
	req.Ids, req.AtLeast = ids("j", 4), 2
	_, err := fsmtest.Do(e.Operator, claim.Place, req)
	e.refused(err, fault.Insufficient, "project=/project/physics", "resource=/resource/cores", "limit=total", "max=20", "used=15", "room=1")
	e.expect("cores", e.used("/project/physics", "/resource/cores"), uint64(15))
	e.expect("MB", e.used("/project", "/resource/ram"), uint64(36000))
}

// TestTheLastPlaceIsTakenOnce: two callers ask for it in one entry of the log.
func TestTheLastPlaceIsTakenOnce(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.limit("/project/physics", "/resource/cores", "total=5")
	results := e.Apply(fsmtest.Command(e.compute, claim.Place, e.request("/project/physics", "/user/bo", large, "a")),
		fsmtest.Command(e.Operator, claim.Place, e.request("/project/physics", "/user/cy", large, "b")))
	if results[0].Err != nil {
		t.Errorf("the first: %v", results[0].Err)
	}
	e.refused(results[1].Err, fault.Insufficient, "used=5")
}

// TestALoweredLimitEndsNothing: it refuses what is new.
func TestALoweredLimitEndsNothing(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.limit("/project/physics", "/resource/cores", "total=10")
	e.expect("placed", e.place("/project/physics", "/user/bo", "/resource/cores", ids("a", 8)...), 8)
	e.limit("/project/physics", "/resource/cores", "total=5")
	room, err := fsmtest.Ask(e.Operator, claim.Room, &pb.RoomRequest{Project: "/project/physics", Items: items("/resource/cores")})
	if err != nil || room.Room != -3 {
		t.Errorf("room is %v, %v; want -3", room, err)
	}
	e.expect("placed", e.place("/project/physics", "/user/bo", "/resource/cores", "b"), 0)
	e.expect("used", e.used("/project/physics", "/resource/cores"), uint64(8))
}

// TestLimitsOfProjectsAbove: three projects may have 10 each, and 20 together.
func TestLimitsOfProjectsAbove(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.limit("/project/physics", "/resource/cores", "total=20 each_project=10")
	for i, want := range []int{10, 10, 0} {
		p := fmt.Sprintf("/project/physics/%d", i)
		e.project(p)
		e.expect(p, e.place(p, "/user/bo", "/resource/cores", ids(p, 11)...), want)
	}
}

// TestLimitsOfPrincipals: each may have 2, bo 3; and over all projects 5.
func TestLimitsOfPrincipals(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.limit("/project/physics", "/resource/cores", "each_principal=2")
	e.limit("/project/physics", "/resource/cores", "principal=/user/bo total=3")
	e.expect("ada", e.place("/project/physics", "/user/ada", "/resource/cores", ids("a", 4)...), 2)
	e.expect("bo", e.place("/project/physics", "/user/bo", "/resource/cores", ids("b", 4)...), 3)

	e.project("/project/biology")
	e.limit("/project", "/resource/cores", "each_principal=5")
	e.expect("bo elsewhere", e.place("/project/biology", "/user/bo", "/resource/cores", ids("c", 3)...), 2)
	e.limit("/project/physics", "/resource/cores", "principal=/user/bo total=none")
	e.release("b-1", "b-2")
	e.expect("bo without a limit of his own", e.place("/project/physics", "/user/bo", "/resource/cores", ids("d", 3)...), 1)
}

// TestLimitsGoWithTheirPrincipal: there are at most so many at one place.
func TestLimitsGoWithTheirPrincipal(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	for _, who := range []string{"/user/bo", "/user/cy"} {
		e.limit("/project/physics", "/resource/cores", "total=3 principal="+who)
		e.Remove(path.Path(who))
	}
	res, err := fsmtest.Ask(e.Operator, claim.Limits, &pb.LimitsRequest{Project: "/project/physics"})
	if err != nil || len(res.Limits) != 0 {
		t.Errorf("the limits are %v, %v; want none", res, err)
	}
}

// TestLimitsOfResourcesAbove: m1.large at most 2, instances of all kinds 10.
func TestLimitsOfResourcesAbove(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.put(&pb.PutResourceRequest{Path: "/resource/instance/m1.small"})
	e.limit("/project/physics", large, "total=2")
	e.limit("/project/physics", "/resource/instance", "total=10")
	e.expect("large", e.place("/project/physics", "/user/bo", large, ids("a", 3)...), 2)
	e.expect("small", e.place("/project/physics", "/user/bo", "/resource/instance/m1.small", ids("b", 9)...), 8)
}

// TestLargest: a volume may have 200 GB, whatever the total.
func TestLargest(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.limit("/project/physics", "/resource/gigabytes", "total=10000 largest=200")
	e.expect("200", e.place("/project/physics", "/user/bo", "/resource/gigabytes=200", "a"), 1)
	_, err := fsmtest.Do(e.Operator, claim.Place, e.request("/project/physics", "/user/bo", "/resource/gigabytes=201", "b"))
	e.refused(err, fault.Insufficient, "limit=largest", "max=200")
	room, err := fsmtest.Ask(e.Operator, claim.Room, &pb.RoomRequest{Project: "/project/physics", Items: items("/resource/gigabytes")})
	if err != nil || room.Room != 9800 || room.Largest != 200 {
		t.Errorf("room is %v, %v; want 9800 of 1 GB, the largest of 200", room, err)
	}
}

// TestUnlimited: it overrides the total for each project, for one.
func TestUnlimited(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.project("/project/biology")
	e.limit("/project", "/resource/cores", "each_project=10")
	e.limit("/project/physics", "/resource/cores", "total=unlimited")
	e.expect("physics", e.place("/project/physics", "/user/bo", "/resource/cores", ids("a", 12)...), 12)
	e.expect("biology", e.place("/project/biology", "/user/bo", "/resource/cores", ids("b", 12)...), 10)
}

// TestClaimsEndOnTime, and not those that are kept.
func TestClaimsEndOnTime(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.EntryNanos = 0
	e.limit("/project/physics", "/resource/cores", "total=2")
	req := e.request("/project/physics", "/user/bo", "/resource/cores", "a", "b")
	req.LifetimeSeconds = 600
	fsmtest.Must(e.compute, claim.Place, req)
	e.Wait(10*minute - 1)
	e.expect("placed 1 ns before", e.place("/project/physics", "/user/bo", "/resource/cores", "c"), 0)
	fsmtest.Must(e.compute, claim.Keep, &pb.KeepClaimsRequest{Ids: []string{"b"}})
	e.Wait(1)
	e.expect("placed after 10 minutes", e.place("/project/physics", "/user/bo", "/resource/cores", ids("d", 2)...), 1)
	e.Wait(4 * 366 * day)
	e.release("d-1")
	e.expect("used after four years, one of them with a 29 February", e.used("/project/physics", "/resource/cores"), uint64(1))
}

// TestAnIDIsUsedOnce: asked for again a claim is the same, and counted once.
func TestAnIDIsUsedOnce(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	req := e.request("/project/physics", "/user/bo", "/resource/cores=2", "a", "b")
	first := fsmtest.Must(e.compute, claim.Place, req)
	again := fsmtest.Must(e.compute, claim.Place, req)
	if first.Claims[0].PlacedUnixNanos != again.Claims[0].PlacedUnixNanos || len(again.Claims) != 2 {
		t.Errorf("the second answer is %v, the first was %v", again, first)
	}
	e.expect("used", e.used("/project/physics", "/resource/cores"), uint64(4))
	_, err := fsmtest.Do(e.compute, claim.Place, e.request("/project/physics", "/user/bo", "/resource/cores=3", "a"))
	e.refused(err, fault.Conflict, "id=a")
	higher := e.request("/project/physics", "/user/bo", "/resource/cores=2", "a")
	higher.Levels = "low/low/low"
	_, err = fsmtest.Do(e.compute, claim.Place, higher)
	e.refused(err, fault.Conflict, "id=a")
	e.release("a")
	_, err = fsmtest.Do(e.compute, claim.Place, req)
	e.refused(err, fault.Conflict, "id=a")
	e.release("a") // again, which changes nothing
	e.expect("used after the release", e.used("/project/physics", "/resource/cores"), uint64(2))
}

// TestWhatWasTakenComesBack: a machine that runs has the parts of its type as it was.
func TestWhatWasTakenComesBack(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.expect("placed", e.place("/project/physics", "/user/bo", large, "a"), 1)
	e.put(&pb.PutResourceRequest{Path: large, Parts: items("/resource/cores=8")})
	e.expect("placed", e.place("/project/physics", "/user/bo", large, "b"), 1)
	e.expect("used", e.used("/project/physics", "/resource/cores"), uint64(13))
	e.release("a")
	e.expect("used by the new", e.used("/project/physics", "/resource/cores"), uint64(8))
	e.release("b")
	e.expect("used by none", e.used("/project/physics", "/resource/cores"), uint64(0))
}

// TestNoClaimWithoutMoney: the claim and what it pays are one command.
func TestNoClaimWithoutMoney(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	fsmtest.Must(e.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	for _, p := range []string{"/account/physics", "/account/compute"} {
		fsmtest.Must(e.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: p, Asset: "USD", Overdraft: "4", HoldOverdraft: true})
	}
	req := e.request("/project/physics", "/user/bo", large, "a")
	hold := &pb.PlaceHold{Id: "for-a", Debit: "/account/physics", Credit: "/account/compute", Amount: "5"}
	req.Pay = []*pb.Step{{Step: &pb.Step_Hold{Hold: hold}}}
	_, err := fsmtest.Do(e.Operator, claim.Place, req)
	e.refused(err, fault.Insufficient)
	e.expect("used", e.used("/project/physics", "/resource/cores"), uint64(0))
	hold.Amount = "4"
	fsmtest.Must(e.Operator, claim.Place, req)
	fsmtest.Must(e.Operator, claim.Place, req) // which pays once
	balance, err := fsmtest.Ask(e.Operator, ledger.Balance, &pb.BalanceRequest{Path: "/account/physics"})
	if err != nil || balance.Available != "0.00" {
		t.Errorf("available are %v, %v; want 0.00", balance.GetAvailable(), err)
	}
}

// TestClaimsAreFoundBelow: those of a project or a resource include those below it, each once,
// on any page.
func TestClaimsAreFoundBelow(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.project("/project/physics/lab")
	e.project("/project/physics/lab/laser")
	e.project("/project/physics-2")
	e.put(&pb.PutResourceRequest{Path: "/resource/disk/a"})
	e.put(&pb.PutResourceRequest{Path: "/resource/disk/b"})
	for i, p := range []string{"/project/physics-2", "/project/physics/lab/laser", "/project/physics", "/project/physics/lab/laser"} {
		e.expect(p, e.place(p, "/user/bo", "/resource/disk/b /resource/disk/a", fmt.Sprint("c", i)), 1)
	}
	for _, test := range []struct {
		req  *pb.ClaimsRequest
		want string
	}{
		{&pb.ClaimsRequest{Project: "/project/physics"}, "c2 c1 c3"},
		{&pb.ClaimsRequest{Project: "/project/physics/lab"}, "c1 c3"},
		{&pb.ClaimsRequest{Project: "/project/physics", Principal: "/user/bo"}, "c1 c2 c3"},
		{&pb.ClaimsRequest{Project: "/project"}, "c2 c0 c1 c3"},
		{&pb.ClaimsRequest{Resource: "/resource/disk"}, "c0 c1 c2 c3"},
		{&pb.ClaimsRequest{Resource: "/resource/disk", Project: "/project/physics-2"}, "c0"},
		{&pb.ClaimsRequest{Principal: "/user/ada"}, ""},
		{&pb.ClaimsRequest{}, "c2 c0 c1 c3"}, // as the operator has none
	} {
		for _, test.req.Limit = range []uint32{1, 3, 100} {
			var got []string
			for test.req.Cursor = ""; ; {
				res, err := fsmtest.Ask(e.Operator, claim.Claims, test.req)
				if err != nil {
					t.Fatalf("%v: %v", test.req, err)
				}
				for _, c := range res.Claims {
					got = append(got, c.Id)
				}
				if test.req.Cursor = res.Cursor; res.Cursor == "" {
					break
				}
			}
			if got := strings.Join(got, " "); got != test.want {
				t.Errorf("%v gives %s, want %s", test.req, got, test.want)
			}
		}
	}
	_, err := fsmtest.Ask(e.Operator, claim.Claims, &pb.ClaimsRequest{Project: "/project", Cursor: "c1"})
	e.refused(err, fault.Invalid)
}

// TestPathsInOtherForms name the same resource.
func TestPathsInOtherForms(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	for _, p := range []string{"am://resource/disk/ssd", "/resource/disk/ssd/"} {
		e.put(&pb.PutResourceRequest{Path: p, Parts: items("/resource/ram=1")})
	}
	all, err := fsmtest.Ask(e.Operator, claim.Resources, &pb.ResourcesRequest{Under: "/resource/disk/"})
	if err != nil || len(all.Resources) != 2 || all.Resources[1].Path != "/resource/disk/ssd" {
		t.Errorf("the resources are %v, %v; want disk and disk/ssd", all, err)
	}
	fsmtest.Must(e.Operator, claim.RemoveResource, &pb.RemoveResourceRequest{Path: "am://resource/disk/ssd/"})
}

// TestWhoMayDoWhat: providers place and release, managers share out what they were given, and
// strangers see nothing.
func TestWhoMayDoWhat(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	as := func(p path.Path) *fsmtest.Client {
		return e.As(command.Caller{Principal: p, Method: command.ByCertificate})
	}
	ada, bo, stranger := as("/user/ada"), as("/user/bo"), e.Principal("/user/stranger")
	fsmtest.Must(e.compute, claim.Place, e.request("/project/physics", "/user/bo", large, "a"))

	_, err := fsmtest.Do(bo, claim.Release, &pb.ReleaseClaimsRequest{Ids: []string{"a"}})
	e.refused(err, fault.Denied)
	_, err = fsmtest.Do(ada, claim.SetLimit, limits("/project/physics", "/resource/cores", "total=100"))
	e.refused(err, fault.Denied)
	fsmtest.Must(ada, claim.SetLimit, limits("/project/physics", "/resource/cores", "each_principal=100"))
	_, err = fsmtest.Do(e.compute, claim.Place, e.request("/project/physics", "/user/stranger", large, "b"))
	e.refused(err, fault.Denied)

	req := e.request("/project/physics", "/user/bo", large, "b")
	req.Action = "ec2/RunInstances" // which is nobody's as long as no table says whose it is
	_, err = fsmtest.Do(e.compute, claim.Place, req)
	e.refused(err, fault.Denied)
	fsmtest.Must(e.Operator, project.PutActions, &pb.PutActionsRequest{
		Service: "ec2", Actions: []*pb.Action{{Name: "ec2/RunInstances", Guards: []*pb.ActionGuard{{Names: []string{"all"}}}}},
	})
	fsmtest.Must(e.compute, claim.Place, req)
	e.release("b")

	for name, ask := range map[string]func(c *fsmtest.Client) error{
		"limits": func(c *fsmtest.Client) error {
			_, err := fsmtest.Ask(c, claim.Limits, &pb.LimitsRequest{Project: "/project/physics"})
			return err
		},
		"claims": func(c *fsmtest.Client) error {
			_, err := fsmtest.Ask(c, claim.Claims, &pb.ClaimsRequest{Project: "/project/physics"})
			return err
		},
	} {
		if err := ask(bo); err != nil {
			t.Errorf("a member asks for %s: %v", name, err)
		}
		e.refused(ask(stranger), fault.NotFound, "path=/project/physics")
	}
	own, err := fsmtest.Ask(bo, claim.Claims, &pb.ClaimsRequest{})
	if err != nil || len(own.Claims) != 1 || own.Claims[0].Id != "a" {
		t.Errorf("bo's own claims are %v, %v; want a", own, err)
	}

	// Of what is marked as self-service, managers place claims too.
	_, err = fsmtest.Do(ada, claim.Place, e.request("/project/physics", "", "/resource/ram", "c"))
	e.refused(err, fault.Denied)
	e.put(&pb.PutResourceRequest{Path: "/resource/ram", SelfService: new(true)})
	fsmtest.Must(ada, claim.Place, e.request("/project/physics", "", "/resource/ram", "c"))
	fsmtest.Must(ada, claim.Release, &pb.ReleaseClaimsRequest{Ids: []string{"c"}})
}
