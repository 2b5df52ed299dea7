package upkeep

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/blob"
	"acquired/server/files/filestore"
)

// This file is the part of a scrub that handles unknown objects, which are in the store but belong to no file. They
// appear when an older backup is restored. A scrub reports them, and on request deletes them or salvages them, which
// means turning them back into files. An object's label is stored metadata with its file's path.

// neverFinished reports whether an object belongs to an upload that ended without creating a file. In a restored
// state, that upload may in fact have finished after the backup was taken.
func neverFinished(o drive.Object) bool {
	return o.State == drive.Condemned && o.SHA256 == [sha256.Size]byte{}
}

// handleUnknown reports, deletes or salvages an object that no file uses. Such an object is deleted only on request,
// because after a restore it holds a file that is newer than the backup.
func (s *scrub) handleUnknown(ctx context.Context, number uint64) error {
	u := &unknown{number: number}
	err := readTwice(func() (err error) {
		u.Object, err = s.store.Stat(ctx, drive.ObjectKey(number))
		return err
	})
	if errors.Is(err, fault.NotFound) { // it was garbage, and was deleted after the listing
		return nil
	}
	if err != nil {
		return err
	}
	u.label = filestore.ParseLabel(u.Label)
	u.finding = &pb.ScrubFinding{Object: u.Key, State: "unknown", Size: u.Size}
	if err := s.lookUp(ctx, u); err != nil {
		return err
	}
	age := time.Duration(s.req.DeleteUnknownSeconds) * time.Second
	switch {
	case u.known && !s.holds(u.record):
		u.finding.Detail = "it is recorded in tier " + u.record.Tier + " of another store, which may be this location under another address"
	case s.req.Salvage:
		err = s.salvage(ctx, u)
	case u.isCopy:
		u.finding.Detail = "a file was moved to it, and it may be the only copy: run acquired drive salvage"
	case age > 0 && s.backend.Clock().Now().Sub(u.Modified) >= age:
		err = s.deleteUnknown(ctx, u)
	}
	if errors.Is(err, fault.NotFound) { // it was deleted meanwhile
		return nil
	}
	if err != nil {
		return err
	}
	return s.latest(ctx, s.caller, func(v *command.ReadView) error {
		if u.finding.State == "salvaged" {
			u.finding.Files = filesOf(v, number)
			u.finding.Detail = describeSalvaged(v, u)
		} else if u.label.Path != "" && mayRead(v, u.label.Path) {
			u.finding.Files = []string{u.label.Path}
		}
		s.res.Findings = append(s.res.Findings, u.finding)
		return nil
	})
}

// handleVanished reports a file that was created after a restored backup, and whose object is not in the store. A
// scrub that deletes unknown objects also removes the record of that file.
func (s *scrub) handleVanished(ctx context.Context, number uint64) error {
	if err := s.store.CheckPresent(ctx); err != nil {
		return err
	}
	finding := &pb.ScrubFinding{Object: drive.ObjectKey(number), State: "unknown", Detail: "it is newer than the backup, but " + filestore.Missing}
	if err := s.latest(ctx, s.caller, func(v *command.ReadView) error {
		if _, path, ok := drive.FindLost(v, number); ok && mayRead(v, path) {
			finding.Files = []string{path}
		}
		return nil
	}); err != nil {
		return err
	}
	if s.req.DeleteUnknownSeconds != 0 {
		if err := s.forget(number); err != nil {
			return err
		}
		finding.State = "deleted"
	}
	s.res.Findings = append(s.res.Findings, finding)
	return nil
}

func (s *scrub) forget(lost uint64) error {
	return s.backend.ProposeSystem(drive.Swept.Name, &statev1.ObjectsSweptRequest{Objects: []*statev1.SweptObject{{Object: lost}}})
}

// unknown is an object that no file uses.
type unknown struct {
	blob.Object
	number  uint64
	label   filestore.Label
	finding *pb.ScrubFinding

	// known is set if the state has a record of the object.
	known  bool
	record drive.Object
	// lost is set if a restore dropped the object's version. isCopy is set if that version still exists, but uses
	// another object.
	lost, isCopy bool
}

// lookUp adds what the state knows about an object.
func (s *scrub) lookUp(ctx context.Context, u *unknown) error {
	return s.latest(ctx, s.caller, func(v *command.ReadView) error {
		u.record, u.known = drive.FindObject(v, u.number)
		version, path, lost := drive.FindLost(v, u.number)
		if u.lost = lost; lost {
			u.label.Path = path
		}
		moved, _ := command.ParseID(u.label.Version)
		for _, id := range []command.ID{version, moved} {
			if size, exists := drive.VersionSize(v, id); exists && size == uint64(u.Size) {
				u.isCopy = true
			}
		}
		return nil
	})
}

