package cluster

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"acquired/cmd/acquired/cli"
	"acquired/server"
)

// AgentConfig is the content of agent.yaml, the configuration file of a node. Unknown keys are an error, and relative
// paths are resolved against the file's directory. Every key needs a scope tag, which says whether the setting belongs
// to one node or is shared by the cluster: see scopeNode.
type AgentConfig struct {
	// Node and Cluster are the ids of the node and its cluster. Both must match the node's certificate.
	Node    string `yaml:"node" scope:"node"`
	Cluster string `yaml:"cluster" scope:"node"`
	// Data is the directory for the node's log and state. It is created if it does not exist.
	Data string `yaml:"data" scope:"node"`
	// DiskKey is the path of the key that encrypts the log and the state. Empty or "none" disables encryption.
	// OldDiskKey is the path of the previous key. At startup, the node converts the files that still use it.
	DiskKey    string `yaml:"disk_key,omitempty" scope:"node"`
	OldDiskKey string `yaml:"old_disk_key,omitempty" scope:"node"`
	// Listen is the host:port for gRPC and Raft.
	Listen string `yaml:"listen" scope:"node"`
	// Advertise is the host:port at which other nodes and clients reach the node. It defaults to Listen.
	Advertise string `yaml:"advertise" scope:"node"`
	// HTTP is the host:port for health checks and metrics. If it is empty, that listener is disabled.
	HTTP   string       `yaml:"http" scope:"listener"`
	Gossip gossipConfig `yaml:"gossip"`
	TLS    tlsConfig    `yaml:"tls"`
	// AuthenticateMonitoring requires a credential for health checks and metrics on every port.
	AuthenticateMonitoring bool `yaml:"authenticate_monitoring,omitempty" scope:"cluster"`
	// SSH is the host:port for SSH logins. If it is empty, they are disabled.
	SSH string `yaml:"ssh" scope:"listener"`
	// SSHHostKey is the file of the SSH host key. If it is empty, the node creates one in Data.
	SSHHostKey string `yaml:"ssh_host_key,omitempty" scope:"node"`
	// HTTPS configures the listener for the REST API and the web console.
	HTTPS httpsConfig `yaml:"https,omitempty"`
	// Files configures folder stores, which keep users' files on a file system instead of in S3.
	Files filesConfig `yaml:"files,omitempty"`
	// SealingKey is the path of the key-encryption key. It encrypts the root key, which in turn encrypts the secrets in
	// the log. It must be the same on all nodes.
	SealingKey string `yaml:"sealing_key" scope:"file"`
	// InitialNodes are the ids of the nodes that bootstrap the cluster. If the list is empty, the node joins an
	// existing cluster.
	InitialNodes []string `yaml:"initial_nodes" scope:"node"`
	// Standby makes the node join as a member that never votes.
	Standby bool         `yaml:"standby,omitempty" scope:"node"`
	Log     logConfig    `yaml:"log"`
	Limits  limitsConfig `yaml:"limits,omitempty"`
	// Tracing configures the export of OpenTelemetry traces.
	Tracing tracingConfig `yaml:"tracing,omitempty"`

	// folder is the directory that contains agent.yaml.
	folder string
	// hasNoFile is set if environment variables are the whole configuration. folder is then the working directory.
	hasNoFile bool
	// mergedLimits are the limits that `cluster join` wrote under YAML's merge key (<<). An explicit limits section
	// replaces all of them, so they are kept here to warn about that.
	mergedLimits limitsConfig
	// start is server.HTTPSConfig.Start.
	start func(ctx context.Context, key string) (credential string, err error)
	// dev is set by agent --dev.
	dev bool
	// sample is set by agent --dev --sample. history generates the sample's past, and is nil if that already exists.
	sample  bool
	history func(server.Backdate)
}

type filesConfig struct {
	// Folder holds the directories of folder stores. It defaults to "files" in the data directory.
	Folder string `yaml:"folder,omitempty" scope:"cluster"`
}

