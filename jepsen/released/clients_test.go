package released

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/client"
	"acquired/fsm/acl"
	pb "acquired/proto/acquired/v1"
)

// todayFile has the commands that use what is newer than the last release.
const todayFile = "testdata/today.session"

// markArchive marks the clauses of /data/archive as defaults, as they are in the last release's data.
const markArchive = "acquired acl mark-default /data/archive"

// TestOlderCommandLines runs the command line of every release against a cluster of today's
// program in which every feature is in use.
func TestOlderCommandLines(t *testing.T) {
	t.Parallel()
	today := open(t, lastRelease(t))
	today.must(t, "acquired cluster upgrade")
	for _, e := range readSession(t, todayFile) {
		today.must(t, e.command)
	}
	wantEverythingInTree(t, exportTree(t, today))
	wantEveryEnumValue(t)
	t.Run("other callers", func(t *testing.T) { testOtherCallers(t, today) })
	for _, release := range releases(t) {
		t.Run(filepath.Base(release), func(t *testing.T) {
			old := terminal{cluster: today.cluster, program: programOf(t, release)}
			testReads(t, old, release)
			testDumpAndLoad(t, old, today, formatOf(t, release))
			if formatOf(t, release) == 3 {
				testNewerClausesAreReplaced(t, old, today)
			}
		})
	}
	today.verify(t)
	node := today.cluster.Node("node1")
	node.Stop()
	wantEveryDomain(t, node.DataDir())
}

// testReads runs the reads that the release recorded, and checks that they still succeed. Their
// output differs, since this cluster holds more.
func testReads(t *testing.T, old terminal, release string) {
	failed := regexp.MustCompile(`(?m)^status \d+$`)
	reads := readSession(t, filepath.Join(release, readFile))
	if _, err := os.Stat(filepath.Join(release, connectedFile)); err == nil {
		reads = append(reads, readSession(t, filepath.Join(release, connectedFile))...)
	}
	for _, e := range reads {
		if !strings.HasPrefix(e.command, "acquired ") || failed.MatchString(e.expected()) {
			continue
		}
		if got := old.run(t, e.command); failed.MatchString(got) {
			t.Errorf("%s: %.2000s", e.command, got)
		}
	}
	for _, command := range []string{
		"acl describe /drive/star/data", "acl capabilities /drive/star/data --principal /user/rosa",
		"acl explain Read /drive/star/data --principal /user/una", "acl ls -r /drive", "acl dump /drive",
		"ledger export", "ledger statement /account/pool --all", "ledger audit --limit 0", "ledger verify", "cluster status",
	} {
		old.must(t, "acquired "+command)
	}
}

// testDumpAndLoad checks that an old command line reads the tree, and never removes what it does not know.
func testDumpAndLoad(t *testing.T, old, today terminal, format uint32) {
	before := exportTree(t, today)
	wantUnchanged := func(after string) {
		t.Helper()
		if diff := cmp.Diff(before, exportTree(t, today), protocmp.Transform()); diff != "" {
			t.Fatalf("the tree after %s (-want +got):\n%s", after, diff)
		}
	}
	old.must(t, "{ acquired acl dump >tree.yaml && grep telescope tree.yaml; }")
	old.must(t, "{ acquired acl dump /data -o json >data.json; }")
	old.must(t, "acquired acl load data.json --replace "+yesFlag(t, old))
	wantUnchanged("loading a dump")

	// A file that was written before the newer operations existed.
	old.must(t, `{ echo '{"nodes": {"/data/archive/2025": {"kind": "directory"}, "/data/archive/2025/negatives": {}, "/data/archive": {"clauses": [`+
		`{"allow": "Read", "to": [["/role/member", "/role/auditor"]]}]}}}' >archive.json; }`)
	old.must(t, "acquired acl load archive.json --replace "+yesFlag(t, old))
	if format < 4 {
		wantUnchanged("loading a file without the newer clauses")
		today.must(t, "acquired acl load archive.json --replace --yes")
	} else {
		// This command line states its format, so it gets the clauses that it knows as they are.
		old.must(t, "grep Audit tree.yaml")
		old.must(t, fmt.Sprintf("! grep 'clause-of-format-[3-%d]' tree.yaml", format))
	}
	if dump := today.run(t, "acquired acl dump /data/archive"); strings.Contains(dump, "Share") {
		t.Fatalf("a command line that knows Share did not remove its clause:\n%s", dump)
	}

	// The dump is complete: it brings the clause back, even if its command line cannot parse it.
	old.must(t, "acquired acl load data.json --merge")
	// It takes over the number of the removed clause, so it must not have that one's version.
	removed, restored := archiveShareClause(t, before), archiveShareClause(t, exportTree(t, today))
	if restored.Version <= removed.Version {
		t.Errorf("the restored clause has version %d, want more than %d", restored.Version, removed.Version)
	}
	// A dump from before format 7 has no default marks, so the clause is restored without its mark.
	if got, want := restored.GetClause().GetIsDefault(), format >= 7; got != want {
		t.Errorf("the restored clause is a default: %t, want %t", got, want)
	}
	today.must(t, markArchive)
	removed.Version = archiveShareClause(t, exportTree(t, today)).Version
	wantUnchanged("restoring a clause from a dump")
}

