package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"acquired/fsm"
	"acquired/fsm/audit"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/feed"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

const centreSeeds, centreSteps = 8, 300

// TestRestores issues and revokes every kind of credential, and uses every kind of number, at random.
// In between it saves backups, restores them, and rebuilds the cluster from them. No credential may work
// again that the cluster knew to be revoked, and no number may repeat or go back.
func TestRestores(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(centreSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if c := runCentre(t, seed); c.violation != "" {
				t.Errorf("%s, after:\n%s", c.violation, strings.Join(c.log, "\n"))
			}
		})
	}
}

// TestRestoresNeedEveryHook takes out one restore hook or one counter at a time, and expects the
// histories of TestRestores to find a violation. A new one needs a step there.
func TestRestoresNeedEveryHook(t *testing.T) {
	if testing.Short() {
		t.Skip("it repeats the histories for each hook")
	}
	domains := fsm.Domains
	defer func() { fsm.Domains = domains }()
	mustNotice := func(t *testing.T) {
		t.Helper()
		for seed := range uint64(centreSeeds) {
			if violation := findViolation(t, seed); violation != "" {
				t.Logf("seed %d: %s", seed, violation)
				return
			}
		}
		t.Error("no history notices that it is missing")
	}
	for i, d := range domains {
		if d.Restore == nil {
			t.Fatalf("domain %d of fsm.Domains must say what a restore means for it", i)
		}
		name := funcName(d.Restore)
		if name != funcName(command.RestoreAsSaved) {
			t.Run(name, func(t *testing.T) {
				fsm.Domains = slices.Clone(domains)
				fsm.Domains[i].Restore = command.RestoreAsSaved
				mustNotice(t)
			})
		}
		counters := d.Schema.Counters()
		for j, counter := range counters {
			t.Run(counter.Name, func(t *testing.T) {
				fsm.Domains = domains
				counters[j].Raise = func(*kv.Tx, uint64) {}
				defer func() { counters[j] = counter }()
				mustNotice(t)
			})
		}
	}
}

// findViolation returns why TestRestores would fail for the seed, or "". The machine itself may be the
// first to notice a broken invariant, and then panics.
func findViolation(t *testing.T, seed uint64) (violation string) {
	defer func() {
		if reason := recover(); reason != nil {
			violation = fmt.Sprint("panic: ", reason)
		}
	}()
	return runCentre(withoutReplay{t}, seed).violation
}

// A credential is a secret, or anything else that gives access until it is revoked.
type credential struct {
	// kind is the name under which a restore reports it, if it does.
	kind, name string
	works      func() bool
	// worked is what works returned after the last step.
	worked bool
	// revoked is set if the cluster has seen it stop working, other than by a restore.
	revoked bool
	// dropped is set if the cluster has no record of it, because it has restored a backup without it.
	dropped bool
	// carried is set if a restore kept it in place of an older one. The cluster keeps no record of its
	// removal that a backup from the dropped time could be compared with.
	carried bool
}

// centreBackup is a backup, and what the model knew then.
type centreBackup struct {
	fsmtest.Backup
	index       uint64
	credentials map[*credential]credential
	auditLines  []string
	rules       int
	// hasOrigin is set from format 4.
	hasOrigin bool
	// superseded is set once the cluster was rebuilt from an older backup that has no origin. This one
	// cannot know how far that skipped, so it may only be restored into the running cluster.
	superseded bool
}

// centre is a machine, and a model of its credentials and numbers.
type centre struct {
	*fsmtest.Machine
	random    *rand.Rand
	log       []string
	violation string
	ids       int

	credentials []*credential
	// numbers has the last of each kind, in any incarnation of the cluster.
	numbers map[string]command.ID
	backups []*centreBackup
	// rules counts the access rules on /data.
	rules            int
	shares, requests []string
}

