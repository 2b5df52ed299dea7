package bucket_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const minute = int64(60e9)

// lab has the store lab with drives in s3://drives/in/, and /data/sky at s3://sky/survey/.
type lab struct {
	*fsmtest.Machine
	t *testing.T
}

func newLab(t *testing.T) lab {
	l := lab{fsmtest.New(t), t}
	l.Upgrade()
	l.Clause("/", command.View)
	l.Clause("/data", command.Read, "/role/reader")
	l.Clause("/data", command.Admin, "/role/curator")
	l.Leaf("/data/sky")
	l.Leaf("/data/other")
	l.want("", l.put(&pb.StoreSettings{Name: "lab", Bucket: "drives", Prefix: "in/"}))
	l.want("", l.place(l.Operator, "/data/sky", "lab", "sky", "survey/"))
	return l
}

func (l lab) want(kind fault.Kind, err error) {
	l.t.Helper()
	if kind == "" && err != nil || kind != "" && !errors.Is(err, kind) {
		l.t.Errorf("got %v, want kind %q", err, kind)
	}
}

func (l lab) put(s *pb.StoreSettings) error {
	if !s.Folder && s.Endpoint == "" {
		s.Endpoint, s.AccessKeyId = "https://s3.example.org", "id"
	}
	_, err := fsmtest.Do(l.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{Store: s, Replace: true})
	return err
}

func (l lab) place(as *fsmtest.Client, dataset, store, name, prefix string) error {
	_, err := fsmtest.Do(as, bucket.Place, &pb.PlaceDatasetRequest{Path: dataset, Store: store, Bucket: name, Prefix: prefix, Replace: true})
	return err
}

func (l lab) lend(as *fsmtest.Client, key string, lifetime int64) error {
	_, err := fsmtest.Do(as, bucket.RecordLoan, &statev1.RecordLoanRequest{
		Path: "/data/sky", Store: "lab", Bucket: "sky", Prefix: "survey/", AccessKeyId: key, ExpiresUnixNanos: l.Position().Time + lifetime,
	})
	return err
}

// wantLent reads the loans in pages of one.
func (l lab) wantLent(as *fsmtest.Client, want ...string) {
	l.t.Helper()
	var got []string
	for req := (&pb.LentRequest{Path: "/data/sky", Limit: 1}); ; {
		res, err := fsmtest.Ask(as, bucket.Lent, req)
		l.want("", err)
		for _, loan := range res.GetLoans() {
			got = append(got, loan.AccessKeyId)
		}
		if req.Cursor = res.GetCursor(); req.Cursor == "" {
			break
		}
	}
	if !slices.Equal(got, want) {
		l.t.Errorf("lent: got %q, want %q", got, want)
	}
}

func TestPlace(t *testing.T) {
	l := newLab(t)
	l.want(fault.Denied, l.place(l.Principal("/user/cura", "/role/curator"), "/data/sky", "lab", "payroll", ""))
	l.want("", l.put(&pb.StoreSettings{Name: "alias"}))
	for _, store := range []string{"lab", "alias"} {
		for _, at := range [][2]string{{"drives", ""}, {"drives", "in/"}, {"drives", "in/o/"}, {"sky", ""}, {"sky", "survey/"}, {"sky", "survey/a/"}} {
			l.want(fault.Conflict, l.place(l.Operator, "/data/other", store, at[0], at[1]))
		}
	}
	for _, prefix := range []string{"survey", "/a/", "a//", "../", "a/./", "a*/", "a?/", "${aws:username}/", "a b/", "a\n/", strings.Repeat("a", 256) + "/"} {
		l.want(fault.Invalid, l.place(l.Operator, "/data/other", "lab", "sky", prefix))
	}
	l.want(fault.Invalid, l.place(l.Operator, "/data/other", "lab", "sky*", ""))
	l.want("", l.place(l.Operator, "/data/other", "lab", "sky", "survey2/"))
	l.want("", l.place(l.Operator, "/data/other", "lab", "sky", "survey2/inner/"))
	l.want(fault.Conflict, l.place(l.Operator, "/data/other", "lab", "sky", "survey/"))
	res, err := fsmtest.Ask(l.Principal("/user/rosa", "/role/reader"), bucket.ListPlacements, &pb.PlacementsRequest{Limit: 1})
	if err != nil || res.Placements[0].Prefix != "survey2/inner/" || res.Cursor != "/data/other" {
		t.Errorf("after a refused change: got %v and %v", res, err)
	}
	if res, err := fsmtest.Ask(l.Principal("/user/bo"), bucket.ListPlacements, &pb.PlacementsRequest{}); err != nil || len(res.Placements) > 0 {
		t.Errorf("without Read: got %v and %v", res, err)
	}
	l.want(fault.Conflict, l.put(&pb.StoreSettings{Name: "second", Bucket: "sky"}))
	l.want(fault.Conflict, l.put(&pb.StoreSettings{Name: "second", Bucket: "drives", Prefix: "in/deeper/"}))
}

