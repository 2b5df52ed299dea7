package report

import (
	"cmp"

	"acquired/fsm/acl"
	"acquired/fsm/acl/past"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The queries about single records.
var (
	// Records lists counted or voided records.
	Records = command.DefineQuery(&schema.Commands, "usage.records", maySeeRecords, listRecords)
	// Failed lists the records that could not be counted.
	Failed = command.DefineQuery(&schema.Commands, "usage.failed", maySeeFailed, listFailed)
)

func maySeeRecords(_ kv.Reader, req *pb.UsageRecordsRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if _, err := schema.DecodeCursor(req.Cursor, (*bill.RecordKey).Fields); err != nil {
		return nil, err
	}
	switch {
	case req.Project == "" && req.Resource == "":
		return nil, fault.Invalid.New("a project or a resource is required")
	case req.Id != "" && req.Resource == "":
		return nil, fault.Invalid.New("a resource is required when a record id is given")
	case req.Id == "" && req.Source != "":
		return nil, fault.Invalid.New("a record id is required when a source is given")
	}
	return mayReadSome(req.Project, req.Resource)
}

func listRecords(v *command.ReadView, req *pb.UsageRecordsRequest) (*pb.UsageRecordsResponse, error) {
	limit, _ := command.Lines(req.Limit)
	scope, _ := meter.ParseScope(req.Project, req.Resource)
	if err := scope.CheckExists(v); err != nil {
		return nil, err
	}
	after, _ := schema.DecodeCursor(req.Cursor, (*bill.RecordKey).Fields)
	if after.End == 0 {
		after.End = cmp.Or(req.UntilUnixNanos, schema.MaxTime)
	}
	res := &pb.UsageRecordsResponse{}
	viewer := newRecordViewer(v)
	examined := 0
	for r := range scope.Records(v, req, after) {
		if len(res.Records) == limit || examined == schema.MaxReadPerPage {
			res.Cursor = schema.EncodeCursor(after.Fields)
			break
		}
		examined++
		after = r.Key
		s := viewer.seriesOf(r.Series)
		if req.Voided && req.Id != "" && (r.ID != req.Id || req.Source != "" && r.Source != req.Source) {
			continue
		}
		if scope.Resource != "" && s.ResourcePath != scope.Resource {
			continue
		}
		if shown := viewer.show(&r, s); shown != nil {
			res.Records = append(res.Records, shown)
		}
	}
	if len(res.Records) == 0 && req.Cursor == "" {
		if err := scope.CheckReadable(v); err != nil {
			return nil, err
		}
		if req.Id != "" && res.Cursor == "" {
			return nil, fault.NotFound.New("usage record %s not found", fault.Quote(req.Id)).With("id", req.Id)
		}
	}
	return res, nil
}

// A recordViewer shows records to the caller of one query.
type recordViewer struct {
	v       *command.ReadView
	names   *acl.Names
	keys    *meter.KeyNames
	history *acl.History

	// The rest caches what many records have in common. isReadable is by the NodeID of the project and of the resource.
	series     map[bill.SeriesID]*bill.Series
	versions   map[priceplan.ID]*priceplan.Version
	sources    map[string]string
	isReadable map[[2]uint64]bool
}

func newRecordViewer(v *command.ReadView) *recordViewer {
	return &recordViewer{
		v: v, names: acl.NamesFor(v, &v.Caller, v.Time), keys: meter.KeyNamesFor(v), history: acl.HistoryFor(v),
		series:     make(map[bill.SeriesID]*bill.Series),
		versions:   make(map[priceplan.ID]*priceplan.Version),
		sources:    make(map[string]string),
		isReadable: make(map[[2]uint64]bool),
	}
}

// seriesOf returns a series, which is empty if it does not exist.
func (viewer *recordViewer) seriesOf(id bill.SeriesID) *bill.Series {
	if known := viewer.series[id]; known != nil {
		return known
	}
	s, _ := bill.AllSeries.Get(viewer.v, id)
	viewer.series[id] = &s
	return &s
}

func (viewer *recordViewer) versionOf(id priceplan.ID) *priceplan.Version {
	version := viewer.versions[id]
	if version == nil {
		version = priceplan.VersionByID(viewer.v, id)
		viewer.versions[id] = version
	}
	return version
}

func (viewer *recordViewer) redactedSource(source string) string {
	shown, isKnown := viewer.sources[source]
	if !isKnown {
		shown = viewer.names.In(source)
		viewer.sources[source] = shown
	}
	return shown
}

// mayRead reports whether the caller may Read the project or the resource of a series.
func (viewer *recordViewer) mayRead(s *bill.Series) bool {
	key := [2]uint64{s.Project, s.Resource}
	isReadable, isKnown := viewer.isReadable[key]
	if !isKnown {
		isReadable = s.IsReadable(viewer.history, s.PlanKey())
		viewer.isReadable[key] = isReadable
	}
	return isReadable
}

// show returns a record of a series, or nil if it is hidden. A record is visible to callers who may read its project or
// resource, and to the caller who sent or imported it.
func (viewer *recordViewer) show(r *bill.Record, s *bill.Series) *pb.CountedUsage {
	v := viewer.v
	importName, isCallersImport := meter.ImportOf(v, r)
	if !viewer.mayRead(s) && !r.SentByCaller(v) && !isCallersImport {
		return nil
	}
	shown := r.DescribeWith(viewer.versionOf(r.VersionID(s)), viewer.redactedSource(r.Source), s, viewer.names)
	shown.Key = r.Key.ID.String()
	shown.ImportName = importName
	shown.AccessKey = viewer.keys.OfRecord(r, s)
	shown.VoidedBy = past.AuthorAt(v, viewer.names, r.Void.By, r.Void.When)
	return shown
}

func maySeeFailed(_ kv.Reader, req *pb.FailedUsageRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if _, err := schema.DecodeCursor(req.Cursor, (*command.ID).Fields); err != nil {
		return nil, err
	}
	if _, err := schema.ParseResource(req.Resource); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

func listFailed(v *command.ReadView, req *pb.FailedUsageRequest) (*pb.FailedUsageResponse, error) {
	limit, _ := command.Lines(req.Limit)
	resource, _ := schema.ParseResource(req.Resource)
	err := acl.Any(v, &v.Caller, v.Time,
		command.Need{Operation: command.Read, Path: resource}, command.Need{Operation: command.Admin, Path: resource})
	if err != nil {
		return nil, err
	}
	n := tree.Find(v, resource)
	if n == nil {
		return nil, command.NotFound(resource)
	}
	after, _ := schema.DecodeCursor(req.Cursor, (*command.ID).Fields)
	res := &pb.FailedUsageResponse{}
	names := acl.NamesFor(v, &v.Caller, v.Time)
	for f := range meter.FailuresByResource.Scan(v, schema.NodeID(n.NodeID), after, false) {
		if len(res.Failed) == limit {
			res.Cursor = schema.EncodeCursor(after.Fields)
			break
		}
		after = f.ID
		sent := f.Submitted.Describe()
		sent.Source = names.In(sent.Source)
		res.Failed = append(res.Failed, &pb.FailedUsage{Record: sent, Reason: f.Reason, UnixNanos: f.When})
	}
	return res, nil
}
