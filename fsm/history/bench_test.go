//go:build unix && !quick

package history_test

import (
	"cmp"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/history"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/store/engine"
)

var (
	benchUsers   = flag.Int("users", 50_000, "the users of BenchmarkHistory")
	benchChanges = flag.Int("grants", 1_000_000, "the grants and revocations of BenchmarkHistory")
	benchDir     = flag.String("dir", "", "keep the data of BenchmarkHistory in this directory, and use it again if it is there")
)

const (
	// Each group has a role and a dataset. A user is in up to rolesPerUser groups at a time.
	groups       = 200
	rolesPerUser = 8
	benchStart   = 1_800_000_000 * calendar.Second
	benchYear    = 365 * calendar.Day
)

var benchOperator = command.Caller{Principal: "/user/operator", Operator: true, Method: command.ByCertificate, Issued: 1}

// centre is a machine on disk.
type centre struct {
	*fsm.Machine
	b    *testing.B
	dir  string
	disk *engine.Pebble
	now  int64
}

func (c *centre) apply(caller command.Caller, name string, requests ...proto.Message) {
	entry := &statev1.Entry{UnixNanos: c.now}
	for _, req := range requests {
		body, err := proto.Marshal(req)
		if err != nil {
			c.b.Fatal(err)
		}
		entry.Commands = append(entry.Commands, &statev1.Command{Name: name, Caller: fsm.EncodeCaller(&caller), Body: body})
	}
	data, err := fsm.EncodeEntry(entry)
	if err != nil {
		c.b.Fatal(err)
	}
	for _, result := range c.Apply(c.Index()+1, 1, data) {
		if result.Err != nil {
			c.b.Fatal(result.Err)
		}
	}
}

func (c *centre) change(changes ...*pb.Change) {
	c.apply(benchOperator, acl.Change.Name, &pb.ChangeRequest{Changes: changes, Force: true})
}

func benchUser(i int) string { return fmt.Sprintf("/user/uni/u%05d", i) }

func newCentre(b *testing.B) *centre {
	c := &centre{b: b, dir: cmp.Or(*benchDir, b.TempDir()), now: benchStart}
	var err error
	if c.disk, err = engine.Open(engine.Config{Dir: c.dir}); err != nil {
		b.Fatal(err)
	}
	c.Machine = fsm.New(c.disk)
	b.Cleanup(func() {
		c.Close()
		c.disk.Close()
	})
	if c.Index() == 0 {
		c.load()
	}
	return c
}

// load spreads the changes over a year, each in a command of its own. Everybody can read /data/public
// through a role of their directory, and /data/staff through a grant of their own.
func (c *centre) load() {
	start := cpuTime()
	c.apply(command.Caller{Principal: command.System}, system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: system.Format})
	c.change(create("/role/member", false), create("/user/uni", true), annotate("/user/uni", fsmtest.AppliedRole("/role/member")),
		annotate("/", clause("View", "/role/member")), create("/data/public", false), annotate("/data/public", clause("Read", "/role/member")))
	c.change(create("/role/staff", false), create("/data/staff", false), annotate("/data/staff", clause("Read", "/role/staff")))
	for g := range groups {
		role, dataset := fmt.Sprint("/role/group/g", g), fmt.Sprint("/data/sets/d", g)
		c.change(create(role, false), create(dataset, false), annotate(dataset, clause("Read", role)))
	}
	for i := range *benchUsers {
		staff := fsmtest.AppliedRole("/role/staff")
		staff.Unique = rolesPerUser + 1
		c.change(create(benchUser(i), false), annotate(benchUser(i), staff))
	}

	const perEntry = 50
	random := rand.New(rand.NewPCG(1, 45))
	held := make([][rolesPerUser]bool, *benchUsers)
	for range *benchChanges / perEntry {
		var requests []proto.Message
		for range perEntry {
			user, slot := random.IntN(*benchUsers), random.IntN(rolesPerUser)
			change := unannotate(benchUser(user), "applied-role", uint64(slot+1))
			if !held[user][slot] {
				a := fsmtest.AppliedRole(path.Path(fmt.Sprint("/role/group/g", slot+rolesPerUser*random.IntN(groups/rolesPerUser))))
				a.Unique = uint64(slot + 1)
				change = annotate(benchUser(user), a)
			}
			held[user][slot] = !held[user][slot]
			requests = append(requests, &pb.ChangeRequest{Changes: []*pb.Change{change}, Force: true})
		}
		c.now += benchYear / int64(*benchChanges/perEntry)
		c.apply(benchOperator, acl.Change.Name, requests...)
	}
	c.disk.Flush()

	changes := int64(*benchChanges + *benchUsers)
	each := (cpuTime() - start) / time.Duration(changes)
	raw, onDisk := c.historyBytes()
	fmt.Printf("%d changes took %v of CPU each; the history has %d bytes for each, and %d on disk\n", changes, each, raw/changes, onDisk/changes)
}

