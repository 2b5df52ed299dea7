package clustertest

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/auth/password"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

// fromAfar gives each connection another address to come from.
type fromAfar struct {
	net.Listener
	mu   sync.Mutex
	last uint16
}

type afar struct {
	net.Conn
	from net.Addr
}

func (c afar) RemoteAddr() net.Addr { return c.from }

func (l *fromAfar) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last++
	return afar{conn, &net.TCPAddr{IP: net.IPv4(127, 1, byte(l.last>>8), byte(l.last)), Port: 1}}, err
}

// TestMain is also the programs that BenchmarkCheckBesideLogins starts.
func TestMain(m *testing.M) {
	password.Serve()
	if len(os.Args) == 4 && os.Args[1] == "flood" {
		logIn(os.Args[2], []byte(os.Args[3]))
	}
	os.Exit(m.Run())
}

// logIn tries 1000 passwords a second over 64 connections until it is killed, and prints the status
// of each answer.
func logIn(address string, authority []byte) {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(authority)
	browsers := make([]http.Client, 64)
	try := func(i int, principal string) {
		body := fmt.Sprintf(`{"principal":%q,"password":"another horse battery"}`, principal)
		res, err := browsers[i%len(browsers)].Post("https://"+address+"/v1/identity/login-password", "application/json", strings.NewReader(body))
		if err != nil {
			panic(err)
		}
		_, _ = io.Copy(io.Discard, res.Body)
		_ = res.Body.Close()
		fmt.Println(res.StatusCode)
	}
	for i := range browsers {
		browsers[i].Transport = &http.Transport{
			TLSClientConfig:   &tls.Config{MinVersion: tls.VersionTLS13, ServerName: pki.ServerName(servertest.ClusterID), RootCAs: pool},
			ForceAttemptHTTP2: true,
		}
		try(i, "") // connects
	}
	began := time.Now()
	for i := 0; ; i++ {
		time.Sleep(time.Until(began.Add(time.Duration(i) * time.Millisecond)))
		go try(i, fmt.Sprint("/user/guessed", i))
	}
}

// flood starts logIn with the lowest priority, so that its work is not the node's, and waits until
// it is connected. stop gives the answers by status.
func flood(b *testing.B, address string, authority []byte) (stop func() map[string]int) {
	b.Helper()
	cmd := exec.Command("nice", "-n", "19", os.Args[0], "flood", address, string(authority))
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		b.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	for range 64 {
		lines.Scan()
	}
	answers, ended := make(map[string]int), make(chan struct{})
	go func() {
		defer close(ended)
		for lines.Scan() {
			answers[lines.Text()]++
		}
	}()
	return func() map[string]int {
		_ = cmd.Process.Kill()
		<-ended
		_ = cmd.Wait()
		return answers
	}
}

// BenchmarkCheckBesideLogins makes 500 checks a second, first alone and then while 1000 logins a
// second arrive from many places. Passwords must not take the processor away from the others.
func BenchmarkCheckBesideLogins(b *testing.B) {
	listener := onLoopback(b)
	cluster := servertest.Start(b, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
		withHTTPSAt(&fromAfar{Listener: listener})(c)
		c.Hasher = password.NewHasher()
	}})
	pair, err := cluster.Authority().IssueOperator("operator", time.Now())
	if err != nil {
		b.Fatal(err)
	}
	cluster.Principal(rosa)
	if _, err := cluster.Dial().Identity.SetPassword(b.Context(), &pb.SetPasswordRequest{Principal: rosa, Password: rosasWords}); err != nil {
		b.Fatal(err)
	}
	acl := pb.NewAclClient(wireTo(b, cluster, "node1", &pair))
	for _, name := range []string{"alone", "beside"} {
		b.Run(name, func(b *testing.B) {
			stop := func() map[string]int { return nil }
			if name == "beside" {
				stop = flood(b, listener.Addr().String(), cluster.Authority().CertificatePEM())
			}
			times := make([]time.Duration, b.N)
			var checks sync.WaitGroup
			began := time.Now()
			for i := range times {
				due := began.Add(time.Duration(i) * 2 * time.Millisecond)
				time.Sleep(time.Until(due))
				checks.Go(func() {
					if _, err := acl.Check(b.Context(), &pb.CheckRequest{Operation: "Read", Path: "/"}); err != nil {
						b.Error(err)
					}
					times[i] = time.Since(due)
				})
			}
			checks.Wait()
			took := time.Since(began).Seconds()
			answers := stop()
			slices.Sort(times)
			b.ReportMetric(float64(times[len(times)*99/100].Microseconds())/1000, "ms-p99")
			b.ReportMetric(float64(times[len(times)/2].Microseconds())/1000, "ms-p50")
			b.ReportMetric(float64(answers["401"])/took, "hashed/s")
			b.ReportMetric(float64(answers["503"]+answers["429"])/took, "refused/s")
		})
	}
}
