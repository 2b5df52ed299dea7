package system

import (
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/pause"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A drill is a rehearsal of disaster recovery. A cluster in a drill can restore and serve a backup, but must not
// affect external systems, which the original cluster may still be using.

// BeginDrill starts a drill. The state only records the drill. The server enforces it, because only the server
// talks to external systems.
var BeginDrill = command.Essential(command.Since(4, command.Audited(
	command.Define(&Commands, "cluster.begin_drill", mayAdminister[*pb.BeginDrillRequest], beginDrill),
	func(*pb.BeginDrillRequest) *command.Note { return clusterNote("begin a drill") })))

// Resume ends a drill, if there is one, and releases the work that a restore has held.
var Resume = command.Essential(command.Since(4, command.Audited(
	command.Define(&Commands, "cluster.resume", mayAdminister[*pb.ResumeRequest], resume),
	func(req *pb.ResumeRequest) *command.Note {
		note := clusterNote("resume")
		if req.TakeOver {
			note.What = "resume and take over the stores"
		}
		if len(req.Discard) > 0 {
			note.Details = "discard " + fault.Quote(strings.Join(req.Discard, ","))
		}
		return note
	})))

func clusterNote(what string) *command.Note {
	note := command.NoteOn("", "/")
	note.What = what
	return note
}

type drill struct {
	// began is the log time.
	began int64
}

func (d *drill) fields(f kv.Fields) kv.Fields { return f.Int(&d.began) }

const theDrill = kv.StringKey("drill")

var drills = kv.NewTable(&Schema, "system/drill", (*drill).fields, func(drill) kv.StringKey { return theDrill }, kv.Resident)

// Drill reports whether the cluster is in a drill, and the log time at which that began.
func Drill(r kv.Reader) (began int64, ok bool) {
	d, ok := drills.Get(r, theDrill)
	return d.began, ok
}

// InDrill reports whether the cluster is in a drill.
func InDrill(r kv.Reader) bool {
	_, ok := Drill(r)
	return ok
}

func beginDrill(tx *command.Tx, _ *pb.BeginDrillRequest) (*pb.BeginDrillResponse, error) {
	if !InDrill(tx) {
		drills.Put(tx.Tx, drill{began: tx.Time})
	}
	return &pb.BeginDrillResponse{Index: tx.Index}, nil
}

func resume(tx *command.Tx, req *pb.ResumeRequest) (*pb.ResumeResponse, error) {
	res := &pb.ResumeResponse{Index: tx.Index, EndedDrill: InDrill(tx)}
	if err := pause.Resume(tx, req.Discard, res); err != nil {
		return nil, err
	}
	drills.Delete(tx.Tx, theDrill)
	return res, nil
}

// keepDrill copies the cluster's drill record into the backup that is being restored, so that no node ever has the
// restored data outside the drill.
func keepDrill(tx *command.Tx, cluster kv.Reader) {
	if d, ok := drills.Get(cluster, theDrill); ok {
		drills.Put(tx.Tx, d)
	}
}
