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

// tracingConfig says where traces go.
type tracingConfig struct {
	// Endpoint takes OTLP over gRPC: http://host:port, or https:// with TLS. Empty is no
	// tracing.
	Endpoint string `yaml:"endpoint,omitempty" scope:"cluster"`
	// OneIn is of how many calls one is traced; 0 is 1.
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

// tracer gives what sends the traces, or nil without an endpoint. A collector that does not
// answer costs the node traces, and nothing else.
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
		// All nodes choose the same traces, whatever the caller asks for.
		sdktrace.WithSampler(sdktrace.TraceIDRatioBased(1/float64(max(1, c.Tracing.OneIn)))),
		sdktrace.WithResource(resource.NewSchemaless(
			attribute.String("service.name", "acquired"), attribute.String("service.namespace", c.Cluster),
			attribute.String("service.instance.id", c.Node),
		)),
	), nil
}
