package fault_test

import (
	"errors"
	"fmt"
	"testing"

	"acquired/proto/fault"
)

func TestRefusalsOfOlderClusters(t *testing.T) {
	type answers struct{ unsupported, needsUpgrade, olderFormat, olderRelease bool }
	olderRelease := answers{unsupported: true, olderRelease: true}
	behind := fault.Unserved(fault.Definite, "not yet").With("cluster_format", "4")
	const unknownField = "job.join: the request is malformed: 3 of 19 bytes are in fields that this release does not know, or not in canonical form"
	for name, test := range map[string]struct {
		err  error
		want answers
	}{
		"node that may be behind":  {behind, answers{olderFormat: true}},
		"cluster of an old format": {behind.With("needs_format", "5"), answers{unsupported: true, needsUpgrade: true, olderFormat: true}},
		"unknown call":             {fault.Internal.New("any words").With("unknown_call", "true"), olderRelease},
		"unknown command":          {fault.Invalid.New("any words").With("unknown_command", "true"), olderRelease},
		"unknown field":            {fault.Invalid.New(unknownField), olderRelease},
		"success":                  {},
		"outage":                   {err: fault.Unserved(fault.Definite, "no leader")},
		"bad input":                {err: fault.Invalid.New("the lease is too short")},
		"internal error":           {err: fault.Internal.New("cannot read the file of an older release")},
		"another kind":             {err: fault.NotFound.New(unknownField)},
		"not a fault":              {err: errors.New(unknownField)},
	} {
		for _, err := range []error{test.err, fmt.Errorf("wrapped: %w", test.err)} {
			got := answers{fault.IsUnsupported(err), fault.NeedsUpgrade(err), fault.IsOlderFormat(err), fault.IsOlderRelease(err)}
			if got != test.want {
				t.Errorf("%s (%v): got %+v, want %+v", name, err, got, test.want)
			}
		}
	}
}
