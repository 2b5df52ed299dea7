package clustertest

import (
	"context"
	"reflect"
	"sync/atomic"
	"unsafe"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server"
	"acquired/server/auth/token"
	"acquired/server/store"
)

// nodeInternals does to a node what no call can.
type nodeInternals struct{ server.Internals }

func inside(n *server.Node) nodeInternals { return nodeInternals{n.Internals()} }

// WhileBehind runs do while the node applies nothing that is committed.
func (n nodeInternals) WhileBehind(do func()) {
	n.Store.Internals().Machine.Pause(func(fsm.Position) { do() })
}

// SigningKey gives the key that signs credentials now.
func (n nodeInternals) SigningKey() (token.SigningKey, error) {
	v := n.Store.View(command.Caller{})
	defer v.Close()
	key, _, err := n.Keyring.Signer(v, n.Store.Clock().Now())
	return key, err
}

// ReadForLong runs do as something that reads the state for long, with a context
// that ends when it is to end.
func (n nodeInternals) ReadForLong(do func(context.Context)) {
	n.Store.PinState(n.Life, do)
}

// HoldState keeps the state that the node has from being replaced, until it is released.
func (n nodeInternals) HoldState() (release func()) { return n.Store.View(command.Caller{}).Close }

// HoldVerification takes the place of a verification, until it is released.
func (n nodeInternals) HoldVerification() (release func()) {
	n.Ledger.Verifying.Lock()
	return n.Ledger.Verifying.Unlock
}

// OwnSnapshot is a snapshot of the node itself, in the steps that raft takes.
type OwnSnapshot struct {
	raft.FSMSnapshot
	sink raft.SnapshotSink
}

// BeginSnapshot begins one of the state that the node has.
func (n nodeInternals) BeginSnapshot() OwnSnapshot {
	at := n.Store.Position()
	configuration := n.Store.Internals().Raft.GetConfiguration()
	s, err := n.Store.Internals().FSM.Snapshot()
	if err != nil {
		panic(err)
	}
	sink, err := n.Store.Internals().Snapshots.Create(raft.SnapshotVersionMax, at.Index, at.Term, configuration.Configuration(), configuration.Index(), nil)
	if err != nil {
		panic(err)
	}
	return OwnSnapshot{s, sink}
}

func (s OwnSnapshot) Persist() error { return s.FSMSnapshot.Persist(s.sink) }

// HoldSnapshot gives what sends the state that the node has now to another node, as
// the leader does, however late.
func (n nodeInternals) HoldSnapshot() (send func(to string) error, err error) {
	list, err := n.Store.Internals().Snapshots.List()
	if err != nil {
		return nil, err
	}
	meta, stream, err := n.Store.Internals().Snapshots.Open(list[0].ID)
	if err != nil {
		return nil, err
	}
	term := n.Store.Internals().Raft.CurrentTerm()
	return func(to string) error {
		defer stream.Close()
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.Name), Addr: []byte(n.Name)}
		return n.Store.Internals().Transport.InstallSnapshot(raft.ServerID(to), raft.ServerAddress(to), &raft.InstallSnapshotRequest{
			RPCHeader: header, SnapshotVersion: meta.Version, Term: term,
			LastLogIndex: meta.Index, LastLogTerm: meta.Term, Size: meta.Size,
			Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex,
		}, &raft.InstallSnapshotResponse{}, stream)
	}, nil
}

// Transfer gives the leadership to another node.
func (n nodeInternals) Transfer(ctx context.Context, to string) error {
	return n.Store.Internals().TransferLeadership(ctx, to)
}

// StickTransfer leaves raft as it is after a transfer that never ended.
func (n nodeInternals) StickTransfer() {
	state := reflect.ValueOf(n.Store.Internals().Raft).Elem().FieldByName("leaderState")
	atomic.StoreInt32((*int32)(unsafe.Pointer(state.FieldByName("leadershipTransferInProgress").UnsafeAddr())), 1)
}

// Index gives the index of the state.
func (n nodeInternals) Index() uint64 { return n.Store.Internals().Machine.Index() }

// ProposeAsOperator runs a command whose call would first contact an outside service.
func (n nodeInternals) ProposeAsOperator(name string, req proto.Message) error {
	c := store.SystemCommand(name, req)
	c.Caller = fsm.EncodeCaller(&command.Caller{Principal: "/user/operator", Operator: true, Method: "certificate"})
	results, err := n.Store.Propose(&statev1.Entry{Commands: []*statev1.Command{c}})
	if err != nil {
		return err
	}
	return results[0].Err
}

// SyncUsers applies what a sync of the source would have read from its directory.
func (n nodeInternals) SyncUsers(name string, users ...*statev1.SourceUser) error {
	v := n.Store.View(command.Caller{})
	s, err := source.Find(v, name)
	v.Close()
	if err != nil {
		return err
	}
	return n.Store.ProposeSystem(source.UpdateUsers.Name, &statev1.UpdateSourceUsersRequest{Source: name, Version: s.Version, Users: users})
}
