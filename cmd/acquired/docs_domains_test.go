package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"acquired/fsm"
	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/feed"
	"acquired/fsm/tree"
	"acquired/jepsen/estate"
)

// everyDomain is the script command "domains", with which runbooks are tested on a cluster that has
// every domain in use. It runs the scripts in testdata/domains, and needs a worker for /queue/short.
//
//	domains use [s3]  starts a mail server, a directory and optionally an S3 store, and fills the cluster
//	domains work      checks that what was there is still there, and uses each domain again
//	domains renew     replaces the secrets that a new seed revokes
//
// use and work fail unless the node at $HTTP applied a command of every domain meanwhile.
func everyDomain(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: domains use [s3] | work | renew")
	}
	if args[0] == "use" {
		startOutsideServices(ts, slices.Contains(args, "s3"))
	}
	script, err := filepath.Abs(filepath.Join("testdata/domains", args[0]+".sh"))
	ts.Check(err)
	before := appliedCommands(ts)
	// timeout ends the script's children too. One that hangs would keep Exec waiting for its output.
	ts.Check(ts.Exec("timeout", "5m", "sh", "-eux", script))
	if args[0] == "renew" {
		return
	}
	var unused []string
	await(ts, func() bool { // the node may be a follower
		unused = unusedDomains(before, appliedCommands(ts))
		return len(unused) == 0
	}, func() string { return fmt.Sprintf("%s does not use these domains: %q", script, unused) })
}

func startOutsideServices(ts *testscript.TestScript, withS3 bool) {
	t := ts.Value(scriptTest{}).(testing.TB)
	estate.Need(t, "slapd", "ldapmodify", "curl")
	mail := estate.StartMailpit(t)
	ts.Setenv("SMTP", mail.Address())
	ts.Setenv("MAILPIT", fmt.Sprintf("127.0.0.1:%d", mail.Port+1))
	ldap := estate.New(t).Start("slapd.sh", "3")
	ts.Setenv("LDAP_URL", fmt.Sprintf("ldaps://127.0.0.1:%d", ldap.Port+1))
	ts.Setenv("LDAPURI", ldap.Getenv("LDAPURI"))
	ts.Setenv("LDAP_CA", ldap.Getenv("LDAPTLS_CACERT"))
	if withS3 {
		store := estate.StartStore(t, "minio")
		key := store.Getenv("AWS_ACCESS_KEY_ID") + "\n" + store.Getenv("AWS_SECRET_ACCESS_KEY") + "\n"
		ts.Check(os.WriteFile(ts.MkAbs("s3.key"), []byte(key), 0o600))
		ts.Setenv("S3", store.Getenv("S3"))
	}
}

var succeededCommands = regexp.MustCompile(`(?m)^acquired_commands_total\{command="([^"]+)",kind="ok"\} (\S+)$`)

// appliedCommands returns how often each command has succeeded on the node at $HTTP.
func appliedCommands(ts *testscript.TestScript) map[string]float64 {
	_, body, err := get(ts.Getenv("HTTP") + "/metrics")
	ts.Check(err)
	counts := make(map[string]float64)
	for _, match := range succeededCommands.FindAllStringSubmatch(body, -1) {
		counts[match[1]], err = strconv.ParseFloat(match[2], 64)
		ts.Check(err)
	}
	return counts
}

// unusedDomains names the domains of which no command succeeded between two counts.
func unusedDomains(before, after map[string]float64) (unused []string) {
	for i, domain := range fsm.Domains {
		commands := domain.Commands.Commands
		switch {
		case domain.Schema == &tree.Schema || domain.Schema == &audit.Schema || domain.Schema == &feed.Schema:
			// They have no commands, and every change of permissions writes to all three.
		case len(commands) == 0 && domain.Expire != nil && after["cluster.resume"] > 0:
			// The pause after a restore, whose command belongs to the domain system.
		case len(commands) == 0:
			unused = append(unused, fmt.Sprintf("fsm.Domains[%d]", i))
		case !slices.ContainsFunc(commands, func(c *command.Definition) bool { return after[c.Name] > before[c.Name] }):
			unused = append(unused, "that of "+commands[0].Name)
		}
	}
	return unused
}

func TestUnusedDomainsAreNoticed(t *testing.T) {
	t.Parallel()
	counts := make(map[string]float64)
	for _, domain := range fsm.Domains {
		for _, c := range domain.Commands.Commands {
			counts[c.Name] = 1
		}
	}
	for _, domain := range fsm.Domains {
		before := make(map[string]float64)
		for _, c := range domain.Commands.Commands {
			before[c.Name] = 1
		}
		if got := unusedDomains(before, counts); len(before) > 0 && len(got) != 1 {
			t.Errorf("without %s and the rest of its domain: got %q unused, want that domain", domain.Commands.Commands[0].Name, got)
		}
	}
}
