package store

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"acquired/fsm"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// metrics are those of replication. Labels are names of commands and kinds of faults, never text that
// a caller chose.
type metrics struct {
	commands                       *prometheus.CounterVec
	batch, bytes, apply, logWrites prometheus.Histogram
	sent                           prometheus.Counter
	recentWrites                   writeTimes // the last values of logWrites
}

func newMetrics() *metrics {
	return &metrics{
		commands: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "acquired_commands_total", Help: "Commands in applied log entries by name and kind of answer.",
		}, []string{"command", "kind"}),
		batch: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "acquired_entry_commands", Help: "Commands in the log entries that this node proposed.",
			Buckets: prometheus.ExponentialBuckets(1, 2, 10),
		}),
		bytes: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "acquired_entry_bytes", Help: "Size of the log entries that this node proposed.",
			Buckets: prometheus.ExponentialBuckets(64, 4, 10),
		}),
		apply: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "acquired_apply_seconds", Help: "Time to apply a log entry.",
			Buckets: prometheus.ExponentialBuckets(0.00001, 4, 10),
		}),
		logWrites: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "acquired_log_write_seconds", Help: "Time to make log entries durable on this node.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 16),
		}),
		sent: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "acquired_snapshots_sent_total", Help: "Whole states that this node began to send to members which lacked too much of the log.",
		}),
	}
}

// Collectors returns the metrics of the store.
func (s *Store) Collectors() []prometheus.Collector {
	m := s.metrics
	return []prometheus.Collector{
		m.commands, m.batch, m.bytes, m.apply, m.logWrites, m.sent, peerHealthMetrics{s},
		call.Gauge("acquired_term", "Current term.", func() float64 { return float64(s.term()) }),
		call.Gauge("acquired_state_disk_bytes", "Size of the state on disk.", func() float64 { return float64(s.stateBytes()) }),
		call.Gauge("acquired_applied_index", "Newest log index that the state holds.", func() float64 {
			return float64(s.Position().Index)
		}),
		call.Gauge("acquired_leader", "1 on the leader.", func() float64 {
			if s.IsLeader() {
				return 1
			}
			return 0
		}),
		call.Gauge("acquired_queued_commands", "Commands that wait for the log.", func() float64 { return float64(s.batcher.Queued() + s.forwarder.Queued()) }),
		call.Gauge("acquired_state_age_seconds", "How old the state may be; +Inf without a state to serve.", func() float64 {
			age, ok := s.age()
			if !ok {
				return math.Inf(1)
			}
			return age.Seconds()
		}),
		call.Gauge("acquired_log_disk_bytes", "Size of the files of the log.", func() float64 { return float64(s.logBytes()) }),
		call.Gauge("acquired_disk_free_bytes", "Room on the disk of the data directory.", func() float64 { return float64(s.diskRoom().free) }),
		call.Gauge("acquired_disk_min_free_bytes", "Free space below which the disk of the data directory is low.", func() float64 {
			return float64(s.diskRoom().minFree(s.config.Limits.MinFreeBytes))
		}),
		call.Gauge("acquired_low_disk_voters", "Voters that are low on disk space. Above 0, writes that add data are refused.", func() float64 {
			return float64(len(s.lowDiskVoters()))
		}),
		call.Gauge("acquired_disk_waiting_for_space", "1 while writes of the state wait for space on a full disk.", func() float64 {
			if s.diskWait.IsWaiting() {
				return 1
			}
			return 0
		}),
		call.Gauge("acquired_disk_slow", "1 if the disk of the data directory is much slower than those of the other voters.", func() float64 {
			if s.speed.isSlow() {
				return 1
			}
			return 0
		}),
		call.Gauge("acquired_held_calls", "Calls that wait for a new leader.", func() float64 { return float64(s.held.count()) }),
		call.Gauge("acquired_clock_offset_seconds", "How far the clock of the machine is ahead of the time on which a majority agrees.", func() float64 {
			offset, _ := s.clock.Offset()
			return offset.Seconds()
		}),
		call.Gauge("acquired_log_time_ahead_seconds", "How far the time in the log is ahead of the time.", func() float64 {
			return s.clock.LogAhead(time.Now()).Seconds()
		}),
	}
}

func (m *metrics) proposed(entry *statev1.Entry, bytes int) {
	m.batch.Observe(float64(len(entry.Commands)))
	m.bytes.Observe(float64(bytes))
}

func (m *metrics) applied(results []fsm.Result, took time.Duration) {
	m.apply.Observe(took.Seconds())
	for _, r := range results {
		kind := "ok"
		if r.Err != nil {
			kind = string(fault.KindOf(r.Err))
		}
		m.commands.WithLabelValues(r.Command, kind).Inc()
	}
}

func (m *metrics) wrote(took time.Duration, entries, _ int) {
	if entries > 0 {
		m.logWrites.Observe(took.Seconds())
		m.recentWrites.add(time.Now(), took)
	}
}
