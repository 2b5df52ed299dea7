package feed

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/input"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/erasure"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
)

// Changes returns a page of the feed. It is [Page] as a query.
var Changes = command.DefineQuery(&Commands, "feed.changes", command.Public[*pb.FeedChangesRequest], Page)

// A page ends at the first of these limits. They keep it well within those of one message of a stream.
const (
	maxChanges   = 1000
	maxPageBytes = 512 << 10
	// maxExamined counts hidden changes too.
	maxExamined = 10_000
	maxPageWork = 1_000_000
)

// A sourceID orders the changes of one log entry. The numbers are part of cursors.
type sourceID uint8

const (
	settingSource sourceID = iota
	journalSource
	erasedJournalSource
	usageSource
	jobSource
	erasedSource
)

// An indexedSource is a table of the index. The only other source is the journal.
type indexedSource struct {
	id        sourceID
	kind      string
	rows      *rowTable
	newReader func(v *command.ReadView, under path.Path) command.FeedReader
}

var indexedSources = []indexedSource{
	{settingSource, api.FeedSetting, settingRows, ledger.SettingFeedReader},
	{erasedJournalSource, api.FeedJournal, journalRows, ledger.ErasedFeedReader},
	{usageSource, api.FeedUsage, usageRows, billing.FeedReader},
	{jobSource, api.FeedJob, jobRows, job.FeedReader},
	{erasedSource, api.FeedErased, erasedRows, erasedReader},
}

var allKinds = []string{api.FeedSetting, api.FeedJournal, api.FeedUsage, api.FeedJob, api.FeedErased}

// erasedReader reads the items of both domains that report erasures. Only those of usage have an Access.
func erasedReader(v *command.ReadView, under path.Path) command.FeedReader {
	readConsumer, readPerson := billing.ErasedFeedReader(v, under), erasure.FeedReader(v)
	return func(item *command.FeedItem) *pb.FeedChange {
		if len(item.Access) > 0 {
			return readConsumer(item)
		}
		return readPerson(item)
	}
}

// Page returns the changes after the request's cursor that v.Caller may see. It validates and authorizes the request,
// but does not check the caller's credential: fsm.Ask with [Changes] does that too.
func Page(v *command.ReadView, req *pb.FeedChangesRequest) (*pb.FeedChangesResponse, error) {
	limit, err := input.PageSize(req.Limit, maxChanges, maxChanges)
	if err != nil {
		return nil, err
	}
	kinds, err := parseKinds(v, req.Kinds)
	if err != nil {
		return nil, err
	}
	under, err := parseUnder(v, req.Under)
	if err != nil {
		return nil, err
	}
	h := heads.Ref(v, theHead)
	if h == nil {
		return nil, fault.Unserved(fault.Definite, "the feed of changes needs format %d: upgrade every node, then run `acquired cluster upgrade`", Format).
			With("needs_format", strconv.Itoa(Format))
	}
	start, err := h.startOf(v, req.Cursor, slices.Contains(kinds, api.FeedSetting))
	if err != nil {
		return nil, err
	}
	p := page{v: v, under: under, limit: limit, at: start, workBefore: kv.MeterOf(v).Used()}
	done := p.fill(kinds)
	if done && p.at.isBefore(endOf(v.Index)) { // a node that is behind the cursor returns it unchanged
		p.at = endOf(v.Index)
	}
	return &pb.FeedChangesResponse{Changes: p.changes, Cursor: h.formatCursor(p.at), Done: done}, nil
}

// parseKinds returns the kinds that a request asks for.
func parseKinds(v *command.ReadView, kinds []string) ([]string, error) {
	for _, kind := range kinds {
		if !slices.Contains(allKinds, kind) {
			return nil, fault.Invalid.New("invalid kind of change %s: use %s", fault.Quote(kind), strings.Join(allKinds, ", "))
		}
	}
	if len(kinds) == 0 {
		kinds = allKinds
	}
	// Leaving these kinds out silently would pass for a feed in which nothing happens.
	limits := identity.LimitsOf(v, &v.Caller)
	for _, read := range []struct{ kind, query string }{{api.FeedSetting, ledger.Audit.Name}, {api.FeedJournal, ledger.Journal.Name}} {
		if err := limits.CheckCall(read.query, true); err != nil && slices.Contains(kinds, read.kind) {
			return nil, fault.In("kind "+read.kind, err)
		}
	}
	return kinds, nil
}

// parseUnder returns the subtree that a request asks for.
func parseUnder(v *command.ReadView, text string) (path.Path, error) {
	if text == "" {
		return path.Root, nil
	}
	under, err := path.Parse(text)
	if err != nil {
		return "", fault.In("under", err)
	}
	if err := acl.Allow(v, &v.Caller, v.Time, []command.Need{{Operation: command.View, Path: under}}); err != nil {
		return "", err
	}
	if tree.Find(v, under) == nil {
		return "", command.NotFound(under)
	}
	return under, nil
}

