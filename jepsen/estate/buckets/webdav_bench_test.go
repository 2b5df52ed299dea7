package buckets_test

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	"acquired/server/transport/pki"
)

// BenchmarkWebDAVMemory sends 1 GiB to a node and reads it back, over TLS. It reports by how much the
// node's peak resident memory exceeded what it had before, and fails from 100 MB.
func BenchmarkWebDAVMemory(b *testing.B) {
	const size, maxGrowth = 1 << 30, 100e6
	for _, store := range []string{"folder", "minio"} {
		b.Run(store, func(b *testing.B) {
			s := newSite(b, estate.StartStore(b, "minio"), oneNode, "drives")
			if store == "folder" {
				s.Run("drive", "store", "put", "main", "--folder")
			} else {
				s.Run(s.putStore("main", "--bucket", "drives")...)
			}
			s.createDrive()
			send, pid := s.webDAVClient(strings.Replace(run7, "/drive/", "/dav/", 1)+"/large"), s.Node("node1").PID()
			testutil.NoError(s.t, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0)) // resets the peak
			before := s.memoryOf(pid).VmRSS
			for b.Loop() {
				sent, received, begin := sha256.New(), sha256.New(), time.Now()
				send("PUT", io.TeeReader(io.LimitReader(rand.NewChaCha8([32]byte{}), size), sent), size, io.Discard)
				b.ReportMetric(time.Since(begin).Seconds(), "up-s")
				begin = time.Now()
				send("GET", nil, 0, received)
				b.ReportMetric(time.Since(begin).Seconds(), "down-s")
				if !bytes.Equal(sent.Sum(nil), received.Sum(nil)) {
					b.Fatal("the download differs from the upload")
				}
			}
			growth := float64(s.memoryOf(pid).VmHWM) - float64(before)
			b.ReportMetric(growth/1e6, "more-MB")
			if growth >= maxGrowth {
				b.Errorf("the node grew by %.0f MB", growth/1e6)
			}
		})
	}
}

func (s *site) memoryOf(pid int) procfs.ProcStatus {
	process, err := procfs.NewProc(pid)
	testutil.NoError(s.t, err)
	status, err := process.NewStatus()
	testutil.NoError(s.t, err)
	return status
}

// webDAVClient returns a function that sends a request about one file, as the manager of its project.
func (s *site) webDAVClient(path string) func(method string, body io.Reader, length int64, into io.Writer) {
	var key struct{ ID, Secret string }
	testutil.NoError(s.t, json.Unmarshal([]byte(s.Run("identity", "access-key", "create", paul, "-o", "json")), &key))
	config, roots := s.Config(), x509.NewCertPool()
	roots.AppendCertsFromPEM(config.CA)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: pki.ServerName(config.Cluster)}}}
	s.t.Cleanup(client.CloseIdleConnections)
	return func(method string, body io.Reader, length int64, into io.Writer) {
		req, err := http.NewRequestWithContext(s.t.Context(), method, fmt.Sprint("https://127.0.0.1:", s.BasePort+4, path), body)
		testutil.NoError(s.t, err)
		req.ContentLength = length
		req.SetBasicAuth(key.ID, key.Secret)
		res, err := client.Do(req)
		testutil.NoError(s.t, err)
		defer res.Body.Close()
		_, err = io.Copy(into, res.Body)
		testutil.NoError(s.t, err)
		if res.StatusCode >= http.StatusMultipleChoices {
			s.t.Fatalf("%s: %s", method, res.Status)
		}
	}
}
