// Package system keeps what the cluster knows about itself: the format number that all its
// nodes can apply, the nodes that were removed from it, and its standbys.
package system

import (
	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/migration"
	"acquired/fsm/core/userlimit"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Format is the newest format this release can apply. The replicated number
// starts at 1 and only rises. Raise it by one with each command or record that
// an older release could not apply, and set that command's Since to it. A release
// raises it once, whatever is new in it: format 1 is commit 944a194, format 2 is e30de22,
// format 3 is b6ca6a2, format 4 is 11e01494, format 5 is 13c6e9b8, format 6 is fbf0d770,
// format 7 is 97df41c6, format 8 is 01211b33, format 9 is 470710fb, and format 10 is 9efa4347.
const Format = 11

// OldestServedFormat is the oldest format at which a node serves its users. Below it, a cluster can only be
// administered, backed up and upgraded. Queries and handlers outside the Cluster service may assume this format.
const OldestServedFormat = 10

// Commands of the package.
var Commands command.Set

// Tick is an empty command. The leader proposes it to advance the log time, so that timed work runs, and as the
// first entry of its term.
var Tick = command.Essential(command.Routine(command.Define(&Commands, "system.tick", command.Internal, tick)))

// RaiseFormat raises the format number. The leader proposes it once every
// member can apply it.
var RaiseFormat = command.Essential(command.AuditedSince(4,
	command.Define(&Commands, "system.raise_format", command.Internal, raiseFormat), noteFormat))

// RemoveNode records that a node was removed from the cluster, so that the node cannot rejoin on its own.
var RemoveNode = command.Essential(command.AuditedSince(4,
	command.Define(&Commands, "cluster.remove", mayChangeNode[*pb.RemoveRequest], removeNode), noteRemoveNode))

// AdmitNode allows a removed node to rejoin.
var AdmitNode = command.Essential(command.AuditedSince(4,
	command.Define(&Commands, "cluster.admit", mayChangeNode[*pb.AdmitRequest], admitNode), noteAdmitNode))

// rights holds queries that only check a permission. They are not API calls: the server runs them to authorize its
// own methods.
var rights command.Set

// Observe succeeds if the caller may see the cluster's status.
var Observe = command.DefineQuery(&rights, "cluster.observe", mayObserve, administer)

// Administer succeeds if the caller may administer the cluster.
var Administer = command.DefineQuery(&rights, "cluster.administer", mayAdminister[*pb.StatusRequest], administer)

// BackUp succeeds if the caller has the Backup permission, which allows saving a snapshot without being an
// administrator.
var BackUp = command.DefineQuery(&rights, "cluster.back_up", func(kv.Reader, *pb.StatusRequest) ([]command.Need, error) {
	return []command.Need{{Operation: command.Backup, Path: "/"}}, nil
}, administer)

func mayAdminister[Req proto.Message](kv.Reader, Req) ([]command.Need, error) {
	return []command.Need{{Operation: command.Admin, Path: "/"}}, nil
}

func mayObserve(kv.Reader, *pb.StatusRequest) ([]command.Need, error) {
	return []command.Need{{Operation: command.Read, Path: "/"}}, nil
}

// maxNodeID is in bytes. It is the limit of a DNS label, because a node's id is part of its DNS name.
const maxNodeID = 63

func mayChangeNode[Req interface {
	proto.Message
	GetId() string
}](_ kv.Reader, req Req) ([]command.Need, error) {
	if n := len(req.GetId()); n < 1 || n > maxNodeID {
		return nil, fault.Invalid.New("a node id must be 1 to %[2]d bytes long, not %[1]d", n, maxNodeID)
	}
	return []command.Need{{Operation: command.Admin, Path: "/"}}, nil
}

func tick(*command.Tx, *statev1.TickRequest) (*statev1.TickResponse, error) {
	return &statev1.TickResponse{}, nil
}

// defaultsFormat is the first format in which a new cluster has other defaults than an upgraded cluster.
const defaultsFormat = 5

func raiseFormat(tx *command.Tx, req *statev1.RaiseFormatRequest) (*statev1.RaiseFormatResponse, error) {
	if req.Format > Format {
		panic(&kv.LaterFormatError{Stored: req.Format, Newest: Format})
	}
	current := CurrentFormat(tx)
	if req.Format < current {
		return nil, fault.Conflict.New("cannot lower the cluster's format from %d to %d", current, req.Format)
	}
	setFormat(tx.Tx, req.Format)
	// Initialize the records that the new formats introduce. Every log begins at format 1, so a cluster that is
	// raised from format 1 is treated as new.
	if current < 4 && req.Format >= 4 {
		SetOrigin(tx, OriginAt(tx.Index, tx.Time))
	}
	if current < SiteFormat && req.Format >= SiteFormat {
		createSite(tx, current == 1)
	}
	if req.Format >= userlimit.Format {
		userlimit.Backfill(tx) // a new or small cluster needs no further step
	}
	if current == 1 && req.Format >= defaultsFormat {
		for _, hooks := range tx.Hooks {
			if hooks.SetDefaults != nil {
				hooks.SetDefaults(tx)
			}
		}
	}
	migration.Run(tx, tx.Hooks, current, req.Format)
	return &statev1.RaiseFormatResponse{}, nil
}

// CurrentFormat returns the replicated format number.
func CurrentFormat(r kv.Reader) uint32 {
	f, ok := formats.Get(r, theFormat)
	if !ok {
		return 1
	}
	return f.number
}

func removeNode(tx *command.Tx, req *pb.RemoveRequest) (*pb.RemoveResponse, error) {
	removed.Put(tx.Tx, removedNode{id: req.Id, index: tx.Index})
	return &pb.RemoveResponse{Index: tx.Index}, nil
}

func admitNode(tx *command.Tx, req *pb.AdmitRequest) (*pb.AdmitResponse, error) {
	removed.Delete(tx.Tx, kv.StringKey(req.Id))
	return &pb.AdmitResponse{Index: tx.Index}, nil
}

// Removed reports whether the node was removed, and has not been admitted again.
func Removed(r kv.Reader, id string) bool {
	_, ok := removed.Get(r, kv.StringKey(id))
	return ok
}

// RemovedNodes returns the ids of the removed nodes, in order.
func RemovedNodes(r kv.Reader) (ids []string) {
	for node := range removed.All(r) {
		ids = append(ids, node.id)
	}
	return ids
}

// Inherit replaces the removed nodes and standbys in a restored state with those of the restoring cluster. It also
// raises the state's format to the cluster's, but never lowers it.
func Inherit(tx *command.Tx, cluster kv.Reader) {
	for _, id := range RemovedNodes(tx) {
		removed.Delete(tx.Tx, kv.StringKey(id))
	}
	for node := range removed.All(cluster) {
		removed.Put(tx.Tx, node)
	}
	inheritStandbys(tx, cluster)
	if current := CurrentFormat(cluster); current > CurrentFormat(tx) {
		setFormat(tx.Tx, current)
	}
}

// administer is the empty body of the queries that only check a permission.
func administer(*command.ReadView, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{}, nil
}
