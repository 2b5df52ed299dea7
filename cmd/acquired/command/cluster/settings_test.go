package cluster

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	pb "acquired/proto/acquired/v1"
)

// testFolder is the folder of a cluster of three machines, whose agents do not run.
type testFolder struct {
	t   *testing.T
	dir string
}

var threeNodes = []string{"node1", "node2", "node3"}

func newTestFolder(t *testing.T) testFolder {
	f := testFolder{t, t.TempDir()}
	_, err := clusterPlan{nodes: 3, hosts: []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"}, basePort: defaultBasePort}.write(f.dir)
	f.check(err)
	return f
}

func (f testFolder) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f testFolder) read(name string) string {
	content, _ := os.ReadFile(filepath.Join(f.dir, name)) // a missing file is empty
	return string(content)
}

func (f testFolder) write(name, content string) {
	f.check(os.WriteFile(filepath.Join(f.dir, name), []byte(content), 0o600))
}

func (f testFolder) config(id string) AgentConfig {
	c, err := readAgentConfig(filepath.Join(f.dir, id, "agent.yaml"), nil)
	f.check(err)
	return c
}

func (f testFolder) configure(change func(*AgentConfig), ids ...string) {
	for _, id := range ids {
		c := f.config(id)
		change(&c)
		content, err := c.encode()
		f.check(err)
		f.write(id+"/agent.yaml", string(content))
	}
}

// reports returns what nodes would report if they started now.
func (f testFolder) reports(ids ...string) (profiles []profile) {
	for _, id := range ids {
		c := f.config(id)
		running, err := c.serverConfig(slog.Default())
		f.check(err)
		status := NodeStatus{ID: id, Authorities: running.Credentials.Authorities()}
		if c.Standby {
			status.Suffrage = "standby"
		}
		status.GossipKeys, err = gossipKeyIDs([]byte(f.read(id + "/gossip.key")))
		f.check(err)
		profiles = append(profiles, profileOf(status, &pb.DoctorResponse{
			Settings: running.Settings, SealingKeys: running.KeyEncryptionKey.IDs(), HttpsCertificateSha256: c.webCertificateID(),
		}))
	}
	return profiles
}

// join adds a node, and expects a warning with the text, or none if that is empty.
func (f testFolder) join(id string, members []profile, warning string) AgentConfig {
	f.t.Helper()
	folder, err := ReadClusterFolder(f.dir)
	f.check(err)
	joined, err := folder.addNode(filepath.Join(f.dir, id), addressesOf(id, "192.0.2.9", 8400), false, members)
	f.check(err)
	got := strings.Join(joined.warnings, "\n")
	if !strings.Contains(got, warning) || warning == "" && got != "" {
		f.t.Errorf("join %s: got the warnings %q, want %q", id, got, warning)
	}
	return f.config(id)
}

