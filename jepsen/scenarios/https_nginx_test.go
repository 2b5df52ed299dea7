package scenarios

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"acquired/jepsen/programtest"
	pb "acquired/proto/acquired/v1"
)

const (
	nginxStreamModule = "/usr/lib/nginx/modules/ngx_stream_module.so"
	// nginx connects to the node from 127.0.0.1, and the client connects to nginx from here.
	nginxClient = "127.0.0.7"
)

// TestBehindNginx runs the nginx configurations of docs/reference/http.md. The node must see the client's
// address, not the proxy's or a forged one.
func TestBehindNginx(t *testing.T) {
	program := programtest.Need(t, "nginx")
	if _, err := os.Stat(nginxStreamModule); err != nil {
		programtest.Missing(t, "libnginx-mod-stream")
	}
	doc, err := os.ReadFile("../../docs/reference/http.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```nginx\n(.*?)```").FindAllStringSubmatch(string(doc), -1)
	if len(blocks) != 2 {
		t.Fatalf("docs/reference/http.md has %d nginx configurations, want 2", len(blocks))
	}
	for i, name := range []string{"X-Forwarded-For", "PROXY"} {
		t.Run(name, func(t *testing.T) {
			n := startHTTPSNode(t, map[string]any{
				"url": "https://acquired.example.org", "trusted_proxies": []string{"127.0.0.1"}, "proxy_protocol": name == "PROXY",
			})
			client := n.startNginx(program, blocks[i][1])
			const site = "https://acquired.example.org"
			for path, want := range map[string]string{"/readyz": "ok", "/login": "Log in"} {
				res, err := client.Get(site + path)
				if err != nil {
					t.Fatal(err)
				}
				body, _ := io.ReadAll(res.Body)
				res.Body.Close()
				if res.StatusCode != http.StatusOK || !strings.Contains(string(body), want) {
					t.Errorf("%s: %s %.200s, want %q", path, res.Status, body, want)
				}
			}

			var asked struct{ Code string }
			_, body, err := post(client, site+"/v1/identity/ask-login", []byte(`{"label":"test"}`), "X-Forwarded-For", "192.0.2.66")
			if err != nil || json.Unmarshal([]byte(body), &asked) != nil {
				t.Fatal(body, err)
			}
			key := basicAuth(n.newUser("/user/ada"))
			_, body, err = post(client, site+"/v1/identity/asked-login", fmt.Appendf(nil, `{"code":%q}`, asked.Code), "Authorization", key)
			if !strings.Contains(body, `"`+nginxClient+`"`) {
				t.Errorf("the login is %s, %v; want it from %s", body, err, nginxClient)
			}

			n.Run("acl", "clause", "/", "--op", "View", "--everyone")
			req, _ := http.NewRequest(http.MethodGet, site+"/v1/acl/watch", nil)
			req.Header.Set("Authorization", key)
			res, err := client.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			defer res.Body.Close()
			if _, err := n.Dial().Acl.Change(t.Context(), &pb.ChangeRequest{Changes: []*pb.Change{create("/data/watched")}}); err != nil {
				t.Fatal(err)
			}
			for lines := bufio.NewScanner(res.Body); !strings.Contains(lines.Text(), "/data/watched"); {
				if !lines.Scan() {
					t.Fatalf("the stream did not deliver a change: %s, %v", res.Status, lines.Err())
				}
			}
		})
	}
}

// startNginx runs nginx with a documented configuration in front of the node, and returns a client
// that sends every request through it. nginx serves the node's own certificate.
func (n *httpsNode) startNginx(program, documented string) *http.Client {
	t, dir, nodeDir := n.t, n.t.TempDir(), n.Node("node1").Folder()
	listen := fmt.Sprint("127.0.0.1:", n.BasePort+9)
	var temporary strings.Builder
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		fmt.Fprintf(&temporary, "%s_temp_path %s;\n", kind, dir)
	}
	config := fmt.Sprintf("load_module %s; daemon off; master_process off; pid nginx.pid; events {}\n", nginxStreamModule) + strings.NewReplacer(
		"http {", "http { access_log off; "+temporary.String(),
		"listen 443", "listen "+listen,
		"10.0.0.1:7404", n.address,
		"node.CLUSTER.acquired.internal", n.tls.ServerName,
		"/etc/nginx/acquired-ca.crt", filepath.Join(n.Dir, "ca", "ca.crt"),
		"/etc/nginx/tls.pem", filepath.Join(nodeDir, "node.crt"),
		"/etc/nginx/tls.key", filepath.Join(nodeDir, "node.key"),
	).Replace(documented)
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	nginx := exec.Command(program, "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	nginx.Stderr = t.Output()
	if err := nginx.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan struct{})
	go func() { _ = nginx.Wait(); close(exited) }()
	t.Cleanup(func() { _ = nginx.Process.Signal(syscall.SIGKILL); <-exited })

	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(nginxClient)}}
	transport := &http.Transport{TLSClientConfig: n.tls, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		for {
			if conn, err := dialer.DialContext(ctx, "tcp", listen); err == nil {
				return conn, nil
			}
			select {
			case <-exited:
				return nil, fmt.Errorf("nginx exited: %s", nginx.ProcessState)
			case <-time.After(10 * time.Millisecond):
			}
		}
	}}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: soon}
}