// A page merges the sources.
type page struct {
	v     *command.ReadView
	under path.Path
	limit int
	// scans are those that have items left.
	scans []*scan

	changes []*pb.FeedChange
	// at is the position of the last change that was examined.
	at              position
	examined, bytes int
	workBefore      int64
}

// fill adds changes until the page is full, and reports whether it has reached the end of the feed.
func (p *page) fill(kinds []string) (done bool) {
	for i := range indexedSources {
		source := &indexedSources[i]
		if !slices.Contains(kinds, source.kind) {
			continue
		}
		if s := newScan(p.v, source, p.at); s != nil {
			s.read = source.newReader(p.v, p.under)
			p.scans = append(p.scans, s)
		}
	}
	if slices.Contains(kinds, api.FeedJournal) {
		for id, change := range ledger.FeedEntries(p.v, p.under, lastJournalID(p.at)) {
			at := position{index: id.Index, source: journalSource, number: id.Counter}
			if !p.addIndexedBefore(at) || !p.add(at, api.FeedJournal, change) {
				return false
			}
		}
	}
	return p.addIndexedBefore(endOf(p.v.Index))
}

// lastJournalID returns the id after which the journal continues from a position. No entry has the counter 0.
func lastJournalID(at position) command.ID {
	switch {
	case at.source < journalSource:
		return command.ID{Index: at.index}
	case at.source == journalSource:
		return command.ID{Index: at.index, Counter: at.number}
	}
	return command.ID{Index: at.index, Counter: math.MaxUint32}
}

// addIndexedBefore adds the items of the index that precede a position, and reports whether all had room.
func (p *page) addIndexedBefore(end position) bool {
	for len(p.scans) > 0 {
		first := 0
		for i, s := range p.scans {
			if s.position().isBefore(p.scans[first].position()) {
				first = i
			}
		}
		s := p.scans[first]
		if !s.position().isBefore(end) {
			break
		}
		if !p.add(s.position(), s.source.kind, s.describe()) {
			return false
		}
		if !s.advance(p.v) {
			p.scans = slices.Delete(p.scans, first, first+1)
		}
	}
	return true
}

// add moves past a change, which is nil if it is hidden. It returns false instead if the page is full. The first change
// always has room, so that every page makes progress.
func (p *page) add(at position, kind string, change *pb.FeedChange) bool {
	isSpent := p.examined == maxExamined || kv.MeterOf(p.v).Used()-p.workBefore > maxPageWork
	if isSpent && p.examined > 0 {
		return false
	}
	if change != nil {
		change.Index, change.Kind = at.index, kind
		size := proto.Size(change)
		if len(p.changes) == p.limit || len(p.changes) > 0 && p.bytes+size > maxPageBytes {
			return false
		}
		p.changes = append(p.changes, change)
		p.bytes += size
	}
	p.examined++
	p.at = at
	return true
}

// maxBufferedItems is about how many items a scan reads ahead.
const maxBufferedItems = 128

// A scan walks the items of one table. Its current item is rows[0].items[offset].
type scan struct {
	source *indexedSource
	read   command.FeedReader
	rows   []row
	offset int
}

// newScan returns a scan at the first item after a position, or nil if there is none.
func newScan(r kv.Reader, source *indexedSource, after position) *scan {
	next := command.ID{Index: after.index}
	switch {
	case after.source == source.id:
		next.Counter = after.number + 1
	case after.source > source.id:
		next.Index++
	}
	s := &scan{source: source}
	if !s.seek(r, next) {
		return nil
	}
	return s
}

// seek moves to the item with an index and a number, or else to the next one. It reports whether there is any.
func (s *scan) seek(r kv.Reader, to command.ID) bool {
	firstRow := command.ID{Index: to.Index, Counter: to.Counter - to.Counter%itemsPerRow}
	s.rows, s.offset = nil, 0
	buffered := 0
	for found := range s.source.rows.From(r, firstRow) {
		if found.key == firstRow {
			passed := int(to.Counter - firstRow.Counter)
			if passed >= len(found.items) {
				continue
			}
			s.offset = passed
		}
		s.rows = append(s.rows, found)
		buffered += len(found.items)
		if buffered >= maxBufferedItems {
			break
		}
	}
	return len(s.rows) > 0
}

// advance moves to the next item, and reports whether there is one.
func (s *scan) advance(r kv.Reader) bool {
	current := s.rows[0]
	s.offset++
	if s.offset < len(current.items) {
		return true
	}
	s.rows, s.offset = s.rows[1:], 0
	return len(s.rows) > 0 || s.seek(r, command.ID{Index: current.key.Index, Counter: current.key.Counter + itemsPerRow})
}

func (s *scan) position() position {
	key := s.rows[0].key
	return position{index: key.Index, source: s.source.id, number: key.Counter + uint32(s.offset)}
}

// describe returns the current item as a change, or nil if it is hidden.
func (s *scan) describe() *pb.FeedChange {
	change := s.read(&s.rows[0].items[s.offset])
	if change != nil {
		change.UnixNanos = s.rows[0].time
	}
	return change
}