func (f testFolder) wantEqual(what string, got, want any) {
	f.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		f.t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// wantDiagnosis expects one warning of doctor that starts with "NODE: PROBLEM", or none if want is empty.
func (f testFolder) wantDiagnosis(profiles []profile, want string) {
	f.t.Helper()
	var nodes []examinedNode
	for _, p := range profiles {
		nodes = append(nodes, examinedNode{profile: p})
	}
	got := diagnoseSettings(nodes)
	if len(got) == 0 && want == "" {
		return
	}
	if want == "" || len(got) != 1 || !strings.HasPrefix(got[0].Node+": "+got[0].Problem, want) {
		f.t.Errorf("got the warnings %q, want %q", got, want)
	}
}

func TestEverySettingHasAScope(t *testing.T) {
	t.Parallel()
	reported := newTestFolder(t).reports("node1")[0].values
	reported["https.key"] = reported[certificateSetting] // a certificate identifies its key
	for _, s := range new(AgentConfig).settings() {
		if !slices.Contains([]string{scopeNode, scopeCluster, scopeListener, scopeFile}, s.scope) {
			t.Errorf("%s has the scope %q, want one of those in settings.go", s.key, s.scope)
		}
		_, got := reported[s.key]
		if want := s.scope != scopeNode; got != want {
			t.Errorf("%s with the scope %q: got reported %t, want %t", s.key, s.scope, got, want)
		}
	}
}

// changeSetting sets a valid value other than the default.
func changeSetting(s setting) {
	texts := map[string]string{"log.level": "warn", "log.format": "json", "files.folder": "/srv/files"}
	switch {
	case s.scope == scopeListener:
		s.value.SetString("")
	case texts[s.key] != "":
		s.value.SetString(texts[s.key])
	case s.value.Kind() == reflect.Bool:
		s.value.SetBool(!s.value.Bool())
	case s.value.Kind() == reflect.Uint64:
		s.value.SetUint(1<<60 + 1)
	case s.value.Kind() == reflect.Slice:
		s.value.Set(reflect.ValueOf([]string{"a", "b"}))
	default:
		s.value.SetString("http://localhost:1")
	}
}

func TestEverySharedSettingIsCopiedAndCompared(t *testing.T) {
	t.Parallel()
	for i, s := range new(AgentConfig).settings() {
		if s.scope != scopeCluster && s.scope != scopeListener {
			continue
		}
		t.Run(s.key, func(t *testing.T) {
			t.Parallel()
			f := newTestFolder(t)
			valueIn := func(c AgentConfig) any { return c.settings()[i].value.Interface() }
			f.configure(func(c *AgentConfig) { changeSetting(c.settings()[i]) }, "node2", "node3")
			want := valueIn(f.config("node2"))
			f.wantDiagnosis(f.reports(threeNodes...), "node1: its "+s.key+" differs")
			f.wantDiagnosis(f.reports("node1", "node2"), ": "+s.key+" differs between")
			f.wantEqual("offline", valueIn(f.join("offline", nil, s.key+" differs")), want)
			f.wantEqual("in a tie", valueIn(f.join("tie", f.reports("node1", "node2"), s.key+" differs")), want)
			f.wantEqual("online", valueIn(f.join("online", f.reports("node2", "node3"), "")), want)
			f.wantDiagnosis(f.reports("node2", "node3", "online"), "")
		})
	}
}

func TestJoinListensLikeTheOthers(t *testing.T) {
	t.Parallel()
	f := newTestFolder(t)
	f.configure(func(c *AgentConfig) {
		c.HTTP, c.SSH, c.HTTPS.Listen = "localhost:1", c.advertisedHost()+":2", ":3"
	}, threeNodes...)
	c := f.join("node4", f.reports(threeNodes...), "")
	f.wantEqual("the listeners", []string{c.HTTP, c.SSH, c.HTTPS.Listen}, []string{"127.0.0.1:8402", "192.0.2.9:8403", "0.0.0.0:8404"})

	f.configure(func(c *AgentConfig) { c.SSH = "198.51.100.1:2" }, threeNodes...)
	f.wantEqual("ssh", f.join("node5", f.reports(threeNodes...), "set ssh").SSH, "127.0.0.1:8403")
}

func TestJoinPrefersVotersToStandbys(t *testing.T) {
	t.Parallel()
	f := newTestFolder(t)
	f.configure(func(c *AgentConfig) { c.Standby, c.Files.Folder = true, "/mirror" }, "node1", "node2")
	f.wantEqual("with a voter", f.join("node4", f.reports(threeNodes...), "").Files.Folder, "")
	c := f.join("node5", f.reports("node1"), "")
	f.wantEqual("without voters", []any{c.Files.Folder, c.Standby}, []any{"/mirror", false})
}

func TestSettingsOfOtherReleases(t *testing.T) {
	t.Parallel()
	f := newTestFolder(t)
	f.configure(func(c *AgentConfig) { c.AuthenticateMonitoring = true }, "node3")
	older := profileOf(NodeStatus{ID: "node3"}, &pb.DoctorResponse{})
	f.wantDiagnosis([]profile{older}, "")
	f.wantDiagnosis(append(f.reports("node1", "node2"), older), "node3: its release does not report")
	f.wantEqual("the only member's setting", f.join("node4", []profile{older}, "node3 did not report").AuthenticateMonitoring, true)

	newer := f.reports("node1")
	newer[0].values["future"] = "true"
	f.join("node5", newer, "future was not copied")
}

func TestJoinCopiesTheCurrentKeys(t *testing.T) {
	t.Parallel()
	// Each letter is a line of a key file: o is the old key, and n the new one. The copies are those
	// of the three nodes, of which the second is the newest.
	tests := []struct{ name, running, copies, want, warning string }{
		{"one copy was updated", "n n n", "o o n", "n", ""},
		{"no copy was updated", "n n n", "o o o", "", "was not written"},
		{"the old key only decrypts", "no no no", "o o o", "", "was not written"},
		{"during a rotation", "o o no", "o o no", "no", "finish the rotation"},
		{"before the last restart", "no no no", "n o o", "n", "finish the rotation"},
		{"offline", "", "o n o", "n", "gets the newest"},
	}
	for _, test := range tests {
		for _, name := range []string{"gossip.key", "sealing.key"} {
			t.Run(test.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				f := newTestFolder(t)
				keys := strings.NewReplacer("o", f.read("node1/"+name), "n", newTestFolder(t).read("node1/"+name))
				var members []profile
				for i, lines := range strings.Fields(test.running) {
					f.write(threeNodes[i]+"/"+name, keys.Replace(lines))
					members = append(members, f.reports(threeNodes[i])...)
				}
				for i, lines := range strings.Fields(test.copies) {
					f.write(threeNodes[i]+"/"+name, keys.Replace(lines))
				}
				f.check(os.Chtimes(filepath.Join(f.dir, "node2", name), time.Time{}, time.Now().Add(time.Hour)))
				f.join("node4", members, test.warning)
				f.wantEqual(name, f.read("node4/"+name), keys.Replace(test.want))
			})
		}
	}
}

