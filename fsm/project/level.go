package project

import (
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Levels are the security impact levels of FIPS 199, for confidentiality, integrity and availability. Resources
// and workloads are certified for levels. Projects, queues, drives and data require them.
type Levels [3]uint8

// Fields implements [kv.Layout]. It packs the three levels into one byte.
func (l *Levels) Fields(f kv.Fields) kv.Fields {
	packed := l[0]<<4 | l[1]<<2 | l[2]
	f = f.Uint8(&packed)
	if f.Reading() {
		*l = Levels{packed >> 4 & 3, packed >> 2 & 3, packed & 3}
	}
	return f
}

var levelNames = []string{"none", "low", "moderate", "high"}

// ParseLevels parses levels such as "high/moderate/low". The empty string means "none/none/none".
func ParseLevels(s string) (l Levels, err error) {
	if s == "" {
		return l, nil
	}
	names := strings.Split(s, "/")
	ok := len(names) == len(l)
	for i := range min(len(names), len(l)) {
		at := slices.Index(levelNames, names[i])
		ok = ok && at >= 0
		l[i] = uint8(max(at, 0))
	}
	if !ok {
		return Levels{}, fault.Invalid.New("invalid levels %.60q: use CONFIDENTIALITY/INTEGRITY/AVAILABILITY, each of them none, low, moderate or high, such as high/moderate/low", s)
	}
	return l, nil
}

// String returns the form that ParseLevels accepts.
func (l Levels) String() string {
	return levelNames[l[0]] + "/" + levelNames[l[1]] + "/" + levelNames[l[2]]
}

// Reaches reports whether each of the three levels is at least as high as in other.
func (l Levels) Reaches(other Levels) bool { return l.Highest(other) == l }

// Highest returns the higher of l and other for each of the three levels.
func (l Levels) Highest(other Levels) Levels {
	return Levels{max(l[0], other[0]), max(l[1], other[1]), max(l[2], other[2])}
}

func (l Levels) lowest(other Levels) Levels {
	return Levels{min(l[0], other[0]), min(l[1], other[1]), min(l[2], other[2])}
}

// nodeLevels holds the levels that are set on the node with the id nodeID.
type nodeLevels struct {
	nodeID uint64
	levels Levels
	// ends is when the certification expires, or 0 for never.
	ends     int64
	evidence string
}

func (l *nodeLevels) fields(f kv.Fields) kv.Fields {
	return f.Uint(&l.nodeID).With(l.levels.Fields).Int(&l.ends).Text(&l.evidence)
}

// nodeKey is the unique id of a node (tree.Node.NodeID), as a key.
type nodeKey uint64

// AppendKey implements kv.Key.
func (b nodeKey) AppendKey(key []byte) []byte { return kv.AppendUint64Key(key, uint64(b)) }

var levelTable = kv.NewTable(&Schema, "project/level", (*nodeLevels).fields,
	func(l nodeLevels) nodeKey { return nodeKey(l.nodeID) }, kv.Resident)

// Required returns the levels that p requires: the highest that are set on p or any of its ancestors.
func Required(r kv.Reader, p path.Path) (l Levels) {
	for above := range p.Ancestors() {
		if n := tree.Find(r, above); n != nil {
			if stored, ok := levelTable.Get(r, nodeKey(n.NodeID)); ok {
				l = l.Highest(stored.levels)
			}
		}
	}
	return l
}

// Certified returns the levels that p is certified for at the log time now: the lowest that are set on p or any
// of its ancestors. The result is zero if there is no certification, or if any of them has expired.
func Certified(r kv.Reader, p path.Path, now int64) (l Levels) {
	found := false
	for above := range p.Ancestors() {
		n := tree.Find(r, above)
		if n == nil {
			continue
		}
		stored, ok := levelTable.Get(r, nodeKey(n.NodeID))
		switch {
		case !ok:
			continue
		case stored.ends != 0 && stored.ends <= now:
			return Levels{}
		case !found:
			l, found = stored.levels, true
		}
		l = l.lowest(stored.levels)
	}
	return l
}

// checkKeepsLevels refuses a move that would lower the levels that a node requires. It skips the descendants of
// a renamed or moved node: they keep their parents, whose new paths do not exist yet.
func checkKeepsLevels(tx *command.Tx, from, to path.Path) error {
	if tx.Format < grants.Format || from.Parent() == to.Parent() || tree.Find(tx, to.Parent()) == nil {
		return nil
	}
	own, _ := levelTable.Get(tx, nodeKey(tree.Find(tx, from).NodeID))
	before := Required(tx, from)
	after := Required(tx, to.Parent()).Highest(own.levels)
	if !after.Reaches(before) {
		return fault.Conflict.New("cannot move %[1]s into %[4]s: its required security levels would drop from %[2]s to %[3]s; set its own levels first", from, before, after, to.Parent()).
			With("path", string(from))
	}
	// Other people can lower the levels at the destination. So leaving an ancestor that has levels requires
	// the same permission as lowering them.
	for ancestor := range from.Ancestors() {
		stored, _ := levelTable.Get(tx, nodeKey(tree.Find(tx, ancestor).NodeID))
		if ancestor.Covers(to) || stored.levels == (Levels{}) {
			continue
		}
		if err := acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.Admin, Path: ancestor.Parent()}}); err != nil {
			return err
		}
		if err := acl.CheckGrantEnd(tx, command.Admin, ancestor.Parent(), 0); err != nil {
			return err
		}
	}
	return nil
}

