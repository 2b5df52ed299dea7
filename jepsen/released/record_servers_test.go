package released

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"acquired/jepsen/estate"
)

// startServers starts what connect.session connects a cluster to, and returns the session's
// environment and a function that stops the servers. The cluster's clock is behind by lag.
func startServers(t *testing.T, lag time.Duration) (env []string, stop func()) {
	t.Helper()
	estate.Need(t, "slapd", "minio", "mailpit")
	ldap, store, mail := estate.New(t), estate.New(t), estate.New(t)
	ldap.Port, mail.Port = ldapPort, smtpPort
	writeCertificate(t, ldap.Dir, time.Now().Add(-lag))
	ldap.Start("slapd.sh", "3")
	store.Start("store.sh", "minio")
	mail.Start("mailpit.sh")
	if err := refuseAt(webhookPort); err != nil {
		t.Fatal(err)
	}

	relay := storeRelay{
		address:   strings.TrimPrefix(store.Getenv("S3"), "http://"),
		keyID:     store.Getenv("AWS_ACCESS_KEY_ID"),
		secretKey: store.Getenv("AWS_SECRET_ACCESS_KEY"),
		lag:       lag,
	}
	listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", s3Port))
	if err != nil {
		t.Fatal(err)
	}
	relayServer := &http.Server{Handler: &httputil.ReverseProxy{Rewrite: relay.signAgain, ModifyResponse: relay.backdateKey}}
	go relayServer.Serve(listener)

	env = []string{
		fmt.Sprint("LDAP=ldaps://127.0.0.1:", ldapsPort),
		"LDAP_CA=" + ldap.Getenv("LDAPTLS_CACERT"),
		fmt.Sprint("S3=http://127.0.0.1:", s3Port),
		"S3_KEY=" + relay.keyID + ":" + relay.secretKey,
		fmt.Sprint("SMTP=127.0.0.1:", smtpPort),
		fmt.Sprint("WEBHOOK=http://127.0.0.1:", webhookPort),
	}
	return env, func() {
		relayServer.Close()
		ldap.Stop()
		store.Stop()
		mail.Stop()
	}
}

// writeCertificate creates a certificate for slapd.sh that is valid both at the recording's date and today.
func writeCertificate(t *testing.T, dir string, from time.Time) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		NotBefore:             from.Add(-time.Hour),
		NotAfter:              time.Now().Add(24 * time.Hour),
		DNSNames:              []string{"localhost"},
		IPAddresses:           []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	template.Subject.CommonName = "localhost"
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	key, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(
		os.WriteFile(filepath.Join(dir, "tls.crt"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), 0o644),
		os.WriteFile(filepath.Join(dir, "tls.key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600),
	)
	if err != nil {
		t.Fatal(err)
	}
}

// storeRelay stands between the recorded cluster and MinIO, whose clock cannot be set back.
type storeRelay struct {
	address          string
	keyID, secretKey string
	lag              time.Duration
}

// signAgain signs a request with the real time. MinIO refuses the requests of temporary keys, which the cluster
// only makes to check that they are refused.
func (r storeRelay) signAgain(request *httputil.ProxyRequest) {
	const region = "us-east-1"
	out := request.Out
	out.URL.Scheme, out.URL.Host = "http", r.address
	authorization := out.Header.Get("Authorization")
	if !strings.Contains(authorization, r.keyID) {
		return
	}
	// If the body cannot be read, MinIO refuses the truncated request.
	body, _ := io.ReadAll(request.In.Body)
	out.Body = io.NopCloser(bytes.NewReader(body))
	if len(body) == 0 {
		out.Body = http.NoBody
	}
	out.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256(body)))
	if strings.Contains(authorization, "/sts/") {
		request.Out = signer.SignV4STS(*out, r.keyID, r.secretKey, region)
	} else {
		request.Out = signer.SignV4(*out, r.keyID, r.secretKey, "", region)
	}
}

var keyExpiration = regexp.MustCompile(`<Expiration>(.*?)</Expiration>`)

// backdateKey converts the expiry of a temporary key to the cluster's clock.
func (r storeRelay) backdateKey(response *http.Response) error {
	content, err := io.ReadAll(response.Body)
	response.Body.Close()
	if err != nil {
		return err
	}
	body := string(content)
	if match := keyExpiration.FindStringSubmatch(body); match != nil {
		expires, err := time.Parse(time.RFC3339, match[1])
		if err != nil {
			return err
		}
		body = strings.Replace(body, match[1], expires.Add(-r.lag).Format(time.RFC3339), 1)
		response.Header.Set("Content-Length", strconv.Itoa(len(body)))
	}
	response.Body = io.NopCloser(strings.NewReader(body))
	return nil
}
