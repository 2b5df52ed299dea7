package upkeep

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"time"

	"acquired/fsm/command"
	"acquired/fsm/drive"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/internal/blob"
)

// neverFinished reports whether an object is that of an upload that has ended without a file. In a restored
// state, that upload may have finished after the backup.
func neverFinished(o drive.Object) bool {
	return o.State == drive.Condemned && o.SHA256 == [sha256.Size]byte{}
}

// handleUnknown reports, deletes or salvages an object that no file uses. Nothing deletes such an object
// unasked: after a restore, it is a file that is newer than the backup.
func (s *scrub) handleUnknown(ctx context.Context, number uint64) error {
	object, err := s.store.Stat(ctx, drive.ObjectKey(number))
	if errors.Is(err, fault.NotFound) { // it was garbage, and was deleted after the listing
		return nil
	}
	if err != nil {
		return err
	}
	finding := &pb.ScrubFinding{Object: object.Key, State: "unknown", Size: object.Size}
	age := time.Duration(s.req.DeleteUnknownSeconds) * time.Second
	switch {
	case s.req.Salvage:
		err = s.salvage(ctx, number, object, finding)
	case age > 0 && s.backend.Clock().Now().Sub(object.Modified) >= age:
		err = s.deleteUnknown(ctx, number, finding)
	}
	if err != nil {
		return err
	}
	return s.latest(ctx, s.caller, func(v *command.Reading) error {
		if finding.State == "salvaged" {
			finding.Files = filesOf(v, number)
		} else if object.Label != "" && mayRead(v, object.Label) {
			finding.Files = []string{object.Label}
		}
		s.res.Findings = append(s.res.Findings, finding)
		return nil
	})
}

func (s *scrub) deleteUnknown(ctx context.Context, number uint64, finding *pb.ScrubFinding) error {
	s.deleting.Lock()
	defer s.deleting.Unlock()
	if err := s.latest(ctx, s.caller, func(v *command.Reading) error {
		if o, known := findObject(v, number); known && s.holds(o) {
			return fault.Unserved(fault.Definite, "object %s was salvaged meanwhile", finding.Object)
		}
		return nil
	}); err != nil {
		return err
	}
	if err := s.store.Writable(ctx); err != nil {
		return err
	}
	finding.State = "deleted"
	return s.store.Delete(ctx, finding.Object)
}

// salvage makes a file of an object, or says in the finding why it cannot.
func (s *scrub) salvage(ctx context.Context, number uint64, object blob.Object, finding *pb.ScrubFinding) error {
	var paths []string
	if strings.HasPrefix(object.Label, "/") {
		paths = append(paths, object.Label)
	}
	if s.req.SalvageTo != "" {
		paths = append(paths, fmt.Sprintf("%s/%016x-%s", strings.TrimSuffix(s.req.SalvageTo, "/"), number, baseName(object.Label)))
	}
	if len(paths) == 0 {
		finding.Detail = "its path is not known: use --to"
		return nil
	}
	if object.Archived {
		finding.Detail = "it is archived and is being restored: try again later"
		return s.store.Restore(ctx, object.Key, restoreDays)
	}
	sum, err := s.checksum(ctx, object)
	if blob.IsDamaged(err) {
		finding.Detail = wrongChecksum
		return nil
	}
	if err != nil {
		return err
	}
	s.deleting.Lock()
	defer s.deleting.Unlock()
	req := &statev1.SalvageObjectRequest{Object: number, Tier: s.tierOf(object), Size: uint64(object.Size), Sha256: sum}
	if err := s.latest(ctx, s.caller, func(v *command.Reading) error {
		if o, known := findObject(v, number); known && s.holds(o) {
			req.Tier = o.Tier
		}
		return nil
	}); err != nil {
		return err
	}
	if _, err := s.store.Stat(ctx, object.Key); err != nil { // it may have been deleted while it was read
		return err
	}
	for _, req.Path = range paths {
		switch err := s.backend.ProposeSystem(drive.Salvage.Name, req); {
		case err == nil:
			finding.State, finding.Detail = "salvaged", ""
			return nil
		case errors.Is(err, fault.Unavailable):
			return err
		case s.caller.Operator:
			finding.Detail = err.Error()
		default: // the refusal may name paths that the caller may not see
			finding.Detail = "its drive refuses it: " + string(fault.KindOf(err))
		}
	}
	return nil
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