// historyBytes returns the size of the history's rows, and what they take in an engine of their own.
func (c *centre) historyBytes() (raw, onDisk int64) {
	dir := c.b.TempDir()
	alone, err := engine.Open(engine.Config{Dir: dir})
	if err != nil {
		c.b.Fatal(err)
	}
	snapshot := c.disk.Snapshot()
	defer snapshot.Close()
	var writes []kv.Write
	for key, value := range snapshot.Scan([]byte("history/"), []byte("history0"), false) {
		raw += int64(len(key) + len(value))
		writes = append(writes, kv.Write{Key: append([]byte(nil), key...), Value: append([]byte(nil), value...)})
		if len(writes) == 10_000 {
			alone.Commit(writes)
			writes = writes[:0]
		}
	}
	alone.Commit(writes)
	alone.Flush()
	alone.Close()
	err = filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
		if err == nil && filepath.Ext(name) == ".sst" {
			onDisk += info.Size()
		}
		return err
	})
	if err != nil {
		c.b.Fatal(err)
	}
	return raw, onDisk
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		panic(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// measure reports the CPU time of the whole process, and the rows of the last answer.
func (c *centre) measure(name string, ask func(v *command.ReadView, i int) (rows int, err error)) {
	c.b.Run(name, func(b *testing.B) {
		v := c.View(benchOperator)
		defer v.Close()
		runtime.GC()
		start, rows := cpuTime(), 0
		for i := 0; b.Loop(); i++ {
			var err error
			if rows, err = ask(v, i); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(float64(cpuTime()-start)/1e6/float64(b.N), "cpu-ms/op")
		b.ReportMetric(float64(rows), "rows")
	})
}

func whoCould(v *command.ReadView, dataset string, period *pb.HistoryPeriod) (rows int, err error) {
	for req := (&pb.PastWhoCanRequest{Operation: "Read", Path: dataset, Period: period, Limit: 50_000}); ; {
		res, err := fsm.Ask(v, history.WhoCan, req)
		if rows += len(res.GetPrincipals()); res.GetCursor() == "" {
			return rows, err
		}
		req.Cursor = res.Cursor
	}
}

// BenchmarkHistory asks about a day in March, at the end of a year of grants and revocations.
func BenchmarkHistory(b *testing.B) {
	c := newCentre(b)
	const march = benchStart + 61*calendar.Day
	day := &pb.HistoryPeriod{FromUnixNanos: march, UntilUnixNanos: march + calendar.Day}
	halfYear := &pb.HistoryPeriod{FromUnixNanos: benchStart, UntilUnixNanos: benchStart + benchYear/2}
	dataset := func(i int) string { return fmt.Sprint("/data/sets/d", i%groups) }
	question := func(i int) *pb.PastCheckRequest {
		return &pb.PastCheckRequest{Principal: benchUser(i * 7919 % *benchUsers), Operation: "Read", Path: dataset(i), Period: day}
	}
	c.measure("check", func(v *command.ReadView, i int) (int, error) {
		_, err := fsm.Ask(v, history.Check, question(i))
		return 1, err
	})
	c.measure("explain", func(v *command.ReadView, i int) (int, error) {
		_, err := fsm.Ask(v, history.Explain, question(i))
		return 1, err
	})
	c.measure("who-can", func(v *command.ReadView, i int) (int, error) { return whoCould(v, dataset(i), day) })
	c.measure("who-can-everybody", func(v *command.ReadView, _ int) (int, error) { return whoCould(v, "/data/public", day) })
	c.measure("who-can-everybody-by-own-grant", func(v *command.ReadView, _ int) (int, error) { return whoCould(v, "/data/staff", day) })
	c.measure("who-can-half-a-year", func(v *command.ReadView, i int) (int, error) { return whoCould(v, dataset(i), halfYear) })
	c.measure("review", func(v *command.ReadView, i int) (int, error) {
		res, err := fsm.Ask(v, history.Review, &pb.AccessReviewRequest{Path: dataset(i), Period: at(march), Limit: 50_000})
		return len(res.GetRows()), err
	})
}
