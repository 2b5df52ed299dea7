package scenarios

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"acquired/jepsen/cluster"
	"acquired/jepsen/programtest"
	pb "acquired/proto/acquired/v1"
	"acquired/server/transport/pki"
)

// httpsNode is a cluster of one node, for tests of its HTTPS port.
type httpsNode struct {
	*cluster.Cluster
	t       *testing.T
	address string
	// tls verifies the node's own certificate.
	tls *tls.Config
}

// startHTTPSNode starts a node with additional keys under https in its configuration.
func startHTTPSNode(t *testing.T, keys map[string]any) *httpsNode {
	t.Helper()
	if testing.Short() {
		t.Skip("starts the program")
	}
	n := &httpsNode{t: t}
	n.Cluster = cluster.Start(t, cluster.Options{Nodes: 1, Configure: func(config map[string]any) {
		https := config["https"].(map[string]any)
		n.address = https["listen"].(string)
		for key, value := range keys {
			https[key] = value
		}
	}})
	config := n.Config()
	n.tls = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: pki.ServerName(config.Cluster)}
	n.tls.RootCAs.AppendCertsFromPEM(config.CA)
	return n
}

// newUser creates a user without permissions, and returns its access key as ID:SECRET.
func (n *httpsNode) newUser(path string) string {
	n.t.Helper()
	operator := n.Dial()
	if _, err := operator.Acl.Change(n.t.Context(), &pb.ChangeRequest{Changes: []*pb.Change{create(path)}}); err != nil {
		n.t.Fatal(err)
	}
	key, err := operator.Identity.CreateAccessKey(n.t.Context(), &pb.CreateAccessKeyRequest{Principal: path})
	if err != nil {
		n.t.Fatal(err)
	}
	return key.Id + ":" + key.Secret
}

func basicAuth(key string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(key)) }

// post sends JSON with additional headers in pairs.
func post(client *http.Client, url string, body []byte, headers ...string) (status int, response string, err error) {
	req, err := http.NewRequest(http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	req.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	res, err := client.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer res.Body.Close()
	content, err := io.ReadAll(res.Body)
	return res.StatusCode, string(content), err
}

// pythonReconnects makes a call after a response that closed the connection.
const pythonReconnects = `
import socket, sys, acquired
client = acquired.Client(ca=sys.argv[1], server_name=sys.argv[2])
try:
    client.transfer("/account/a", "/account/b", 1, description="x" * (16 << 20))
except acquired.Fault as fault:
    print(fault.status, next((idle.sock for idle in client._transport._idle), None))
print(client.call("identity/whoami")["principal"])
print(bool(client._transport._idle[0].sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY)))
`

// pythonFollowsCA calls a node by its address, with a CA file that is wrong, corrected, damaged and wrong again.
const pythonFollowsCA = `
import pathlib, ssl, sys, acquired
ca, right, wrong = pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]).read_text(), sys.argv[3]
ca.write_text(wrong)
client = acquired.Client(ca=ca)
for content in wrong, right, "", wrong:
    ca.write_text(content)
    client.close()
    try:
        print(client.call("identity/whoami")["principal"])
    except ssl.SSLCertVerificationError:
        print("untrusted")
`

func TestPythonClientRereadsTheCA(t *testing.T) {
	programtest.Need(t, "python3")
	n := startHTTPSNode(t, nil)
	other, err := pki.NewAuthority("other", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	ca, right := filepath.Join(t.TempDir(), "ca.crt"), filepath.Join(n.Dir, "ca", "ca.crt")
	python := exec.CommandContext(t.Context(), "python3", "-B", "-c", pythonFollowsCA, ca, right, string(other.CertificatePEM()))
	python.Dir = "../../client/python"
	python.Env = append(os.Environ(), "ACQUIRED_URL=https://"+n.address, "ACQUIRED_ACCESS_KEY="+n.newUser("/user/ada"))
	output, err := python.CombinedOutput()
	if got, want := string(output), "untrusted\n/user/ada\n/user/ada\nuntrusted\n"; err != nil || got != want {
		t.Errorf("Python printed %q, %v; want %q", got, err, want)
	}
}

func TestPythonClientReconnectsWithTLS(t *testing.T) {
	programtest.Need(t, "python3")
	n := startHTTPSNode(t, nil)
	python := exec.CommandContext(t.Context(), "python3", "-B", "-c", pythonReconnects, filepath.Join(n.Dir, "ca", "ca.crt"), n.tls.ServerName)
	python.Dir = "../../client/python"
	python.Env = append(os.Environ(), fmt.Sprint("ACQUIRED_URL=https://", n.address), "ACQUIRED_ACCESS_KEY="+n.newUser("/user/ada"), "ACQUIRED_TOKEN=17")
	output, err := python.CombinedOutput()
	if got, want := strings.TrimSpace(string(output)), "413 None\n/user/ada\nTrue"; err != nil || got != want {
		t.Errorf("Python printed %q, %v; want %q", got, err, want)
	}
}
