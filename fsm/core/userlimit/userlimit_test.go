package userlimit_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/userlimit"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/notify"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	manage "acquired/fsm/userlimit"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (s *site) used(name string, user path.Path) (used uint64) {
	s.View(func(v *command.ReadView) { used = userlimit.Find(name).Used(v, userlimit.User(tree.RefTo(v, user))) })
	return used
}

func (s *site) set(name string, user path.Path, limit uint64) {
	fsmtest.Must(s.Operator, manage.Set, &pb.SetUserLimitRequest{Name: name, Principal: string(user), Limit: &limit})
}

func (s *site) rename(from, to path.Path) {
	s.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: string(from), Name: to.Base()}}})
}

// TestEveryLimit takes each limit through the life of a user. fsmtest then adds up the usage again,
// and replays the log from a copy of the state.
func TestEveryLimit(t *testing.T) {
	t.Parallel()
	for _, l := range userlimit.All() {
		t.Run(l.Name, func(t *testing.T) {
			c, ok := limitCases[l.Name]
			if !ok {
				t.Fatal("the limit needs a line in limitCases")
			}
			s := newSite(t)
			add := func(user path.Path, when string) {
				t.Helper()
				if err := c.add(s, user); err != nil {
					t.Fatalf("%s %s: %v", user, when, err)
				}
			}
			wantUsed := func(user path.Path, want uint64, when string) {
				t.Helper()
				if got := s.used(l.Name, user); got != want {
					t.Fatalf("%s uses %d %s, want %d", user, got, when, want)
				}
			}
			wantRefused := func(user path.Path, limit uint64, when string) {
				t.Helper()
				err := c.add(s, user)
				if !errors.Is(err, fault.Exhausted) {
					t.Fatalf("%s %s: got %v, want exhausted", user, when, err)
				}
				for _, part := range []string{"per-user limit " + l.Name, fmt.Sprint(" ", limit), l.Remedy} {
					if !strings.Contains(err.Error(), part) {
						t.Errorf("the refusal %q does not say %q", err, part)
					}
				}
			}

			add(ada, "at format 3")
			add(ada, "at format 3")
			wantUsed(ada, 0, "at format 3")
			s.Upgrade()
			add(bob, "after the upgrade")
			unit, old := s.used(l.Name, bob), uint64(0)
			if unit == 0 {
				t.Fatal("nothing was counted")
			}
			if c.recordsName {
				old = 2 * unit
			}
			wantUsed(ada, old, "from before the upgrade")

			limit := old + 2*unit
			s.set(l.Name, "", limit)
			add(ada, "below the limit")
			add(ada, "up to the limit")
			wantRefused(ada, limit, "over the limit")
			wantUsed(ada, limit, "after a refusal")
			add(bob, "while another user is at the limit")

			const eve = "/user/eve"
			s.rename(ada, eve)
			wantUsed(eve, limit, "after a rename")
			wantRefused(eve, limit, "after a rename")
			s.set(l.Name, eve, limit+unit)
			add(eve, "with a limit of her own")
			wantRefused(eve, limit+unit, "over her own limit")

			s.Principal(ada, "/role/cloudadmin")
			wantUsed(ada, 0, "with the former name of another user")
			for _, undo := range s.undo {
				undo()
			}
			wantUsed(eve, 0, "when all is gone")
			wantUsed(bob, 0, "when all is gone")

			add(eve, "when all is gone")
			s.set(l.Name, eve, 0)
			s.Remove(eve)
			s.Principal(eve, "/role/cloudadmin")
			wantUsed(eve, 0, "as the namesake of a removed user")
			add(eve, "as the namesake of a removed user")
		})
	}
}

func submitMany(s *site, user path.Path, n int) (ids []string) {
	specs := make([]*pb.JobSpec, n)
	for i := range specs {
		specs[i] = &pb.JobSpec{Queue: queue, Command: []string{"true"}}
	}
	for _, submitted := range fsmtest.Must(s.as(user), job.Submit, &pb.SubmitJobsRequest{Jobs: specs}).Jobs {
		ids = append(ids, submitted.Id)
	}
	return ids
}

