// Package sso tests identity sources against OpenLDAP, oidc-provider and SimpleSAMLphp.
package sso

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"acquired/client"
	"acquired/jepsen/cluster"
	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/server/store/engine"
	"acquired/server/store/snapshotfile"
)

func TestMain(m *testing.M) { os.Exit(cluster.Main(m)) }

// site is a cluster with the projects physics and biology, and the workload uni that may manage them.
// Its console is behind a load balancer that sends each request to the next node.
type site struct {
	*cluster.Cluster
	t        testing.TB
	console  string
	operator *client.Client
}

func startSite(t testing.TB, nodes int) *site {
	t.Helper()
	var backends []string
	var turn atomic.Int64
	balancer := httptest.NewUnstartedServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", backends[int(turn.Add(1))%len(backends)]
	}})
	t.Cleanup(balancer.Close)
	// To a browser, localhost is another site than the providers' 127.0.0.1.
	s := &site{t: t, console: "http://" + strings.Replace(balancer.Listener.Addr().String(), "127.0.0.1", "localhost", 1)}
	s.Cluster = cluster.Start(t, cluster.Options{Nodes: nodes, Configure: func(config map[string]any) {
		config["log"] = map[string]any{"level": "debug"} // so that the search for secrets sees every line
		https := config["https"].(map[string]any)
		https["url"], backends = s.console, append(backends, https["listen"].(string))
	}})
	balancer.Start()
	s.operator = s.Dial()
	s.Run("acl", "load", filepath.Join(s.Dir, "universe.yaml"))
	s.Run("identity", "create", "/workload/uni", "--role", "/role/admin", "--role", "/role/cloudadmin")
	for _, name := range []string{"physics", "biology"} {
		s.Run("project", "create", "/project/"+name, "--manager", "/user/admin")
	}
	return s
}

type step struct {
	name string
	run  func()
}

// steps runs the steps as subtests until one fails.
func steps(t *testing.T, s *site, all ...step) {
	defer func() { s.t = t }()
	for _, one := range all {
		if !t.Run(one.name, func(t *testing.T) { s.t = t; one.run() }) {
			return
		}
	}
}

// try runs the command line as the operator, and returns all that it printed.
func (s *site) try(input string, args ...string) (string, error) {
	cmd := s.Command(s.t.Context(), args...)
	cmd.Stdin = strings.NewReader(input)
	output, err := cmd.CombinedOutput()
	return string(output), err
}

// succeeds runs a command, and expects its output to match the pattern.
func (s *site) succeeds(pattern, input string, args ...string) string {
	s.t.Helper()
	output, err := s.try(input, args...)
	if err != nil {
		s.t.Fatalf("acquired %q: %v\n%s", args, err, output)
	}
	testutil.WantMatch(s.t, output, pattern)
	return output
}

// fails is succeeds for a command that must fail.
func (s *site) fails(pattern, input string, args ...string) {
	s.t.Helper()
	output, err := s.try(input, args...)
	if err == nil {
		s.t.Fatalf("acquired %q succeeded:\n%s", args, output)
	}
	testutil.WantMatch(s.t, output, pattern)
}

// withFlags adds flags to a command, and replaces the values of those that it has already. A flag with an empty value is left out.
func withFlags(defaults []string, flags ...string) []string {
	command := slices.Clone(defaults)
	for i := 0; i < len(flags); i++ {
		at := slices.Index(command, flags[i])
		hasValue := i+1 < len(flags) && !strings.HasPrefix(flags[i+1], "--")
		switch {
		case at < 0 || !slices.Contains(defaults, flags[i]) || !hasValue || !strings.HasPrefix(flags[i], "--"):
			command = append(command, flags[i])
		case flags[i+1] == "":
			command, i = slices.Delete(command, at, at+2), i+1
		case flags[i] == "--member": // it may be repeated
			command = append(command, flags[i])
		default:
			command[at+1], i = flags[i+1], i+1
		}
	}
	return command
}

func writeJSON(t testing.TB, file string, value map[string]any) {
	t.Helper()
	if err := os.WriteFile(file, testutil.Must(json.Marshal(value)), 0o644); err != nil {
		t.Fatal(err)
	}
}

// processOf returns a process that a script started.
func processOf(server *estate.Server, name string) *os.Process {
	pid := testutil.Must(os.ReadFile(filepath.Join(server.Dir, name+".pid")))
	return testutil.Must(os.FindProcess(testutil.Must(strconv.Atoi(strings.TrimSpace(string(pid))))))
}

// wantRoles compares a principal's own roles, sorted and joined by spaces.
func (s *site) wantRoles(principal, want string) {
	s.t.Helper()
	credential, err := s.operator.Identity.Vouch(s.t.Context(), &pb.VouchRequest{Subject: principal})
	if err != nil {
		s.t.Fatalf("%s: %v", principal, err)
	}
	var roles []string
	for _, role := range testutil.Must(s.whoami(credential.Token)).Roles {
		roles = append(roles, role.Path)
	}
	if got := strings.Join(roles, " "); got != want {
		s.t.Fatalf("%s has the roles %q, want %q", principal, got, want)
	}
}

