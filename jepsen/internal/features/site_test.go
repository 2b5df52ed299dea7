package features

import (
	"context"
	"fmt"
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
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
)

// A site is a cluster of one program with data of one size, and a member who uses it through every interface.
type site struct {
	ctx      context.Context
	program  string
	size     int
	cluster  *cluster.Cluster
	operator *client.Client
	// url is that of the leader's console and REST API.
	url string
	// These are the member's credentials. saleKey is only valid for the paid service.
	key, saleKey, token string
	endedJob            string
	// worker is 0 until a job needs one.
	worker  uint64
	drivers map[string]driver
	lastID  int
	format  uint32
	workshopState
}

func (s *site) String() string { return fmt.Sprintf("%s with size %d", s.program, s.size) }

func startSite(t *testing.T, program string, size, nodes int) *site {
	files := t.TempDir()
	c := cluster.Start(t, cluster.Options{Nodes: nodes, Program: program, Configure: func(config map[string]any) {
		config["files"] = map[string]any{"folder": files}
	}})
	leader, err := c.Leader(t.Context())
	testutil.NoError(t, err)
	s := &site{ctx: t.Context(), program: program, size: size, cluster: c, operator: c.Dial(leader), drivers: make(map[string]driver)}
	s.url = "http://" + strings.Replace(c.Node(leader).HTTPS(), "127.0.0.1", "localhost", 1)

	began := time.Now()
	s.format = s.whoami(t).ClusterFormat
	s.setUp(t)
	s.logIn(t)
	asMember := s.memberConfig(t, leader)
	s.fill(t, dial(t, asMember))
	t.Logf("%s: generated in %s", s, time.Since(began).Round(time.Second))
	for _, column := range columns {
		s.drivers[column.name] = column.connect(t, s, asMember)
	}
	return s
}

// logIn creates the member's credentials.
func (s *site) logIn(t *testing.T) {
	s.mustRun(t, "operator", "identity certificate "+member+" --files DIR --context-file DIR/member.context")
	_, err := s.operator.Identity.SetPassword(s.ctx, &pb.SetPasswordRequest{Principal: member, Password: password})
	testutil.NoError(t, err)
	credential, err := s.operator.Identity.LoginPassword(s.ctx, &pb.LoginPasswordRequest{Principal: member, Password: password})
	testutil.NoError(t, err)
	s.token = credential.Token
	s.key = s.createKey(t, &pb.CreateAccessKeyRequest{Principal: member})
	s.saleKey = s.createKey(t, &pb.CreateAccessKeyRequest{Principal: member, Project: lab, Resource: service})
}

func (s *site) createKey(t *testing.T, request *pb.CreateAccessKeyRequest) string {
	key, err := s.operator.Identity.CreateAccessKey(s.ctx, request)
	testutil.NoError(t, err)
	return key.Id + ":" + key.Secret
}

// expand replaces the placeholders of a command line or an address. Each call has its own NEW and BUDGET.
func (s *site) expand(text string) string {
	if strings.Contains(text, "BUDGET") {
		text = strings.ReplaceAll(text, "BUDGET", s.nextBudget())
	}
	return strings.NewReplacer(
		"NEW", s.newID(),
		"DIR", s.cluster.Dir,
		"JOB", s.endedJob,
		"VERSION", s.membersVersion,
		"BEFORE_PAYER", strconv.FormatUint(s.beforePayer, 10),
		"BEFORE_TRANSFERS", strconv.FormatUint(s.beforeTransfers, 10),
		"NOW", strconv.FormatInt(time.Now().Unix(), 10),
	).Replace(text)
}

func (s *site) newID() string {
	s.lastID++
	return "new-" + strconv.Itoa(s.lastID)
}

func (s *site) localFile(name string) string { return filepath.Join(s.cluster.Dir, name) }

// command returns a run of the command line as the operator or the member. Text after " < " is its input,
// and %20 is a space within an argument.
func (s *site) command(as, line string) *exec.Cmd {
	words, input, _ := strings.Cut(line, " < ")
	cmd := exec.CommandContext(s.ctx, s.program)
	for word := range strings.FieldsSeq(words) {
		cmd.Args = append(cmd.Args, strings.ReplaceAll(word, "%20", " "))
	}
	cmd.Env = append(os.Environ(), "ACQUIRED_CONTEXT="+s.localFile(as+".context"), "ACQUIRED_HOME="+s.localFile("home"))
	cmd.Stdin = strings.NewReader(input)
	return cmd
}

func (s *site) mustRun(t *testing.T, as string, lines ...string) {
	t.Helper()
	for _, line := range lines {
		testutil.Run(t, s.command(as, s.expand(line)))
	}
}

func (s *site) nodesCPU() (sum time.Duration) {
	for _, node := range s.cluster.Nodes() {
		sum += node.CPUTime()
	}
	return sum
}

func (s *site) memberConfig(t *testing.T, node string) client.Config {
	file, err := contextfile.Read(s.localFile("member.context"))
	testutil.NoError(t, err)
	config := s.cluster.Config(node)
	config.Certificate, config.Key = []byte(file.Certificate), []byte(file.Key)
	return config
}

func dial(t *testing.T, config client.Config) *client.Client {
	c, err := client.Dial(t.Context(), config)
	testutil.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}
