package connector

import (
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

type metrics struct {
	registry                          *prometheus.Registry
	rounds, records                   *prometheus.CounterVec
	duration, waiting, problems, held prometheus.Gauge
	// succeeded is when the last successful round ended, or else when the connector started.
	succeeded atomic.Int64
}

func newMetrics() *metrics {
	counter := func(name, help string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "acquired_slurm_" + name, Help: help}, []string{"result"})
	}
	gauge := func(name, help string) prometheus.GaugeOpts {
		return prometheus.GaugeOpts{Name: "acquired_slurm_" + name, Help: help}
	}
	m := &metrics{
		registry: prometheus.NewRegistry(),
		rounds:   counter("rounds_total", "Rounds, by result: ok, failed or standby."),
		records:  counter("records_total", "Usage records sent, by result: counted, duplicate, failed or refused."),
		duration: prometheus.NewGauge(gauge("round_duration_seconds", "Duration of the last successful round.")),
		waiting:  prometheus.NewGauge(gauge("jobs_waiting_for_money", "Pending jobs that their projects cannot pay.")),
		held:     prometheus.NewGauge(gauge("users_held", "Users whose blocking, or whose jobs' cancellation, waits for confirmation.")),
		problems: prometheus.NewGauge(gauge("problems", "Problems that the last round could not solve. The log names them.")),
	}
	m.rounds.WithLabelValues("failed")
	m.records.WithLabelValues("failed")
	m.succeeded.Store(time.Now().UnixNano())
	m.registry.MustRegister(m.rounds, m.records, m.duration, m.waiting, m.problems, m.held,
		prometheus.NewGaugeFunc(gauge("last_round_age_seconds", "Time since the last round that did not fail."), func() float64 {
			return time.Since(time.Unix(0, m.succeeded.Load())).Seconds()
		}))
	return m
}

func (m *metrics) observe(begun time.Time, err error) {
	switch {
	case leaseHolder(err) != "":
		m.rounds.WithLabelValues("standby").Inc()
	case err != nil:
		m.rounds.WithLabelValues("failed").Inc()
		return
	default:
		m.rounds.WithLabelValues("ok").Inc()
		m.duration.Set(time.Since(begun).Seconds())
	}
	m.succeeded.Store(time.Now().UnixNano())
}

// serve serves /metrics until the returned server is closed.
func (m *metrics) serve(address string) (*http.Server, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{}))
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 5 * time.Minute}
	go server.Serve(listener)
	return server, nil
}
