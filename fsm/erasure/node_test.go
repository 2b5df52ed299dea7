//go:build !quick

package erasure_test

import (
	"bytes"
	"context"
	"errors"
	"html"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/store/engine"
	"acquired/server/store/snapshotfile"
)

const console = "http://localhost:7404"

// TestNothingIsLeftOnANode loads the state of the other tests into a node, and searches its pages and backups.
func TestNothingIsLeftOnANode(t *testing.T) {
	c, u := newCentre(t), newQuilla()
	c.useEverything(u)
	c.Leaf("/user/uni/viewer")
	c.acceptTerms(&user{login: "viewer"})
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Unix(1, c.now()))) // of virtual time
		n := startNode(t)
		n.restore(n.backupOf(c))
		pages := n.pagesWithMarker()
		for _, section := range []string{"/accounts/", "/audit", "/claims/", "/files/", "/jobs/", "/projects/", "/requests/", "/review", "/spending/", "/statements/", "/tree/", "/users/"} {
			if !slices.ContainsFunc(pages, func(page string) bool { return strings.HasPrefix(page, section) }) {
				t.Errorf("before the erasure, she is on no page of %s", section)
			}
		}
		if len(n.filesWithMarker(n.save())) == 0 {
			t.Error("before the erasure, she is in no file of a backup")
		}

		_, err := n.Operator().People.Erase(t.Context(), &pb.ErasePersonRequest{Id: u.id})
		n.check(err)
		time.Sleep(time.Minute)

		if pages := n.pagesWithMarker(); len(pages) > 0 {
			t.Errorf("she is still on the pages %q", pages)
		}
		if files := n.filesWithMarker(n.save()); len(files) > 0 {
			t.Errorf("she is still in the files %q of a new backup", files)
		}
	})
}

type node struct {
	*servertest.Cluster
	t *testing.T
}

// startNode starts a drill, which does not contact the centre's directory or mail server.
func startNode(t *testing.T) *node {
	withConsole := func(c *server.Config) {
		c.HTTPS = &server.HTTPSConfig{Listen: "localhost:7404", URL: console, AlsoTLS: true}
	}
	n := &node{servertest.Start(t, servertest.Options{Nodes: 1, Configure: withConsole}), t}
	_, err := n.Operator().Cluster.BeginDrill(t.Context(), &pb.BeginDrillRequest{})
	n.check(err)
	return n
}

func (n *node) check(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) backupOf(c *centre) []byte {
	dir := n.t.TempDir()
	state, err := engine.Open(engine.Config{Dir: dir})
	n.check(err)
	c.Save().CopyTo(state)
	n.check(state.Close())

	at := c.Position()
	manifest := snapshotfile.Manifest{Cluster: "centre", Node: "node1", Index: at.Index, Term: at.Term, StateFormat: at.Format, Hash: at.Hash.String(), UnixNanos: at.Time}
	manifest.Files, err = snapshotfile.Files(dir)
	n.check(err)
	var backup bytes.Buffer
	n.check(snapshotfile.Write(&backup, manifest, dir))
	return backup.Bytes()
}

func (n *node) restore(backup []byte) {
	stream, err := n.Operator().Cluster.RestoreSnapshot(n.t.Context())
	n.check(err)
	n.check(stream.Send(&pb.SnapshotChunk{ForgetSecrets: true}))
	for data := range slices.Chunk(backup, 100_000) {
		n.check(stream.Send(&pb.SnapshotChunk{Data: data}))
	}
	_, err = stream.CloseAndRecv()
	n.check(err)
}

func (n *node) save() (backup []byte) {
	stream, err := n.Operator().Cluster.SaveSnapshot(n.t.Context(), &pb.SaveSnapshotRequest{})
	n.check(err)
	for {
		chunk, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return backup
		}
		n.check(err)
		backup = append(backup, chunk.Data...)
	}
}

func (n *node) get(page, token string) string {
	dial := n.Local("localhost")
	browser := http.Client{Transport: &http.Transport{
		DialContext:       func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) },
		DisableKeepAlives: true,
	}}
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, console+page, nil)
	n.check(err)
	req.AddCookie(&http.Cookie{Name: "acquired", Value: token})
	res, err := browser.Do(req)
	n.check(err)
	defer res.Body.Close()
	if res.StatusCode >= 500 || res.StatusCode == http.StatusTooManyRequests {
		n.t.Errorf("%s has the status %d", page, res.StatusCode)
	}
	body, err := io.ReadAll(res.Body)
	n.check(err)
	return string(body)
}

// markerInName does not match in upper case, as a random request id might have it.
var markerInName = regexp.MustCompile("[Zz]yxw")

var pageLink = regexp.MustCompile(`href="(/[^"#]*)`)

// pagesWithMarker follows the console's links. It visits a page with a few of its queries, which are endless.
func (n *node) pagesWithMarker() (found []string) {
	const maxQueries = 6
	token := n.Credential("/user/uni/viewer").Token
	queue, queries := []string{"/", "/review?path=" + physics}, make(map[string]int)
	for i := 0; i < len(queue); i++ {
		shown := n.get(queue[i], token)
		if markerInName.MatchString(shown) {
			found = append(found, queue[i])
		}
		for _, match := range pageLink.FindAllStringSubmatch(shown, -1) {
			link := html.UnescapeString(match[1])
			page, _, _ := strings.Cut(link, "?")
			isContent := page == "/files/download" || page == "/files/zip" // which no backup has
			if !isContent && !slices.Contains(queue, link) && queries[page] < maxQueries {
				queries[page]++
				queue = append(queue, link)
			}
		}
	}
	return found
}

func (n *node) filesWithMarker(backup []byte) (found []string) {
	dir := filepath.Join(n.t.TempDir(), "state")
	manifest, err := snapshotfile.Extract(bytes.NewReader(backup), dir)
	n.check(err)
	for _, file := range manifest.Files {
		content, err := os.ReadFile(filepath.Join(dir, file.Name))
		n.check(err)
		if filepath.Ext(file.Name) == ".sst" {
			content = n.decompressTable(content)
		}
		if markerInName.Match(content) {
			found = append(found, file.Name)
		}
	}
	return found
}

// decompressTable returns all keys and values in a file of Pebble, including those that were overwritten.
// It leaves out signed documents.
func (n *node) decompressTable(file []byte) (all []byte) {
	reader, err := sstable.NewMemReader(file, pebble.DefaultOptions().MakeReaderOptions())
	n.check(err)
	defer reader.Close()
	pairs, err := reader.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	n.check(err)
	defer pairs.Close()
	for pair := pairs.First(); pair != nil; pair = pairs.Next() {
		value, _, err := pair.Value(nil)
		n.check(err)
		if table, _, _ := strings.Cut(string(pair.K.UserKey), "\x00"); !isSigned(table) {
			all = append(append(all, pair.K.UserKey...), value...)
		}
	}
	return all
}
