package server

import (
	"context"
	"log/slog"
	"reflect"
	"sync/atomic"
	"unsafe"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/auth/token"
	"acquired/server/store"
	"acquired/server/transport/pki"
)

// WhileBehind runs do while the node applies nothing that is committed.
func (n *Node) WhileBehind(do func()) { n.store.Internals().Machine.Pause(func(fsm.Position) { do() }) }

// SigningKey gives the key that signs credentials now.
func (n *Node) SigningKey() (token.SigningKey, error) {
	v := n.store.View(command.Caller{})
	defer v.Close()
	key, _, err := n.keyring.Signer(v, n.store.Clock().Now())
	return key, err
}

// ReadForLong runs do as something that reads the state for long, with a context
// that ends when it is to end.
func (n *Node) ReadForLong(do func(context.Context)) {
	n.store.PinState(n.life, do)
}

// HoldState keeps the state that the node has from being replaced, until it is released.
func (n *Node) HoldState() (release func()) { return n.store.View(command.Caller{}).Close }

// HoldVerification takes the place of a verification, until it is released.
func (n *Node) HoldVerification() (release func()) {
	n.ledger.Verifying.Lock()
	return n.ledger.Verifying.Unlock
}

// OwnSnapshot is a snapshot of the node itself, in the steps that raft takes.
type OwnSnapshot struct {
	raft.FSMSnapshot
	sink raft.SnapshotSink
}

// BeginSnapshot begins one of the state that the node has.
func (n *Node) BeginSnapshot() OwnSnapshot {
	at := n.store.Position()
	configuration := n.store.Internals().Raft.GetConfiguration()
	s, err := n.store.Internals().FSM.Snapshot()
	if err != nil {
		panic(err)
	}
	sink, err := n.store.Internals().Snapshots.Create(raft.SnapshotVersionMax, at.Index, at.Term, configuration.Configuration(), configuration.Index(), nil)
	if err != nil {
		panic(err)
	}
	return OwnSnapshot{s, sink}
}

func (s OwnSnapshot) Persist() error { return s.FSMSnapshot.Persist(s.sink) }

// HoldSnapshot gives what sends the state that the node has now to another node, as
// the leader does, however late.
func (n *Node) HoldSnapshot() (send func(to string) error, err error) {
	list, err := n.store.Internals().Snapshots.List()
	if err != nil {
		return nil, err
	}
	meta, stream, err := n.store.Internals().Snapshots.Open(list[0].ID)
	if err != nil {
		return nil, err
	}
	term := n.store.Internals().Raft.CurrentTerm()
	return func(to string) error {
		defer stream.Close()
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.config.Node), Addr: []byte(n.config.Node)}
		return n.store.Internals().Transport.InstallSnapshot(raft.ServerID(to), raft.ServerAddress(to), &raft.InstallSnapshotRequest{
			RPCHeader: header, SnapshotVersion: meta.Version, Term: term,
			LastLogIndex: meta.Index, LastLogTerm: meta.Term, Size: meta.Size,
			Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex,
		}, &raft.InstallSnapshotResponse{}, stream)
	}, nil
}

// Transfer gives the leadership to another node.
func (n *Node) Transfer(ctx context.Context, to string) error {
	return n.store.Internals().TransferLeadership(ctx, to)
}

// StickTransfer leaves raft as it is after a transfer that never ended.
func (n *Node) StickTransfer() {
	state := reflect.ValueOf(n.store.Internals().Raft).Elem().FieldByName("leaderState")
	atomic.StoreInt32((*int32)(unsafe.Pointer(state.FieldByName("leadershipTransferInProgress").UnsafeAddr())), 1)
}

// WatchCertificate runs what a node says of its certificate, until ctx ends.
func WatchCertificate(ctx context.Context, credentials *pki.Credentials, log *slog.Logger) {
	n := &Node{config: Config{Credentials: credentials}, log: log, life: ctx}
	n.watchCertificate()
}

// Index gives the index of the state.
func (n *Node) Index() uint64 { return n.store.Internals().Machine.Index() }

// ProposeAsOperator runs a command whose call would first contact an outside service.
func (n *Node) ProposeAsOperator(name string, req proto.Message) error {
	c := store.SystemCommand(name, req)
	c.Caller = fsm.EncodeCaller(&command.Caller{Principal: "/user/operator", Operator: true, Method: "certificate"})
	results, err := n.store.Propose(&statev1.Entry{Commands: []*statev1.Command{c}})
	if err != nil {
		return err
	}
	return results[0].Err
}

// SyncUsers applies what a sync of the source would have read from its directory.
func (n *Node) SyncUsers(name string, users ...*statev1.SourceUser) error {
	v := n.store.View(command.Caller{})
	s, err := source.Find(v, name)
	v.Close()
	if err != nil {
		return err
	}
	return n.store.ProposeSystem(source.UpdateUsers.Name, &statev1.UpdateSourceUsersRequest{Source: name, Version: s.Version, Users: users})
}