func runCentre(t fsmtest.T, seed uint64) *centre {
	c := &centre{Machine: fsmtest.New(t), random: rand.New(rand.NewPCG(seed, 1)), numbers: map[string]command.ID{}}
	// Half of the histories begin with a backup of format 3, which has no origin.
	format := uint32(system.Format)
	if seed%2 == 1 {
		format = 3
	}
	c.form(format)
	c.furnish()
	c.save()
	c.Upgrade()
	steps := c.steps()
	for i := 0; i < centreSteps && c.violation == ""; i++ {
		switch n := c.random.IntN(100); {
		case n < 4:
			c.save()
		case n < 8:
			c.restore(pick(c, c.backups[max(0, len(c.backups)-3):]...))
		case n < 9:
			c.rebuild()
		case n < 10:
			c.undoRestore()
		default:
			pick(c, steps...)()
			c.observe()
		}
	}
	if c.violation == "" {
		c.restoreWhileTimeStands()
	}
	return c
}

// restoreWhileTimeStands uploads before and after a restore at the same log time, as under a clock that
// was set back. Only then does the time not keep the objects' numbers apart.
func (c *centre) restoreWhileTimeStands() {
	c.EntryNanos = 0
	backup := c.save()
	c.upload()
	c.restore(backup)
	c.upload()
}

func pick[T any](c *centre, all ...T) (one T) {
	if len(all) == 0 {
		return one
	}
	return all[c.random.IntN(len(all))]
}

func (c *centre) violated(format string, args ...any) {
	if c.violation == "" {
		c.violation = fmt.Sprintf(format, args...)
	}
}

func (c *centre) newName() string {
	c.ids++
	return fmt.Sprintf("n%d", c.ids)
}

// issued adds a credential that was just created to the model.
func (c *centre) issued(kind, name string, works func(v *command.ReadView) bool) {
	one := &credential{kind: kind, name: name, works: func() (ok bool) {
		c.View(func(v *command.ReadView) { ok = works(v) })
		return ok
	}}
	if one.worked = one.works(); one.worked {
		c.credentials = append(c.credentials, one)
	}
}

// used checks a number that was just given out.
func (c *centre) used(kind string, id command.ID) {
	if last := c.numbers[kind]; !last.Before(id) {
		c.violated("%s %s was given out after %s", kind, id, last)
	}
	if kind != "object" && kind != "subject" && id.Index >= 1<<53 {
		c.violated("%s %s is too large for JavaScript", kind, id)
	}
	c.numbers[kind] = id
}

// observe notes what a step has revoked, or enabled again.
func (c *centre) observe() {
	for _, one := range c.credentials {
		if works := one.works(); works != one.worked {
			one.worked, one.revoked, one.dropped = works, !works, false
		}
	}
}

func (c *centre) auditLines() (hashes []string) {
	c.View(func(v *command.ReadView) {
		for line := range audit.Lines.All(v) {
			hashes = append(hashes, line.Hash)
		}
	})
	return hashes
}

func (c *centre) save() *centreBackup {
	b := &centreBackup{Backup: c.Save(), index: c.Position().Index, credentials: map[*credential]credential{}, auditLines: c.auditLines(), rules: c.rules}
	c.View(func(v *command.ReadView) { _, b.hasOrigin = system.OriginOf(v) })
	for _, one := range c.credentials {
		b.credentials[one] = *one
	}
	c.backups = append(c.backups, b)
	c.log = append(c.log, fmt.Sprintf("save index %d", b.index))
	return b
}

// rebuild loses the cluster, and restores a backup into a new one, which knows only what the backup knows.
func (c *centre) rebuild() {
	b := pick(c, slices.DeleteFunc(slices.Clone(c.backups), func(b *centreBackup) bool { return b.superseded })...)
	c.Wait(3600 * calendar.Second)
	c.Lose()
	c.form(system.Format)
	for _, one := range c.credentials {
		one.worked, one.revoked, one.dropped = false, b.credentials[one].revoked, false
	}
	restored := c.restore(b)
	if !restored.Rebuild {
		c.violated("the new cluster does not know that it was rebuilt")
	}
	for _, one := range c.credentials {
		switch {
		case one.kind == "":
		case b.credentials[one].worked && !one.worked:
			c.violated("%s does not work after the rebuild", one.name)
		case one.worked && !reports(restored.CameBack, one.kind):
			c.violated("the rebuild does not say that %s have come back: %v", one.kind, restored.CameBack)
		}
	}
	c.Wait(3600 * calendar.Second)
}

