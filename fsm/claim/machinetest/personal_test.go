package machinetest

import (
	"strings"
	"testing"

	"acquired/fsm/claim"
	"acquired/fsm/erasure/erasuretest"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

func TestClaimOutlivesTheErasureOfItsHolder(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.limit("/project/physics", "/resource/cores", "principal=/user/bo total=7")
	fsmtest.Must(e.compute, claim.Place, e.request("/project/physics", "/user/bo", "/resource/cores=5", "vm"))
	id := erasuretest.IDOf(e.Machine, "/user/bo")
	exported := erasuretest.Export(t, e.Machine, id)
	if !strings.Contains(exported, "claims: id=vm") || !strings.Contains(exported, "quotas: total=7") {
		t.Errorf("the export lacks the claim or the quota:\n%s", exported)
	}
	e.Remove("/user/bo")
	e.Principal("/user/bo")
	res, err := fsmtest.Ask(e.Operator, claim.Claims, &pb.ClaimsRequest{Project: "/project/physics"})
	if err != nil || res.Claims[0].PrincipalNow != "/user/bo (removed)" {
		t.Errorf("got %v and %v, want the claim of a removed user", res, err)
	}
	erasuretest.Start(e.Machine, id)
	erasuretest.Finish(e.Machine)
	erasuretest.WantGone(t, e.Machine, "claim/", "/user/bo")
	fsmtest.Must(e.compute, claim.Release, &pb.ReleaseClaimsRequest{Ids: []string{"vm"}})
}
