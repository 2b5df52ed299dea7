package machinetest

import (
	"testing"

	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (e *estate) levels(p, levels string, expires int64) {
	e.t.Helper()
	fsmtest.Must(e.Operator, project.SetLevels, &pb.SetLevelsRequest{Path: p, Levels: levels, ExpiresUnixNanos: expires})
}

// TestClaimsFitWhereLevelsReach: a resource must be certified for what a claim, its project and
// the claim around it need.
func TestClaimsFitWhereLevelsReach(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.levels("/resource/instance", "moderate/low/high", 0)
	place := func(id, levels, within string) error {
		req := e.request("/project/physics", "/user/bo", large, id)
		req.Levels, req.Within = levels, within
		_, err := fsmtest.Do(e.Operator, claim.Place, req)
		return err
	}
	if err := place("a", "low/low/low", ""); err != nil {
		t.Errorf("low everywhere: %v", err)
	}
	e.refused(place("b", "low/moderate/low", ""), fault.Insufficient, "certified=moderate/low/high", "levels=low/moderate/low")

	e.levels(large, "high/high/high", 0) // what is above counts too
	e.refused(place("b", "high/low/low", ""), fault.Insufficient)

	if err := place("bucket", "moderate/none/none", ""); err != nil {
		t.Fatal(err)
	}
	for _, levels := range []string{"low/low/low", ""} {
		if err := place("object"+levels, levels, "bucket"); err != nil {
			t.Errorf("within the bucket, %q: %v", levels, err)
		}
	}
	inner, err := fsmtest.Ask(e.Operator, claim.Claims, &pb.ClaimsRequest{Within: "bucket"})
	if err != nil || len(inner.Claims) != 2 || inner.Claims[0].Levels != "moderate/none/none" || inner.Claims[1].Levels != "moderate/low/low" {
		t.Errorf("within the bucket are %v, %v; want what it needs", inner, err)
	}

	e.levels("/project/physics", "none/high/none", 0)
	e.refused(place("c", "", ""), fault.Insufficient, "levels=none/high/none")
}

// TestACertificateEnds: what is there stays, and is listed.
func TestACertificateEnds(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.levels(large, "low/low/low", e.Position().Time+day)
	req := e.request("/project/physics", "/user/bo", large, "a")
	req.Levels = "low/low/low"
	fsmtest.Must(e.Operator, claim.Place, req)
	e.place("/project/physics", "/user/bo", large, "needs-nothing")
	fitting := func() int {
		res, err := fsmtest.Ask(e.Operator, claim.Fitting, &pb.FittingRequest{Project: "/project/physics", Levels: "low/low/low"})
		if err != nil {
			t.Fatal(err)
		}
		return len(res.Resources)
	}
	e.expect("fitting", fitting(), 1)
	e.Wait(2 * day)
	req.Ids = []string{"b"}
	_, err := fsmtest.Do(e.Operator, claim.Place, req)
	e.refused(err, fault.Insufficient, "certified=none/none/none")
	e.expect("fitting", fitting(), 0)
	res, err := fsmtest.Ask(e.Operator, claim.Claims, &pb.ClaimsRequest{Project: "/project/physics", Unfit: true})
	if err != nil || len(res.Claims) != 1 || res.Claims[0].Id != "a" {
		t.Errorf("unfit are %v, %v; want a", res, err)
	}
}

// TestWhoMaySetLevels: a manager may require more and not less, and certifies nothing.
func TestWhoMaySetLevels(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	ada := e.As(command.Caller{Principal: "/user/ada", Method: command.ByCertificate})
	set := func(p path.Path, levels string) error {
		_, err := fsmtest.Do(ada, project.SetLevels, &pb.SetLevelsRequest{Path: string(p), Levels: levels})
		return err
	}
	if err := set("/project/physics", "moderate/low/low"); err != nil {
		t.Errorf("a manager requires more: %v", err)
	}
	for _, levels := range []string{"low/high/high", ""} {
		e.refused(set("/project/physics", levels), fault.Denied)
	}
	e.refused(set("/resource/cores", "high/high/high"), fault.Denied)
	e.refused(set("/project/physics", "high"), fault.Invalid)
	e.refused(set("/user/ada", "high/high/high"), fault.Invalid)
}

// TestWhatIsWithinEndsToo, and only a claim that is within none can have others in it.
func TestWhatIsWithinEndsToo(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	place := func(within string, ids ...string) error {
		req := e.request("/project/physics", "/user/bo", "/resource/cores=2", ids...)
		req.Within = within
		_, err := fsmtest.Do(e.compute, claim.Place, req)
		return err
	}
	for _, err := range []error{place("", "machine"), place("machine", "volume-1", "volume-2")} {
		if err != nil {
			t.Fatal(err)
		}
	}
	e.refused(place("volume-1", "x"), fault.Conflict)
	e.refused(place("nothing", "x"), fault.NotFound)
	e.release("volume-1")
	e.verify()
	res := fsmtest.Must(e.compute, claim.Release, &pb.ReleaseClaimsRequest{Ids: []string{"volume-2", "machine"}})
	e.expect("released", res.Released, uint64(2))
	e.expect("used", e.used("/project/physics", "/resource/cores"), uint64(0))
	e.verify()
}