const inPhysics, inBiology = "/role/in/physics/+member", "/role/in/biology/+member"

// as returns a client with the token, or without a credential if that is empty. The caller closes it.
func (s *site) as(token string, nodes ...string) (*client.Client, error) {
	config := s.Config(nodes...)
	config.Certificate, config.Key, config.Token = nil, nil, token
	return client.Dial(s.t.Context(), config)
}

func (s *site) whoami(token string, nodes ...string) (*pb.WhoamiResponse, error) {
	c, err := s.as(token, nodes...)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Identity.Whoami(client.WithRead(s.t.Context(), client.Latest), &pb.WhoamiRequest{})
}

// audited expects an audit line about the path that matches the pattern.
func (s *site) audited(about, pattern string) {
	s.t.Helper()
	testutil.WantMatch(s.t, s.Run("audit", "--path", about, "--wide", "--limit", "0"), pattern)
}

var poll = testutil.Poller{Timeout: 3 * time.Minute, Interval: 50 * time.Millisecond}

func get(address string) string {
	res := testutil.Must(http.Get(address))
	defer res.Body.Close()
	return string(testutil.Must(io.ReadAll(res.Body)))
}

// wantNoWrite expects do to add no entry to the log. The leader adds one of its own now and then, so do
// gets three tries.
func (s *site) wantNoWrite(do func()) {
	s.t.Helper()
	index := func() uint64 {
		return testutil.Must(s.operator.Cluster.Hash(client.WithRead(s.t.Context(), client.Latest), &pb.HashRequest{})).Nodes[0].Index
	}
	for range 3 {
		before := index()
		if do(); index() == before {
			return
		}
	}
	s.t.Fatal("the log grew each time")
}

// wantNoSecrets searches the nodes' logs and data, a snapshot, the audit log and a debug bundle. The control
// is no secret and must be found in the data, the snapshot and the audit log, as must an ordinary line
// in the other places, which shows that the search works.
func (s *site) wantNoSecrets(control string, secrets ...string) {
	s.t.Helper()
	dir := s.t.TempDir()
	snapshot, bundle := filepath.Join(dir, "snapshot"), filepath.Join(dir, "debug.tar.gz")
	s.Run("cluster", "snapshot", "save", snapshot)
	s.Run("cluster", "debug", bundle)
	places := map[string][]byte{
		"the snapshot": recordsOf(snapshot), "the debug bundle": unpack(testutil.Must(os.ReadFile(bundle))),
		"the audit log": []byte(s.Run("audit", "-o", "csv")), "the list of sources": []byte(s.Run("identity", "source", "list", "-o", "json")),
	}
	for _, node := range s.Nodes() {
		places["the logs"] = append(places["the logs"], node.Log()...)
		_ = filepath.WalkDir(node.DataDir(), func(file string, _ fs.DirEntry, _ error) error {
			content, _ := os.ReadFile(file) // directories, and files that were compacted away, add nothing
			places["the data"] = append(places["the data"], content...)
			return nil
		})
	}
	for place, control := range map[string]string{
		"the data": control, "the snapshot": control, "the audit log": control, "the logs": "credential issued", "the debug bundle": "goroutine profile",
	} {
		if !bytes.Contains(places[place], []byte(control)) {
			s.t.Errorf("%s does not contain %q, so the search would miss secrets too", place, control)
		}
	}
	for place, content := range places {
		for _, secret := range secrets {
			if bytes.Contains(content, []byte(secret)) || bytes.Contains(content, []byte(url.QueryEscape(secret))) {
				s.t.Errorf("%s contains the secret %.40q", place, secret)
			}
		}
	}
}

// recordsOf returns the keys and values in a snapshot. Its files are compressed, so they cannot be searched.
func recordsOf(snapshot string) (records []byte) {
	dir := snapshot + ".extracted"
	testutil.Must(snapshotfile.Extract(bytes.NewReader(testutil.Must(os.ReadFile(snapshot))), dir))
	db := testutil.Must(engine.Open(engine.Config{Dir: dir}))
	defer db.Close()
	state := db.Snapshot()
	defer state.Close()
	for key, value := range state.Scan(nil, bytes.Repeat([]byte{0xff}, 8), false) {
		records = append(append(records, key...), value...)
	}
	return records
}

// unpack undoes gzip and tar, however they are nested.
func unpack(data []byte) []byte {
	if zipped, err := gzip.NewReader(bytes.NewReader(data)); err == nil {
		return unpack(testutil.Must(io.ReadAll(zipped)))
	}
	var files []byte
	for members := tar.NewReader(bytes.NewReader(data)); ; {
		header, err := members.Next()
		if err != nil && files == nil {
			return data
		}
		if err != nil {
			return files
		}
		files = append(fmt.Appendln(files, header.Name), unpack(testutil.Must(io.ReadAll(members)))...)
	}
}
