package fault

import (
	"errors"
	"strings"
)

// IsUnsupported reports whether a call was refused because the cluster's format or the node's release
// lacks the call or one of its fields. Nothing was changed, so the caller can fall back to an older request.
func IsUnsupported(err error) bool {
	return NeedsUpgrade(err) || IsOlderRelease(err)
}

// NeedsUpgrade reports whether a call will be refused until an operator raises the cluster's format.
// A retry does not help.
func NeedsUpgrade(err error) bool {
	return hasDetail(err, "needs_format")
}

// IsOlderFormat reports whether a node refused a call as newer than the format that it has applied.
// Unless [NeedsUpgrade] is also true, a retry may succeed: the cluster may be new, or the node may be behind.
func IsOlderFormat(err error) bool {
	return hasDetail(err, "cluster_format")
}

// IsOlderRelease reports whether a node refused a call because its release does not know the call or
// one of its fields. Only writes are refused for a field: a node ignores unknown fields of a read.
func IsOlderRelease(err error) bool {
	if hasDetail(err, "unknown_call") { // set by the Go client
		return true
	}
	f, ok := errors.AsType[*Fault](err)
	if !ok || f.Kind != Invalid {
		return false
	}
	// Released nodes send these two refusals without a detail, so only the message identifies them.
	isUnknownCommand := strings.HasPrefix(f.Message, `no command "`)
	isUnknownField := strings.Contains(f.Message, "fields that this release does not know")
	return isUnknownCommand || isUnknownField
}

func hasDetail(err error, key string) bool {
	f, ok := errors.AsType[*Fault](err)
	return ok && f.Details[key] != ""
}
