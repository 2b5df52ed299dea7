package upkeep

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding"
	"encoding/base64"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"acquired/fsm/acl"
	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/blob"
	"acquired/server/files/filestore"
)

// This file implements the scrub, which compares the objects in a store with the cluster's records. It finds damaged
// objects, and unknown objects that no file uses. A lost object belongs to a file version that was dropped when an
// older backup was restored. A scrub proceeds by object number, in short calls that a cursor links together.

const (
	// One call of Scrub starts no new work after scrubTime, or once it has maxFindings.
	scrubTime   = 5 * time.Second
	maxFindings = 200
	// One page compares at most listPage objects of the store with statePage records of all stores.
	listPage  = 1000
	statePage = 20_000
	readChunk = 8 << 20
)

// position is the content of a scrub's cursor. It includes a partial checksum, so that a large object can be read
// over several calls.
type position struct {
	// Next is the lowest object number that is not checked yet. Hash is the hash state after its first Offset bytes.
	Next   uint64
	Offset int64  `json:",omitempty"`
	Hash   []byte `json:",omitempty"`
}

// scrub is one call of Scrub.
type scrub struct {
	*Keeper
	caller command.Caller
	req    *pb.ScrubStoreRequest
	res    *pb.ScrubStoreResponse
	store  *filestore.Opened
	// reencrypt is set if objects should be rewritten with the current key. That is safe once the key is older than
	// the store's grace period, because every backup within that period then has the key.
	reencrypt bool
	at        position
	deadline  time.Time
	buffer    []byte
}

// errPause ends a call whose time is up in the middle of an object.
var errPause = errors.New("the scrub is paused")

// Scrub continues a scrub for a few seconds. It does not authorize the caller, who only determines which paths the
// findings may show.
func (k *Keeper) Scrub(ctx context.Context, caller command.Caller, req *pb.ScrubStoreRequest) (*pb.ScrubStoreResponse, error) {
	s := &scrub{Keeper: k, caller: caller, req: req, res: &pb.ScrubStoreResponse{}}
	if req.Cursor != "" {
		text, err := base64.RawURLEncoding.DecodeString(req.Cursor)
		if err != nil || json.Unmarshal(text, &s.at) != nil {
			return nil, command.BadCursor(req.Cursor)
		}
	}
	if err := s.open(ctx); err != nil {
		return nil, err
	}
	for s.deadline = time.Now().Add(scrubTime); ; {
		switch done, err := s.page(ctx); {
		case done:
			return s.res, nil
		case err != nil && !errors.Is(err, errPause) && s.res.Checked == 0 && len(s.res.Findings) == 0:
			return nil, err
		case err != nil || s.mustPause(): // report what was done; a lasting error fails the next call
			text, _ := json.Marshal(s.at) // cannot fail
			s.res.Cursor = base64.RawURLEncoding.EncodeToString(text)
			return s.res, nil
		}
	}
}

func (s *scrub) mustPause() bool {
	return time.Now().After(s.deadline) || len(s.res.Findings) >= maxFindings
}

func (s *scrub) open(ctx context.Context) error {
	if err := s.latest(ctx, s.caller, func(v *command.ReadView) (err error) {
		record, ok := bucket.StoreNamed(v, s.req.Store)
		if !ok {
			return fault.NotFound.New("store %.40s not found", s.req.Store)
		}
		if len(record.Tiers) == 0 {
			return fault.Conflict.New("store %s holds no drives", record.Name)
		}
		if keys := bucket.FileKeys(v); record.Folder && record.Encrypt && len(keys) > 1 {
			s.reencrypt = s.backend.Clock().Now().UnixNano() >= keys[len(keys)-1].Created+record.Grace
		}
		s.store, err = s.stores.Open(v, record)
		return err
	}); err != nil {
		return err
	}
	if err := s.store.CheckMayDelete(); err != nil {
		if s.req.DeleteUnknownSeconds != 0 {
			return err
		}
		s.reencrypt = false // if this cluster is a clone, the original may lack the new key
	}
	// A read-only store may be scrubbed, but not with salvage or deletion: if the store belongs to another cluster,
	// its unknown objects are that cluster's files.
	err := s.store.Writable(ctx)
	if errors.Is(err, fault.Conflict) && !s.req.Salvage && s.req.DeleteUnknownSeconds == 0 {
		s.reencrypt = false
		return s.store.Ready(ctx)
	}
	return err
}

