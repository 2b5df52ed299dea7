package schedules

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

var sequences = flag.Uint64("sequences", 24, "how many sequences of operators' actions to run")

// TestOperators does to machines and disks what operators do, without repairing the cluster in between.
// Then it follows the runbooks, and may clone the repaired cluster. witness_test.go has the checks. As in
// TestSchedules, a seed gives a similar run and not the same one.
func TestOperators(t *testing.T) {
	counts := make(map[string]int)
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newOperator(t, seed, counts).run() })
		})
	}
	t.Log(counts)
	if excused := counts["sequences without a witness"]; *sequences >= 20 && uint64(excused) > *sequences/2 {
		t.Errorf("%d of %d sequences were allowed to lose writes, so the run proves little", excused, *sequences)
	}
}

// operator draws one sequence of actions.
type operator struct {
	*expectations
	random *rand.Rand
}

type action struct {
	name string
	do   func(*operator)
}

// harmlessActions never start a stale disk.
var harmlessActions = []action{
	{"crash", (*operator).crashOne},
	{"restart", (*operator).restartOne},
	{"move", (*operator).move},
	{"power cut", (*operator).cutPower},
	{"crash with an unsent write", (*operator).crashWithUnsentWrite},
	{"lose the commit mark", (*operator).loseCommitMark},
	{"restore a backup", (*operator).restore},
	{"start empty", (*operator).startEmpty},
}

var riskyActions = []action{
	{"image", (*operator).imageOne},
	{"crash", (*operator).crashOne},
	{"move", (*operator).move},
	{"start empty", (*operator).startEmpty},
	{"start an empty twin", (*operator).startEmptyTwin},
	{"start an earlier disk", (*operator).rollBack},
	{"start a twin", (*operator).startTwin},
}

// newOperator starts a cluster of three or five, which may grow from one node.
func newOperator(t *testing.T, seed uint64, counts map[string]int) *operator {
	random := rand.New(rand.NewPCG(seed, 0))
	voters := pick(random, 3, 3, 5)
	founders := pick(random, 1, voters, voters, voters)
	room := newRoom(t, founders, pick(random, true, false, false))
	o := &operator{&expectations{room: room, voters: voters, current: make(map[string]*disk), counts: counts}, random}
	counts[fmt.Sprint("sequences on ", voters, " voters")]++
	o.noteJoins()
	o.writeAnywhere()
	if founders == 1 {
		o.grow()
	}
	o.settle()
	return o
}

func (o *operator) run() {
	if o.random.IntN(5) == 0 {
		for range 6 {
			o.act(pick(o.random, harmlessActions...))
		}
	} else {
		o.takeRisks()
	}
	o.followRunbooks()
	if o.random.IntN(2) == 0 {
		o.cloneHealthyCluster(pick(o.random, cloneActions...))
	}
	if o.unwitnessed {
		o.counts["sequences without a witness"]++
	}
}

func (o *operator) takeRisks() {
	o.imageOne()
	for range 2 + o.random.IntN(3) {
		o.act(pick(o.random, riskyActions...))
	}
	if o.random.IntN(3) > 0 {
		o.act(action{"start the stalest majority first", (*operator).startStalestFirst})
	}
}

func (o *operator) act(a action) {
	o.collectExits()
	if len(o.running()) == 0 {
		o.restartOne()
	}
	o.trace.printf("action: %s", a.name)
	o.counts[a.name]++
	a.do(o)
	o.writeAnywhere()
}

func (o *operator) writeAnywhere() {
	o.exposedDisks()
	if running := o.running(); len(running) > 0 {
		patience := instant
		if o.mayHaveMajority() || o.joins == 1 {
			patience = electionTime
		}
		o.write(pick(o.random, running...), patience)
	}
	if o.noteJoins() {
		o.settle()
	}
}

func (o *operator) anyName() string { return nodeName(o.random.IntN(o.voters)) }

func (o *operator) grow() {
	o.counts["grow from one"]++
	o.settle()
	o.takeImage(o.current["node1"]).isAlone = true
	for i := 1; i < o.voters; i++ {
		o.start(o.newDisk(nodeName(i), nodeName(i)))
	}
	// A node that joins with a snapshot starts at the index of one of Raft's own entries. Until the next
	// write, the leader's state seems to lag behind it.
	eventually(recoveryTimeout, func() bool { return o.listedVoters() == o.voters })
	o.write(o.named("node1")[0], electionTime)
	o.awaitVoters(o.voters)
	o.noteJoins()
}

func (o *operator) takeImage(d *disk) *disk {
	image := o.image(d)
	image.imagedAt = o.payments
	return image
}

// imageOne usually lets the image grow old in sight of the other nodes.
func (o *operator) imageOne() {
	o.takeImage(o.current[o.anyName()])
	if o.random.IntN(6) > 0 {
		o.writeAnywhere()
		time.Sleep(time.Second / 2) // the followers apply it
		o.settle()
	}
}

// switchOn starts a disk that is not in quarantine.
func (o *operator) switchOn(d *disk) {
	switch {
	case d.quarantine != nil:
	case d.unsent != 0 || o.random.IntN(2) == 0:
		o.startAndReadAlone(d)
	default:
		o.start(d)
	}
	d.unsent = 0 // a later leader may commit them
}

// switchOff crashes machines, after a last look at them.
func (o *operator) switchOff(machines ...*machine) {
	for _, m := range machines {
		o.End(m.host)
	}
	synctest.Wait()
	o.collectExits()
	machines = o.find(func(m *machine) bool { return slices.Contains(machines, m) })
	for _, m := range machines {
		o.checkLocalRead(m)
	}
	o.crash(machines...)
}

