package store

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/store/datadir"
	"acquired/server/store/logstore"
)

func mustSucceed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// stoppedNode describes a data directory.
type stoppedNode struct {
	log []*raft.Log // from index 1
	// The log on disk starts at first, the state on disk is at flushed, and the commit mark at committed.
	first, flushed, committed uint64
}

func (n stoppedNode) write(t testing.TB) string {
	dir, err := datadir.Open(t.TempDir(), datadir.Owner{Cluster: "test", Node: "node1"})
	mustSucceed(t, err)
	defer dir.Close()
	states, err := datadir.OpenStates(dir.Join(datadir.StateFolder))
	mustSucceed(t, err)
	state, err := openOfflineState(states.EnginePath(states.Current()), nil, nil)
	mustSucceed(t, err)
	for _, entry := range n.log[:n.flushed] {
		if entry.Type == raft.LogCommand {
			state.Apply(entry.Index, entry.Term, entry.Data)
		}
	}
	mustSucceed(t, state.close())
	mustSucceed(t, states.SetRecord(states.Current(), datadir.SnapshotRecord{Index: n.flushed, Term: 1}))

	logs, err := logstore.Open(logstore.Config{Path: dir.Join(datadir.OldLogFile), Folder: dir.Join(datadir.LogFolder)})
	mustSucceed(t, err)
	for batch := range slices.Chunk(n.log[n.first-1:], 1000) {
		mustSucceed(t, logs.StoreLogs(batch))
	}
	mustSucceed(t, logs.Close())

	file, err := os.Create(dir.Join(commitMarkFile))
	mustSucceed(t, err)
	defer file.Close()
	mark := &commitMark{file: file}
	mark.newest.Store(new(entryID))
	_, err = mark.advance(entryID{n.committed, 1})
	mustSucceed(t, err)
	return dir.Path
}

// backupAt returns a snapshot of the state after a log.
func backupAt(t testing.TB, log []*raft.Log) []byte {
	last := uint64(len(log))
	dir := stoppedNode{log: log, first: last, flushed: last, committed: last}.write(t)
	var snapshot bytes.Buffer
	_, err := SnapshotDataDir(t.Context(), dir, t.TempDir(), "test", nil, nil, &snapshot)
	mustSucceed(t, err)
	return snapshot.Bytes()
}

func commandEntry(t testing.TB, index uint64, entry *statev1.Entry) *raft.Log {
	data, err := fsm.EncodeEntry(entry)
	mustSucceed(t, err)
	return &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: data}
}

// operatorEntry has one command. Twenty such entries make a second.
func operatorEntry(t testing.TB, index uint64, name string, req proto.Message) *raft.Log {
	at := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(index) * 50 * time.Millisecond)
	c := SystemCommand(name, req)
	if name != system.RaiseFormat.Name {
		c.Caller = fsm.EncodeCaller(&command.Caller{Principal: "/user/operator", Operator: true, Method: command.ByCertificate})
		c.RequestId = fmt.Sprintf("request-%018d", index)
	}
	return commandEntry(t, index, &statev1.Entry{UnixNanos: at.UnixNano(), Commands: []*statev1.Command{c}})
}

func transferEntry(t testing.TB, index uint64, amount string) *raft.Log {
	transfer := &pb.Transfer{Id: fmt.Sprint("t", index), Debit: "/account/bank", Credit: "/account/lab", Amount: amount}
	return operatorEntry(t, index, ledger.Transfer.Name, &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}})
}

// transferLog opens two accounts, and has a transfer in each further entry.
func transferLog(t testing.TB, entries uint64) []*raft.Log {
	log := []*raft.Log{
		operatorEntry(t, 1, system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: system.Format}),
		operatorEntry(t, 2, ledger.CreateAsset.Name, &pb.CreateAssetRequest{Code: "USD", Scale: 2}),
		operatorEntry(t, 3, ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/bank", Asset: "USD", Overdraft: "unlimited"}),
		operatorEntry(t, 4, ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/lab", Asset: "USD"}),
	}
	for index := uint64(5); index <= entries; index++ {
		log = append(log, transferEntry(t, index, "1"))
	}
	machine := fsm.New(kv.NewMemory())
	for _, entry := range log[:5] {
		mustSucceed(t, machine.Apply(entry.Index, entry.Term, entry.Data)[0].Err)
	}
	return log
}
