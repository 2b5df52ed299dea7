package drive

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"acquired/client"
	"acquired/client/drive"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var histories = flag.Int("histories", 1, "how many seeded histories TestRandomHistories runs")

// TestRandomHistories has 16 callers change files while the leader is cut off and restarted every few
// seconds, the store disappears, and 5% of the transfers fail. Afterwards every version that can be
// named must have the bytes that were sent for it, and no acknowledged version may be lost.
//
// A second history drains stores, damages objects, restores older backups and salvages: see recoveryModel.
// A third saves documents on a mount, in the ways that editors do: see editors.
func TestRandomHistories(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes several seconds")
	}
	for seed := range uint64(*histories) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { onFolder(t, 3, func(s *site) { runHistory(s, seed) }) })
		t.Run(fmt.Sprint("recovery ", seed), func(t *testing.T) { onFolder(t, 1, func(s *site) { runRecoveryHistory(s, seed) }) })
		t.Run(fmt.Sprint("editors ", seed), func(t *testing.T) { onFolder(t, 3, func(s *site) { runEditorsHistory(s, seed) }) })
	}
}

func runHistory(s *site, seed uint64) {
	const callers, steps = 16, 25
	var failures atomic.Int32
	s.interceptWith(flaky(seed, &failures))
	models := make([]*model, callers)
	var running sync.WaitGroup
	for i := range models {
		config := s.Bearer(s.Credential("/user/rosa").Token)
		config.Timeout = 5 * time.Minute // so that the outcome of every write is known
		m := &model{
			s: s, Rand: rand.New(rand.NewPCG(seed, uint64(i))), c: s.DialConfig(config), folder: fmt.Sprintf("%s/%d/", run7, i), source: s.local(nil),
			files: make(map[string][]string), trash: make(map[string][][]string), sent: make(map[string][]byte),
		}
		models[i] = m
		running.Go(func() {
			for range steps {
				time.Sleep(time.Duration(m.IntN(3000)) * time.Millisecond)
				m.step()
			}
		})
	}
	crashes := disturb(s, &running)
	s.intercept.Store(nil)
	time.Sleep(2 * time.Second)
	versions := 0
	for _, m := range models {
		versions += m.compare()
	}
	s.verify()
	equal(s.t, "versions in the drive", testutil.Must(s.mia.Drive.Verify(s.t.Context(), &pb.DrivePathRequest{Path: run7})).Versions, uint64(versions))
	s.t.Logf("%d versions after %d crashes and %d failed transfers", versions, crashes, failures.Load())
	equal(s.t, "the history was disturbed", crashes > 2 && failures.Load() > 2 && versions > callers, true)
}

// flaky loses one request in 40, and the response to another one.
func flaky(seed uint64, failures *atomic.Int32) interceptor {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 1<<32))
	return func(req *http.Request, send func(*http.Request) (*http.Response, error)) (*http.Response, error) {
		mu.Lock()
		roll := random.IntN(40)
		mu.Unlock()
		if roll > 1 {
			return send(req)
		}
		failures.Add(1)
		if roll == 1 {
			if res, err := send(req); err == nil {
				res.Body.Close()
			}
		}
		return nil, io.ErrUnexpectedEOF
	}
}

func disturb(s *site, callers *sync.WaitGroup) (crashes int) {
	done := make(chan struct{})
	go func() {
		callers.Wait()
		close(done)
	}()
	mounted, away := filepath.Join(s.folder, "local", "acquired.json"), filepath.Join(s.folder, "away")
	for ; ; crashes++ {
		select {
		case <-done:
			return crashes
		case <-time.After(6 * time.Second):
		}
		leader := testutil.Must(s.Operator().Cluster.Status(s.t.Context(), &pb.StatusRequest{})).Leader
		if leader != "" {
			s.Cut(leader) // so that it neither hands over nor answers
			s.StopNode(leader)
			s.Heal(leader)
			s.StartNode(leader)
			s.WaitReady(leader)
		}
		s.want("unmount", os.Rename(mounted, away), "")
		time.Sleep(1500 * time.Millisecond)
		s.want("mount", os.Rename(away, mounted), "")
	}
}

// model is one caller, and what its folder must hold.
type model struct {
	*rand.Rand
	s              *site
	c              *client.Client
	folder, source string
	// files has the versions of each path, the current one last, and trash what was removed from it.
	files map[string][]string
	trash map[string][][]string
	// sent has the bytes of every version.
	sent map[string][]byte
}