// isCertified reports whether levels on p are a certification, as opposed to a requirement.
func isCertified(p path.Path) bool { return p.Under(tree.Resources) || p.Under(tree.Workloads) }

// MaxEvidence is the maximum length of a certification's evidence, in bytes.
const MaxEvidence = 1024

// SetLevels sets the security levels that a node requires or is certified for.
var SetLevels = command.Since(2, command.Audited(command.Define(&Commands, "project.set_levels", maySetLevels, setLevels),
	func(req *pb.SetLevelsRequest) *command.Note {
		return newNote("set levels of "+req.Path+" to "+req.Levels, req.Path)
	}))

// maySetLevels requires Admin on a node to raise its required levels. Lowering them, or certifying a node,
// requires Admin on its parent.
func maySetLevels(r kv.Reader, req *pb.SetLevelsRequest) ([]command.Need, error) {
	p, err := path.Parse(req.Path)
	if err != nil {
		return nil, err
	}
	next, err := ParseLevels(req.Levels)
	if err != nil {
		return nil, err
	}
	switch {
	case isCertified(p):
	case !p.Under(tree.Projects) && !p.Under(tree.Queues) && !p.Under(tree.Data) && !p.Under(tree.Drives):
		return nil, fault.Invalid.New("cannot set security levels on %s: only projects, queues, drives, data, resources and workloads have them", p)
	case req.ExpiresUnixNanos != 0 || req.Evidence != "":
		return nil, fault.Invalid.New("cannot set an expiry or evidence on %s: they only apply to the certified levels of resources and workloads", p)
	}
	if req.ExpiresUnixNanos < 0 || len(req.Evidence) > MaxEvidence {
		return nil, fault.Invalid.New("the expiry of a certification must not be before 1970, and its evidence must be at most %d bytes long", MaxEvidence)
	}
	needs := []command.Need{{Operation: command.View, Path: p}, {Operation: command.Admin, Path: p.Parent(), Changes: p}}
	if n := tree.Find(r, p); n != nil && !isCertified(p) {
		if current, _ := levelTable.Get(r, nodeKey(n.NodeID)); next.Reaches(current.levels) {
			needs[1].Path = p
		}
	}
	return needs, nil
}

func setLevels(tx *command.Tx, req *pb.SetLevelsRequest) (*pb.SetLevelsResponse, error) {
	p, _ := path.Parse(req.Path)
	n := tree.Find(tx, p)
	if n == nil {
		return nil, command.NotFound(p)
	}
	if command.MustRepeatSettings(tx.Format, req.Replace) {
		if err := command.CheckNothingLeftOut(string(p), storedLevels(tx, n), req); err != nil {
			return nil, err
		}
	}
	levels, _ := ParseLevels(req.Levels)
	if req.Levels == "" {
		levelTable.Delete(tx.Tx, nodeKey(n.NodeID))
	} else {
		levelTable.Put(tx.Tx, nodeLevels{nodeID: n.NodeID, levels: levels, ends: req.ExpiresUnixNanos, evidence: req.Evidence})
	}
	return &pb.SetLevelsResponse{Index: tx.Index}, nil
}

// storedLevels returns the settings of a node as the request that would set them.
func storedLevels(r kv.Reader, n *tree.Node) *pb.SetLevelsRequest {
	stored, ok := levelTable.Get(r, nodeKey(n.NodeID))
	if !ok {
		return &pb.SetLevelsRequest{}
	}
	return &pb.SetLevelsRequest{Levels: stored.levels.String(), ExpiresUnixNanos: stored.ends, Evidence: stored.evidence}
}

// ShowLevels returns a node's own security levels, and its effective ones.
var ShowLevels = command.DefineQuery(&Commands, "project.levels", maySeeLevels, showLevels)

func maySeeLevels(_ kv.Reader, req *pb.LevelsRequest) ([]command.Need, error) {
	p, err := path.Parse(req.Path)
	return []command.Need{{Operation: command.View, Path: p}}, err
}

func showLevels(v *command.ReadView, req *pb.LevelsRequest) (*pb.LevelsResponse, error) {
	p, _ := path.Parse(req.Path)
	n := tree.Find(v, p)
	if n == nil {
		return nil, command.NotFound(p)
	}
	res := &pb.LevelsResponse{Path: string(p)}
	if stored, ok := levelTable.Get(v, nodeKey(n.NodeID)); ok {
		res.Levels, res.ExpiresUnixNanos, res.Evidence = stored.levels.String(), stored.ends, stored.evidence
	}
	res.Counts = effectiveLevels(v, p).String()
	return res, nil
}

func effectiveLevels(v *command.ReadView, p path.Path) Levels {
	switch {
	case isCertified(p):
		return Certified(v, p, v.Time)
	case p.Under(tree.Drives): // a drive also requires the levels of its project
		inProject := tree.Projects + p[len(tree.Drives):]
		return Required(v, p).Highest(Required(v, inProject))
	}
	return Required(v, p)
}