// archiveShareClause returns the clause for Share on /data/archive.
func archiveShareClause(t *testing.T, tree []*pb.ExportedNode) *pb.Annotation {
	t.Helper()
	for _, n := range tree {
		for _, a := range n.Annotations {
			if n.Node.Path == "/data/archive" && a.GetClause().GetOperation() == "Share" {
				return a
			}
		}
	}
	t.Fatal("/data/archive has no clause for Share")
	return nil
}

// yesFlag returns the flag that skips the confirmation of `acl load`, if the command line has one.
func yesFlag(t *testing.T, x terminal) string {
	if strings.Contains(x.run(t, "acquired acl load --help"), "--yes") {
		return "--yes"
	}
	return ""
}

// testNewerClausesAreReplaced checks a command line that knows Share, although the cluster cannot tell that.
func testNewerClausesAreReplaced(t *testing.T, old, today terminal) {
	// This command line omits default marks, so its dump must equal today's dump of the unmarked clauses.
	today.must(t, markArchive+" --remove")
	unmarked := today.run(t, "acquired acl dump /data/archive")
	today.must(t, markArchive)
	if diff := cmp.Diff(unmarked, old.run(t, "acquired acl dump /data/archive --read seen")); diff != "" {
		t.Errorf("the dump with --read seen (-today +old):\n%s", diff)
	}
	// The tree has a clause for Audit, which this command line does not know.
	if dump := old.run(t, "acquired acl dump --read seen"); !strings.Contains(dump, "clause-of-format-4") || strings.Contains(dump, "clause-of-format-3") {
		t.Errorf("got\n%.2000s\nwant placeholders for clauses of format 4 only", dump)
	}
	const file = `{"nodes": {"/data/archive/2025/negatives": {}, "/data/archive": {"clauses": [{"allow": "Publish", "to": "/role/auditor"}]}}}`
	old.must(t, "{ echo '"+file+"' >publish.json; }")
	for range 2 {
		old.must(t, "acquired acl load publish.json --replace --yes")
	}
	dump := today.run(t, "acquired acl dump /data/archive")
	if strings.Contains(dump, "Share") || strings.Count(dump, "Publish") != 1 {
		t.Errorf("got\n%s\nwant one clause for Publish, and none for Share", dump)
	}
	today.must(t, "acquired acl load data.json --replace --yes")
	today.must(t, markArchive)
}

// testOtherCallers checks that a plain gRPC caller is not mistaken for an old command line, and
// can state its format.
func testOtherCallers(t *testing.T, today terminal) {
	config := today.cluster.Config()
	conn, err := grpc.NewClient("passthrough:///"+config.Addresses[0], grpc.WithTransportCredentials(credentials.NewTLS(operatorTLS(t, config))))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	export := func(headers ...string) ([]*pb.ExportedNode, error) {
		ctx := metadata.AppendToOutgoingContext(t.Context(), headers...)
		res, err := pb.NewAclClient(conn).Export(ctx, &pb.ExportRequest{Path: "/", Limit: acl.MaxPage})
		return res.GetNodes(), err
	}
	got, err := export("acquired-read", "latest")
	if diff := cmp.Diff(exportTree(t, today), got, protocmp.Transform()); err != nil || diff != "" {
		t.Errorf("plain gRPC: %v (-want +got):\n%s", err, diff)
	}
	got, err = export("acquired-format", "1")
	isKept := func(n *pb.ExportedNode) bool { return n.Node.Kind == "kept" }
	if err != nil || len(got) == 0 || slices.ContainsFunc(got, isKept) {
		t.Errorf("format 1: got %d nodes and %v, want nodes of which none is kept", len(got), err)
	}
	if _, err := export("acquired-format", "new"); err == nil || !strings.Contains(err.Error(), "acquired-format") {
		t.Errorf("a format that is no number: got %v, want an error that names the header", err)
	}
}

// exportTree returns the whole tree, as today's Go client gets it.
func exportTree(t *testing.T, x terminal) []*pb.ExportedNode {
	t.Helper()
	res, err := x.cluster.Dial().Acl.Export(client.WithRead(t.Context(), client.Latest), &pb.ExportRequest{Path: "/", Limit: acl.MaxPage})
	if err != nil || res.Cursor != "" {
		t.Fatalf("export the tree in one page: %v", err)
	}
	return res.Nodes
}

func operatorTLS(t *testing.T, config client.Config) *tls.Config {
	t.Helper()
	certificate, err := tls.X509KeyPair(config.Certificate, config.Key)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(config.CA)
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{certificate}, ServerName: "node." + config.Cluster + ".acquired.internal"}
}