type httpsConfig struct {
	// Listen is the host:port for the REST API and the console. If it is empty, both are disabled.
	Listen string `yaml:"listen" scope:"listener"`
	// URL is the address at which browsers reach the node. If it is empty, the console is disabled, except as
	// LocalConsole describes.
	URL string `yaml:"url,omitempty" scope:"cluster"`
	// Files is a separate host name for links and signed URLs. It defaults to the URL's host.
	Files string `yaml:"files,omitempty" scope:"cluster"`
	// LocalConsole serves the console at http://localhost:PORT for as long as URL is empty, Listen is
	// a loopback address and there is no proxy.
	LocalConsole bool `yaml:"local_console,omitempty" scope:"cluster"`
	// Certificate and Key are the paths of the TLS certificate and key for browsers.
	Certificate string `yaml:"certificate,omitempty" scope:"file"`
	Key         string `yaml:"key,omitempty" scope:"file"`
	// TrustedProxies are the addresses and CIDR ranges of proxies that may report a client's address.
	TrustedProxies []string `yaml:"trusted_proxies,omitempty" scope:"cluster"`
	// ProxyProtocol requires a PROXY protocol header on connections from TrustedProxies.
	ProxyProtocol bool `yaml:"proxy_protocol,omitempty" scope:"cluster"`
	// AllowedOrigins are the web sites whose pages may call the REST API.
	AllowedOrigins []string `yaml:"allowed_origins,omitempty" scope:"cluster"`
}

type gossipConfig struct {
	// Listen is a host:port, both TCP and UDP.
	Listen string `yaml:"listen" scope:"node"`
	// Join lists the gossip addresses of other nodes. It may include the node's own address.
	Join []string `yaml:"join" scope:"node"`
	// Key is the path of the key that encrypts gossip. It must be the same on all nodes.
	Key string `yaml:"key" scope:"file"`
}

type tlsConfig struct {
	CA          string `yaml:"ca" scope:"file"`
	Certificate string `yaml:"certificate" scope:"node"`
	Key         string `yaml:"key" scope:"node"`
}

type logConfig struct {
	// Level is debug, info, warn or error. The default is info.
	Level string `yaml:"level" scope:"cluster"`
	// Format is text or json. The default is text.
	Format string `yaml:"format" scope:"cluster"`
}

// limitsConfig limits the node's use of its disk, mainly how much of the Raft log it retains. With a longer log, a node
// that was down for longer can catch up from the log instead of receiving a full snapshot.
type limitsConfig struct {
	// The log is compacted once it has grown by this many entries or bytes since the last compaction. The defaults are
	// 16384 entries and 128 MiB.
	SnapshotEntries uint64 `yaml:"snapshot_entries,omitempty" scope:"cluster"`
	SnapshotBytes   uint64 `yaml:"snapshot_bytes,omitempty" scope:"cluster"`
	// TrailingEntries is the number of entries that a compaction retains. The default is 10240.
	TrailingEntries uint64 `yaml:"trailing_entries,omitempty" scope:"cluster"`
	// MinFreeBytes is the free disk space below which writes that add data are refused. The default is a quarter of the
	// disk, but at least 128 MiB and at most 1 GiB.
	MinFreeBytes uint64 `yaml:"min_free_bytes,omitempty" scope:"cluster"`
	// KeepLog is how long entries stay in the log for point-in-time restores, such as 48h. KeepLogBytes limits the size
	// of that log, and defaults to 1 GiB.
	KeepLog      string `yaml:"keep_log,omitempty" scope:"node"`
	KeepLogBytes uint64 `yaml:"keep_log_bytes,omitempty" scope:"node"`
}

// The range of limits.keep_log_bytes. The log is deleted in files of 8 MiB, and its index is in memory.
const (
	minKeepLogBytes = 16 << 20
	maxKeepLogBytes = 64 << 30
)

// keepLog checks both settings of the kept log, and returns its duration.
func (l limitsConfig) keepLog() (time.Duration, error) {
	duration, err := cli.ParseDays(cmp.Or(l.KeepLog, "0"))
	switch {
	case err != nil:
		return 0, cli.Usage("limits.keep_log %q is not a duration, such as 48h or 7d", l.KeepLog)
	case l.KeepLogBytes == 0:
	case l.KeepLog == "":
		return 0, cli.Usage("limits.keep_log_bytes requires limits.keep_log")
	case l.KeepLogBytes < minKeepLogBytes || l.KeepLogBytes > maxKeepLogBytes:
		return 0, cli.Usage("limits.keep_log_bytes is %d: it must be from %d (16 MiB) to %d (64 GiB)", l.KeepLogBytes, minKeepLogBytes, uint64(maxKeepLogBytes))
	}
	return duration, nil
}