func TestStoreInUse(t *testing.T) {
	fsmtest.WithDomain(t, fsm.Domain{Schema: new(kv.Schema), Commands: new(command.Set), Hooks: command.Hooks{
		TierInUse: func(_ kv.Reader, tier string) bool { return tier == "vault" },
	}})
	l := newLab(t)
	remove := func(name string) error {
		_, err := fsmtest.Do(l.Operator, bucket.RemoveStore, &pb.RemoveStoreRequest{Name: name})
		return err
	}
	l.want("", l.put(&pb.StoreSettings{Name: "vault", Folder: true}))
	l.want(fault.Conflict, l.put(&pb.StoreSettings{Name: "vault", Folder: true, Encrypt: true}))
	l.want(fault.Conflict, l.put(&pb.StoreSettings{Name: "vault", Folder: true, Tiers: []*pb.StorageTier{{Name: "renamed"}}}))
	l.want(fault.Exists, l.put(&pb.StoreSettings{Name: "third", Folder: true, Tiers: []*pb.StorageTier{{Name: "vault"}}}))
	l.want(fault.Invalid, l.put(&pb.StoreSettings{Name: "third", Endpoint: "https://id:secret@s3.example.org", AccessKeyId: "id"}))
	l.want(fault.Conflict, remove("vault"))
	l.want(fault.Conflict, remove("lab"))
	fsmtest.Must(l.Operator, bucket.Unplace, &pb.UnplaceDatasetRequest{Path: "/data/sky"})
	l.want("", remove("lab"))
	l.want(fault.NotFound, remove("lab"))
}

func TestLoanEndsWithThePermission(t *testing.T) {
	l := newLab(t)
	rosa := l.Principal("/user/lab/rosa")
	now := l.Position().Time
	grant := func(to path.Path, start, end int64) {
		role := fsmtest.AppliedRole("/role/reader")
		role.StartUnixNanos, role.EndUnixNanos = start, end
		l.Annotate(to, role)
	}
	wantUntil := func(login, want int64) {
		t.Helper()
		l.View(func(v *command.ReadView) {
			v.Caller = command.Caller{Principal: "/user/lab/rosa", Method: command.ByCertificate, Issued: v.Time, Expires: login}
			access, err := bucket.Authorize(v, "/data/sky", []command.Operation{command.Read}, now+60*minute)
			if err != nil || access.Until != want {
				t.Errorf("got %d minutes and %v, want %d", (access.Until-now)/minute, err, (want-now)/minute)
			}
		})
	}
	grant("/user/lab/rosa", 0, now+40*minute)
	wantUntil(0, now+40*minute)
	wantUntil(now+20*minute, now+20*minute)
	l.want(fault.Conflict, l.lend(rosa, "too long", 41*minute))
	grant("/user/lab", now+40*minute, 0)
	wantUntil(0, now+60*minute)

	l.Leaf("/role/embargo")
	l.Annotate("/data/sky", &pb.Annotation{Tag: "clause", StartUnixNanos: now + 30*minute, Content: &pb.Annotation_Clause{Clause: &pb.Clause{
		Operation: "Read", Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/embargo"}}}},
	}}})
	wantUntil(0, now+30*minute)
}

func TestLoanEndsWithTheMembership(t *testing.T) {
	l := newLab(t)
	l.Principal("/user/rosa")
	l.Principal("/user/pi")
	l.Directory("/project")
	l.Leaf("/role/cloudadmin")
	now := l.Position().Time
	fsmtest.Must(l.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/sky", Manager: "/user/pi"})
	fsmtest.Must(l.Operator, project.AddMember, &pb.AddMemberRequest{Project: "/project/sky", Principal: "/user/rosa", EndUnixNanos: now + 30*minute})
	everybodyIsBound := &pb.Clause{Operation: "Read", IsDefault: new(true), Sets: []*pb.RoleSet{{}}}
	l.Change(&pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{
		Path: "/data", IfVersion: 1, Annotation: &pb.Annotation{Tag: "clause", Unique: 1, Content: &pb.Annotation_Clause{Clause: everybodyIsBound}},
	}}})
	fsmtest.Must(l.Operator, acl.Grant, &pb.GrantPermissionRequest{Path: "/data/sky", Operations: []string{"Read"}, To: []string{"/project/sky"}})
	l.View(func(v *command.ReadView) {
		v.Caller = command.Caller{Principal: "/user/rosa", Method: command.ByCertificate, Issued: v.Time}
		access, err := bucket.Authorize(v, "/data/sky", []command.Operation{command.Read}, now+60*minute)
		if err != nil || access.Until != now+30*minute {
			t.Errorf("got %d minutes and %v, want 30", (access.Until-now)/minute, err)
		}
	})
}

