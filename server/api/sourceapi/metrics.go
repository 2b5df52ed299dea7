package sourceapi

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"acquired/fsm/core/command"
	"acquired/fsm/source"
)

var (
	failingSince = prometheus.NewDesc("acquired_source_failing_since_seconds",
		"Unix time since which the syncs of an LDAP source have been failing, or 0.", []string{"source"}, nil)
	skippedChanges = prometheus.NewDesc("acquired_source_skipped_changes",
		"Changes that the last successful sync of an LDAP source had to skip.", []string{"source"}, nil)
)

// collector exports the sync status of LDAP sources. It reads the replicated state, so all nodes report the same
// values.
type collector struct{ *API }

func (collector) Describe(to chan<- *prometheus.Desc) {
	to <- failingSince
	to <- skippedChanges
}

func (c collector) Collect(to chan<- prometheus.Metric) {
	v := c.server.View(command.Caller{})
	defer v.Close()
	for _, s := range source.All(v) {
		if s.Kind == source.LDAP {
			status := s.Status(v)
			to <- prometheus.MustNewConstMetric(failingSince, prometheus.GaugeValue, float64(status.FailingSinceUnixNanos/int64(time.Second)), s.Name)
			to <- prometheus.MustNewConstMetric(skippedChanges, prometheus.GaugeValue, float64(status.ProblemCount), s.Name)
		}
	}
}
