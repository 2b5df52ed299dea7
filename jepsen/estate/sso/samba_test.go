package sso

import (
	"encoding/base64"
	"encoding/binary"
	"flag"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
)

var withSamba = flag.Bool("samba", false, "run TestSamba, which needs root and a new network namespace")

const (
	domainBase = "DC=ad,DC=example,DC=org"
	staff      = ",OU=Staff," + domainBase
	hpcGroups  = ",OU=HPC," + domainBase
	adPassword = "A-long-password-1"
)

// domain is a site with Samba as its Active Directory.
type domain struct {
	directory
	samba *estate.Server
}

func (d domain) modify(format string, args ...any) {
	d.t.Helper()
	cmd := d.samba.Command("ldapmodify", "-x", "-a", "-D", `UNI\Administrator`, "-w", "Admin-password-1")
	cmd.Stdin = strings.NewReader(fmt.Sprintf(format, args...))
	if output, err := cmd.CombinedOutput(); err != nil {
		d.t.Fatalf("ldapmodify: %v\n%s", err, output)
	}
}

func (d domain) set(dn, attribute string, value string) {
	d.t.Helper()
	d.modify("dn: %s\nchangetype: modify\nreplace: %s\n%[2]s: %s\n", dn, attribute, value)
}

func (d domain) addUser(cn, account, principalName string) {
	d.t.Helper()
	var password []byte
	for _, unit := range utf16.Encode([]rune(`"` + adPassword + `"`)) {
		password = binary.LittleEndian.AppendUint16(password, unit)
	}
	d.modify("dn: CN=%s%s\nobjectClass: user\nsAMAccountName: %s\nuserPrincipalName: %s\nuserAccountControl: 512\nunicodePwd:: %s\n",
		cn, staff, account, principalName, base64.StdEncoding.EncodeToString(password))
}

// fileTime writes a time as Active Directory does.
func fileTime(t time.Time) string { return fmt.Sprint((t.Unix() + 11_644_473_600) * 10_000_000) }

// TestSamba follows an Active Directory domain through its changes. make test-active-directory runs it.
func TestSamba(t *testing.T) {
	if !*withSamba {
		t.Skip("make test-active-directory runs it")
	}
	estate.Need(t, "samba", "samba-tool", "ldapmodify", "ip")
	for _, device := range testutil.Must(net.Interfaces()) {
		if device.Flags&net.FlagUp != 0 {
			t.Fatalf("%s is up, so this is no new network namespace: use make test-active-directory", device.Name)
		}
	}
	testutil.Must(exec.Command("ip", "link", "set", "lo", "up").Output())
	d := domain{samba: estate.New(t).Start("samba.sh")}
	d.site = startSite(t, 1)
	steps(t, d.site, step{"first sync", d.firstSync}, step{"login names", d.loginNames}, step{"lockout", d.lockout}, step{"leaving", d.leaving})
}

func (d domain) firstSync() {
	for _, unit := range []string{staff, hpcGroups} {
		d.modify("dn: %s\nobjectClass: organizationalUnit\n", unit[1:])
	}
	d.addUser(`Diaz\, Rosa`, "rosa", "rosa.diaz@example.org")
	d.addUser("Tomas", "tomas", "tomas@ad.example.org")
	d.addUser("Guest Lecturer", "visitor", "visitor@ad.example.org")
	// More than one page of users.
	var students, members strings.Builder
	for i := range 510 {
		fmt.Fprintf(&students, "dn: CN=s%d%s\nobjectClass: user\nsAMAccountName: s%[1]d\nuserAccountControl: 544\n\n", i, staff)
		fmt.Fprintf(&members, "member: CN=s%d%s\n", i, staff)
	}
	d.modify("%s", &students)
	d.modify("dn: CN=biology%s\nobjectClass: group\n%s", hpcGroups, &members)
	d.modify("dn: CN=lab%s\nobjectClass: group\nmember: CN=Diaz\\, Rosa%s\n", hpcGroups, staff)
	d.modify("dn: CN=physics%s\nobjectClass: group\nmember: CN=lab%[1]s\n", hpcGroups)
	d.modify("dn: CN=physics%s\nobjectClass: group\nsAMAccountName: readers\nmember: CN=Tomas%[1]s\n", staff)

	d.succeeds("Saved source campus", "Acquired-password-1\n", "identity", "source", "put", "campus",
		"--ldap", d.samba.Getenv("LDAPURI")+",ldaps://127.0.0.1:1", "--ca-file", d.samba.Getenv("LDAPTLS_CACERT"),
		"--bind-dn", "acquired@ad.example.org", "--secret-file", "-", "--base", domainBase, "--user-base", staff[1:],
		"--into", "/user/uni", "--by", "/workload/uni", "--member", "CN={p}"+hpcGroups+"=/project/{p}", "--interval", "1h")
	d.syncCampus(`513 created.*\n.* 511 granted`)
	d.wantRoles(rosa, inPhysics)
	d.wantRoles("/user/uni/tomas", "")
	d.wantRoles("/user/uni/s509", inBiology)
	d.wantUnixName(rosa, "rosa")
	d.wantNoWrite(func() { d.syncCampus(" 0 created, 0 renamed, 0 updated") })
}

func (d domain) syncCampus(pattern string) {
	d.t.Helper()
	d.succeeds(pattern, "", "identity", "source", "sync", "campus")
}

func (d domain) loginNames() {
	for _, name := range []string{"rosa", "rosa@ad.example.org", "rosa.diaz@example.org", `UNI\rosa`, `uni\ROSA`} {
		d.wantLogin("/user/"+name, adPassword, rosa)
	}
	d.wantRefused(`/user/OTHER\rosa`, adPassword)
	d.wantRefused("/user/rosa@other.example.org", adPassword)
}

func (d domain) lockout() {
	bind := func(password string) ([]byte, error) {
		return d.samba.Command("ldapsearch", "-x", "-D", `UNI\tomas`, "-w", password, "-s", "base", "-b", "", "dn").CombinedOutput()
	}
	for _, password := range []string{"wrong-1", "wrong-2", "wrong-3", adPassword} {
		if output, err := bind(password); err == nil {
			d.t.Fatalf("the bind with %s succeeded:\n%s", password, output)
		}
	}
	d.syncCampus(" 0 disabled")
	d.wantRefused("/user/tomas", adPassword)
}

func (d domain) leaving() {
	const visitor = "CN=Guest Lecturer" + staff
	d.set(visitor, "accountExpires", fileTime(time.Now().Add(time.Hour)))
	d.syncCampus(" 0 disabled")
	d.set(visitor, "accountExpires", fileTime(time.Now().Add(-time.Hour)))
	d.set("CN=s1"+staff, "userAccountControl", "546")
	d.modify("dn: CN=s2%s\nchangetype: delete\n", staff)
	d.set(`CN=Diaz\, Rosa`+staff, "sAMAccountName", "rdiaz")
	d.syncCampus(`1 renamed.* 3 disabled(?s).*visitor: disable \(expired`)
	d.wantUnixName("/user/uni/rdiaz", "rdiaz")
	d.set(visitor, "accountExpires", "0")
	d.syncCampus(" 1 enabled")
}
