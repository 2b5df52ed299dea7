package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// lab is a machine with the project /project/lab, its manager ada, a member bo, and a free queue.
type lab struct {
	*fsmtest.Machine
	t *testing.T
}

func newLab(t *testing.T, format uint32) lab {
	l := lab{fsmtest.New(t), t}
	fsmtest.Must(l.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
	l.Clause("/", command.View)
	l.Clause("/queue", command.Submit)
	l.Leaf("/user/ada")
	l.Leaf("/user/bo")
	l.Directory("/project")
	fsmtest.Must(l.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/lab", Manager: "/user/ada", Members: []string{"/user/bo"}})
	fsmtest.Must(l.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/q"})
	return l
}

func (l lab) submit(user path.Path, name string) *pb.SubmittedJob {
	l.t.Helper()
	spec := &pb.JobSpec{Queue: "/queue/q", Project: "/project/lab", Name: name, Command: []string{"true"}}
	return fsmtest.Must(l.Principal(user), job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}).Jobs[0]
}

func (l lab) rename(p, name string) error {
	_, err := fsmtest.Do(l.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: p, Name: name}}}}})
	return err
}

func (l lab) removeProject() error {
	_, err := fsmtest.Do(l.Operator, project.Remove, &pb.RemoveProjectRequest{Path: "/project/lab"})
	return err
}

func (l lab) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l lab) want(err error, kind fault.Kind, text string) {
	l.t.Helper()
	if err == nil || fault.KindOf(err) != kind || !strings.Contains(err.Error(), text) {
		l.t.Errorf("got %v, want %q with %q", err, kind, text)
	}
}

func (l lab) wantWhy(id, reason string) {
	l.t.Helper()
	if why, err := fsmtest.Ask(l.Operator, job.Why, &pb.WhyJobRequest{Id: id}); why.GetReason() != reason {
		l.t.Errorf("job %s: got %v, %v, want the reason %s", id, why, err, reason)
	}
}

// Format 2 let a project go while its jobs waited, and those jobs store only its path.
func TestJobsOfFormat2AreNotInherited(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2)
	orphan := l.submit("/user/bo", "").Id
	l.must(l.removeProject())
	fsmtest.Must(l.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/lab", Manager: "/user/ada", Members: []string{"/user/bo"}})
	own := l.submit("/user/bo", "").Id
	l.Upgrade()

	ada := l.Principal("/user/ada")
	_, err := fsmtest.Ask(ada, job.Show, &pb.ShowJobRequest{Id: orphan})
	l.want(err, fault.NotFound, "not found")
	l.want(l.removeProject(), fault.Conflict, "unfinished jobs, such as "+own)
	fsmtest.Must(ada, job.Cancel, &pb.CancelJobsRequest{Ids: []string{own}})
	fsmtest.Must(l.Operator, job.Cancel, &pb.CancelJobsRequest{Ids: []string{orphan}})
	_, err = fsmtest.Do(l.Operator, job.Retry, &pb.RetryJobsRequest{Ids: []string{orphan}})
	l.want(err, fault.Conflict, "its project was removed")
	l.must(l.removeProject())
}

func TestRenameKeepsJobNamesAndRevocations(t *testing.T) {
	t.Parallel()
	l := newLab(t, system.Format)
	revoked := l.submit("/user/bo", "before").Id
	fsmtest.Must(l.Operator, identity.Revoke, &pb.RevokeRequest{Principal: "/user/bo"})
	l.Directory("/data") // a later log time, for the next certificate of bo
	first := l.submit("/user/bo", "fit")
	l.must(l.rename("/user/bo", "berg"))
	if again := l.submit("/user/berg", "fit"); again.Id != first.Id || !again.Existing {
		t.Errorf("the same job after a rename: got %v, want %s again", again, first.Id)
	}
	l.wantWhy(revoked, "revoked")
	l.wantWhy(first.Id, "workers")
}

func TestRemovingAUserCancelsItsJobs(t *testing.T) {
	t.Parallel()
	l := newLab(t, system.Format)
	running, ready := l.submit("/user/bo", "").Id, l.submit("/user/bo", "").Id
	size := &pb.JobSize{CoreThousandths: 1000}
	worker := fsmtest.Must(l.Operator, job.Join, &pb.JoinWorkersRequest{Queues: []string{"/queue/q"}, Size: size}).Worker
	token := fsmtest.Must(l.Operator, job.Take, &pb.TakeJobsRequest{Worker: worker, Free: size}).Jobs[0].Token
	l.Remove("/user/bo")
	l.wantWhy(running, "stopping")
	fsmtest.Must(l.Operator, job.Complete, &pb.CompleteJobRequest{Id: running, Token: token})
	l.wantWhy(running, "submitter")
	l.wantWhy(ready, "submitter")
	_, err := fsmtest.Do(l.Operator, job.Retry, &pb.RetryJobsRequest{Ids: []string{ready}})
	l.want(err, fault.Conflict, "its submitter was removed")
	l.must(l.removeProject())
}

