package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/auth/password"
	"acquired/server/auth/seal"
	"acquired/server/transport/pki"
)

// stopTimeout is how long a node may take to transfer leadership, finish its calls and flush its state.
const stopTimeout = 30 * time.Second

// AgentCommand returns the command `acquired agent`, which runs a node.
func AgentCommand() *cobra.Command {
	var config string
	var dev, check, strict bool
	var flags devFlags
	cmd := &cobra.Command{
		Use:         "agent [--config FILE] [--check [COPY]] | --dev [--sample]",
		Short:       "Run a node",
		Annotations: help.Everyday(),
		Example: `  acquired agent --dev --sample
  acquired agent --config demo/node1/agent.yaml`,
		Long: `agent runs a node until SIGINT or SIGTERM, then hands over leadership and exits. A second signal
stops it immediately. It reloads its certificate and gossip key when their files change, or on SIGHUP.
It exits with status 4 if it cannot trust its storage or its state.

Environment variables override agent.yaml: ACQUIRED_GOSSIP_JOIN=a:7401,b:7401 sets gossip.join.
Without a file, they are the whole configuration.

--check validates agent.yaml, its key files and the environment, and exits. It opens no port and
writes nothing, so you can run it beside a running node. With COPY, it validates that file as if it had
replaced agent.yaml. A variable ACQUIRED_... that matches no setting is a warning. With --strict, or
without a file, it is an error.

--dev runs a single-node trial cluster that needs no configuration. With --sample, it is a centre
with a year of generated history, and a login for each role.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if check {
				return cli.Arguments(0, 1, "at most COPY")(cmd, args)
			}
			return cli.Arguments(0, 0, "no arguments")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if config == "" && !dev {
				config = os.Getenv(configVariable)
			}
			if dev && config != "" {
				return cli.Usage("exactly one of --config FILE and --dev is allowed")
			}
			if !dev && config == "" && !environmentHasSettings() {
				err := cli.Usage("exactly one of --config FILE and --dev is required, unless variables such as ACQUIRED_NODE configure the node")
				return cli.WithHint(err, "acquired agent --help")
			}
			if dev && check {
				return cli.Usage("--check requires --config: --dev has no configuration to check")
			}
			if strict && !check {
				return cli.Usage("--strict requires --check")
			}
			if dev {
				flags.basePortGiven = cmd.Flags().Changed("base-port")
				return flags.run(cmd)
			}
			if flags.sample {
				return cli.Usage("--sample requires --dev: sample data does not belong in a real cluster")
			}
			if cmd.Flags().Changed("base-port") || cmd.Flags().Changed("data") {
				return cli.Usage("--base-port and --data require --dev: otherwise, set the ports and the data directory in the configuration")
			}
			if check {
				return checkAgentConfig(cmd, config, cli.Optional(args, 0), strict)
			}
			c, err := loadAgentConfig(config)
			if err != nil {
				return err
			}
			return c.run(cmd.Context(), cmd.ErrOrStderr(), func(node *server.Node) error {
				if err := c.watchFiles(cmd.Context(), node, cmd.ErrOrStderr()); err != nil {
					return err
				}
				return notifyReady(os.Getenv("NOTIFY_SOCKET"))
			})
		},
	}
	cmd.Flags().StringVar(&config, "config", "", "the agent.yaml of the node (default: $ACQUIRED_CONFIG)")
	cmd.Flags().BoolVar(&check, "check", false, "validate the configuration without starting the node")
	cmd.Flags().BoolVar(&strict, "strict", false, "with --check: fail if an environment variable matches no setting")
	cmd.Flags().BoolVar(&dev, "dev", false, "run one node on loopback, with a generated configuration")
	cmd.Flags().BoolVar(&flags.sample, "sample", false, "with --dev: start with a sample centre, and print a login for each role")
	cmd.Flags().IntVar(&flags.basePort, "base-port", defaultBasePort, "with --dev: the node's first port")
	cmd.Flags().StringVar(&flags.data, "data", "", "with --dev: store the data in this directory, and reuse it next time (default: a temporary directory)")
	return cli.Declare(cli.Unattended, cmd)
}

// run runs the node until ctx is cancelled or the node has left its cluster. Once the node is listening, run calls the
// optional function started. If started returns an error, the node stops.
func (c AgentConfig) run(ctx context.Context, logTo io.Writer, started func(*server.Node) error) error {
	log, err := c.Log.logger(logTo)
	if err != nil {
		return err
	}
	config, err := c.serverConfig(log)
	if err != nil {
		return err
	}
	c.warnOfLoopback(ctx, log, net.DefaultResolver.LookupNetIP)
	c.warnOfUnknownVariables(ctx, log)
	c.warnOfReplacedKeepLog(ctx, log)
	adoptMemoryLimit(ctx, log)
	config.Memory = usableMemory(os.DirFS("/"), debug.SetMemoryLimit(-1)) // a negative limit only reads it
	traces, err := c.tracer(ctx, log)
	if err != nil {
		return err
	}
	if traces != nil {
		config.Tracing = traces
	}
	left := make(chan struct{})
	config.Left = func() { close(left) }
	conversion := conversionProgress{socket: os.Getenv("NOTIFY_SOCKET")}
	config.Converting = conversion.report
	node, err := server.Start(ctx, config)
	if conversion.hasBegun() && errors.Is(err, context.Canceled) {
		log.LogAttrs(ctx, slog.LevelInfo, "stopped while converting the data directory: start the node with the same keys to resume")
		return nil
	}
	if err != nil {
		return c.explainStartError("start", err)
	}
	if started != nil {
		err = started(node)
	}
	switch {
	case ctx.Err() != nil: // an interrupt during the start is a normal exit
		err = nil
	case err == nil:
		select {
		case <-ctx.Done():
		case <-left:
		}
	}
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	err = errors.Join(err, node.Stop(stopping))
	if traces != nil {
		if err := traces.Shutdown(stopping); err != nil {
			log.LogAttrs(stopping, slog.LevelWarn, "the last traces were not sent", slog.Any("error", err))
		}
	}
	return err
}

// explainStartError adds an exit status and a hint to the error of a start or check.
func (c AgentConfig) explainStartError(action string, err error) error {
	if errors.Is(err, fault.Invalid) {
		return &cli.UsageError{Err: err}
	}
	if errors.Is(err, syscall.EADDRINUSE) {
		return cli.WithHint(err, "another program is using the address: choose other ports in agent.yaml, or with --base-port if you use --dev")
	}
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return cli.WithHint(err, "the address does not belong to this machine: listen on one of its own, or on 0.0.0.0, and set advertise to the address that other nodes use")
	}
	return fmt.Errorf("%s node %s: %w", action, c.Node, err)
}

// serverConfig converts agent.yaml to a server.Config, and reads the key and certificate files that it names.
func (c AgentConfig) serverConfig(log *slog.Logger) (server.Config, error) {
	credentials, err := c.credentials()
	if err != nil {
		return server.Config{}, err
	}
	gossip, err := c.gossip()
	if err != nil {
		return server.Config{}, err
	}
	encoded, err := c.readKey(c.SealingKey)
	if err != nil {
		return server.Config{}, err
	}
	sealing, err := seal.ParseKEK(encoded)
	if err != nil {
		return server.Config{}, cli.Usage("%s: %w", c.Path(c.SealingKey), err)
	}
	diskKey, oldDiskKey, err := c.diskKeys()
	if err != nil {
		return server.Config{}, err
	}
	https, err := c.https()
	if err != nil {
		return server.Config{}, err
	}
	sshHostKey, err := c.sshHostKey()
	if err != nil {
		return server.Config{}, err
	}
	keepLog, err := c.Limits.keepLog()
	if err != nil {
		return server.Config{}, err
	}
	c.Files.Folder = c.filesFolder()
	var timing server.Timing
	if c.dev { // a trial node is always alone, so it need not look for a larger cluster before it leads
		timing.Discovery = -1
	}
	return server.Config{
		Node:             c.Node,
		Cluster:          c.Cluster,
		DataDir:          c.Path(c.Data),
		DiskKey:          diskKey,
		OldDiskKey:       oldDiskKey,
		JoinUnencrypted:  c.DiskKey == diskKeyOff,
		FilesFolder:      c.Files.Folder,
		DemoProject:      c.dev,
		History:          c.history,
		Listen:           c.Listen,
		Advertise:        c.Advertise,
		HTTPListen:       c.HTTP,
		SSHListen:        c.SSH,
		SSHHostKey:       sshHostKey,
		HTTPS:            https,
		Gossip:           gossip,
		Credentials:      credentials,
		KeyEncryptionKey: sealing,
		Hasher:           password.NewHasher(),
		InitialNodes:     c.InitialNodes,
		Standby:          c.Standby,
		Settings:         c.sharedSettings(),
		KeyFiles:         c.keyFiles(),
		Timing:           timing,
		Limits: server.Limits{
			SnapshotEntries: c.Limits.SnapshotEntries,
			SnapshotBytes:   c.Limits.SnapshotBytes,
			TrailingEntries: c.Limits.TrailingEntries,
			MinFreeBytes:    c.Limits.MinFreeBytes,
			KeepLog:         keepLog,
			KeepLogBytes:    c.Limits.KeepLogBytes,
		},
		AuthenticateMonitoring: c.AuthenticateMonitoring,
		Log:                    log,
		Fatal: func(err error) {
			log.LogAttrs(context.Background(), slog.LevelError, "the node cannot go on", slog.Any("error", err))
			os.Exit(fatalStatus(err))
		},
	}, nil
}

// fatalStatus returns the exit status for a fatal error. If another running node already has this node's name, the
// status is that of a configuration error, so that a supervisor does not restart this node. If it kept restarting, it
// would replace the other node as soon as that node rebooted. A missing disk key is a configuration error too.
func fatalStatus(err error) int {
	refusal, ok := errors.AsType[*fault.Fault](err)
	if ok && (refusal.Details["running_at"] != "" || refusal.Details["reason"] == "no_disk_key") {
		return cli.StatusUsage
	}
	return cli.StatusFatal
}

// filesFolder returns the absolute path of files.folder. If that setting is empty and the data directory has no "files"
// directory, it falls back on the shared folder that `cluster init` creates for nodes on one host. In all other cases
// it returns "", which selects the server's default.
func (c AgentConfig) filesFolder() string {
	if c.Files.Folder != "" {
		return filepath.Clean(c.Path(c.Files.Folder))
	}
	if c.hasNoFile { // the working directory must not decide where files are kept
		return ""
	}
	if _, err := os.Lstat(filepath.Join(c.Path(c.Data), "files")); err == nil {
		return ""
	}
	shared := filepath.Clean(c.Path(filepath.Join("..", sharedFilesFolder)))
	if _, err := os.Stat(shared); err != nil {
		return ""
	}
	return shared
}

// readKey reads one of the node's key files.
func (c AgentConfig) readKey(name string) ([]byte, error) { return readKeyFile(c.Path(name)) }

// readKeyFile reads a key file. It refuses a file that other users can read, except for a systemd credential.
func readKeyFile(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err == nil && (!pki.IsKeyExposed(info) || isSystemdCredential(path, info)) {
		return cli.ReadInput(nil, path)
	}
	return cli.ReadSecret(path) // returns an error that explains what is wrong with the file
}

func (c AgentConfig) credentials() (*pki.Credentials, error) {
	authority, err := cli.ReadInput(nil, c.Path(c.TLS.CA))
	if err != nil {
		return nil, err
	}
	certificate, err := cli.ReadInput(nil, c.Path(c.TLS.Certificate))
	if err != nil {
		return nil, err
	}
	key, err := c.readKey(c.TLS.Key)
	if err != nil {
		return nil, err
	}
	credentials, err := pki.LoadCredentials(authority, certificate, key, time.Now())
	if err != nil {
		return nil, cli.Usage("tls: %w", err)
	}
	return credentials, nil
}

func (c AgentConfig) https() (*server.HTTPSConfig, error) {
	if c.HTTPS.Listen == "" {
		return nil, nil
	}
	certificate, err := c.webCertificate()
	local := c.HTTPS.localConsole()
	return &server.HTTPSConfig{
		Listen: c.HTTPS.Listen, URL: cmp.Or(c.HTTPS.URL, local), Files: c.HTTPS.Files, AlsoTLS: local != "",
		Certificate: certificate, Start: c.start, Sample: c.sample,
		TrustedProxies: c.HTTPS.TrustedProxies, ProxyProtocol: c.HTTPS.ProxyProtocol, AllowedOrigins: c.HTTPS.AllowedOrigins,
	}, err
}

// localConsole returns the http:// URL of the console for browsers on the node's machine. It returns "" unless
// local_console is set, the listener is on loopback, and there is neither a public URL nor a proxy.
func (c httpsConfig) localConsole() string {
	host, port, _ := net.SplitHostPort(c.Listen)
	if !c.LocalConsole || c.URL != "" || len(c.TrustedProxies) > 0 || !pki.IsLoopback(host) {
		return ""
	}
	if host == "127.0.0.1" {
		host = "localhost"
	}
	return "http://" + net.JoinHostPort(host, port)
}

// webCertificate loads the HTTPS certificate for browsers. It returns nil if none is configured.
func (c AgentConfig) webCertificate() (*tls.Certificate, error) {
	if c.HTTPS.Certificate == "" && c.HTTPS.Key == "" {
		return nil, nil
	}
	certificate, err := cli.ReadInput(nil, c.Path(c.HTTPS.Certificate))
	if err != nil {
		return nil, err
	}
	key, err := c.readKey(c.HTTPS.Key)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return nil, cli.Usage("https: %w", err)
	}
	return &pair, nil
}

func (c AgentConfig) gossip() (*server.GossipConfig, error) {
	encoded, err := c.readKey(c.Gossip.Key)
	if err != nil {
		return nil, err
	}
	key, other, err := parseGossipKeys(encoded)
	if err != nil {
		return nil, cli.Usage("%s: %w", c.Path(c.Gossip.Key), err)
	}
	return &server.GossipConfig{Listen: c.Gossip.Listen, Join: c.Gossip.Join, Key: key, OtherKey: other}, nil
}

// logger returns a logger with the configured level and format.
func (l logConfig) logger(w io.Writer) (*slog.Logger, error) {
	level, err := l.level()
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	options := &slog.HandlerOptions{Level: level}
	if l.Format == "json" {
		return slog.New(slog.NewJSONHandler(w, options)), nil
	}
	return slog.New(slog.NewTextHandler(w, options)), nil
}
