package year

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"acquired/jepsen/cluster"
	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
)

func TestMain(m *testing.M) { os.Exit(cluster.Main(m)) }

// site is the centre's services and its cluster, with a working directory for the command line.
type site struct {
	*estate.Centre
	t       *testing.T
	dir     string
	clock   *cluster.Clock
	program string
	cluster *cluster.Cluster
	nodes   []string
	// now is the time to which the clock was last set.
	now time.Time
}

// startSite starts Slurm, MinIO and three nodes only for the whole year.
func startSite(t *testing.T, at time.Time) *site {
	if *wholeYear {
		s := startServices(t, at, estate.StartCentre)
		s.startCluster(threeNodes...)
		return s
	}
	s := startServices(t, at, estate.StartDirectory)
	s.startCluster("node1")
	return s
}

// startServices returns a site that has no cluster yet.
func startServices(t *testing.T, at time.Time, start func(testing.TB, *estate.Server) *estate.Centre) *site {
	ldap := estate.New(t)
	s := &site{t: t, dir: t.TempDir(), now: at}
	certificate, key := longLivedCertificate()
	s.write("ca.pem", certificate)
	s.write(filepath.Join(ldap.Dir, "tls.crt"), certificate)
	s.write(filepath.Join(ldap.Dir, "tls.key"), key)
	s.Centre = start(t, ldap)
	s.clock, s.program = cluster.NewClock(t)
	s.clock.Set(time.Until(at))
	return s
}

// longLivedCertificate returns a certificate and key for the LDAP server that are valid all through the story.
func longLivedCertificate() (certificate, key string) {
	private := ed25519.NewKeyFromSeed([]byte(rand.Text() + rand.Text())[:ed25519.SeedSize])
	template := &x509.Certificate{
		NotBefore: time.Now().AddDate(-2, 0, 0), NotAfter: time.Now().AddDate(1, 0, 0), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	template.Subject.CommonName = "ldap"
	encode := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	return encode("CERTIFICATE", testutil.Must(x509.CreateCertificate(rand.Reader, template, template, private.Public(), private))),
		encode("PRIVATE KEY", testutil.Must(x509.MarshalPKCS8PrivateKey(private)))
}

var threeNodes = []string{"node1", "node2", "node3"}

func (s *site) startCluster(nodes ...string) {
	s.cluster, s.nodes = cluster.Start(s.t, cluster.Options{Program: s.program, Nodes: len(nodes)}), nodes
}

func (s *site) killNodes() {
	for _, id := range s.nodes {
		s.cluster.Node(id).Kill()
	}
}

// skipTo cuts the power, and restores it at a later time. Running nodes would distrust the jump for a while.
func (s *site) skipTo(at time.Time) {
	s.killNodes()
	s.now = at
	s.clock.Set(time.Until(at))
	for _, id := range s.nodes {
		s.cluster.Node(id).Start()
	}
	for _, id := range s.nodes {
		s.cluster.Node(id).WaitReady(patience)
	}
}

func (s *site) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(s.dir, name)
}

func (s *site) write(name, content string) {
	testutil.NoError(s.t, os.WriteFile(s.path(name), []byte(content), 0o600))
}

// command returns a command line, which is split at spaces. acquired runs as the operator unless it has --context.
func (s *site) command(format string, args ...any) *exec.Cmd {
	words := strings.Fields(fmt.Sprintf(format, args...))
	if words[0] == "acquired" {
		words[0] = s.program
	}
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "ACQUIRED_CONTEXT="+s.cluster.Context(), "ACQUIRED_HOME="+filepath.Join(s.cluster.Dir, "home"), "TZ=UTC")
	if s.Slurm != nil {
		cmd.Env = append(cmd.Env, s.Slurm.Env...)
	}
	return cmd
}

func (s *site) run(format string, args ...any) string {
	s.t.Helper()
	return testutil.Run(s.t, s.command(format, args...))
}

// wantRefused runs a command that must fail for a reason.
func (s *site) wantRefused(reason, format string, args ...any) {
	s.t.Helper()
	testutil.WantRefused(s.t, s.command(format, args...), reason)
}

// wantOutput runs a command whose standard output must match a regular expression, in which ^ and $ match at each line.
func (s *site) wantOutput(pattern, format string, args ...any) {
	s.t.Helper()
	if got := s.run(format, args...); !regexp.MustCompile("(?m)" + pattern).MatchString(got) {
		s.t.Errorf("%s printed\n%s\nwant %s", fmt.Sprintf(format, args...), got, pattern)
	}
}

func (s *site) wantEqual(what string, got, want any) {
	s.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// query runs a command with -o json.
func query[T any](s *site, format string, args ...any) (answer T) {
	s.t.Helper()
	testutil.NoError(s.t, json.Unmarshal([]byte(s.run(format+" -o json", args...)), &answer))
	return answer
}

// start runs a service until stop is called or the test ends.
func (s *site) start(format string, args ...any) (stop func()) {
	cmd := s.command(format, args...)
	cmd.Stderr = s.t.Output()
	testutil.NoError(s.t, cmd.Start())
	stop = func() {
		_ = cmd.Process.Signal(syscall.SIGINT) // it may have been stopped before
		_ = cmd.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}

const patience = 5 * time.Minute

var poll = testutil.Poller{Timeout: patience, Interval: 500 * time.Millisecond}

// tryLogin logs a directory user in, and saves a context under a name.
func (s *site) tryLogin(user, context string) error {
	cmd := s.command("acquired identity login /user/uni/%s --password --save %s", user, context)
	cmd.Stdin = strings.NewReader(user + "-password\n")
	_, err := testutil.Try(cmd)
	return err
}

// login saves a context with the name of a directory user. It does not last until the next month.
func (s *site) login(user string) {
	s.t.Helper()
	if err := s.tryLogin(user, user); err != nil {
		s.t.Fatal(err)
	}
}
