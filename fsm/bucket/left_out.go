package bucket

import (
	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

// CheckNothingLeftOut refuses new settings for the store that lack any of its present ones.
func (s *Store) CheckNothingLeftOut(given *pb.StoreSettings) error {
	stored := s.settingsWithoutDefaults()
	if s.Grace == defaultGrace {
		stored.GraceSeconds = 0
	}
	if given.KmsKey != "" { // which implies encryption
		stored.Encrypt = false
	}
	return command.CheckNothingLeftOut("store "+s.Name, stored, given)
}

// settingsWithoutDefaults is like Settings, but omits each value that ParseStore would fill in by itself.
func (s *Store) settingsWithoutDefaults() *pb.StoreSettings {
	complete := s.Settings()
	chosen := complete
	fields := complete.ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		fewer := proto.CloneOf(chosen)
		fewer.ProtoReflect().Clear(fields.Get(i))
		parsed, err := ParseStore(fewer)
		if err == nil && proto.Equal(parsed.Settings(), complete) {
			chosen = fewer
		}
	}
	return chosen
}
