package drive_test

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// approved has Mia approve a request, and returns the ids that its asker sees.
func (w *world) approved(asker *fsmtest.Client, wanted proto.Message) []string {
	id := fsmtest.Must(asker, request.Make, &pb.MakeRequestRequest{Command: must(anypb.New(wanted))}).Id
	fsmtest.Must(w.mia, request.Approve, &pb.ApproveRequestRequest{Id: id})
	return must(fsmtest.Ask(asker, request.Describe, &pb.DescribeRequestRequest{Id: id})).ResultIds
}

func (w *world) mayGetURL(who path.Path, id string) (err error) {
	w.View(func(v *command.ReadView) {
		v.Caller = command.Caller{Principal: who}
		_, err = drive.AccessOf(v).Link(id)
	})
	return err
}

func TestTheAskerOfALinkGetsItsURL(t *testing.T) {
	w := newWorld(t)
	eve := w.Principal("/user/eve")
	addEve := &pb.AddMemberRequest{Project: "/project/physics", Principal: "/user/eve"}
	fsmtest.Must(w.Operator, project.AddMember, addEve)
	link := &pb.CreateShareRequest{Path: run7, Link: true}
	id := w.approved(w.rosa, link)[0]
	w.want("the asker", w.mayGetURL("/user/rosa", id), "")
	w.want("another member", w.mayGetURL("/user/eve", id), fault.Denied)
	w.want("another link", w.mayGetURL("/user/rosa", fsmtest.Must(w.mia, drive.Share, link).Id), fault.Denied)

	equal(t, "renewed", w.approved(eve, &pb.RenewShareRequest{Id: id}), []string{id})
	w.want("the asker of a renewal", w.mayGetURL("/user/eve", id), "")
	w.want("the first asker", w.mayGetURL("/user/rosa", id), "")

	fsmtest.Must(w.mia, project.RemoveMember, &pb.RemoveMemberRequest{Project: "/project/physics", Principal: "/user/rosa"})
	w.want("a former member", w.mayGetURL("/user/rosa", id), fault.NotFound)
	w.Remove("/user/eve")
	w.Principal("/user/eve")
	fsmtest.Must(w.Operator, project.AddMember, addEve)
	w.want("a namesake", w.mayGetURL("/user/eve", id), fault.Denied)
}

func TestTheAskerGetsNumericIDsToo(t *testing.T) {
	w := newWorld(t)
	w.openBooks("200.00")
	grant := &pb.GrantAllocationRequest{Project: "/project/physics", Amount: "11", Source: "/account/physics", EndUnixNanos: w.Position().Time + day}
	id := fsmtest.Must(w.mia, request.Make, &pb.MakeRequestRequest{Command: must(anypb.New(grant))}).Id
	fsmtest.Must(w.Operator, request.Approve, &pb.ApproveRequestRequest{Id: id})
	equal(t, "allocation", must(fsmtest.Ask(w.mia, request.Describe, &pb.DescribeRequestRequest{Id: id})).ResultIds, []string{"1"})
}

func TestShareWithAHiddenProject(t *testing.T) {
	w := newWorld(t)
	eve := w.Principal("/user/eve")
	other := &pb.CreateProjectRequest{Path: "/project/other", Manager: "/user/guests/bo"}
	fsmtest.Must(w.Operator, project.Create, other)
	with := func(name string) *pb.CreateShareRequest {
		return &pb.CreateShareRequest{Path: run7, With: []string{name}}
	}
	for _, c := range []*fsmtest.Client{w.rosa, eve} {
		hidden := errOf(fsmtest.Do(c, drive.Share, with(other.Path)))
		missing := errOf(fsmtest.Do(c, drive.Share, with("/project/none")))
		equal(t, "the refusal of a hidden project", hidden.Error(), missing.Error())
	}
	w.want("a typo", errOf(fsmtest.Do(w.mia, drive.Share, with("/project/none"))), fault.NotFound)

	s := "share:" + w.approved(w.rosa, with(other.Path))[0]
	recipients := func(c *fsmtest.Client) []string {
		return must(fsmtest.Ask(c, drive.Shares, &pb.DriveSharesRequest{Path: run7})).Shares[0].With
	}
	equal(t, "for the manager", recipients(w.mia), []string{other.Path})
	equal(t, "for a member", recipients(w.rosa), []string{"/project/~hidden"})
	w.want("its manager", errOf(stat(w.bo, s)), "")
	w.want("a stranger", errOf(stat(eve, s)), fault.NotFound)
	fsmtest.Must(w.Operator, project.AddMember, &pb.AddMemberRequest{Project: other.Path, Principal: "/user/eve"})
	w.want("a new member", errOf(stat(eve, s)), "")

	fsmtest.Must(w.Operator, project.Remove, &pb.RemoveProjectRequest{Path: other.Path})
	fsmtest.Must(w.Operator, project.Create, other)
	w.want("a new project of that name", errOf(stat(w.bo, s)), fault.NotFound)

	old := newWorldOfFormat(t, 5)
	old.want("at format 5", errOf(fsmtest.Do(old.mia, drive.Share, with("/project/physics"))), fault.Invalid)
}
