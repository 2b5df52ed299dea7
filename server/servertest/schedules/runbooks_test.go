package schedules

import (
	"bytes"
	"cmp"
	"context"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
)

// followRunbooks brings all nodes back into service.
func (o *operator) followRunbooks() {
	o.trace.printf("runbooks")
	o.collectExits()
	o.startMissing()
	isRepaired := o.replaceStoppedNodes()
	if !isRepaired && !o.unwitnessed {
		o.t.Fatalf("replacing the stopped nodes leaves %d healthy voters of %d", o.healthyVoters(), o.voters)
	}
	if !isRepaired || o.random.IntN(8) == 0 {
		o.rebuild()
	}
	if !o.write(o.running()[0], recoveryTimeout) {
		o.t.Error("the repaired cluster accepts no write")
	}
	o.checkNothingLost()
	o.collectExits()
}

// replaceStoppedNodes follows replace-a-node.md and quarantined-node.md, and "If the nodes can come
// back" of lost-quorum.md. It reports whether the cluster is healthy again.
func (o *operator) replaceStoppedNodes() bool {
	for deadline := time.Now().Add(recoveryTimeout); time.Now().Before(deadline); {
		o.settle()
		if o.isHealthy() {
			return true
		}
		leader := o.leader()
		hasLeader := leader != nil && o.write(leader, time.Second)
		for i := range o.voters {
			name := nodeName(i)
			switch machines := o.named(name); {
			case len(machines) > 1:
				o.switchOff(o.find(func(m *machine) bool { return m.name == name && !o.isCurrent(m) })...)
			case len(machines) == 0 && hasLeader:
				o.start(o.newDisk(name, o.current[name].host))
			case !hasLeader && (len(machines) == 0 || machines[0].joined == 0):
				o.switchOff(machines...)
				o.switchOn(o.current[name])
			}
		}
	}
	return false
}

// isHealthy makes the checks with which the runbooks end.
func (o *operator) isHealthy() bool {
	isWaiting := func(m *machine) bool { return m.joined == 0 }
	if len(o.running()) != o.voters || len(o.find(isWaiting)) > 0 || o.healthyVoters() != o.voters {
		return false
	}
	ctx, cancel := context.WithTimeout(withRead(o.t.Context(), client.Latest), time.Second)
	defer cancel()
	res, err := o.running()[0].cluster.Hash(ctx, &pb.HashRequest{})
	for _, node := range res.GetNodes() {
		if node.Hash == "" || node.Hash != res.Nodes[0].Hash {
			return false
		}
	}
	for _, m := range o.running() {
		o.checkLocalRead(m)
	}
	return err == nil && len(res.Nodes) == o.voters
}

// rebuild cuts the power right after a write, and follows "If the nodes are gone for good" of
// lost-quorum.md. Any majority has all acknowledged writes, though perhaps only at the end of a log.
func (o *operator) rebuild() {
	o.trace.printf("rebuild")
	o.counts["rebuilds"]++
	o.writeAnywhere()
	o.switchOff(o.running()...)
	backup := o.saveBestSurvivor()
	o.initial = nil
	for i := range o.voters {
		o.initial = append(o.initial, nodeName(i))
	}
	for _, name := range o.initial {
		o.start(o.newDisk(name, name))
	}
	o.awaitVoters(o.voters)
	o.must(o.restoreBackup(o.leader(), backup))
	_, err := o.leader().cluster.Resume(o.t.Context(), &pb.ResumeRequest{TakeOver: true})
	o.must(err)
}

// saveBestSurvivor saves a majority of the current disks, and returns the snapshot with the last entry.
func (o *operator) saveBestSurvivor() (backup []byte) {
	var best server.DataDirReport
	for _, i := range o.random.Perm(o.voters)[:o.voters/2+1] {
		var saved bytes.Buffer
		report, err := server.SnapshotDataDir(o.t.Context(), o.current[nodeName(i)].dir, "", &saved)
		o.trace.printf("saved %s: %+v, %v", nodeName(i), report, err)
		isLater := cmp.Or(cmp.Compare(report.LastTerm, best.LastTerm), cmp.Compare(report.LastIndex, best.LastIndex)) > 0
		if err == nil && isLater {
			best, backup = report, saved.Bytes()
		}
	}
	return backup
}
