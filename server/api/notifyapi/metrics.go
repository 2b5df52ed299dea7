package notifyapi

import (
	"github.com/prometheus/client_golang/prometheus"

	"acquired/fsm/core/command"
	"acquired/fsm/notify"
	"acquired/server/rpc"
)

func newDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{"destination"}, nil)
}

var (
	pendingDesc   = newDesc("acquired_notifications_pending", "Messages that wait to be sent.")
	failedDesc    = newDesc("acquired_notifications_failed", "Messages that were given up and can be retried.")
	deliveredDesc = newDesc("acquired_notifications_delivered_total", "Messages that the destination has accepted.")
	droppedDesc   = newDesc("acquired_notifications_dropped_total", "Failed messages that were deleted to make room.")
	failingDesc   = newDesc("acquired_notifications_destination_failing", "1 if the last attempt to reach the destination failed.")
)

// metrics come from the replicated state, so every node reports the same.
type metrics struct{ server *rpc.Server }

// Describe implements prometheus.Collector.
func (metrics) Describe(to chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{pendingDesc, failedDesc, deliveredDesc, droppedDesc, failingDesc} {
		to <- desc
	}
}

// Collect implements prometheus.Collector.
func (m metrics) Collect(to chan<- prometheus.Metric) {
	v := m.server.View(command.Caller{})
	defer v.Close()
	for _, d := range notify.AllDestinations(v) {
		to <- prometheus.MustNewConstMetric(pendingDesc, prometheus.GaugeValue, float64(d.Pending), d.Name)
		to <- prometheus.MustNewConstMetric(failedDesc, prometheus.GaugeValue, float64(d.Failed), d.Name)
		to <- prometheus.MustNewConstMetric(deliveredDesc, prometheus.CounterValue, float64(d.Delivered), d.Name)
		to <- prometheus.MustNewConstMetric(droppedDesc, prometheus.CounterValue, float64(d.Dropped), d.Name)
		to <- prometheus.MustNewConstMetric(failingDesc, prometheus.GaugeValue, float64(min(len(d.Error), 1)), d.Name)
	}
}
