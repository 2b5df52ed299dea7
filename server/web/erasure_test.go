//go:build !quick

package web_test

import (
	"bytes"
	"errors"
	"html"
	"io"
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
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server/archive"
	"acquired/server/servertest"
)

// erasedMarker is in each name of the person who is erased. The tests of fsm/internal/erasure look for it
// in the rows of every domain; this one looks at what a node makes of them.
const erasedMarker = "zyxw"

func TestAnErasedPersonIsOnNoPageAndInNoBackup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		actAsQuilla(t, cluster)
		admin, operator := logIn(t, cluster, "/user/admin"), cluster.Operator()
		pages, files := pagesWithMarker(t, admin), backupFilesWithMarker(t, operator)
		if len(pages) < 5 || len(files) == 0 {
			t.Fatalf("before the erasure, she is only on the pages %q and in the files %q", pages, files)
		}

		preview, err := operator.People.PreviewErasure(t.Context(), &pb.PreviewErasureRequest{User: "qzyxw"})
		check(t)(preview, err)
		check(t)(operator.People.Erase(t.Context(), &pb.ErasePersonRequest{Id: preview.Subject.Id}))
		time.Sleep(time.Minute) // of virtual time

		if pages := pagesWithMarker(t, admin); len(pages) > 0 {
			t.Errorf("she is still on the pages %q", pages)
		}
		if files := backupFilesWithMarker(t, operator); len(files) > 0 {
			t.Errorf("she is still in the files %q of a new backup", files)
		}
	})
}

func actAsQuilla(t *testing.T, cluster *servertest.Cluster) {
	const quilla, signature = "/user/qzyxw", "Quilla Zyxworth <q.zyxw@example.org>"
	ctx, must, operator := t.Context(), check(t), cluster.Operator()
	cluster.Principal(quilla, "/role/admin")
	her := cluster.As(quilla)
	cluster.Change(servertest.Text(quilla, "display-name", "Quilla Zyxworth"), servertest.Text(quilla, "email", "q.zyxw@example.org"))
	cluster.Make("/queue/batch")
	cluster.Clause("/", "Audit", "/role/admin")
	for _, operation := range []string{"Submit", "Read", "Admin"} {
		cluster.Clause("/queue", operation, "/role/admin")
	}
	must(operator.Project.AddMember(ctx, &pb.AddMemberRequest{Project: "/project/p", Principal: quilla}))
	must(operator.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: "/queue/batch"}))
	must(her.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: "/queue/batch", Project: "/project/p", Name: "qzyxw-1", Command: []string{"true"}}}}))
	must(her.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/travel", Asset: "EUR", Owner: quilla}))
	must(her.Ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: "t", Debit: pool, Credit: "/account/travel", Amount: "5", Description: signature}}}))
	asked, _ := anypb.New(&pb.ChangeProjectRequest{Path: "/project/p", Manager: quilla})
	must(her.Request.Make(ctx, &pb.MakeRequestRequest{Command: asked, Reason: signature}))
}

var pageLink = regexp.MustCompile(`href="(/[^"#]*)`)

// pagesWithMarker follows the console's links. It visits a page with a few of its queries, which are endless.
func pagesWithMarker(t *testing.T, b *browser) (found []string) {
	const maxQueries = 2
	queue, queries := []string{"/"}, make(map[string]int)
	for i := 0; i < len(queue); i++ {
		shown := b.get(queue[i])
		if shown.status >= 500 {
			t.Errorf("%s has the status %d", queue[i], shown.status)
		}
		if strings.Contains(strings.ToLower(shown.html), erasedMarker) {
			found = append(found, queue[i])
		}
		for _, match := range pageLink.FindAllStringSubmatch(shown.html, -1) {
			link := html.UnescapeString(match[1])
			page, _, _ := strings.Cut(link, "?")
			if !slices.Contains(queue, link) && queries[page] < maxQueries {
				queries[page]++
				queue = append(queue, link)
			}
		}
	}
	return found
}

func backupFilesWithMarker(t *testing.T, c *client.Client) (found []string) {
	var saved bytes.Buffer
	stream, err := c.Cluster.SaveSnapshot(t.Context(), &pb.SaveSnapshotRequest{})
	for err == nil {
		var chunk *pb.SnapshotChunk
		chunk, err = stream.Recv()
		saved.Write(chunk.GetData())
	}
	if !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "state")
	manifest, err := archive.Extract(&saved, dir)
	check(t)(manifest, err)
	for _, file := range manifest.Files {
		content, err := os.ReadFile(filepath.Join(dir, file.Name))
		check(t)(content, err)
		if filepath.Ext(file.Name) == ".sst" {
			content = decompressTable(t, content)
		}
		if bytes.Contains(bytes.ToLower(content), []byte(erasedMarker)) {
			found = append(found, file.Name)
		}
	}
	return found
}

// decompressTable returns all keys and values in a file of Pebble, including those that were overwritten.
func decompressTable(t *testing.T, file []byte) (all []byte) {
	reader, err := sstable.NewMemReader(file, pebble.DefaultOptions().MakeReaderOptions())
	check(t)(reader, err)
	defer reader.Close()
	pairs, err := reader.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	check(t)(pairs, err)
	defer pairs.Close()
	for pair := pairs.First(); pair != nil; pair = pairs.Next() {
		value, _, err := pair.Value(nil)
		check(t)(value, err)
		all = append(append(all, pair.K.UserKey...), value...)
	}
	return all
}