// undoRestore saves a backup, restores an older one by mistake, and then restores the first.
func (c *centre) undoRestore() {
	older := pick(c, c.backups...)
	newest := c.save()
	if c.random.IntN(2) == 0 { // a live cluster audits something in between
		c.change(create("/data/" + c.newName()))
	}
	if c.restore(older).Rebuild {
		return
	}
	c.restore(newest)
	for _, one := range c.credentials {
		_, existed := older.credentials[one]
		isNewest := older == c.backups[len(c.backups)-2]
		if one.kind == "public links" && isNewest && !existed && newest.credentials[one].worked && !one.worked {
			c.violated("undoing a restore does not bring back %s", one.name)
		}
	}
}

// readFeed returns the cursor after a page, and whether the feed gave one.
func (c *centre) readFeed(cursor string) (next string, ok bool) {
	page, err := fsmtest.Ask(c.Operator, feed.Changes, &pb.FeedChangesRequest{Cursor: cursor, Limit: 1})
	return page.GetCursor(), err == nil
}

func (c *centre) restore(b *centreBackup) fsm.Restored {
	hadGrant := c.hasGrant()
	linesBefore := c.auditLines()
	cursorBefore, hadFeed := c.readFeed("now")
	restored := c.Restore(b.Backup)
	if _, works := c.readFeed(cursorBefore); hadFeed && works {
		c.violated("a cursor of the feed from before the restore still works")
	}
	c.log = append(c.log, fmt.Sprintf("restore index %d at %d, rebuild %v", b.index, restored.Index, restored.Rebuild))
	for _, other := range c.backups {
		other.superseded = other.superseded || restored.Rebuild && !b.hasOrigin && other.index > b.index
	}
	c.used("restore", command.ID{Index: restored.Index})
	for _, one := range c.credentials {
		works := one.works()
		switch {
		case works && one.revoked && (one.dropped || one.carried) && restored.Rebuild,
			works && one.revoked && one.dropped && one.kind == "keys of S3 stores":
			// The cluster cannot know, and must say so. A store comes back because it has the backup's files.
			if one.kind != "" && !reports(restored.CameBack, one.kind) {
				c.violated("%s works again, without a word", one.name)
			}
			one.revoked = false
		case works && one.revoked:
			c.violated("%s works again", one.name)
		case !works && one.worked && b.credentials[one].worked && one.kind != "":
			c.violated("%s was never revoked, but the restore ended it", one.name)
		}
		saved, existed := b.credentials[one]
		one.worked, one.dropped = works, !works && (!existed || saved.dropped)
		one.carried = one.carried || works && !existed
	}
	if c.rules != b.rules && !reports(restored.CameBack, "paths with their old access rules") {
		c.violated("the restore does not say that it changed access rules: %v", restored.CameBack)
	}
	if !hadGrant && c.hasGrant() && !reports(restored.CameBack, "grants") {
		c.violated("the restore does not say that a grant came back: %v", restored.CameBack)
	}
	c.rules = b.rules
	c.checkRecord(restored, b, linesBefore)
	c.replaceDocumentKey()
	c.observe()
	return restored
}

func reports(counts command.AccessCounts, kind string) bool {
	return slices.ContainsFunc(counts, func(count *pb.AccessCount) bool { return count.Kind == kind })
}

