package released

import (
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestRenewIsEnoughForStockClients renews the Ed25519 certificates that releases up to format 9 have issued.
func TestRenewIsEnoughForStockClients(t *testing.T) {
	t.Parallel()
	x := unpackCluster(t, filepath.Join(releaseOf(t, 9), settingsFile))
	x.startAndUpgrade(t)
	const doctor = "acquired cluster doctor 2>&1 || true"
	x.wantOutput(t, doctor, "has an Ed25519 key and is not valid for 127.0.0.1")

	x.must(t, "acquired cluster renew --files .")
	x.restart()
	x.must(t, "acquired acl mkdir /data/renewed")
	if got := x.run(t, doctor); strings.Contains(got, "certificate") {
		t.Errorf("after cluster renew, doctor says:\n%s", got)
	}

	afterRenewal := packedAt(t, x.cluster.Dir).Add(time.Hour)
	stock := tls.Dialer{Config: &tls.Config{
		RootCAs: x509.NewCertPool(), NextProtos: []string{"h2"}, Time: func() time.Time { return afterRenewal },
	}}
	stock.Config.RootCAs.AppendCertsFromPEM(x.cluster.Config().CA)
	conn, err := stock.DialContext(t.Context(), "tcp", x.node().Address())
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
}
