package client

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/transport/pki"
)

// An operator's Config, complete and right.
func operatorConfig(t *testing.T) Config {
	t.Helper()
	authority, err := pki.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := authority.IssueOperator("alice", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return Config{
		Addresses:   []string{"n1:7400", "[::1]:7400"},
		Cluster:     "test",
		CA:          authority.CertificatePEM(),
		Certificate: pair.CertificatePEM,
		Key:         pair.KeyPEM,
	}
}

func TestConfig(t *testing.T) {
	good := operatorConfig(t)
	noKey := func(c *Config) { c.Certificate, c.Key = nil, nil }
	tests := []struct {
		name   string
		change func(*Config)
		want   string // in the message; empty is no error
	}{
		{"operator", func(*Config) {}, ""},
		{"workload", func(c *Config) { c.Certificate, c.Key, c.Token = nil, nil, "abc.def" }, ""},
		{"address given twice", func(c *Config) { c.Addresses = append(c.Addresses, c.Addresses...) }, ""},
		{"no address", func(c *Config) { c.Addresses = nil }, "cluster address is required"},
		{"no port", func(c *Config) { c.Addresses = []string{"n1"} }, `"n1" is not host:port`},
		{"no host", func(c *Config) { c.Addresses = []string{":7400"} }, `":7400" is not host:port`},
		{"space in address", func(c *Config) { c.Addresses = []string{"n 1:7400"} }, "is not host:port"},
		{"no cluster", func(c *Config) { c.Cluster = "" }, "cluster id"},
		{"cluster that is a longer name", func(c *Config) { c.Cluster = "a.b" }, `cluster id "a.b"`},
		{"cluster with an end of line", func(c *Config) { c.Cluster = "test\n" }, "cluster id"},
		{"no CA", func(c *Config) { c.CA = nil }, "CA contains no PEM certificate"},
		{"name alone", func(c *Config) { c.Certificate, c.Key, c.Name = nil, nil, "/user/a" }, ""},
		{"stranger", func(c *Config) { c.Certificate, c.Key = nil, nil }, ""},
		{"certificate and token", func(c *Config) { c.Token = "abc" }, "only one way to authenticate"},
		{"certificate and name", func(c *Config) { c.Name = "/user/a" }, "only one way to authenticate"},
		{"token and name", func(c *Config) { c.Certificate, c.Key, c.Token, c.Name = nil, nil, "secret", "/user/a" }, "only one way to authenticate"},
		{"name that is no path", func(c *Config) { c.Certificate, c.Key, c.Name = nil, nil, "alice" }, `name "alice" is not a valid principal path`},
		{"name with a space", func(c *Config) { c.Certificate, c.Key, c.Name = nil, nil, "/user/a b" }, "is not a valid principal path"},
		{"certificate without key", func(c *Config) { c.Key = nil }, "invalid client certificate or key"},
		{"token with an end of line", func(c *Config) { c.Certificate, c.Key, c.Token = nil, nil, "secret\n" }, "token contains an invalid character"},
		{"principal without an ssh key", func(c *Config) { noKey(c); c.Principal = "/user/a" }, "ssh key and its principal"},
		{"certificate and renewal", func(c *Config) { c.Renew = func(context.Context) (*pb.Credential, error) { return nil, nil } }, "only one way to authenticate"},
		{"unknown read", func(c *Config) { c.Read = "fresh" }, `read level "fresh"`},
		{"negative timeout", func(c *Config) { c.Timeout = -time.Second }, "timeout -1s"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			config := good
			tt.change(&config)
			err := config.validate()
			if err == nil {
				_, err = config.tlsConfig()
			}
			if tt.want == "" {
				if err != nil {
					t.Errorf("error %v, want none", err)
				}
				return
			}
			if fault.KindOf(err) != fault.Invalid || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "secret") {
				t.Errorf("error %v, want an invalid fault that speaks of %q and tells no secret", err, tt.want)
			}
		})
	}
}

func TestConfigCanBeWipedAfterDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		n.serve(t, "n1:1", &service{})
		n.serve(t, "n2:1", &service{inspect: func(context.Context) (*pb.InspectResponse, error) {
			return &pb.InspectResponse{}, nil
		}})
		pair, err := n.authority.IssueOperator("alice", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		config := n.config("n1:1").Stranger()
		config.CA = bytes.Clone(config.CA) // the authority's own slice must not be modified
		config.Certificate = pair.CertificatePEM
		config.Key = pair.KeyPEM
		c := mustDial(t, config)

		clear(config.Addresses)
		clear(config.CA)
		clear(config.Certificate)
		clear(config.Key)

		// The first call to another node needs a new TLS handshake.
		second := pb.NewIdentityClient(c.Node("n2:1"))
		if _, err := second.Inspect(t.Context(), &pb.InspectRequest{}); err != nil {
			t.Errorf("call on a new connection: %v", err)
		}
	})
}

func TestConfigInLogs(t *testing.T) {
	config := operatorConfig(t)
	config.Token = "secret"
	var log bytes.Buffer
	slog.New(slog.NewTextHandler(&log, nil)).InfoContext(t.Context(), "dial", slog.Any("config", config))
	if !strings.Contains(log.String(), "config.cluster=test") {
		t.Errorf("log does not name the cluster: %s", &log)
	}
	for _, secret := range []string{"secret", "PRIVATE"} {
		if strings.Contains(log.String(), secret) {
			t.Errorf("log tells %q: %s", secret, &log)
		}
	}
}