// TestBackfillWhileJobsChange changes jobs at random, on both sides of the backfill's position, and
// compares the usage with a list of the jobs.
func TestBackfillWhileJobsChange(t *testing.T) {
	t.Parallel()
	s, random := newSite(t), rand.New(rand.NewPCG(1, 0))
	users := []path.Path{ada, bob}
	var ids []string
	submitter, ended := make(map[string]path.Path), make(map[string]bool)
	submit := func(user path.Path, n int) {
		for _, id := range submitMany(s, user, n) {
			ids, submitter[id] = append(ids, id), user
		}
	}
	for i := range 6 {
		submit(users[i%2], userlimit.BackfillStep)
	}
	s.Upgrade()
	steps := 0
	for done := false; !done; steps++ {
		wantEnded := steps%3 == 2
		var chosen []string
		for _, i := range random.Perm(len(ids))[:300] {
			if ended[ids[i]] == wantEnded {
				chosen = append(chosen, ids[i])
			}
		}
		switch steps % 3 {
		case 0:
			fsmtest.Must(s.Operator, job.Cancel, &pb.CancelJobsRequest{Ids: chosen})
		case 1:
			submit(users[random.IntN(2)], 20)
			chosen = nil
		case 2:
			fsmtest.Must(s.Operator, job.Retry, &pb.RetryJobsRequest{Ids: chosen})
		}
		for _, id := range chosen {
			ended[id] = !wantEnded
		}
		s.View(func(v *command.ReadView) {
			if err := userlimit.Verify(v); err != nil {
				t.Fatalf("step %d: %v", steps, err)
			}
			done = userlimit.Backfilled(v)
			if _, due := manage.Due(v, v.Time); due == done {
				t.Fatalf("step %d: due is %t, and done is %t", steps, due, done)
			}
		})
	}
	if steps < 10 {
		t.Errorf("the backfill took %d steps, want at least 10", steps)
	}
	want := make(map[path.Path]uint64)
	for _, id := range ids {
		if !ended[id] {
			want[submitter[id]]++
		}
	}
	for _, user := range users {
		if jobs, classes := s.used("jobs", user), s.used("job-classes", user); jobs != want[user] || classes != 1 {
			t.Errorf("%s has %d jobs in %d classes, want %d in 1", user, jobs, classes, want[user])
		}
	}
}

// TestRestore restores backups from before and after the upgrade into a cluster that has gone on.
func TestRestore(t *testing.T) {
	t.Parallel()
	for _, upgraded := range []bool{false, true} {
		s := newSite(t)
		if upgraded {
			s.Upgrade()
		}
		submitMany(s, ada, 3)
		backup := kv.NewMemory()
		saved := fsm.New(backup)
		for index, data := range s.Entries() {
			saved.Apply(index, 1, data)
		}
		saved.Close()
		s.Upgrade()
		submitMany(s, ada, 4)
		s.View(func(v *command.ReadView) { fsm.Inherit(backup, v, true, identity.Secrets{}) })

		restored := fsm.New(backup)
		tick, err := fsm.EncodeEntry(&statev1.Entry{Commands: []*statev1.Command{fsmtest.Command(s.Cluster, system.Tick, &statev1.TickRequest{})}})
		if err != nil {
			t.Fatal(err)
		}
		restored.Apply(restored.Index()+1, 1, tick)
		v := restored.View(command.Caller{})
		if got := userlimit.Find("jobs").Used(v, userlimit.User(tree.RefTo(v, ada))); got != 3 {
			t.Errorf("upgraded %t: %d jobs are counted after the restore, want 3", upgraded, got)
		}
		if err := userlimit.Verify(v); err != nil {
			t.Errorf("upgraded %t: %v", upgraded, err)
		}
		v.Close()
	}
}

func TestArrayCountsAsOneJob(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Upgrade()
	s.set("jobs", "", 1)
	req := &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Name: "sweep", Command: []string{"true"}, Array: "1-1000000"}}}
	fsmtest.Must(s.as(ada), job.Submit, req)
	s.set("jobs", "", 0)
	if !fsmtest.Must(s.as(ada), job.Submit, req).Jobs[0].Existing {
		t.Error("the named array was submitted twice")
	}
	fsmtest.Must(s.Operator, job.Submit, req) // operators have no limit
}

func TestRetryRespectsLimit(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Upgrade()
	ids := submitMany(s, ada, 2)
	s.cancel(ids[0])
	s.set("jobs", ada, 1)
	if _, err := fsmtest.Do(s.as(ada), job.Retry, &pb.RetryJobsRequest{Ids: ids[:1]}); !errors.Is(err, fault.Exhausted) {
		t.Errorf("got %v, want exhausted", err)
	}
}

