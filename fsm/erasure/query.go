package erasure

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/history"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

// This file has the two queries that search all records for one person: the export of the person's data, and the
// preview of an erasure. Both are paged by the amount of work, because most records do not match.

// A page ends after about a second of work, or with this many bytes of records.
const (
	workPerPage  = worklimit.Query / 12
	bytesPerPage = 1 << 20
)

// search is one page of an export or a preview.
type search struct {
	v *command.ReadView
	*catalog
	*matcher
	from cursor
	// workLimit is the meter's reading at which the page ends.
	workLimit int64
}

func newSearch(v *command.ReadView, user, cursorText string) (*search, error) {
	from, err := parseCursor(cursorText)
	if err != nil {
		return nil, err
	}
	format := system.CurrentFormat(v)
	users := readCensus(v.Trial(format))
	id, err := users.find(user)
	if err != nil {
		return nil, err
	}
	p, err := users.identify(id)
	if err != nil {
		return nil, err
	}
	return &search{v: v, catalog: newCatalog(), matcher: newMatcher(*p, format), from: from}, nil
}

// isPageFull is false on its first call, so that every page makes progress.
func (s *search) isPageFull() bool {
	used := kv.MeterOf(s.v).Used()
	s.workLimit = cmp.Or(s.workLimit, used+workPerPage)
	return used > s.workLimit
}

func (s *search) subject() *pb.DataSubject {
	subject := &pb.DataSubject{
		Id: s.ID, Alias: s.Alias, Logins: s.Logins, Names: s.Names, Addresses: s.Addresses, Removed: nodeOf(s.v, s.Person) == nil,
	}
	for _, at := range s.Paths() {
		subject.Paths = append(subject.Paths, string(at))
	}
	return subject
}

func export(v *command.ReadView, req *pb.ExportPersonRequest) (*pb.ExportPersonResponse, error) {
	s, err := newSearch(v, req.User, req.Cursor)
	if err != nil {
		return nil, err
	}
	res := &pb.ExportPersonResponse{Subject: s.subject()}
	size := 0
	for row, rule := range s.rows(v, s.from) {
		if s.isPageFull() || size > bytesPerPage {
			res.Cursor = cursor{row.Table(), row.Key()}.String()
			break
		}
		if !s.mayConcern(v, row, rule) || !s.owns(v, row, rule) {
			continue
		}
		for _, described := range s.describe(row, rule) {
			if len(described.Fields) > 0 {
				record := &pb.PersonalRecord{Kind: rule.Kind, Fields: described.Fields}
				res.Records = append(res.Records, record)
				size += proto.Size(record)
			}
		}
	}
	return res, nil
}

// describe converts a record for the export. It uses the table's Export rule, or else the record's description for
// the audit log, or else only its paths. It never falls back on raw texts or bytes, which could be secrets.
func (s *search) describe(row kv.Row, rule *personal.TableRule) []personal.Record {
	var out personal.Record
	if rule.Export != nil {
		rule.Export(s.v, s.Person, row.Record, &out)
		return []personal.Record{out}
	}
	if audited := describeAsAudited(s.v, row); len(audited) > 0 {
		return audited
	}
	for _, value := range row.Values() {
		if value.Kind == kv.PathValue {
			out.Text("path", value.Text)
		}
	}
	return []personal.Record{out}
}

func describeAsAudited(r kv.Reader, row kv.Row) (records []personal.Record) {
	var set facts.Set
	for _, watcher := range facts.Watchers() {
		if watcher.Table == row.Table() {
			watcher.Describe(r, row.Record, &set)
		}
	}
	for _, object := range set.Objects {
		var out personal.Record
		out.Text("type", object.Kind).Text("name", object.Name).Path("path", object.Node.Path)
		if object.For != nil {
			out.Path("for", object.For.Path)
		}
		for _, field := range object.Fields {
			out.Text(field.Name, field.Value)
		}
		records = append(records, out)
	}
	return records
}

// preview runs the erasure on a copy of the state.
func preview(v *command.ReadView, req *pb.PreviewErasureRequest) (*pb.PreviewErasureResponse, error) {
	s, err := newSearch(v, req.User, req.Cursor)
	if err != nil {
		return nil, err
	}
	trial := v.Trial(system.CurrentFormat(v))
	trial.Caller.Operator = true // a two-person rule must not hide the preview from either of the two
	if err := removeIfAllowed(trial, s.Person); err != nil {
		return nil, err
	}
	endStep(trial, s.Person)
	res := &pb.PreviewErasureResponse{Subject: s.subject()}
	for row, rule := range s.rows(v, s.from) {
		if s.isPageFull() {
			res.Cursor = cursor{row.Table(), row.Key()}.String()
			return res, nil
		}
		// Skip the history's records of changes. The keys that they list follow from the earlier versions of
		// records, which previewHistory counts.
		if kv.CauseIn(row.Record) == nil && s.mayConcern(v, row, rule) {
			changed, remaining := s.eraseRow(trial, row, rule)
			addCount(res, rule.Kind, changed, remaining)
		}
	}
	s.previewHistory(trial, res)
	return res, nil
}

func (s *search) previewHistory(trial *command.Tx, res *pb.PreviewErasureResponse) {
	for version := range s.v.Overlay().PastRows(s.from.keyIn(inHistory)) {
		if s.isPageFull() {
			res.Cursor = cursor{inHistory, version.Position}.String()
			return
		}
		rule := s.rules[version.Table()]
		if version.Record != nil && s.mayConcern(s.v, version.Row, rule) {
			result, _ := s.erased(trial, version.Row, rule)
			addCount(res, history.PersonalKind, !isSame(version.Row, result), s.mention(result))
		}
	}
}

func addCount(res *pb.PreviewErasureResponse, kind string, changed bool, remaining string) {
	if !changed && remaining == "" {
		return
	}
	i := slices.IndexFunc(res.Counts, func(c *pb.ErasureCount) bool { return c.Kind == kind })
	if i < 0 {
		i = len(res.Counts)
		res.Counts = append(res.Counts, &pb.ErasureCount{Kind: kind})
	}
	count := res.Counts[i]
	if changed {
		count.Erased++
	}
	if remaining != "" {
		count.Remaining++
	}
	// Show an example only if it is a path. Any other text around the name could be part of a secret.
	if _, err := path.Parse(remaining); err == nil {
		count.Example = cmp.Or(count.Example, remaining)
	}
}