func (o *operator) crashOne() { o.switchOff(o.named(o.anyName())...) }

func (o *operator) restartOne() {
	name := o.anyName()
	o.switchOff(o.named(name)...)
	o.switchOn(o.current[name])
}

func (o *operator) move() {
	name := o.anyName()
	o.switchOff(o.named(name)...)
	o.current[name].host = o.newHost()
	o.switchOn(o.current[name])
}

// startMissing starts the current disks of the nodes that do not run.
func (o *operator) startMissing() {
	for _, i := range o.random.Perm(o.voters) {
		if name := nodeName(i); len(o.named(name)) == 0 {
			o.switchOn(o.current[name])
		}
	}
}

func markFile(d *disk) string { return filepath.Join(d.dir, "committed") }

// cutPower loses the commit marks of the last payment, which the nodes have told each other by then.
func (o *operator) cutPower() {
	marks := make(map[*disk][]byte)
	for _, m := range o.running() {
		mark, err := os.ReadFile(markFile(m.disk))
		if !errors.Is(err, fs.ErrNotExist) {
			o.must(err)
		}
		marks[m.disk] = mark
	}
	o.write(pick(o.random, o.running()...), time.Second)
	time.Sleep(between(o.random, time.Millisecond, 2*time.Second))
	o.switchOff(o.running()...)
	for d, mark := range marks {
		o.must(os.WriteFile(markFile(d), mark, 0o600))
	}
	o.startMissing()
}

// loseCommitMark restarts a node as after an upgrade from a release that kept none.
func (o *operator) loseCommitMark() {
	m := pick(o.random, o.running()...)
	o.stop(m)
	o.must(os.RemoveAll(markFile(m.disk)))
	o.switchOn(o.current[m.name])
}

func (o *operator) crashWithUnsentWrite() {
	leader := o.leader()
	if leader == nil {
		return
	}
	o.Cut(leader.host)
	leader.unsent, _ = o.pay(leader, 100*time.Millisecond)
	o.switchOff(leader)
	o.writeAnywhere()
	o.switchOn(leader.disk)
}

func (o *operator) restore() {
	leader := o.leader()
	if leader == nil {
		return
	}
	backup, err := o.saveBackup(leader)
	if err == nil && o.restoreBackup(leader, backup) == nil {
		o.counts["backups restored"]++
	}
}

func (o *operator) startEmpty() {
	name := pick(o.random, o.anyName(), o.anyName(), "node1")
	o.switchOff(o.named(name)...)
	o.addEmpty(name)
}

func (o *operator) startEmptyTwin() { o.addEmpty(o.anyName()) }

// addEmpty starts an empty disk if its cluster can reach it. Otherwise it could form a new one, as in a rebuild.
func (o *operator) addEmpty(name string) {
	callers := o.find(func(m *machine) bool { return o.isCurrent(m) && m.name != name })
	isHiddenByTwin := slices.Equal(o.initial, []string{name}) && len(o.named(name)) > 0
	isWaiting := slices.ContainsFunc(o.named(name), func(m *machine) bool { return m.joined == 0 })
	if len(callers) == 0 || isHiddenByTwin || isWaiting {
		return
	}
	m := o.start(o.newDisk(name, pick(o.random, o.current[name].host, o.newHost())))
	o.write(m, time.Second)
	o.settle()
}

// staleDisks returns those that can be started.
func (o *operator) staleDisks() []*disk {
	return slices.DeleteFunc(slices.Clone(o.disks), func(d *disk) bool {
		runs := len(o.find(func(m *machine) bool { return m.disk == d })) > 0
		return d.joined == 0 || d == o.current[d.name] || d.quarantine != nil || runs
	})
}

func (o *operator) rollBack() {
	if stale := o.staleDisks(); len(stale) > 0 {
		d := pick(o.random, stale...)
		o.switchOff(o.named(d.name)...)
		o.startStale(d)
	}
}

func (o *operator) startTwin() {
	if stale := o.staleDisks(); len(stale) > 0 {
		o.startStale(pick(o.random, stale...))
	}
}

// startStale also writes through the node at once.
func (o *operator) startStale(d *disk) {
	o.switchOn(d)
	o.exposedDisks()
	o.write(o.onHost(d.host), time.Second)
	o.settle()
}

// startStalestFirst writes while a minority is down, and cuts the power. That minority starts first,
// with a stale disk of another node, so no disk of the first majority has the write.
func (o *operator) startStalestFirst() {
	o.startMissing()
	o.exposedDisks()
	if len(o.staleDisks()) == 0 {
		o.imageOne()
	}
	stale := o.staleDisks()
	if len(stale) == 0 {
		return
	}
	old := pick(o.random, stale...)
	var minority []string
	for _, i := range o.random.Perm(o.voters) {
		if name := nodeName(i); name != old.name && len(minority) < o.voters/2 {
			minority = append(minority, name)
			o.switchOff(o.named(name)...)
		}
	}
	o.writeAnywhere()
	time.Sleep(time.Second / 2)
	o.settle()
	o.switchOff(o.running()...)
	first := []*disk{old}
	for _, name := range minority {
		first = append(first, o.current[name])
	}
	for _, i := range o.random.Perm(len(first)) {
		o.switchOn(first[i])
	}
	o.writeAnywhere()
	o.settle()
}

// In this sequence, the only witness of a stale disk restarts just after it has moved. It must call
// the others at once, although it has not learned their addresses again.
func TestMovedWitnessCallsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { newOperator(t, 1741, make(map[string]int)).run() })
}
