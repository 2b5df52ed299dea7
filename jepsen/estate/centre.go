package estate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// A Centre has the services that docs/start/set-up-a-centre.md starts from. The LDAP group physics has rosa,
// games and man, of whom the last two are Unix users too, and biology has tomas. The store has the
// buckets drives and backups.
type Centre struct {
	LDAP, Slurm, Store *Server
	// S3 is a client of Store, and S3Key the content of a file with its key.
	S3    *minio.Client
	S3Key string
}

// StartDirectory starts a centre that has only the directory. ldap is from New, and may hold a certificate for slapd.sh.
func StartDirectory(t testing.TB, ldap *Server) *Centre {
	t.Helper()
	Need(t, "slapd", "ldapmodify")
	c := &Centre{LDAP: ldap.Start("slapd.sh", "20")}
	c.AddUser("games", "physics")
	c.AddUser("man", "physics")
	return c
}

// StartCentre starts all services. ldap is as for StartDirectory.
func StartCentre(t testing.TB, ldap *Server) *Centre {
	t.Helper()
	c := StartDirectory(t, ldap)
	c.Slurm, c.Store = StartSlurm(t), StartStore(t, "minio")
	id, secret := c.Store.Getenv("AWS_ACCESS_KEY_ID"), c.Store.Getenv("AWS_SECRET_ACCESS_KEY")
	c.S3Key = id + "\n" + secret + "\n"
	var err error
	c.S3, err = minio.New(strings.TrimPrefix(c.Store.Getenv("S3"), "http://"), &minio.Options{Creds: credentials.NewStaticV4(id, secret, "")})
	for _, bucket := range []string{"drives", "backups"} {
		if err == nil {
			err = c.S3.MakeBucket(t.Context(), bucket, minio.MakeBucketOptions{})
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// LDAPURL returns the directory's address for TLS.
func (c *Centre) LDAPURL() string { return fmt.Sprintf("ldaps://127.0.0.1:%d", c.LDAP.Port+1) }

// AddUser adds a user with the password NAME-password to the directory, and to groups of the class groupOfNames.
func (c *Centre) AddUser(user string, groups ...string) {
	c.LDAP.t.Helper()
	ldif := fmt.Sprintf(`dn: uid=%[1]s,ou=people,dc=example,dc=org
changetype: add
objectClass: inetOrgPerson
cn: %[1]s
sn: %[1]s
mail: %[1]s@example.org
userPassword: %[1]s-password
`, user)
	for _, group := range groups {
		ldif += fmt.Sprintf(`
dn: cn=%s,ou=groups,dc=example,dc=org
changetype: modify
add: member
member: uid=%s,ou=people,dc=example,dc=org
`, group, user)
	}
	c.ChangeDirectory(ldif)
}

// ChangeDirectory applies LDIF as the directory's admin.
func (c *Centre) ChangeDirectory(ldif string) {
	c.LDAP.t.Helper()
	cmd := c.LDAP.Command("ldapmodify", "-x", "-D", "cn=admin,dc=example,dc=org", "-w", "admin-password")
	cmd.Stdin = strings.NewReader(ldif)
	if output, err := cmd.CombinedOutput(); err != nil {
		c.LDAP.t.Fatalf("ldapmodify: %v\n%s", err, output)
	}
}
