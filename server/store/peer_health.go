package store

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	statev1 "acquired/proto/acquired/state/v1"
)

// silentAfter is how long a member must fail to answer before it is reported as silent.
const silentAfter = 3 * time.Second

// peerHealth tracks which members respond to this node, and their progress. Each node tracks this
// separately, so that partial partitions are visible.
type peerHealth struct {
	mu      sync.Mutex
	members map[string]*member
}

// member is another node of the configuration.
type member struct {
	// answered is when the member last answered or, if it never has, when this node first asked.
	answered time.Time
	// silent is set once this node has logged that the member does not answer.
	silent bool
	// applied is the newest index of its state when it last answered.
	applied uint64
	reason  error
	// httpsURL is the URL for REST clients that the member last reported.
	httpsURL string
	// diskLow and logWrite are what it reported when it last answered.
	diskLow  bool
	logWrite time.Duration
}

// watchMembers sends Hello to the other members once per heartbeat timeout, until the node stops. It records their
// addresses and health, and sends a snapshot to any member that reports needing one.
func (s *Store) watchMembers() {
	defer s.saveSite()
	ticker := time.NewTicker(s.config.Timing.Heartbeat)
	defer ticker.Stop()
	for {
		s.measureDisk()
		ids := s.otherMembers()
		answers, silent := s.peers.helloAllWithErrors(s.life, ids)
		if s.life.Err() != nil {
			return
		}
		s.rememberMembers(ids, answers)
		s.callers.forget(s.wasRemoved)
		s.saveSite()
		for _, answer := range answers {
			if answer.NeedsSnapshot {
				s.forceSnapshotTransfer()
			}
		}
		for _, change := range s.peerHealth.update(ids, answers, silent, time.Now()) {
			s.log.LogAttrs(s.life, change.level, change.message, change.attrs...)
		}
		s.compareDiskSpeed()
		select {
		case <-ticker.C:
		case <-s.life.Done():
			return
		}
	}
}

// MemberIDs returns the ids of this node and of the other nodes of the configuration.
func (s *Store) MemberIDs() []string { return append(s.otherMembers(), s.config.Node) }

// otherMembers are the other nodes of the configuration.
func (s *Store) otherMembers() (ids []string) {
	for _, server := range s.raft.Load().GetConfiguration().Configuration().Servers {
		if id := string(server.ID); id != s.config.Node {
			ids = append(ids, id)
		}
	}
	return ids
}

// peerHealthChange is a log message about a change in a member's health.
type peerHealthChange struct {
	level   slog.Level
	message string
	attrs   []slog.Attr
}

// update records the results of one poll. It returns a log message for each member that has gone silent, and for
// each that answers again.
func (p *peerHealth) update(ids []string, answers map[string]*statev1.HelloResponse, silent map[string]error, now time.Time) (changes []peerHealthChange) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.members
	p.members = make(map[string]*member, len(ids))
	for _, id := range ids {
		m := before[id]
		if m == nil {
			m = &member{answered: now}
		}
		p.members[id] = m
		away := now.Sub(m.answered).Round(time.Second)
		if answer := answers[id]; answer != nil {
			if m.silent {
				changes = append(changes, peerHealthChange{slog.LevelInfo, "node answers again", []slog.Attr{
					slog.String("node", id), slog.Duration("away", away),
				}})
			}
			*m = member{answered: now, applied: answer.Applied, httpsURL: answer.HttpsUrl, diskLow: answer.DiskLow}
			m.logWrite = time.Duration(answer.LogWriteMicroseconds) * time.Microsecond
			continue
		}
		m.reason = silent[id]
		if !m.silent && away >= silentAfter {
			m.silent = true
			changes = append(changes, peerHealthChange{slog.LevelWarn, "node does not answer", []slog.Attr{
				slog.String("node", id), slog.Duration("for", away), slog.Any("reason", m.reason),
			}})
		}
	}
	return changes
}

// silent returns the members that do not answer this node, in order.
func (p *peerHealth) silent() (ids []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, m := range p.members {
		if m.silent {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// httpsURL returns where REST clients reach another member, or "".
func (p *peerHealth) httpsURL(id string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m := p.members[id]; m != nil {
		return m.httpsURL
	}
	return ""
}

// lowOnDisk returns the members that answer this node and are low on disk space.
func (p *peerHealth) lowOnDisk() (ids []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, m := range p.members {
		if m.diskLow && !m.silent {
			ids = append(ids, id)
		}
	}
	return ids
}

// logWriteTimes returns how long a write to the log takes on the members that answer this node.
func (p *peerHealth) logWriteTimes() map[string]time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	times := make(map[string]time.Duration)
	for id, m := range p.members {
		if !m.silent {
			times[id] = m.logWrite
		}
	}
	return times
}

// peerHealthMetrics collects the metrics that have one series for each other member.
type peerHealthMetrics struct{ store *Store }

var (
	memberAnswers = prometheus.NewDesc("acquired_member_answers", "1 if another member answers this node.", []string{"member"}, nil)
	memberLag     = prometheus.NewDesc("acquired_member_lag_entries", "Entries that the state of another member lacks of that of this node.", []string{"member"}, nil)
)

// Describe implements prometheus.Collector.
func (peerHealthMetrics) Describe(to chan<- *prometheus.Desc) { to <- memberAnswers; to <- memberLag }

// Collect implements prometheus.Collector.
func (c peerHealthMetrics) Collect(to chan<- prometheus.Metric) {
	p, own := &c.store.peerHealth, c.store.machine.Position().Index
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, m := range p.members {
		answers := 1.0
		if m.silent {
			answers = 0
		}
		to <- prometheus.MustNewConstMetric(memberAnswers, prometheus.GaugeValue, answers, id)
		to <- prometheus.MustNewConstMetric(memberLag, prometheus.GaugeValue, float64(own-min(own, m.applied)), id)
	}
}