// TestLimitsDoNotFailRunningJobs: a job ends normally although its output and its notification have no room.
func TestLimitsDoNotFailRunningJobs(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Upgrade()
	s.set("notifications", ada, 0)
	s.set("job-output-bytes", ada, 1)
	fsmtest.Must(s.as(ada), job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Command: []string{"true"}, Notify: true}}})
	worker := fsmtest.Must(s.Operator, job.Join, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: large}).Worker
	run := fsmtest.Must(s.Operator, job.Take, &pb.TakeJobsRequest{Worker: worker, Free: large}).Jobs[0]
	fsmtest.Must(s.as(ada), job.Follow, &pb.FollowJobRequest{Id: run.Id})
	for offset, want := range []bool{true, false} {
		res := fsmtest.Must(s.Operator, job.Append, &pb.AppendOutputRequest{Id: run.Id, Token: run.Token, Offset: uint64(offset), Data: []byte("x")})
		if res.Followed != want {
			t.Errorf("part %d: followed is %t, want %t", offset, res.Followed, want)
		}
	}
	fsmtest.Must(s.Operator, job.Complete, &pb.CompleteJobRequest{Id: run.Id, Token: run.Token})
	s.View(func(v *command.ReadView) {
		if d := notify.AllDestinations(v)[0]; d.Pending != 0 || d.Failed != 1 {
			t.Errorf("%d notifications are pending and %d failed, want 0 and 1", d.Pending, d.Failed)
		}
	})
}

func TestSetAndList(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Upgrade()
	for _, bad := range []struct {
		as   *fsmtest.Client
		req  *pb.SetUserLimitRequest
		want fault.Kind
	}{
		{s.as(ada), &pb.SetUserLimitRequest{Name: "jobs", Principal: string(ada), Limit: new(uint64(5))}, fault.Denied},
		{s.Operator, &pb.SetUserLimitRequest{Name: "job", Limit: new(uint64(5))}, fault.Invalid},
		{s.Operator, &pb.SetUserLimitRequest{Name: "jobs"}, fault.Invalid},
		{s.Operator, &pb.SetUserLimitRequest{Name: "jobs", Limit: new(uint64(5)), RestoreDefault: true}, fault.Invalid},
		{s.Operator, &pb.SetUserLimitRequest{Name: "open-requests", Limit: new(uint64(1001))}, fault.Invalid},
		{s.Operator, &pb.SetUserLimitRequest{Name: "jobs", Principal: "/user/nobody", Limit: new(uint64(5))}, fault.NotFound},
	} {
		if _, err := fsmtest.Do(bad.as, manage.Set, bad.req); !errors.Is(err, bad.want) {
			t.Errorf("set %v: got %v, want %s", bad.req, err, bad.want)
		}
	}
	for _, principal := range []path.Path{"", bob} {
		if _, err := fsmtest.Ask(s.as(ada), manage.List, &pb.ListUserLimitsRequest{Principal: string(principal)}); !errors.Is(err, fault.Denied) {
			t.Errorf("a user lists the limits of %q: got %v, want denied", principal, err)
		}
	}
	wantJobs := func(as *fsmtest.Client, principal path.Path, want string) {
		t.Helper()
		res, err := fsmtest.Ask(as, manage.List, &pb.ListUserLimitsRequest{Principal: string(principal)})
		var got []string
		for _, l := range res.GetLimits() {
			if l.Name == "jobs" {
				got = append(got, fmt.Sprint(l.Principal, " ", l.Used, "/", l.Limit, " ", l.Source))
			}
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("the limits of %q are %q (%v), want %q", principal, got, err, want)
		}
	}
	submitMany(s, ada, 2)
	submitMany(s, bob, 3)
	wantJobs(s.Operator, "", "/user/bob 3/1000000 default")
	s.set("jobs", "", 10)
	s.set("jobs", bob, 20)
	wantJobs(s.Operator, "", "/user/ada 2/10 everyone, /user/bob 3/20 principal")
	wantJobs(s.as(ada), ada, "/user/ada 2/10 everyone")
	fsmtest.Must(s.Operator, manage.Set, &pb.SetUserLimitRequest{Name: "jobs", Principal: string(bob), RestoreDefault: true})
	wantJobs(s.Operator, bob, "/user/bob 3/10 everyone")

	audit, err := fsmtest.Ask(s.Operator, ledger.Audit, &pb.AuditRequest{})
	for _, want := range []string{"set per-user limit jobs for /user/bob", "limit=20", "set per-user limit jobs for everyone"} {
		if !strings.Contains(audit.String(), want) {
			t.Errorf("the audit log (%v) does not say %q", err, want)
		}
	}
}
