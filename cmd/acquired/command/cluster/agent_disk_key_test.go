package cluster

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestSystemdCredentialIsAccepted(t *testing.T) {
	f := testFolder{t, t.TempDir()}
	f.write("disk.key", strings.Repeat("a", 64))
	path := filepath.Join(f.dir, "disk.key")
	const foreignGroup = 54321
	if err := os.Chown(path, -1, foreignGroup); err != nil {
		t.Skip("it needs root:", err)
	}
	for _, test := range []struct {
		credentials string
		mode        os.FileMode
		want        bool
	}{{f.dir, 0o440, true}, {f.dir, 0o400, true}, {f.dir, 0o444, false}, {"", 0o440, false}, {t.TempDir(), 0o440, false}} {
		t.Setenv("CREDENTIALS_DIRECTORY", test.credentials)
		f.check(os.Chmod(path, test.mode))
		if _, err := readKeyFile(path); (err == nil) != test.want {
			t.Errorf("%+v: got %v", test, err)
		}
	}
}

// TestStopDuringAConversion also checks that the service manager is asked for more time.
func TestStopDuringAConversion(t *testing.T) {
	f := testFolder{t, t.TempDir()}
	_, err := clusterPlan{nodes: 1, hosts: []string{"127.0.0.1"}, basePort: defaultBasePort}.write(f.dir)
	f.check(err)
	f.check(os.MkdirAll(filepath.Join(f.dir, "node1/data/log"), 0o700))
	f.write("node1/data/log/2000000000000000", "") // the node stops before it reads this
	f.write("node1/disk.key", strings.Repeat("a", 64))
	config := f.config("node1")
	config.DiskKey = "disk.key"

	t.Chdir(f.dir) // the path of a socket must be short
	t.Setenv("NOTIFY_SOCKET", "notify")
	manager, err := net.ListenPacket("unixgram", "notify")
	f.check(err)
	defer manager.Close()

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var log strings.Builder
	if err := config.run(ctx, &log, nil); err != nil || !strings.Contains(log.String(), "to resume") {
		t.Fatalf("got %v and the log %q, want a clean stop", err, log.String())
	}
	f.check(manager.SetReadDeadline(time.Now().Add(time.Minute)))
	message := make([]byte, 64)
	n, _, err := manager.ReadFrom(message)
	f.check(err)
	f.wantEqual("the message", string(message[:n]), "EXTEND_TIMEOUT_USEC=300000000")
}
