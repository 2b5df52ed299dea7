package source

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// MergeChange turns a partial update of an identity source into a full request for the Record command: the named
// settings change, and all others keep their values in r. Record refuses the request if the source has changed in
// the meantime. The caller must add the encrypted secret.
func MergeChange(r kv.Reader, req *pb.ChangeSourceRequest) (*statev1.RecordSourceRequest, error) {
	s, err := Find(r, req.GetSource().GetName())
	if err != nil {
		return nil, err
	}
	if len(req.Fields) == 0 && req.Secret == "" {
		return nil, fault.Invalid.New("nothing to change: give a setting or a secret")
	}
	stored, merged := s.Config(r), s.Config(r)
	if err := copySettings(merged, req.Source, req.Fields); err != nil {
		return nil, err
	}
	isGiven := func(field string) bool { return slices.Contains(req.Fields, field) }
	// Record looks up the source's workload (by) and user directory (into) by path. If either was removed, the
	// admin must name it again, because Record would otherwise pick up a newer node with the same path.
	switch {
	case merged.Kind != s.Kind:
		return nil, fault.Conflict.New("source %s is of kind %s: to change its kind, remove it first", s.Name, s.Kind)
	case stored.By != "" && s.by.Find(r) == nil && !isGiven("by"):
		return nil, fault.Conflict.New("the workload %s of source %s was removed: name its workload again (--by)", stored.By, s.Name)
	case s.into.Find(r) == nil && !isGiven("into"):
		return nil, fault.Conflict.New("the directory %s of source %s was removed: name its directory again (--into)", stored.Into, s.Name)
	}

	// Record keeps the stored guest policy and inherited local passwords unless these two flags ask for a change.
	record := &statev1.RecordSourceRequest{Source: merged, IfVersion: s.Version}
	record.AdmitGuests = isGiven("no_guests") && !merged.NoGuests
	record.EndLocalPasswords = isGiven("local_passwords") && !merged.LocalPasswords
	// A source from format 3 allows local passwords by inheritance, not by an admin's choice. Passing
	// LocalPasswords to Record would turn that into an explicit setting, so it is cleared. It stays set if the
	// change adds a login requirement, so that Record refuses the combination instead of ending the passwords.
	if s.inherited.passwords && !isGiven("local_passwords") && !hasRequirements(merged) {
		merged.LocalPasswords = false
	}
	return record, nil
}

// copySettings copies the named fields. It returns an error if another field has a value, because the caller
// probably meant to change that field too.
func copySettings(to, from *pb.SourceConfig, names []string) error {
	target, given := to.ProtoReflect(), from.ProtoReflect()
	fields := given.Descriptor().Fields()
	for _, name := range names {
		if name == "name" || fields.ByName(protoreflect.Name(name)) == nil {
			return fault.Invalid.New("%s is not a setting of a source", fault.Quote(name))
		}
	}
	for i := range fields.Len() {
		field := fields.Get(i)
		isNamed := slices.Contains(names, string(field.Name()))
		switch {
		case isNamed && given.Has(field):
			target.Set(field, given.Get(field))
		case isNamed:
			target.Clear(field)
		case given.Has(field) && field.Name() != "name":
			return fault.Invalid.New("%s has a value, but is not among the fields to change", field.Name())
		}
	}
	return nil
}
