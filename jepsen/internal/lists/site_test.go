package lists

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"acquired/client"
	"acquired/jepsen/cluster"
	"acquired/jepsen/internal/testutil"
	"acquired/jepsen/programtest"
	"acquired/server/transport/pki"
)

// site is a node that testdata/fill.py has filled.
type site struct {
	url      string
	operator *client.Client
	https    *http.Client
	// environment is that of the Python scripts.
	environment []string
	// requests has the first request of each list, by its REST name.
	requests map[string]json.RawMessage
	// toPython and fromPython are connected to testdata/walk.py.
	toPython   *json.Encoder
	fromPython *json.Decoder
}

func startSite(t *testing.T) *site {
	programtest.Need(t, "python3")
	files := t.TempDir()
	c := cluster.Start(t, cluster.Options{Nodes: 1, Configure: func(config map[string]any) {
		config["files"] = map[string]any{"folder": files}
	}})
	c.Run("acl", "load", filepath.Join(c.Dir, "universe.yaml"))
	s := connect(t, c)
	bucket, provider := httptest.NewServer(http.HandlerFunc(serveBucket)), httptest.NewTLSServer(http.HandlerFunc(serveDiscovery))
	t.Cleanup(bucket.Close)
	t.Cleanup(provider.Close)
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: provider.Certificate().Raw})
	requests, err := s.python(t, "testdata/fill.py", files, bucket.URL, provider.URL, string(authority)).Output()
	testutil.NoError(t, err)
	testutil.NoError(t, json.Unmarshal(requests, &s.requests))
	s.startWalker(t)
	return s
}

// connect gives all three clients the operator's certificate.
func connect(t *testing.T, c *cluster.Cluster) *site {
	config := c.Config()
	certificate, err := tls.X509KeyPair(config.Certificate, config.Key)
	testutil.NoError(t, err)
	secure := &tls.Config{ServerName: pki.ServerName(config.Cluster), RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{certificate}}
	secure.RootCAs.AppendCertsFromPEM(config.CA)
	bundle := filepath.Join(t.TempDir(), "operator.pem")
	testutil.NoError(t, os.WriteFile(bundle, slices.Concat(config.Certificate, config.CA, config.Key), 0o600))
	url := fmt.Sprint("https://127.0.0.1:", c.BasePort+4)
	return &site{
		url: url, operator: c.Dial(), https: &http.Client{Transport: &http.Transport{TLSClientConfig: secure}},
		environment: append(os.Environ(), "PYTHONPATH=../../../client/python", "PYTHONDONTWRITEBYTECODE=1", "ACQUIRED_URL="+url,
			"ACQUIRED_TOKEN=", "ACQUIRED_ACCESS_KEY=", "OPERATOR_PEM="+bundle, "SERVER_NAME="+secure.ServerName),
	}
}

func (s *site) python(t *testing.T, args ...string) *exec.Cmd {
	python := exec.CommandContext(t.Context(), "python3", args...)
	python.Env = s.environment
	python.Stderr = t.Output()
	return python
}

func (s *site) startWalker(t *testing.T) {
	walker := s.python(t, "testdata/walk.py")
	input, err := walker.StdinPipe()
	testutil.NoError(t, err)
	output, err := walker.StdoutPipe()
	testutil.NoError(t, err)
	testutil.NoError(t, walker.Start())
	t.Cleanup(func() { _ = walker.Wait() }) // the end of the test kills it
	s.toPython, s.fromPython = json.NewEncoder(input), json.NewDecoder(output)
}

// serveBucket is an S3 service without STS, which has five objects below every prefix.
func serveBucket(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/" {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	fmt.Fprint(w, "<ListBucketResult>")
	for i := range 5 {
		if key := fmt.Sprint(r.FormValue("prefix"), i); key > r.FormValue("start-after") {
			fmt.Fprintf(w, "<Contents><Key>%s</Key></Contents>", key)
		}
	}
	fmt.Fprint(w, "</ListBucketResult>")
}

// serveDiscovery is an OpenID provider at which nobody logs in.
func serveDiscovery(w http.ResponseWriter, r *http.Request) {
	fmt.Fprintf(w, `{"issuer": "https://%s"}`, r.Host)
}
