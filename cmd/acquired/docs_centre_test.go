package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"filippo.io/age"
	"github.com/rogpeppe/go-internal/testscript"

	"acquired/jepsen/estate"
)

// fullNames are the names that the directory has for the logins of testdata/browser/year.js.
var fullNames = map[string]string{
	"rosa": "Rosa Marchetti", "tomas": "Tomas Lindqvist", "man": "Manuel Ortega", "u1": "Hana Keller",
	"u2": "Idris Bello", "u3": "Mei Tanaka", "u4": "Jonas Weber", "u5": "Priya Nair", "u6": "Dora Novak",
}

// startCentre is the script command that provides the services, files and variables that
// docs/start/set-up-a-centre.md needs. STORE_DATA is the directory of MinIO's buckets.
func startCentre(ts *testscript.TestScript, _ bool, _ []string) {
	script := ts.Value(scriptTest{}).(testing.TB)
	centre := estate.StartCentre(script, estate.New(script))
	for _, login := range slices.Sorted(maps.Keys(fullNames)) {
		centre.ChangeDirectory(fmt.Sprintf("dn: uid=%s,ou=people,dc=example,dc=org\nchangetype: modify\nreplace: cn\ncn: %s\n", login, fullNames[login]))
	}
	mail := estate.StartMailpit(script)
	ts.Setenv("SMTP", mail.Address())
	ts.Setenv("MAILPIT", fmt.Sprintf("127.0.0.1:%d", mail.Port+1))
	identity, err := age.GenerateX25519Identity()
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs("ca.pem"), []byte(ts.ReadFile(centre.LDAP.Getenv("LDAPTLS_CACERT"))), 0o644))
	ts.Check(os.WriteFile(ts.MkAbs("s3.key"), []byte(centre.S3Key), 0o600))
	ts.Setenv("LDAP_URL", centre.LDAPURL())
	ts.Setenv("SLURM_CONF", centre.Slurm.Getenv("SLURM_CONF"))
	ts.Setenv("S3", centre.Store.Getenv("S3"))
	ts.Setenv("STORE_DATA", filepath.Join(centre.Store.Dir, "data"))
	ts.Setenv("RECIPIENT", identity.Recipient().String())
}