// checkRecord checks what the state says about the restore that has just ended.
func (c *centre) checkRecord(restored fsm.Restored, b *centreBackup, linesBefore []string) {
	dropped := len(slices.DeleteFunc(linesBefore, func(hash string) bool { return slices.Contains(b.auditLines, hash) }))
	c.View(func(v *command.ReadView) {
		if last, _ := system.LastRestore(v); last != restored.RestoreRecord || last.BackupIndex != b.index {
			c.violated("the last restore is %+v, want %+v", last, restored.RestoreRecord)
		}
		if format := system.CurrentFormat(v); format != system.Format {
			c.violated("the format went back to %d", format)
		}
		for line := range audit.Lines.Backward(v) {
			if line.Command == "audit.erase" { // the restore has repeated an erasure
				continue
			}
			if line.Principal != "/user/operator" || !strings.HasSuffix(line.What, fmt.Sprint("index ", b.index)) ||
				!strings.Contains(line.Details, fmt.Sprintf("dropped %d of", dropped)) {
				c.violated("the last audit line is %q (%s), want a restore that dropped %d lines", line.What, line.Details, dropped)
			}
			break
		}
		if books, err := ledger.Verify(v, func(*pb.VerifyResponse) error { return nil }); err != nil || len(books.Findings) > 0 {
			c.violated("the books or the audit log do not verify: %v, %v", books.GetFindings(), err)
		}
	})
}

// An operator's certificate needs no principal, so removing a disabled one must not enable it.
func TestRestoreKeepsALaterOperatorOut(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.Upgrade()
	m.Directory("/user")
	backup := m.Save()
	m.Leaf("/user/eve")
	eve := command.Caller{Principal: "/user/eve", Operator: true, Method: command.ByCertificate, Issued: m.Position().Time}
	fsmtest.Must(m.Operator, identity.Disable, &pb.DisableRequest{Principal: "/user/eve"})
	m.Restore(backup)
	m.View(func(v *command.ReadView) {
		if err := identity.CheckCredential(v, &eve, v.Time); err == nil {
			t.Error("the certificate of a disabled operator works after the restore")
		}
	})
}

// TestRebuildsInAnyOrder rebuilds a cluster of five years from old and new backups, in every order of two.
func TestRebuildsInAnyOrder(t *testing.T) {
	t.Parallel()
	const year = 365 * calendar.Day
	c := &centre{Machine: fsmtest.New(t), random: rand.New(rand.NewPCG(1, 1)), numbers: map[string]command.ID{}}
	c.form(system.Format)
	c.furnish()
	work := func() {
		for _, step := range c.steps() {
			step()
		}
	}
	for _, pause := range []int64{4 * year, year, calendar.Day} {
		work()
		c.save()
		c.Wait(pause)
	}
	for _, i := range []int{0, 1, 2, 0, 2, 1, 1, 0} {
		c.Wait(3600 * calendar.Second)
		c.Lose()
		c.form(system.Format)
		c.used("restore", command.ID{Index: c.Restore(c.backups[i].Backup).Index})
		c.replaceDocumentKey()
		work()
		if c.violation != "" {
			t.Fatalf("rebuilt from backup %d: %s", i, c.violation)
		}
	}
	for _, kind := range []string{"fencing token", "request", "plan version"} {
		if c.numbers[kind].Index < year/calendar.Day {
			t.Errorf("the last %s is %s, want one from after a rebuild", kind, c.numbers[kind])
		}
	}
}

// A restore moves log time forward, and queries may come before the next entry.
func TestRestoreExpiresWhatHasLapsed(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.Upgrade()
	fsmtest.Must(m.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	for _, p := range []string{"/account/bank", "/account/shop"} {
		fsmtest.Must(m.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: p, Asset: "USD", Overdraft: ledger.Unlimited, HoldOverdraft: true})
	}
	hold := &pb.PlaceHold{Id: "order", Debit: "/account/bank", Credit: "/account/shop", Amount: "5", LifetimeSeconds: 60}
	fsmtest.Must(m.Operator, ledger.Op, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Hold{Hold: hold}}}})
	backup := m.Save()
	m.Wait(120 * calendar.Second)
	m.Restore(backup)
	m.View(func(v *command.ReadView) {
		if books, err := ledger.Verify(v, func(*pb.VerifyResponse) error { return nil }); err != nil || len(books.Findings) > 0 {
			t.Errorf("the books do not verify: %v, %v", books.GetFindings(), err)
		}
		if due, ok := fsm.Due(v); ok && due <= v.Time {
			t.Errorf("something was due at %s, and it is %s", calendar.Format(due), calendar.Format(v.Time))
		}
	})
}