// readAgentConfig reads and validates an agent.yaml. Environment variables from getenv override the file's settings. If
// getenv is nil, only the file counts.
func readAgentConfig(path string, getenv func(string) string) (AgentConfig, error) {
	content, err := cli.ReadInput(nil, path)
	if err != nil {
		return AgentConfig{}, err
	}
	if err := refuseRemovedKeys(content); err != nil {
		return AgentConfig{}, cli.Usage("%s: %w", path, err)
	}
	var c AgentConfig
	if err := cli.DecodeStrict(content, &c); err != nil {
		return AgentConfig{}, cli.Usage("%s: %w", path, err)
	}
	c.mergedLimits = readMergedLimits(content)
	if c.folder, err = filepath.Abs(filepath.Dir(path)); err != nil {
		return AgentConfig{}, err
	}
	if getenv != nil {
		if err := c.override(getenv); err != nil {
			return AgentConfig{}, err
		}
	}
	return c.validated(path)
}

// refuseRemovedKeys explains what to do about a setting of an earlier release, which would otherwise look like a
// misspelling. It leaves all other errors to the strict decoder.
func refuseRemovedKeys(content []byte) error {
	var removed struct {
		TimerSlack yaml.Node `yaml:"timer_slack"`
	}
	if yaml.Unmarshal(content, &removed) != nil || removed.TimerSlack.IsZero() {
		return nil
	}
	return fmt.Errorf("line %d: timer_slack was removed in release 0.10: delete the line", removed.TimerSlack.Line)
}

// validated returns the configuration in its normal form, or an error that names its source.
func (c AgentConfig) validated(source string) (AgentConfig, error) {
	c.Log.Level = strings.ToLower(c.Log.Level)
	c.Log.Format = strings.ToLower(c.Log.Format)
	if err := c.validate(); err != nil {
		return AgentConfig{}, cli.Usage("%s: %w", source, err)
	}
	return c, nil
}

// missingSettings returns the keys of the required settings that are empty.
func (c AgentConfig) missingSettings() (keys []string) {
	for _, required := range []struct{ key, value string }{
		{"node", c.Node},
		{"cluster", c.Cluster},
		{"data", c.Data},
		{"listen", c.Listen},
		{"gossip.listen", c.Gossip.Listen},
		{"gossip.key", c.Gossip.Key},
		{"tls.ca", c.TLS.CA},
		{"tls.certificate", c.TLS.Certificate},
		{"tls.key", c.TLS.Key},
		{"sealing_key", c.SealingKey},
	} {
		if required.value == "" {
			keys = append(keys, required.key)
		}
	}
	return keys
}

// validate checks that the required settings are present, and checks the settings that the agent itself interprets.
// Package server validates the others.
func (c AgentConfig) validate() error {
	if missing := c.missingSettings(); len(missing) > 0 {
		return fmt.Errorf("%s is required", missing[0])
	}
	if err := c.checkAdvertise(); err != nil {
		return err
	}
	if _, err := c.Log.level(); err != nil {
		return err
	}
	if err := c.Tracing.validate(); err != nil {
		return err
	}
	if f := c.Log.Format; f != "" && f != "text" && f != "json" {
		return fmt.Errorf("log.format must be text or json, not %q", f)
	}
	return nil
}

// checkAdvertise refuses to advertise a wildcard address such as 0.0.0.0, because other nodes cannot connect to it. A
// node that listens on such an address must set advertise.
func (c AgentConfig) checkAdvertise() error {
	key, address := "advertise", c.Advertise
	if address == "" {
		key, address = "listen", c.Listen
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("%s %q is not host:port", key, address)
	}
	ip, err := netip.ParseAddr(host)
	isWildcard := host == "" || err == nil && ip.IsUnspecified()
	if !isWildcard {
		return nil
	}
	return fmt.Errorf("%s is %s, which other nodes cannot connect to: set advertise to the host:port at which they reach this one, such as 10.0.0.1:%s",
		key, address, port)
}

// encode returns the configuration as YAML.
func (c AgentConfig) encode() ([]byte, error) {
	var content bytes.Buffer
	encoder := yaml.NewEncoder(&content)
	encoder.SetIndent(2)
	if err := encoder.Encode(c); err != nil {
		return nil, err
	}
	err := encoder.Close()
	return content.Bytes(), err
}

// Path resolves a path from agent.yaml against the directory of that file.
func (c AgentConfig) Path(p string) string {
	if filepath.IsAbs(p) {
		return p
	}
	return filepath.Join(c.folder, p)
}

func (l logConfig) level() (slog.Level, error) {
	var level slog.Level
	switch l.Level {
	case "", "info":
		level = slog.LevelInfo
	case "debug":
		level = slog.LevelDebug
	case "warn":
		level = slog.LevelWarn
	case "error":
		level = slog.LevelError
	default:
		return 0, fmt.Errorf("log.level must be debug, info, warn or error, not %q", l.Level)
	}
	return level, nil
}
