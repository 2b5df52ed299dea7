package workload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"unicode"

	"acquired/client"
	"acquired/client/drive"
	"acquired/jepsen/internal/history"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	driveProject = "/project/files"
	theDrive     = "/drive/files/d"
)

// drives uploads, moves, removes and restores a few files in a folder store, and downloads them.
func drives() Workload {
	anyFile := func(p *Process) string { return theDrive + "/" + oneOf(p, "a", "b", "c", "d") }
	return Workload{
		Name:  "drives",
		Model: drivesModel{},
		Setup: func(ctx context.Context, p *Process) error {
			if _, err := pb.NewBucketClient(p).PutStore(ctx, &pb.PutStoreRequest{Store: &pb.StoreSettings{Name: "shared", Folder: true}}); err != nil {
				return err
			}
			if err := createProject(ctx, p, driveProject); err != nil {
				return err
			}
			_, err := pb.NewDriveClient(p).Create(ctx, &pb.CreateDriveRequest{Path: theDrive})
			return err
		},
		Write: func(ctx context.Context, p *Process) {
			step := &pb.FileStep{}
			switch p.IntN(6) {
			case 0:
				step.Step = &pb.FileStep_Remove{Remove: anyFile(p)}
			case 1:
				step.Step = &pb.FileStep_Restore{Restore: &pb.RestoreFile{Path: anyFile(p)}}
			case 2:
				step.Step = &pb.FileStep_Move{Move: &pb.MoveFile{From: anyFile(p), To: anyFile(p)}}
			default:
				upload(ctx, p, anyFile(p))
				return
			}
			_, _ = pb.NewDriveClient(p).Op(ctx, &pb.DriveOpRequest{Steps: []*pb.FileStep{step}})
		},
		Read: func(ctx context.Context, p *Process) {
			res, _ := pb.NewDriveClient(p).List(ctx, &pb.ListFilesRequest{Path: theDrive})
			if files := res.GetFiles(); len(files) > 0 && !p.pinned && p.IntN(2) == 0 {
				download(ctx, p, oneOf(p, files...).Path)
			}
		},
	}
}

// transferClient records its calls in the history. Each transfer makes them one at a time.
func transferClient(p *Process) *drive.Client {
	cluster, ca := p.load.cluster.Authority()
	return drive.New(pb.NewDriveClient(p), drive.Options{Cluster: cluster, CA: ca, StallTimeout: firstTimeout})
}

func upload(ctx context.Context, p *Process, path string) {
	source := p.load.cluster.Path(p.Name())
	defer os.Remove(source)
	if os.WriteFile(source, []byte(source), 0o600) == nil {
		files := transferClient(p)
		defer files.Close()
		_, _ = files.Put(ctx, drive.Each(drive.Upload{Source: source, Path: path}))
	}
}

// download adds an operation that no model accepts if the bytes are missing, or do not have the
// SHA-256 that the model expects the cluster to name.
func download(ctx context.Context, p *Process, path string) {
	files := transferClient(p)
	defer files.Close()
	began := p.load.recorder.Now()
	err := files.Stream(ctx, drive.Download{Path: path}, io.Discard)
	if f, ok := errors.AsType[*fault.Fault](err); ok && f.Details["damaged"] != "" {
		p.load.record(&history.Op{
			Workload: p.workload, Method: "a damaged download", Read: client.Any, Call: began, Return: p.load.recorder.Now(),
			Outcome: history.Answered, Index: p.load.Newest(), Refusal: f.Kind, Error: f.Message,
		})
	}
}

// drivesModel has the SHA-256 of each file, of the files in the trash by their former path, and of
// the uploads by their id.
type drivesModel struct {
	files   map[string]string
	trash   map[string][]string
	uploads map[string]pendingUpload
}

type pendingUpload struct{ path, sha256 string }

func (m drivesModel) Clone() history.Model {
	clone := drivesModel{make(map[string]string), make(map[string][]string), make(map[string]pendingUpload)}
	maps.Copy(clone.files, m.files)
	maps.Copy(clone.trash, m.trash)
	maps.Copy(clone.uploads, m.uploads)
	return clone
}

func (m drivesModel) Step(op *history.Op) error {
	switch req := op.Request.(type) {
	case *pb.BeginUploadsRequest:
		for _, begun := range response[pb.BeginUploadsResponse](op).GetUploads() {
			m.uploads[begun.Id] = pendingUpload{req.Uploads[0].Path, req.Uploads[0].Sha256}
		}
		return op.Expect()
	case *pb.SignUploadRequest:
		if _, ok := m.uploads[req.Parts[0].Upload]; !ok { // it was lost in a restore
			return op.Expect(fault.NotFound)
		}
		return op.Expect()
	case *pb.DriveOpRequest:
		return m.change(op, req.Steps[0])
	case *pb.ListFilesRequest:
		listed := make(map[string]string)
		for _, f := range response[pb.ListFilesResponse](op).GetFiles() {
			listed[f.Path] = f.Sha256
		}
		return expect(op, "files", listed, m.files)
	case *pb.SignDownloadRequest:
		asked := req.Files[0]
		switch want, ok := m.files[asked.Path]; {
		case isVersion(asked.Path): // a retry, whose bytes must match the first answer
			return nil
		case !ok:
			return op.Expect(fault.NotFound)
		default:
			var got string
			for _, d := range response[pb.SignDownloadResponse](op).GetDownloads() {
				got = d.File.Sha256
			}
			return expect(op, "SHA-256", got, want)
		}
	}
	return fmt.Errorf("%w: %s", unexpected(op), op.Error)
}

// isVersion reports whether a download names the id of a version, such as 211.1, in place of a path.
func isVersion(name string) bool { return name != "" && unicode.IsDigit(rune(name[0])) }

func (m drivesModel) change(op *history.Op, step *pb.FileStep) error {
	switch s := step.Step.(type) {
	case *pb.FileStep_Put:
		u, ok := m.uploads[s.Put.Upload]
		if !ok { // it was lost in a restore
			return op.Expect(fault.NotFound)
		}
		m.files[u.path] = u.sha256
		delete(m.uploads, s.Put.Upload)
	case *pb.FileStep_Remove:
		if m.files[s.Remove] == "" {
			return op.Expect(fault.NotFound)
		}
		m.trash[s.Remove] = append(slices.Clone(m.trash[s.Remove]), m.files[s.Remove])
		delete(m.files, s.Remove)
	case *pb.FileStep_Restore:
		path, removed := s.Restore.Path, m.trash[s.Restore.Path]
		if len(removed) == 0 {
			return op.Expect(fault.NotFound)
		}
		if m.files[path] != "" {
			return op.Expect(fault.Exists)
		}
		m.files[path], m.trash[path] = removed[len(removed)-1], removed[:len(removed)-1]
	case *pb.FileStep_Move:
		if m.files[s.Move.From] == "" {
			return op.Expect(fault.NotFound)
		}
		if m.files[s.Move.To] != "" {
			return op.Expect(fault.Exists)
		}
		m.files[s.Move.To] = m.files[s.Move.From]
		delete(m.files, s.Move.From)
	}
	return op.Expect()
}
