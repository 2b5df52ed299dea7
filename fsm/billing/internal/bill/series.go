package bill

import (
	"crypto/sha256"
	"strings"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

// Series groups the records with the same project, plan, instance and labels.
type Series struct {
	ID SeriesID
	SeriesNames
	schema.Paths
}

// Fields implements [kv.Layout].
func (s *Series) Fields(f kv.Fields) kv.Fields {
	f = f.Array(s.ID[:]).Uint(&s.Project, &s.Resource).Text(&s.Plan, &s.Instance, &s.Space, &s.Consumer)
	f = f.Path(&s.ProjectPath, &s.ResourcePath)
	if f.End(s.hasFirstConsumer()) {
		return f
	}
	return f.Int(&s.Since).Array(s.erased[:])
}

// PlanKey returns the project and plan of the series.
func (s *Series) PlanKey() schema.ProjectPlanKey {
	return schema.ProjectPlanKey{Project: s.Project, Resource: s.Resource, Plan: s.Plan}
}

// IsOfQueue reports whether the instance is a queue, as it is for jobs that are paid without a bill.
func (s *Series) IsOfQueue() bool { return strings.HasPrefix(s.Instance, "/queue/") }

// MovedTo returns the series in another project, without its id.
func (s Series) MovedTo(to *tree.Node) *Series {
	s.Project, s.ProjectPath = to.NodeID, to.Path
	return &s
}

// SeriesID is the hash of a series' SeriesNames.
type SeriesID [16]byte

// AppendKey implements kv.Key.
func (id SeriesID) AppendKey(b []byte) []byte { return append(b, id[:]...) }

// SeriesNames identify a series. Project and Resource are the unique ids (NodeID) of their nodes. Consumer is the name of
// the user as the provider reports it, such as a login.
type SeriesNames struct {
	Project, Resource               uint64
	Plan, Instance, Space, Consumer string
	// Since tells apart people who had the same consumer name at different times. It is when the name last passed to
	// another holder before the usage, or 0 if it never did. See package tenure.
	Since int64
	// erased is the consumer's original id, if EraseConsumer has replaced the name with a pseudonym.
	erased ConsumerID
}

func (n *SeriesNames) hasFirstConsumer() bool { return n.Since == 0 && n.erased == ConsumerID{} }

// HeldName is a consumer's name, with the start of the period in which one person, or nobody, held that name.
type HeldName struct {
	Name  string
	Since int64
}

// HeldName returns the consumer.
func (n *SeriesNames) HeldName() HeldName { return HeldName{n.Consumer, n.Since} }

// ConsumerID is the hash of a HeldName.
type ConsumerID [16]byte

// AppendKey implements kv.Key.
func (id ConsumerID) AppendKey(b []byte) []byte { return append(b, id[:]...) }

// ConsumerID identifies the consumer, also after EraseConsumer.
func (n *SeriesNames) ConsumerID() ConsumerID {
	if n.erased != (ConsumerID{}) {
		return n.erased
	}
	var room [128]byte
	hash := sha256.Sum256(append(kv.AppendUint64Key(room[:0], uint64(n.Since)), n.Consumer...))
	return ConsumerID(hash[:])
}

// EraseConsumer replaces the consumer's name. The series keeps its id.
func (s *Series) EraseConsumer(pseudonym string) {
	s.erased = s.ConsumerID()
	s.Consumer = pseudonym
}

// Hash returns the id of the series with these names.
func (n *SeriesNames) Hash() (id SeriesID) {
	b := kv.AppendUint(kv.AppendUint(nil, n.Project), n.Resource)
	for _, s := range [...]string{n.Plan, n.Instance, n.Space, n.Consumer} {
		b = kv.AppendString(b, s)
	}
	if !n.hasFirstConsumer() {
		b = n.erased.AppendKey(kv.AppendUint(b, uint64(n.Since)))
	}
	h := sha256.Sum256(b)
	copy(id[:], h[:])
	return id
}

var (
	// AllSeries has every series, also after its records have expired.
	AllSeries = kv.NewTable(&schema.Tables, "usage/series", (*Series).Fields,
		func(s Series) SeriesID { return s.ID }, 0)

	// SeriesByProject finds the series of a project.
	SeriesByProject = kv.NewIndex(&schema.Tables, AllSeries, "usage/series_by_project",
		func(s Series, add func(schema.NodeID)) { add(schema.NodeID(s.Project)) })

	// SeriesByResource finds the series of a resource.
	SeriesByResource = kv.NewIndex(&schema.Tables, AllSeries, "usage/series_by_resource",
		func(s Series, add func(schema.NodeID)) { add(schema.NodeID(s.Resource)) })
)
