package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/url"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

// tracingConfig is the tracing section of agent.yaml.
type tracingConfig struct {
	// Endpoint is the URL of a collector that accepts OTLP over gRPC: http://host:port, or https:// for TLS. If it is
	// empty, tracing is disabled.
	Endpoint string `yaml:"endpoint,omitempty" scope:"cluster"`
	// OneIn is the sampling rate: one call in OneIn is traced. By default, every call is traced.
	OneIn uint64 `yaml:"one_in,omitempty" scope:"cluster"`
}

func (c tracingConfig) validate() error {
	if c.Endpoint == "" {
		return nil
	}
	u, err := url.Parse(c.Endpoint)
	if err == nil {
		_, _, err = net.SplitHostPort(u.Host)
	}
	if err != nil || u.Scheme != "http" && u.Scheme != "https" {
		return fmt.Errorf("tracing.endpoint %q is not http://host:port or https://host:port", c.Endpoint)
	}
	return nil
}

// tracer returns the provider that exports traces, or nil if no endpoint is configured. If the collector is
// unreachable, traces are lost but the node is not affected.
func (c AgentConfig) tracer(ctx context.Context, log *slog.Logger) (*sdktrace.TracerProvider, error) {
	if c.Tracing.Endpoint == "" {
		return nil, nil
	}
	exporter, err := otlptracegrpc.New(ctx, otlptracegrpc.WithEndpointURL(c.Tracing.Endpoint))
	if err != nil {
		return nil, fmt.Errorf("tracing: %w", err)
	}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		log.LogAttrs(context.Background(), slog.LevelWarn, "traces were not sent", slog.Any("error", err))
	}))
	return sdktrace.NewTracerProvider(
		sdktrace.WithBatcher(exporter),
		// Sampling by trace id makes all nodes choose the same traces, and ignores the caller's sampling flag.
		sdktrace.WithSampler(sdktrace.TraceIDRatioBased(1/float64(max(1, c.Tracing.OneIn)))),
		sdktrace.WithResource(resource.NewSchemaless(
			attribute.String("service.name", "acquired"), attribute.String("service.namespace", c.Cluster),
			attribute.String("service.instance.id", c.Node),
		)),
	), nil
}
