package call

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc/metadata"
)

// IsTraced reports whether the call of ctx is part of a trace that is recorded.
func IsTraced(ctx context.Context) bool { return trace.SpanFromContext(ctx).IsRecording() }

// TraceID returns the id of the trace that the call of ctx is part of, or "". If the node does not trace the call, the
// id comes from the caller's header.
func TraceID(ctx context.Context) string {
	const header = "traceparent"
	span := trace.SpanContextFromContext(ctx)
	if parents := metadata.ValueFromIncomingContext(ctx, header); !span.IsValid() && len(parents) > 0 {
		span = trace.SpanContextFromContext(propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{header: parents[0]}))
	}
	if !span.IsValid() {
		return ""
	}
	return span.TraceID().String()
}

// TracePart starts a child span of the call in ctx, if that call is traced, and returns the function that ends it.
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