func TestResourceWithFailedRecordsStays(t *testing.T) {
	t.Parallel()
	l := newLab(t, system.Format)
	fsmtest.Must(l.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/cores"})
	fsmtest.Must(l.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{used("a", "none", 1e6, "calls", "1")}})
	remove := &pb.RemoveResourceRequest{Path: "/resource/cores"}
	_, err := fsmtest.Do(l.Operator, claim.RemoveResource, remove)
	l.want(err, fault.Conflict, "has 1 failed usage records")
	fsmtest.Must(l.Operator, billing.Discard, &pb.DiscardUsageRequest{Resource: "/resource/cores", Source: "provider", Ids: []string{"a"}, Reason: "test"})
	fsmtest.Must(l.Operator, claim.RemoveResource, remove)
}

func TestFormerPathsAreBounded(t *testing.T) {
	t.Parallel()
	l := newLab(t, system.Format)
	l.Leaf("/data/0")
	for i := range tree.MaxFormerPaths {
		l.must(l.rename(fmt.Sprint("/data/", i), fmt.Sprint(i+1)))
	}
	l.want(l.rename("/data/100", "new"), fault.Exhausted, "has reached the limit of 100 former paths")
	l.must(l.rename("/data/100", "0"))
}

func TestManagerCannotLockOutThoseAbove(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2)
	const inner = "/project/lab/inner"
	fsmtest.Must(l.Operator, project.Create, &pb.CreateProjectRequest{Path: inner, Manager: "/user/bo"})
	l.Leaf("/role/cloudadmin")
	l.Leaf("/role/itsec")
	l.Clause("/role", command.UseRole)
	bo := l.Principal("/user/bo")
	change := func(by *fsmtest.Client, c *pb.Change) error {
		_, err := fsmtest.Do(by, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{c}})
		return err
	}
	clause := func(at, operation string, start int64, roles ...string) *pb.Change {
		set := &pb.RoleSet{}
		for _, role := range roles {
			set.Roles = append(set.Roles, &pb.RoleName{Path: role})
		}
		return annotate(at, &pb.Annotation{
			Tag: "clause", StartUnixNanos: start, Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: operation, Sets: []*pb.RoleSet{set}}},
		})
	}
	const members = "/role/in/lab/inner/+member"
	l.must(change(bo, clause(inner, "Write", 0, members))) // format 2 allowed it
	l.Upgrade()

	tomorrow := l.Position().Time + 24*3600e9
	for _, operation := range []string{"View", "Read", "Admin"} {
		l.want(change(bo, clause(inner, operation, 0, members)), fault.Denied, "away from /role/cloudadmin")
		l.want(change(bo, clause(inner, operation, tomorrow, members, "/role/cloudadmin", "/role/itsec")), fault.Denied, "away from /role/in/lab/+manager")
	}
	ada, managers := l.Principal("/user/ada"), "/role/in/lab/+manager"
	l.want(change(ada, clause("/project/lab", "View", 0, managers, "/role/cloudadmin")), fault.Denied, "away from /role/itsec")
	const readClause = 2
	l.want(change(ada, &pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: inner, Tag: "clause", Unique: readClause}}}), fault.Denied, "take Read")
	l.must(change(ada, clause(inner, "Read", 0, managers, "/role/cloudadmin", "/role/itsec")))
	l.must(change(l.Operator, clause(inner, "View", 0, members)))
}

func TestRefusalOfSeveralClaims(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2)
	fsmtest.Must(l.Operator, claim.SetLimit, &pb.SetLimitRequest{Project: "/project/lab", Resource: "/resource/cores", Total: "2"})
	fsmtest.Must(l.Operator, claim.SetLimit, &pb.SetLimitRequest{Project: "/project/lab", Resource: "/resource/disk", Largest: "5"})
	fsmtest.Must(l.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/port", Ranges: []string{"80-81"}})
	place := func(item *pb.ClaimItem, ids ...string) error {
		_, err := fsmtest.Do(l.Operator, claim.Place, &pb.PlaceClaimsRequest{Project: "/project/lab", Ids: ids, Items: []*pb.ClaimItem{item}})
		return err
	}
	l.want(place(claimed("/resource/cores", 1), "a", "b", "c"), fault.Insufficient, "is 2, and 0 are used: 1 more do not fit")
	l.Upgrade()
	l.want(place(claimed("/resource/cores", 1), "a", "b", "c"), fault.Insufficient, "3 requested, 0 in use, and the limit (total) is 2")
	l.want(place(claimed("/resource/port", 1), "a", "b", "c"), fault.Insufficient, "3 requested, 0 in use, and the limit (units) is 2")
	l.want(place(claimed("/resource/disk", 6), "a", "b"), fault.Insufficient, "6 requested, and the limit for a single claim (largest) is 5")
	l.must(place(claimed("/resource/port", 0, "80"), "a"))
	l.want(place(claimed("/resource/port", 0, "80"), "b"), fault.Insufficient, "units of /resource/port are not all free")
}

func used(id, plan string, end int64, measure, quantity string) *pb.UsageRecord {
	return &pb.UsageRecord{
		Source: "provider", Id: id, Project: "/project/physics", Resource: "/resource/cores", Plan: plan, Instance: "i", Space: "s", Consumer: "c",
		Region: "r", StartUnixNanos: 1e6, EndUnixNanos: end, Measures: []*pb.UsageMeasure{{Name: measure, Quantity: quantity}},
	}
}

func claimed(resource string, amount uint64, units ...string) *pb.ClaimItem {
	return &pb.ClaimItem{Resource: resource, Amount: amount, Units: units}
}
