package call

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"
)

// IsTraced reports whether the call of ctx is part of a trace that is recorded.
func IsTraced(ctx context.Context) bool { return trace.SpanFromContext(ctx).IsRecording() }

// TracePart begins a part of the call of ctx, if that is traced.
func TracePart(ctx context.Context, name string) (end func()) {
	call := trace.SpanFromContext(ctx)
	if !call.IsRecording() {
		return func() {}
	}
	_, part := call.TracerProvider().Tracer("acquired").Start(ctx, name)
	return func() { part.End() }
}

// Gauge returns a metric whose value is computed when it is scraped.
func Gauge(name, help string, value func() float64) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value)
}
