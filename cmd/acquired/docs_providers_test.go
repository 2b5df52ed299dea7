package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"acquired/jepsen/estate"
)

// identityProviders is the script command that starts an LDAP server, an OpenID provider and a SAML
// provider. It sets LDAP_URL, OPENID_URL and SAML_URL, and writes the LDAP server's certificate to ca.pem.
func identityProviders(ts *testscript.TestScript, _ bool, _ []string) {
	script := ts.Value(scriptTest{}).(testing.TB)
	estate.Need(script, "slapd", "node", "php")
	modules, err := filepath.Abs("testdata/browser/node_modules")
	ts.Check(err)
	for _, folder := range []string{filepath.Join(modules, "oidc-provider"), "/usr/share/simplesamlphp"} {
		if _, err := os.Stat(folder); err != nil {
			estate.Missing(script, folder)
		}
	}
	ldap, openID := estate.New(script).Start("slapd.sh"), estate.New(script)
	ts.Check(os.Symlink(modules, filepath.Join(openID.Dir, "node_modules")))
	ts.Check(os.WriteFile(ts.MkAbs("ca.pem"), []byte(ts.ReadFile(ldap.Getenv("LDAPTLS_CACERT"))), 0o644))
	ts.Setenv("LDAP_URL", fmt.Sprintf("ldaps://127.0.0.1:%d", ldap.Port+1))
	ts.Setenv("OPENID_URL", openID.Start("openid.sh", ts.Getenv("WEB")+"/login/sso/callback").Getenv("ISSUER"))
	ts.Setenv("SAML_URL", estate.New(script).Start("saml.sh", ts.Getenv("WEB")).Getenv("SAML_METADATA"))
}

// startSlapd is the script command that starts an LDAP server, and points OpenLDAP's programs at it.
func startSlapd(ts *testscript.TestScript, _ bool, _ []string) {
	script := ts.Value(scriptTest{}).(testing.TB)
	estate.Need(script, "slapd", "ldapmodify", "python3")
	slapd := estate.New(script).Start("slapd.sh")
	for _, name := range []string{"LDAPURI", "LDAPTLS_CACERT"} {
		ts.Setenv(name, slapd.Getenv(name))
	}
}