func TestDoctorComparesKeys(t *testing.T) {
	t.Parallel()
	for key, name := range map[string]string{gossipKeySetting: "gossip.key", sealingKeySetting: "sealing.key", authoritySetting: "ca.crt"} {
		f := newTestFolder(t)
		f.write("node2/"+name, f.read("node2/"+name)+newTestFolder(t).read("node1/"+name))
		f.wantDiagnosis(f.reports(threeNodes...), "node2: its "+key+" differs")
	}
}

func TestJoinCopiesOnlyASharedCertificate(t *testing.T) {
	t.Parallel()
	f := newTestFolder(t)
	const site = "https://acquired.example.org"
	useCertificateOf := func(owner string, ids ...string) {
		f.configure(func(c *AgentConfig) {
			c.HTTPS.URL, c.HTTPS.Certificate, c.HTTPS.Key = site, "../"+owner+"/node.crt", "../"+owner+"/node.key"
		}, ids...)
	}
	for _, id := range threeNodes {
		useCertificateOf(id, id)
	}
	f.wantDiagnosis(f.reports(threeNodes...), "")
	c := f.join("own", f.reports(threeNodes...), "set https.url")
	f.wantEqual("with a certificate for each node", c.HTTPS.URL+c.HTTPS.Key, "")

	useCertificateOf("node3", threeNodes...)
	running := f.reports(threeNodes...)
	useCertificateOf("node1", threeNodes...)
	c = f.join("stale", running, "set https.certificate")
	f.wantEqual("without the current certificate", c.HTTPS.URL+c.HTTPS.Key, "")

	useCertificateOf("node3", "node2")
	c = f.join("shared", running, "whenever you renew")
	f.wantEqual("the URL and key", c.HTTPS.URL+f.read("shared/"+c.HTTPS.Key), site+f.read("node3/node.key"))
	f.wantDiagnosis(f.reports("node1", "node2", "shared"), "node1: its https.certificate differs")
}

func TestReportedSettingsHaveNoPasswords(t *testing.T) {
	t.Parallel()
	f := newTestFolder(t)
	f.configure(func(c *AgentConfig) { c.Tracing.Endpoint = "https://me:hush@localhost:4317/hush?key=hush" }, "node1")
	got := fmt.Sprint(f.reports("node1"))
	if strings.Contains(got, "hush") || !strings.Contains(got, "https://localhost:4317") {
		t.Errorf("got %s, want the endpoint without its password", got)
	}
}

func TestJoinWarnsOfAPlainDisk(t *testing.T) {
	t.Parallel()
	f := newTestFolder(t)
	members := f.reports(threeNodes...)
	members[1].encrypted = true
	f.join("node4", members, "give this one its own disk_key")
}

func TestJoinFindsEncryptionInTheFolder(t *testing.T) {
	t.Parallel()
	const warning = "give this one its own disk_key"
	for name, test := range map[string]struct {
		// diskKey is the setting in node3's agent.yaml.
		diskKey    string
		hasKeyFile bool
		// reporting are the nodes that answer, none of which is encrypted.
		reporting []string
		want      bool
	}{
		"a lost plain site":              {},
		"a lost site with the setting":   {diskKey: "/run/a.key", want: true},
		"a lost site with only the keys": {hasKeyFile: true, want: true},
		"encryption is turned off":       {diskKey: diskKeyOff},
		"the encrypted node is down":     {diskKey: "/run/a.key", reporting: threeNodes[:2], want: true},
		"the folder is out of date":      {diskKey: "/run/a.key", hasKeyFile: true, reporting: threeNodes},
	} {
		t.Run(name, func(t *testing.T) {
			f := newTestFolder(t)
			members := f.reports(test.reporting...)
			if len(members) == 2 {
				members = append(members, profileOf(NodeStatus{ID: "node3"}, nil))
			}
			f.configure(func(c *AgentConfig) { c.DiskKey = test.diskKey }, "node3")
			f.check(os.Mkdir(filepath.Join(f.dir, diskKeysFolder), 0o700))
			if test.hasKeyFile {
				f.write(diskKeysFolder+"/node3-a.key", "")
			}
			folder, err := ReadClusterFolder(f.dir)
			f.check(err)
			joined, err := folder.addNode(filepath.Join(f.dir, "rescue"), addressesOf("rescue", "192.0.2.9", 8400), false, members)
			f.check(err)
			if got := strings.Join(joined.warnings, "\n"); strings.Contains(got, warning) != test.want {
				t.Errorf("got the warnings %q, want one of the disk key: %t", got, test.want)
			}
		})
	}
}
