package source

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
)

// defaultIntervalSeconds is the time between the syncs of a source that sets none.
const defaultIntervalSeconds = 300

// checkNothingLeftOut refuses a put that lacks any of the source's stored settings.
func checkNothingLeftOut(tx *command.Tx, req *statev1.RecordSourceRequest) error {
	isChange := req.IfVersion != 0 // MergeChange has cleared only the settings that the caller named
	if isChange || !command.MustRepeatSettings(tx.Format, req.Replace) {
		return nil
	}
	given := req.Source
	s, exists := sources.Get(tx, kv.StringKey(given.Name))
	if !exists {
		return nil
	}
	stored := s.Config(tx)
	stored.NoGuests = false        // a put keeps it
	stored.FallbackUrls = nil      // they form one list with the URL, which is always given
	stored.DisableAfterSeconds = 0 // the server keeps it, unless the request turns it off
	if s.inherited.passwords || req.EndLocalPasswords {
		stored.LocalPasswords = false // no admin has chosen it, or the request turns it off
	}

	// Defaults do not count, even if they were spelled out.
	if stored.IntervalSeconds == defaultIntervalSeconds {
		stored.IntervalSeconds = 0
	}
	if stored.Title == s.Name {
		stored.Title = ""
	}
	if stored.UserBase == given.Base {
		stored.UserBase = ""
	}
	if stored.GroupBase == given.Base {
		stored.GroupBase = ""
	}
	return command.CheckNothingLeftOut("source "+s.Name, stored, given)
}
