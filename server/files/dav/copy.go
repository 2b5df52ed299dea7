package dav

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/text/unicode/norm"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// copyBatch is how many files and folders a COPY creates with one command. It leaves room for the
// steps that come before the first of them.
const copyBatch = 500

func (q *request) copyOrMove(from *resource) error {
	moves := q.r.Method == "MOVE"
	depth, overwrite := cmp.Or(q.r.Header.Get("Depth"), "infinity"), cmp.Or(strings.ToUpper(q.r.Header.Get("Overwrite")), "T")
	if err := cmp.Or(from.mustExist(), from.mustBeInDrive()); err != nil {
		return err
	}
	switch {
	case from.file.Folder && depth != "infinity" && (moves || depth != "0"):
		return fault.Invalid.New("a %s of a folder does not support Depth %s", q.r.Method, fault.Quote(depth))
	case overwrite != "T" && overwrite != "F":
		return fault.Invalid.New("the Overwrite header must be T or F, not %s", fault.Quote(overwrite))
	}
	to, err := q.destination(from)
	if err != nil {
		return err
	}
	if to.file != nil && overwrite == "F" {
		return refusal(http.StatusPreconditionFailed, "%s already exists", to.path)
	}
	steps, replace, err := q.makeRoom(from, to)
	if err != nil {
		return err
	}
	status := http.StatusCreated
	if to.file != nil {
		status = http.StatusNoContent
	}
	transfer := &pb.MoveFile{From: from.file.Path, To: to.path, Replace: replace}
	switch {
	case moves:
		if err := q.checkRemovable(from); err != nil {
			return err
		}
		steps = append(append(steps, releaseLocks(from)...), &pb.FileStep{Step: &pb.FileStep_Move{Move: transfer}})
	case !from.file.Folder:
		steps = append(steps, &pb.FileStep{Step: &pb.FileStep_Copy{Copy: transfer}})
	case depth == "0":
		steps = append(steps, mkdirStep(to.path))
	default:
		return q.copyFolder(from, to, append(steps, mkdirStep(to.path)), status)
	}
	return q.applyAndAnswer(status, steps...)
}

// destination resolves the Destination header.
func (q *request) destination(from *resource) (*resource, error) {
	text := q.r.Header.Get("Destination")
	u, err := url.Parse(text)
	switch {
	case err != nil || !strings.HasPrefix(u.Path, "/") || u.RawQuery != "" || u.Fragment != "":
		return nil, fault.Invalid.New("the Destination %s is not the URL of a file or folder", fault.Quote(text))
	case u.Host != "" && !strings.EqualFold(u.Hostname(), (&url.URL{Host: q.r.Host}).Hostname()):
		return nil, refusal(http.StatusBadGateway, "the Destination is on another server")
	}
	to, err := q.resolve(u.Path)
	if err != nil {
		return nil, err
	}
	if contains(from, to) || contains(to, from) {
		return nil, fault.Denied.New("the source and the destination are the same, or one is inside the other")
	}
	return to, cmp.Or(to.mustBeInDrive(), to.mustHaveParent())
}

// contains reports whether inner is at or below outer, however their names are normalized.
func contains(outer, inner *resource) bool {
	return strings.HasPrefix(norm.NFC.String(inner.path)+"/", norm.NFC.String(outer.path)+"/")
}

// makeRoom decides what happens to an existing destination. A file that replaces a file becomes its new version, and
// replace is true. Anything else that is in the way goes to the trash, through the returned steps.
func (q *request) makeRoom(from, to *resource) (steps []*pb.FileStep, replace bool, err error) {
	switch {
	case to.file == nil:
		return nil, false, q.checkUnlocked(to, changesName)
	case !to.file.Folder && !from.file.Folder:
		return nil, true, q.checkUnlocked(to, changesContent)
	}
	return []*pb.FileStep{removeStep(to)}, false, q.checkRemovable(to)
}

// copyFolder copies a folder's contents in batches. It applies the given steps together with the first batch, so a
// small copy is atomic.
func (q *request) copyFolder(from, to *resource, steps []*pb.FileStep, status int) error {
	inner, err := q.innerDrives(from)
	if err != nil {
		return err
	}
	if len(inner) > 0 {
		return fault.Denied.New("%s contains the drive %s, which has its own access rules: copy the other folders one by one", from.path, inner[0])
	}
	err = q.list(&pb.ListFilesRequest{Path: from.file.Path, Recursive: true, Limit: copyBatch}, func(files []*pb.DriveFile) error {
		for _, file := range files {
			target := to.path + "/" + strings.TrimPrefix(file.Path, from.file.Path)
			if file.Folder {
				steps = append(steps, mkdirStep(target))
			} else {
				steps = append(steps, &pb.FileStep{Step: &pb.FileStep_Copy{Copy: &pb.MoveFile{From: file.Path, To: target}}})
			}
		}
		if len(steps) == 0 {
			return nil
		}
		batch := steps
		steps = nil
		return q.Files.Apply(q.r.Context(), batch...)
	})
	if err == nil {
		q.w.WriteHeader(status)
	}
	return err
}