// page compares the next range of objects. It lists the store before it reads the state, because an object is
// recorded before it is written. Each difference is confirmed with a separate check.
func (s *scrub) page(ctx context.Context) (done bool, err error) {
	listed, last, err := s.list(ctx)
	if err != nil {
		return false, err
	}
	recorded := make(map[uint64]drive.Object)
	var lost []uint64
	if err := s.latest(ctx, s.caller, func(v *command.ReadView) error {
		rows := 0
		for o := range drive.Objects(v, s.at.Next) {
			if rows++; o.Number > last || rows > statePage {
				last = min(last, o.Number-1)
				break
			}
			if s.holds(o) {
				recorded[o.Number] = o
			}
		}
		for number, tier := range drive.LostObjects(v, s.at.Next) {
			if number > last {
				break
			}
			if s.holds(drive.Object{Tier: tier}) {
				lost = append(lost, number)
			}
		}
		return nil
	}); err != nil {
		return false, err
	}
	numbers := slices.AppendSeq(slices.Collect(maps.Keys(listed)), maps.Keys(recorded))
	numbers = append(numbers, lost...)
	slices.Sort(numbers)
	for _, number := range slices.Compact(numbers) {
		if number > last {
			break
		}
		if number != s.at.Next {
			s.at = position{Next: number}
		}
		found, isListed := listed[number]
		switch o, known := recorded[number]; {
		case known && o.State == drive.Live:
			err = s.checkLive(ctx, o, isListed && found.Size == int64(o.Size))
		// A salvage also considers the objects of uploads that never finished.
		case isListed && (!known || s.req.Salvage && (o.State == drive.Incoming || neverFinished(o))):
			err = s.handleUnknown(ctx, number)
		// The number is in neither the store nor the object records, so it comes from the list of lost objects.
		case !isListed && !known:
			err = s.handleVanished(ctx, number)
		}
		if failure, ok := errors.AsType[*objectError](err); ok {
			err = s.skipUnreadable(ctx, number, failure.err)
		}
		if err != nil || number == math.MaxUint64 {
			return err == nil, err
		}
		if s.at = (position{Next: number + 1}); s.mustPause() {
			return false, nil
		}
	}
	s.at = position{Next: last + 1}
	return last == math.MaxUint64, nil
}

// list returns the next objects of the store, and the highest number that they cover. It ignores keys that
// acquired does not write.
func (s *scrub) list(ctx context.Context) (listed map[uint64]blob.Object, last uint64, err error) {
	after := ""
	if s.at.Next > 0 {
		after = drive.ObjectKey(s.at.Next - 1)
	}
	listed = make(map[uint64]blob.Object)
	for object, err := range s.store.List(ctx, drive.ObjectPrefix, after) {
		if err != nil {
			return nil, 0, err
		}
		if number, ok := drive.ParseObjectKey(object.Key); ok && number >= s.at.Next {
			if listed[number] = object; len(listed) == listPage {
				return listed, number, nil
			}
		}
	}
	return listed, math.MaxUint64, nil
}

// holds reports whether the object's tier belongs to the store that is being scrubbed.
func (s *scrub) holds(o drive.Object) bool {
	return slices.ContainsFunc(s.store.Record.Tiers, func(t bucket.Tier) bool { return t.Name == o.Tier })
}

// objectError is a failure to read one object. The cause may lie with the object or with the whole store.
type objectError struct{ err error }

func (e *objectError) Error() string { return e.err.Error() }

// readTwice runs read again if it fails for no known reason, and then returns an objectError.
func readTwice(read func() error) (err error) {
	for range 2 {
		if err = read(); err == nil || errors.Is(err, errPause) || errors.Is(err, fault.NotFound) || blob.IsDamaged(err) {
			return err
		}
	}
	return &objectError{err}
}

// skipUnreadable reports an object that a working store cannot deliver. It does not mark the object as damaged,
// because the failure may be temporary.
func (s *scrub) skipUnreadable(ctx context.Context, number uint64, cause error) error {
	if s.store.CheckPresent(ctx) != nil {
		return cause
	}
	return s.latest(ctx, s.caller, func(v *command.ReadView) error {
		o, _ := drive.FindObject(v, number)
		s.res.Findings = append(s.res.Findings, &pb.ScrubFinding{
			Object: drive.ObjectKey(number), State: "unreadable", Detail: cause.Error(), Size: int64(o.Size), Files: filesOf(v, number),
		})
		return nil
	})
}

