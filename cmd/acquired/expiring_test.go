package main

import (
	"os"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/cluster"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

// expiringCertificates is "expiring FOLDER DURATION": the certificates of all nodes of
// the folder end that soon.
func expiringCertificates(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: expiring folder duration")
	}
	left, err := time.ParseDuration(args[1])
	ts.Check(err)
	folder, err := cluster.ReadClusterFolder(ts.MkAbs(args[0]))
	ts.Check(err)
	end := time.Now().Add(left) // one for all, or a node could outlast the others by a second
	for _, c := range folder.Nodes {
		certificate, err := os.ReadFile(c.Path(c.TLS.Certificate))
		ts.Check(err)
		key, err := cli.ReadSecret(c.Path(c.TLS.Key))
		ts.Check(err)
		ending, err := servertest.EndingAt(folder.Authority, pki.Pair{CertificatePEM: certificate, KeyPEM: key}, end)
		ts.Check(err)
		ts.Check(cli.ReplaceFile(c.Path(c.TLS.Certificate), ending.CertificatePEM))
	}
}
