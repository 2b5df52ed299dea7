package drive_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func lockStep(p, token string, recursive bool) *pb.FileStep {
	return &pb.FileStep{Step: &pb.FileStep_Lock{Lock: &pb.LockFile{Path: p, Token: token, Seconds: 60, Recursive: recursive}}}
}

// TestLocksAgainstAList compares random locks, renewals, releases and expiries with a plain list. The
// names are prefixes of each other, and sort on both sides of the slash.
func TestLocksAgainstAList(t *testing.T) {
	type held struct {
		path, token string
		recursive   bool
		by          *fsmtest.Client
		// rounds is how many more waits of 25 seconds it survives.
		rounds int
	}
	covers := func(l held, p string) bool { return l.path == p || l.recursive && strings.HasPrefix(p, l.path+"/") }
	w, random := newWorld(t), rand.New(rand.NewPCG(1, 1))
	paths := []string{"", "/a", "/a.b", "/a0", "/a/b", "/a/b/c", "/a/bc"}
	var model []held
	granted, refused := 0, 0
	for range 1000 {
		asked := held{run7 + paths[random.IntN(len(paths))], fmt.Sprint(random.IntN(3)), random.IntN(3) == 0, []*fsmtest.Client{w.mia, w.rosa}[random.IntN(2)], 2}
		own := slices.IndexFunc(model, func(l held) bool { return covers(l, asked.path) && l.token == asked.token && l.by == asked.by })
		switch action := random.IntN(8); {
		case action == 0:
			w.Wait(25 * calendar.Second)
			for i := range model {
				model[i].rounds--
			}
			model = slices.DeleteFunc(model, func(l held) bool { return l.rounds < 0 })
		case action < 4:
			w.want("unlock", do(asked.by, &pb.FileStep{Step: &pb.FileStep_Unlock{Unlock: &pb.LockFile{Path: asked.path, Token: asked.token}}}), "")
			if own >= 0 {
				model = slices.Delete(model, own, own+1)
			}
		default:
			var want fault.Kind
			switch {
			case own >= 0:
				model[own].rounds = asked.rounds
			case slices.ContainsFunc(model, func(l held) bool { return covers(l, asked.path) || covers(asked, l.path) }):
				want = fault.Conflict
				refused++
			default:
				model = append(model, asked)
				granted++
			}
			w.want("lock "+asked.path, do(asked.by, lockStep(asked.path, asked.token, asked.recursive)), want)
		}
	}
	if granted < 50 || refused < 50 {
		t.Fatalf("%d locks were granted and %d refused: want 50 of each", granted, refused)
	}
}

func TestLocksAreBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	w := newWorld(t)
	for batch := range 100 {
		var steps []*pb.FileStep
		for i := range 10 {
			steps = append(steps, lockStep(fmt.Sprint(run7, "/", batch, "-", i), "t", false))
		}
		w.want("locks", do(w.rosa, steps...), "")
	}
	w.want("one more", do(w.mia, lockStep(run7+"/more", "t", false)), fault.Exhausted, "1000 locks")
	w.want("a renewal", do(w.rosa, lockStep(run7+"/0-0", "t", false)), "")
	w.Wait(61 * calendar.Second)
	w.want("after they have expired", do(w.mia, lockStep(run7+"/more", "t", false)), "")
	w.want("a stranger", do(w.bo, lockStep(run7+"/other", "t", false)), fault.NotFound)
	w.want("too long", do(w.mia, &pb.FileStep{Step: &pb.FileStep_Lock{Lock: &pb.LockFile{Path: run7, Token: "t", Seconds: drive.MaxLockSeconds + 1}}}), fault.Invalid)
	w.deny(run7, command.Write)
	w.want("a reader", do(w.rosa, lockStep(run7+"/other", "t", false)), fault.Denied)
}
