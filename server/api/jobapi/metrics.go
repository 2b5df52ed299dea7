package jobapi

import (
	"github.com/prometheus/client_golang/prometheus"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/job"
	pb "acquired/proto/acquired/v1"
)

// jobMetrics exports the number of jobs by state, and counts runs that were paid for less time than they reported.
type jobMetrics struct {
	api    *API
	capped prometheus.Counter
}

func newJobMetrics(a *API) jobMetrics {
	return jobMetrics{a, prometheus.NewCounter(prometheus.CounterOpts{
		Name: "acquired_job_runs_capped_total", Help: "Runs in applied log entries that were paid for less time than their workers said.",
	})}
}

// applied counts a newly completed run whose paid time was capped.
func (c jobMetrics) applied(r fsm.Result) {
	if res, ok := r.Response.(*pb.CompleteJobResponse); ok && res.GetCapped() && !res.Existing {
		c.capped.Inc()
	}
}

var jobsByState = prometheus.NewDesc("acquired_jobs", "Jobs of all queues by state.", []string{"state"}, nil)

// Describe implements prometheus.Collector.
func (c jobMetrics) Describe(to chan<- *prometheus.Desc) {
	to <- jobsByState
	c.capped.Describe(to)
}

// Collect implements prometheus.Collector.
func (c jobMetrics) Collect(to chan<- prometheus.Metric) {
	c.capped.Collect(to)
	v := c.api.server.View(command.Caller{})
	defer v.Close()
	for state, n := range job.Count(v) {
		to <- prometheus.MustNewConstMetric(jobsByState, prometheus.GaugeValue, float64(n), state)
	}
}
