package centre_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"acquired/client"
	"acquired/client/contextfile"
	"acquired/jepsen/cluster"
	"acquired/jepsen/internal/centre"
)

// A role is somebody who does tasks. The member and the manager are those of the busy project, and
// the member is in the wide one too.
type role string

const (
	member      role = "member"
	manager     role = "manager"
	wideMember  role = "wide-member"
	wideManager role = "wide-manager"
	auditor     role = "auditor"
	admin       role = "admin"
	connector   role = "connector"
	operator    role = "operator"
)

const monthLayout = "2006-01"

// A site is a running node with its own copy of a data set.
type site struct {
	dataSet
	cluster  *cluster.Cluster
	node     *cluster.Node
	clients  map[role]*client.Client
	browsers map[role]*http.Client
	// These count what tasks have done, so that a repeated task is not a duplicate.
	newJobs, resizes int
}

func program(t *testing.T) string {
	if *programFlag != "" {
		return *programFlag
	}
	return cluster.Binary(t)
}

func startSite(t *testing.T, data dataSet) *site {
	dir, err := os.MkdirTemp(data.dir, "run-")
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	copyCluster(t, restoredCluster(t, data), dir)
	s := &site{dataSet: data, cluster: cluster.Open(t, dir), clients: make(map[role]*client.Client), browsers: make(map[role]*http.Client)}
	s.node = startNode(t, s.cluster)
	for r, principal := range s.principals() {
		s.mustRun(t, operator, "identity certificate", principal, "--files", dir, "--context-file", s.contextFile(r))
	}
	for _, r := range []role{operator, auditor, connector} {
		s.clients[r] = s.dial(t, r)
	}
	return s
}

func startNode(t *testing.T, c *cluster.Cluster) *cluster.Node {
	node := c.Node("node1")
	node.Program = program(t)
	node.Configure(func(config map[string]any) {
		gossip := config["gossip"].(map[string]any)
		gossip["join"] = []any{gossip["listen"]} // its former port may be another cluster's
	})
	node.Start()
	node.WaitReady(5 * time.Minute)
	return node
}

// restoredCluster returns the directory of a stopped cluster that has restored the data set.
func restoredCluster(t *testing.T, data dataSet) string {
	dir := filepath.Join(data.dir, "cluster")
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	unfinished := dir + ".new"
	check(t, os.RemoveAll(unfinished))
	s := &site{dataSet: data, cluster: &cluster.Cluster{Dir: unfinished}}
	s.mustRun(t, operator, "cluster init --nodes 1", unfinished)
	node := startNode(t, cluster.Open(t, unfinished))
	s.mustRun(t, operator, "cluster snapshot restore --yes", data.backupFile())
	s.mustRun(t, operator, "cluster resume")
	node.Stop()
	check(t, os.Rename(unfinished, dir))
	return dir
}

func (s *site) principals() map[role]string {
	return map[role]string{
		member:      centre.UserPath(s.Member(centre.Busy, 1)),
		manager:     centre.UserPath(s.Member(centre.Busy, 0)),
		wideMember:  centre.UserPath(s.Member(centre.Wide, 1)),
		wideManager: centre.UserPath(s.Member(centre.Wide, 0)),
		auditor:     centre.Auditor,
		admin:       centre.Admin,
		connector:   centre.Connector,
	}
}

func (s *site) contextFile(r role) string { return filepath.Join(s.cluster.Dir, string(r)+".context") }

func (s *site) dial(t *testing.T, r role) *client.Client {
	file, err := contextfile.Read(s.contextFile(r))
	check(t, err)
	config := s.cluster.Config()
	config.Certificate, config.Key = []byte(file.Certificate), []byte(file.Key)
	c, err := client.Dial(t.Context(), config)
	check(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// expand replaces the placeholders of a task. MONTH is the busy month, and YEAR the first of the last twelve.
func (s *site) expand(text string) string {
	month := s.BusyMonth()
	return strings.NewReplacer(
		"BUSY", centre.ProjectPath(centre.Busy),
		"WIDE", centre.ProjectPath(centre.Wide),
		"LAB", centre.ProjectPath(2),
		"HPC", centre.Resource,
		"POOL", centre.Pool,
		"REVENUE", centre.Revenue,
		"THISMONTH", s.End.Format(monthLayout),
		"MONTH", month.Format(monthLayout),
		"YEAR", month.AddDate(0, -10, 0).Format(monthLayout),
		"OLDJOB", strconv.Itoa(centre.FirstJobID),
		"JOB", strconv.Itoa(s.Job),
		"ARRAY", strconv.Itoa(s.Array),
		"LOGIN", centre.Login(s.Member(centre.Busy, 1)),
		"RARELOGIN", centre.Login(s.Member(centre.Wide, 2)),
		"DIR", s.cluster.Dir,
	).Replace(text)
}

// command returns a run of the command line. Only the words of line are expanded.
func (s *site) command(t *testing.T, r role, line string, args ...string) *exec.Cmd {
	words := []string{"--timeout", "30m"}
	for word := range strings.FieldsSeq(line) {
		words = append(words, s.expand(word))
	}
	cmd := exec.CommandContext(t.Context(), program(t), append(words, args...)...)
	cmd.Env = append(os.Environ(), "ACQUIRED_CONTEXT="+s.contextFile(r), "ACQUIRED_HOME="+filepath.Join(s.cluster.Dir, "home"))
	return cmd
}

func (s *site) mustRun(t *testing.T, r role, line string, args ...string) {
	t.Helper()
	_, err := outputOf(s.command(t, r, line, args...))
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
}

func outputOf(cmd *exec.Cmd) ([]byte, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	output, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %.500s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	return output, nil
}

// newJob returns a job of ten minutes that the centre does not have yet.
func (s *site) newJob(project int, end time.Time) centre.Job {
	s.newJobs++
	return centre.Job{
		ID: centre.FirstJobID + s.Jobs + s.newJobs, Project: project, User: s.Member(project, s.newJobs%10),
		Partition: "cpu", Cores: 4, Submit: end.Unix() - 700, Start: end.Unix() - 600, End: end.Unix(),
	}
}