func describeSalvaged(v *command.ReadView, u *unknown) string {
	if u.isCopy {
		return "a move to this tier had copied it"
	}
	for file := range drive.FilesOf(v, u.number) {
		if drive.IsForAdmins(v, file) {
			return "for the drive's administrators"
		}
	}
	return ""
}

func (s *scrub) deleteUnknown(ctx context.Context, u *unknown) error {
	s.deleting.Lock()
	defer s.deleting.Unlock()
	if err := s.lookUp(ctx, u); err != nil {
		return err
	}
	if u.known {
		return fault.Unserved(fault.Definite, "object %s has been salvaged in the meantime, so it was not deleted", u.Key)
	}
	if err := s.store.Writable(ctx); err != nil {
		return err
	}
	err := s.store.Delete(ctx, u.Key)
	if blob.IsKept(err) {
		u.finding.Detail = err.Error()
		return nil
	}
	if err != nil {
		return &objectError{err}
	}
	if u.finding.State = "deleted"; !u.lost {
		return nil
	}
	return s.forget(u.number)
}

// salvage turns an object back into a file, or explains in the finding why it cannot.
func (s *scrub) salvage(ctx context.Context, u *unknown) error {
	req := &statev1.SalvageObjectRequest{Object: u.number, Tier: s.tierOf(u.Object), Size: uint64(u.Size)}
	if u.known {
		req.Tier = u.record.Tier
	}
	if s.req.SalvageTo != "" {
		req.Fallback = fmt.Sprintf("%s/%016x-%s", strings.TrimSuffix(s.req.SalvageTo, "/"), u.number, baseName(u.label.Path))
	}
	if u.known && u.record.State == drive.Incoming && !u.lost {
		u.finding.Detail = "its upload is unfinished: run it again, or abandon it to have it salvaged"
		return nil
	}
	req.Path, req.Version, req.Origin = u.label.Path, u.label.Version, u.label.Origin
	var err error
	if req.Sha256, err = s.checksumOfUnknown(ctx, u); req.Sha256 == nil {
		return err
	}
	s.deleting.Lock()
	defer s.deleting.Unlock()
	if _, err := s.store.Stat(ctx, u.Key); err != nil { // it may have been deleted while it was read
		return err
	}
	err = s.backend.ProposeSystem(drive.Salvage.Name, req)
	refusal, _ := errors.AsType[*fault.Fault](err)
	switch {
	case err == nil:
		u.finding.State = "salvaged"
	case refusal == nil || refusal.Kind == fault.Unavailable:
		return err
	case blob.IsDamaged(err):
		u.finding.State, u.finding.Detail = "damaged", filestore.WrongChecksum
	case s.caller.Operator || refusal.Details["advice"] != "":
		u.finding.Detail = err.Error()
	default: // the refusal may name paths that the caller may not see
		u.finding.Detail = "its drive refuses it: " + string(refusal.Kind)
	}
	return nil
}

// checksumOfUnknown returns the SHA-256 of an object. If the object cannot be salvaged now, it returns nil and gives
// the reason in the finding.
func (s *scrub) checksumOfUnknown(ctx context.Context, u *unknown) (sum []byte, err error) {
	if u.Archived && u.label.SHA256 != nil { // trust the label: later reads verify the hash
		return u.label.SHA256, nil
	}
	if u.Archived {
		u.finding.Detail = "it is archived and is being restored: try again later"
		return nil, readTwice(func() error { return s.store.Restore(ctx, u.Key, restoreDays) })
	}
	err = readTwice(func() (err error) {
		sum, err = s.checksum(ctx, u.Object)
		return err
	})
	if blob.IsDamaged(err) || err == nil && u.label.SHA256 != nil && !bytes.Equal(sum, u.label.SHA256) {
		u.finding.State, u.finding.Detail = "damaged", filestore.WrongChecksum
		return nil, nil
	}
	return sum, err
}

// tierOf returns the tier with the storage class of an object, or else the first of the store.
func (s *scrub) tierOf(object blob.Object) string {
	for _, tier := range s.store.Record.Tiers {
		if tier.Class == object.Class {
			return tier.Name
		}
	}
	return s.store.Record.Tiers[0].Name
}

// baseName returns the last name of a label, short enough to follow an object number in a file name.
func baseName(label string) string {
	const maxBytes = 200
	name := label[strings.LastIndex(label, "/")+1:]
	return strings.ToValidUTF8(name[max(0, len(name)-maxBytes):], "")
}