func TestLoansFollowGrantsAndDenials(t *testing.T) {
	l := newLab(t)
	rosa, to, read := l.Principal("/user/lab/rosa"), []string{"/user/lab/rosa"}, []string{"Read"}
	everybodyIsBound := &pb.Clause{Operation: "Read", IsDefault: new(true), Sets: []*pb.RoleSet{{}}}
	l.Change(&pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{
		Path: "/data", IfVersion: 1, Annotation: &pb.Annotation{Tag: "clause", Unique: 1, Content: &pb.Annotation_Clause{Clause: everybodyIsBound}},
	}}})
	fsmtest.Must(l.Operator, acl.Grant, &pb.GrantPermissionRequest{Path: "/data/other", Operations: read, To: to})
	l.want(fault.Denied, l.lend(rosa, "beside the grant", minute))
	fsmtest.Must(l.Operator, acl.Grant, &pb.GrantPermissionRequest{Path: "/data/sky", Operations: read, To: to, EndUnixNanos: l.Position().Time + 30*minute})
	l.want(fault.Conflict, l.lend(rosa, "beyond the grant", 60*minute))
	l.want("", l.lend(rosa, "key", 10*minute))

	deny := &pb.Change{Change: &pb.Change_Deny{Deny: &pb.DenyPermissionRequest{Path: "/data", Operations: read, To: to}}}
	req := &pb.PreviewPermissionsRequest{Proposal: &pb.PreviewPermissionsRequest_Change{Change: &pb.ChangeRequest{Changes: []*pb.Change{deny}}}}
	res, err := fsmtest.Ask(l.Operator, acl.Preview, req)
	if err != nil || len(res.Consequences) != 1 || !strings.HasPrefix(res.Consequences[0], "/user/lab/rosa has temporary S3 keys or URLs for /data/sky") {
		t.Errorf("the preview is %v, %v; want her key in it", res, err)
	}
	l.Change(deny)
	l.want(fault.Denied, l.lend(rosa, "denied", minute))
}

func TestLent(t *testing.T) {
	l := newLab(t)
	rosa, ines := l.Principal("/user/rosa", "/role/reader"), l.Principal("/user/ines", "/role/reader")
	curator := l.Principal("/user/cura", "/role/curator")
	l.want("", l.lend(rosa, "long", 60*minute))
	l.want("", l.lend(ines, "short", 15*minute))
	l.want(fault.Denied, l.lend(curator, "without Read", 15*minute))
	l.wantLent(rosa, "long")
	l.Remove("/user/rosa")
	l.wantLent(l.Principal("/user/rosa"))
	l.wantLent(curator, "short", "long")
	l.Wait(20 * minute)
	l.want("", l.lend(ines, "new", 35*minute))
	l.wantLent(curator, "new", "long")
	l.want("", l.place(l.Operator, "/data/sky", "lab", "sky", "moved/"))
	l.want(fault.Conflict, l.lend(ines, "for the old prefix", 15*minute))
}

func TestKeysOfFormat3KeepTheirScope(t *testing.T) {
	for _, format := range []uint32{3, 4} {
		l := lab{fsmtest.New(t), t}
		fsmtest.Must(l.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
		l.Leaf("/data/sky")
		l.want("", l.put(&pb.StoreSettings{Name: "lab"}))
		placeAndWant := func(when string, want bool) {
			l.want("", l.place(l.Operator, "/data/sky", "lab", "sky", "survey/"))
			l.View(func(v *command.ReadView) {
				v.Caller = command.Caller{Principal: "/user/operator", Operator: true, Method: command.ByCertificate, Issued: v.Time}
				access, err := bucket.Authorize(v, "/data/sky", []command.Operation{command.Read}, v.Time+minute)
				if err != nil || access.CurrentOnly != want {
					t.Errorf("format %d, %s: got %+v and %v, want CurrentOnly %v", format, when, access, err, want)
				}
			})
		}
		placeAndWant("before the upgrade", false)
		l.Upgrade()
		placeAndWant("after the upgrade", format == 3)
		fsmtest.Must(l.Operator, bucket.Unplace, &pb.UnplaceDatasetRequest{Path: "/data/sky"})
		placeAndWant("after unplace", false)
	}
}