func (m *model) step() {
	from, to := fmt.Sprint(m.folder, m.IntN(2), "/", m.IntN(2)), fmt.Sprint(m.folder, m.IntN(2), "/", m.IntN(2))
	versions, trash := m.files[from], m.trash[from]
	free := m.files[to] == nil
	switch m.IntN(10) {
	case 0:
		if _, ok := m.op(versions != nil, remove(from)); ok {
			m.trash[from] = append(trash, versions)
			delete(m.files, from)
		}
	case 1:
		if _, ok := m.op(len(trash) > 0 && free, &pb.FileStep{Step: &pb.FileStep_Restore{Restore: &pb.RestoreFile{Path: from, To: to}}}); ok {
			m.files[to], m.trash[from] = trash[len(trash)-1], trash[:len(trash)-1]
		}
	case 2:
		if _, ok := m.op(versions != nil && free, &pb.FileStep{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: from, To: to}}}); ok {
			m.files[to] = versions
			delete(m.files, from)
		}
	case 3:
		if id, ok := m.op(versions != nil && free, &pb.FileStep{Step: &pb.FileStep_Copy{Copy: &pb.MoveFile{From: from, To: to}}}); ok {
			m.files[to], m.sent[id] = []string{id}, m.sent[versions[len(versions)-1]]
		}
	case 4:
		if versions != nil {
			m.op(true, &pb.FileStep{Step: &pb.FileStep_Revert{Revert: &pb.StatFileRequest{Path: from, Version: versions[0]}}})
			m.files[from] = slices.Concat(versions[1:], versions[:1])
		}
	default:
		m.put(from)
	}
}

func (m *model) op(valid bool, step *pb.FileStep) (id string, ok bool) {
	res, err := m.c.Drive.Op(m.s.t.Context(), &pb.DriveOpRequest{Steps: []*pb.FileStep{step}})
	if valid != (err == nil) || errors.Is(err, fault.Unavailable) {
		m.s.t.Errorf("%v: got %v, and the model accepts it: %v", step, err, valid)
	}
	return strings.Join(res.GetIds(), ""), valid && err == nil
}

// put repeats an upload until it succeeds, as a user would.
func (m *model) put(path string) {
	content := fmt.Appendf(randomBytes(byte(m.Int()), m.IntN(5000)), "%d", m.Int64())
	err := os.WriteFile(m.source, content, 0o600)
	for err == nil {
		if _, err = m.s.files(m.c).Put(m.s.t.Context(), drive.Each(drive.Upload{Source: m.source, Path: path})); !errors.Is(err, fault.Unavailable) {
			break
		}
		err = nil
		time.Sleep(time.Second)
	}
	file, errStat := m.c.Drive.Stat(m.s.t.Context(), &pb.StatFileRequest{Path: path})
	if err := errors.Join(err, errStat); err != nil {
		m.s.t.Errorf("put %s: %v", path, err)
		return
	}
	m.files[path], m.sent[file.Version] = append(m.files[path], file.Version), content
}

// compare returns the number of versions that it has compared.
func (m *model) compare() int {
	ctx := client.WithRead(m.s.t.Context(), client.Latest)
	var listed []string
	page, _ := m.c.Drive.List(ctx, &pb.ListFilesRequest{Path: m.folder, Recursive: true})
	for _, f := range page.GetFiles() {
		if f.Folder {
			continue
		}
		var versions []string
		for _, v := range testutil.Must(m.c.Drive.Versions(ctx, &pb.DrivePageRequest{Path: f.Path})).Files {
			versions = append(versions, v.Version)
		}
		equal(m.s.t, "versions of "+f.Path, fmt.Sprint(versions), fmt.Sprint(m.files[f.Path]))
		listed = append(listed, f.Path)
	}
	equal(m.s.t, "files", fmt.Sprint(listed), fmt.Sprint(slices.Sorted(maps.Keys(m.files))))
	for version, want := range m.sent {
		var got bytes.Buffer
		m.s.want("get "+version, m.s.files(m.c).Stream(ctx, drive.Download{Path: version}, &got), "")
		equal(m.s.t, version+" has the bytes that were sent", bytes.Equal(got.Bytes(), want), true)
	}
	return len(m.sent)
}
