package workload

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/prototext"

	"acquired/client"
	"acquired/jepsen/internal/testbed"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// mirrorTimeout moves a mirror to the next node. An idle stream gets a page every 5 seconds.
const mirrorTimeout = 8 * time.Second

// A mirror is one client's copy.
type mirror struct {
	conns    testbed.Conns
	caller   string
	node     int
	streams  bool
	pageSize uint32

	// cursor is empty until the copy has started from the lists.
	cursor string
	copy   contents
	// index is that of the last change.
	index uint64
	// violation is the first wrong answer.
	violation         error
	changes, restarts int
}

// contents describes each journal entry, usage record and job, by kind and key.
type contents map[string]string

func (c contents) putEntry(e *pb.JournalEntry) {
	c[fmt.Sprintf("journal %d.%d", e.Index, e.Counter)] = fmt.Sprintln(e.Kind, e.Id, e.Debit, e.Credit, e.Amount, e.Description)
}

func (c contents) putRecord(r *pb.CountedUsage) { c["usage "+r.Key] = prototext.Format(r) }

// putJob leaves out what changes with the time, such as the place in the queue.
func (c contents) putJob(j *pb.JobDescription) {
	c["job "+j.Id] = fmt.Sprintln(j.Queue, j.State, j.Outcome)
}

func (m *mirror) conn() grpc.ClientConnInterface { return m.conns[m.node] }

// run copies until ctx ends. It changes the node after each stream and each page.
func (m *mirror) run(ctx context.Context) {
	for ctx.Err() == nil && m.violation == nil {
		var done bool
		var err error
		if m.streams && m.cursor != "" {
			err = m.readStream(ctx)
		} else {
			done, err = m.readPage(ctx)
		}
		m.moveOn(err)
		if done || err != nil {
			time.Sleep(retryPause)
		}
	}
}

// moveOn goes to the next node, and starts again if the cursor was refused for a good reason.
func (m *mirror) moveOn(err error) {
	m.node = (m.node + 1) % len(m.conns)
	refusal, isFault := errors.AsType[*fault.Fault](fault.FromGRPC(err))
	if !isFault || refusal.Kind != fault.Conflict {
		return
	}
	if reason := refusal.Details["reason"]; reason != "restored" && reason != "upgraded" {
		m.violation = fmt.Errorf("the cursor was refused: %w", err)
	}
	m.cursor = ""
	m.restarts++
}

// start takes a cursor, and then lists everything.
func (m *mirror) start(ctx context.Context) error {
	page, err := pb.NewFeedClient(m.conn()).Changes(ctx, &pb.FeedChangesRequest{})
	if err != nil {
		return err
	}
	listed, err := m.list(ctx)
	if err != nil {
		return err
	}
	m.cursor, m.copy, m.index = page.Cursor, listed, 0
	return nil
}

func (m *mirror) readPage(ctx context.Context) (done bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, mirrorTimeout)
	defer cancel()
	if m.cursor == "" {
		return false, m.start(ctx)
	}
	page, err := pb.NewFeedClient(m.conn()).Changes(ctx, &pb.FeedChangesRequest{Cursor: m.cursor, Limit: m.pageSize})
	if err != nil {
		return false, err
	}
	m.apply(page)
	return page.Done, nil
}

// readStream returns the error that ends the stream.
func (m *mirror) readStream(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(mirrorTimeout, cancel)
	defer silence.Stop()
	stream, err := pb.NewFeedClient(m.conn()).Follow(ctx, &pb.FeedChangesRequest{Cursor: m.cursor, Limit: m.pageSize})
	if err != nil {
		return err
	}
	for {
		page, err := stream.Recv()
		if err != nil {
			return err
		}
		silence.Reset(mirrorTimeout)
		m.apply(page)
	}
}

func (m *mirror) apply(page *pb.FeedChangesResponse) {
	for _, change := range page.Changes {
		if err := m.checkChange(change); err != nil && m.violation == nil {
			m.violation = err
		}
		m.index = change.Index
		m.changes++
		switch {
		case change.Journal != nil:
			m.copy.putEntry(change.Journal)
		case change.Usage != nil && change.Usage.VoidedUnixNanos == 0:
			m.copy.putRecord(change.Usage)
		case change.Job != nil:
			m.copy.putJob(change.Job)
		default:
			delete(m.copy, change.Kind+" "+change.Key)
		}
	}
	m.cursor = page.Cursor
}

