package server

import (
	"math"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/procfs"

	"acquired/server/transport/call"
)

// newRegistry returns the metrics of the process, of its certificates and of all services.
func (n *Node) newRegistry() *prometheus.Registry {
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "acquired_disk_written_bytes_total", Help: "Bytes that this process wrote to disks; 0 where the system does not say.",
		}, diskWritten),
		call.Gauge("acquired_certificate_expires_seconds", "When the certificate of this node expires, in seconds since 1970.", func() float64 {
			return float64(n.config.Credentials.Expires().Unix())
		}),
		call.Gauge("acquired_https_certificate_expires_seconds", "When the HTTPS certificate expires, in seconds since 1970; +Inf without one.", func() float64 {
			if expires, ok := n.webCertificateExpiry(); ok {
				return float64(expires.Unix())
			}
			return math.Inf(1)
		}),
	)
	for _, service := range n.services {
		registry.MustRegister(service.Collectors...)
	}
	return registry
}

// diskWritten returns the number of bytes that this process has written to disk, or 0 without /proc.
func diskWritten() float64 {
	self, err := procfs.Self()
	if err != nil {
		return 0
	}
	io, _ := self.IO()
	return float64(io.WriteBytes)
}