// checkLive records and reports the damage of an object that a file uses.
func (s *scrub) checkLive(ctx context.Context, o drive.Object, listed bool) error {
	var damage string
	err := readTwice(func() (err error) {
		damage, err = s.inspect(ctx, o, listed)
		return err
	})
	if errors.Is(err, fault.NotFound) { // it disappeared while it was being read
		damage, err = filestore.Missing, s.store.CheckPresent(ctx)
	}
	if err == nil && damage == "" && s.reencrypt {
		err = s.rewrite(ctx, o.Number)
	}
	if blob.IsDamaged(err) {
		damage, err = filestore.WrongChecksum, nil
	}
	if err != nil {
		return err
	}
	finding := &pb.ScrubFinding{Object: drive.ObjectKey(o.Number), State: "damaged", Detail: damage, Size: int64(o.Size)}
	if damage != "" {
		if err := s.latest(ctx, s.caller, func(v *command.ReadView) error {
			finding.Files = filesOf(v, o.Number)
			return nil
		}); err != nil {
			return err
		}
		if len(finding.Files) == 0 { // the file was deleted meanwhile
			return nil
		}
	}
	if damage != o.Damage {
		err = s.recordDamage(ctx, o.Number, damage)
	} else if damage != "" { // mark it again: an upload cannot find a mark from before format 4
		err = s.proposeDamage(ctx, o.Number, damage)
	}
	if err != nil {
		return err
	}
	if s.res.Checked++; damage != "" {
		s.res.Findings = append(s.res.Findings, finding)
	}
	return nil
}

// inspect returns the damage of an object, or "". An object that is marked as damaged is always read again, because
// it may have been repaired.
func (s *scrub) inspect(ctx context.Context, o drive.Object, listed bool) (damage string, err error) {
	read := s.req.Read || o.Damage != ""
	if listed && !read {
		return "", nil
	}
	switch object, err := s.store.Stat(ctx, drive.ObjectKey(o.Number)); {
	case errors.Is(err, fault.NotFound):
		return filestore.Missing, s.store.Ready(ctx) // an unmounted folder has no objects either
	case err != nil:
		return "", err
	case object.Size != int64(o.Size):
		return filestore.WrongSize, nil
	case object.Archived && o.Damage == filestore.WrongChecksum:
		return filestore.WrongChecksum, nil
	case object.Archived || !read:
		return "", nil
	default:
		sum, err := s.checksum(ctx, object)
		if err == nil && !bytes.Equal(sum, o.SHA256[:]) {
			return filestore.WrongChecksum, nil
		}
		return "", err
	}
}

// checksum returns the SHA-256 of an object, or errPause after it has saved its progress.
func (s *scrub) checksum(ctx context.Context, object blob.Object) ([]byte, error) {
	hash := sha256.New()
	if s.at.Offset <= 0 || s.at.Offset > object.Size || hash.(encoding.BinaryUnmarshaler).UnmarshalBinary(s.at.Hash) != nil {
		s.at.Offset, hash = 0, sha256.New()
	}
	if s.buffer == nil {
		s.buffer = make([]byte, readChunk)
	}
	for s.at.Offset < object.Size {
		chunk := s.buffer[:min(readChunk, object.Size-s.at.Offset)]
		if err := blob.ReadAt(ctx, s.store, object.Key, chunk, s.at.Offset); err != nil {
			return nil, err
		}
		hash.Write(chunk)
		s.at.Offset += int64(len(chunk))
		s.at.Hash, _ = hash.(encoding.BinaryMarshaler).MarshalBinary() // cannot fail
		if s.at.Offset < object.Size && s.mustPause() {
			return nil, errPause
		}
	}
	return hash.Sum(nil), nil
}

// rewrite re-encrypts an object with the current key, unless it has been deleted.
func (s *scrub) rewrite(ctx context.Context, number uint64) error {
	s.deleting.Lock()
	defer s.deleting.Unlock()
	ctx, cancel := context.WithTimeout(ctx, scrubTime)
	defer cancel()
	err := s.store.Folder.Reencrypt(ctx, drive.ObjectKey(number))
	switch {
	case errors.Is(err, fault.NotFound):
		return nil
	case err != nil && ctx.Err() != nil:
		return errPause
	}
	return err
}

const maxFilesShown = 16

// filesOf names the files that use an object. It shows only the version id of a file that the caller may not read.
func filesOf(v *command.ReadView, object uint64) (files []string) {
	for file, version := range drive.FilesOf(v, object) {
		if !mayRead(v, file) {
			file = "version " + version.String()
		}
		if files = append(files, file); len(files) == maxFilesShown {
			break
		}
	}
	return files
}

// mayRead reports whether the caller may Read the drive that a file is in.
func mayRead(v *command.ReadView, file string) bool {
	deepest := path.Root
	for name := range strings.SplitSeq(strings.TrimPrefix(file, "/"), "/") {
		next, err := path.Parse(strings.TrimSuffix(string(deepest), "/") + "/" + name)
		if err != nil || tree.Find(v, next) == nil {
			break
		}
		deepest = next
	}
	return v.Caller.Operator || deepest.Depth() > 2 && acl.MayOne(v, &v.Caller, v.Time, command.Read)(deepest)
}