func (m *mirror) checkChange(change *pb.FeedChange) error {
	if change.Index < m.index {
		return fmt.Errorf("a change of index %d came after one of index %d", change.Index, m.index)
	}
	isAboutData := change.Journal != nil || change.Usage != nil || change.Job != nil
	if m.caller == mirrorUser && isAboutData && strings.Contains(change.String(), string(hiddenTenant)) {
		return fmt.Errorf("it got a change that it may not see: %v", change)
	}
	return nil
}

// finish catches up, and compares the copy with the lists. Holds and allocations go on expiring after the load has
// stopped, so it tries until the lists are the same before and after it has caught up.
func (m *mirror) finish(ctx context.Context) error {
	var lastErr error
	for m.violation == nil {
		truth, isStable, err := m.catchUpBetweenLists(ctx)
		if isStable && m.violation == nil {
			return m.copy.compare(truth)
		}
		if ctx.Err() != nil {
			return fmt.Errorf("it did not catch up: %w", errors.Join(lastErr, ctx.Err()))
		}
		lastErr = err
		m.moveOn(err)
	}
	return m.violation
}

func (m *mirror) catchUpBetweenLists(ctx context.Context) (truth contents, isStable bool, err error) {
	before, err := m.list(ctx)
	for done := false; !done && err == nil; {
		done, err = m.readPage(ctx)
	}
	if err != nil {
		return nil, false, err
	}
	after, err := m.list(ctx)
	return after, err == nil && maps.Equal(before, after), err
}

func (c contents) compare(truth contents) error {
	if len(truth) == 0 {
		return errors.New("the lists are empty, so they prove nothing")
	}
	keys := slices.Concat(slices.Collect(maps.Keys(c)), slices.Collect(maps.Keys(truth)))
	slices.Sort(keys)
	for _, key := range keys {
		if c[key] != truth[key] {
			return fmt.Errorf("%s is %q in the copy, but %q in the cluster", key, c[key], truth[key])
		}
	}
	return nil
}

// A listScope names the lists that together have everything that a caller can see.
type listScope struct {
	accounts string
	records  []*pb.UsageRecordsRequest
	queues   []string
}

func (m *mirror) scope(ctx context.Context) (listScope, error) {
	if m.caller == mirrorUser {
		records := &pb.UsageRecordsRequest{Project: shownTenant.project(), Limit: 1000}
		return listScope{accounts: shownTenant.account(), records: []*pb.UsageRecordsRequest{records}, queues: []string{shownTenant.queue()}}, nil
	}
	var scope listScope
	resources, errResources := pb.NewClaimClient(m.conn()).Resources(ctx, &pb.ResourcesRequest{})
	for _, r := range resources.GetResources() {
		scope.records = append(scope.records, &pb.UsageRecordsRequest{Resource: r.Path, Limit: 1000})
	}
	queues, errQueues := pb.NewJobClient(m.conn()).Queues(ctx, &pb.QueuesRequest{})
	for _, q := range queues.GetQueues() {
		scope.queues = append(scope.queues, q.Path)
	}
	return scope, errors.Join(errResources, errQueues)
}

// list reads what the caller can see without the feed.
func (m *mirror) list(ctx context.Context) (contents, error) {
	scope, err := m.scope(ctx)
	if err != nil {
		return nil, err
	}
	listed := make(contents)
	err = listed.listJournal(ctx, m.conn(), &pb.JournalRequest{Under: scope.accounts})
	for _, records := range scope.records {
		err = errors.Join(err, listed.listRecords(ctx, m.conn(), records))
	}
	for _, queue := range scope.queues {
		err = errors.Join(err, listed.listJobs(ctx, m.conn(), queue))
	}
	return listed, err
}

func (c contents) listJournal(ctx context.Context, conn grpc.ClientConnInterface, req *pb.JournalRequest) error {
	for page, err := range client.Pages(ctx, pb.NewLedgerClient(conn).Journal, req) {
		if err != nil {
			return err
		}
		for _, entry := range page.Entries {
			c.putEntry(entry)
		}
	}
	return nil
}

func (c contents) listRecords(ctx context.Context, conn grpc.ClientConnInterface, req *pb.UsageRecordsRequest) error {
	for page, err := range client.Pages(ctx, pb.NewUsageClient(conn).Records, req) {
		if err != nil {
			return err
		}
		for _, record := range page.Records {
			c.putRecord(record)
		}
	}
	return nil
}

func (c contents) listJobs(ctx context.Context, conn grpc.ClientConnInterface, queue string) error {
	for page, err := range client.Pages(ctx, pb.NewJobClient(conn).List, &pb.JobsRequest{Queue: queue, Limit: 1000}) {
		if err != nil {
			return err
		}
		for _, job := range page.Jobs {
			c.putJob(job)
		}
	}
	return nil
}
