package bill

import (
	"crypto/sha256"
	"strings"

	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
)

// Series groups the records with the same project, plan, instance and labels.
type Series struct {
	ID SeriesID
	SeriesNames
	schema.Paths
}

// Fields is its [kv.Layout].
func (s *Series) Fields(f kv.Fields) kv.Fields {
	f = f.Array(s.ID[:]).Uint(&s.Project, &s.Resource).Text(&s.Plan, &s.Instance, &s.Space, &s.Consumer)
	return f.Path(&s.ProjectPath, &s.ResourcePath)
}

// PlanKey returns the project and plan of the series.
func (s *Series) PlanKey() schema.ProjectPlanKey {
	return schema.ProjectPlanKey{Project: s.Project, Resource: s.Resource, Plan: s.Plan}
}

// IsOfQueue reports whether the instance is a queue, as it is for jobs that are paid without a bill.
func (s *Series) IsOfQueue() bool { return strings.HasPrefix(s.Instance, "/queue/") }

// MovedTo returns the series in another project, without its id.
func (s Series) MovedTo(to *tree.Node) *Series {
	s.Project, s.ProjectPath = to.Born, to.Path
	return &s
}

// SeriesID is the hash of the names.
type SeriesID [16]byte

// AppendKey implements kv.Key.
func (id SeriesID) AppendKey(b []byte) []byte { return append(b, id[:]...) }

// SeriesNames identify a series.
type SeriesNames struct {
	Project, Resource               uint64
	Plan, Instance, Space, Consumer string
}

// Hash returns the id of the series with these names.
func (n *SeriesNames) Hash() (id SeriesID) {
	b := kv.AppendUint(kv.AppendUint(nil, n.Project), n.Resource)
	for _, s := range [...]string{n.Plan, n.Instance, n.Space, n.Consumer} {
		b = kv.AppendString(b, s)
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
