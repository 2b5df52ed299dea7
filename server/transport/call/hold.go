package call

import (
	"context"
	"errors"
	"net/http"

	"google.golang.org/grpc/metadata"

	"acquired/proto/fault"
)

// This file decides whether a node may hold a call: keep it waiting while the cluster elects a leader, instead of
// failing it at once. Holding helps clients that do not retry on their own.

const (
	// headerHold says whether a call may be held. A client that fails over to other nodes itself sends "false".
	headerHold = "acquired-hold"
	// HeaderFormat is the newest format that a Go client knows. Its presence changes the default of headerHold to false.
	HeaderFormat = "acquired-format"

	detailLeaderChange = "leader_change"
)

// LeaderChange returns the Unavailable fault of a call that may succeed once a leader has taken over.
func LeaderChange(outcome fault.Outcome, format string, args ...any) *fault.Fault {
	return fault.Unserved(outcome, format, args...).With(detailLeaderChange, "true")
}

// IsLeaderChange reports whether err comes from LeaderChange, on this node or another.
func IsLeaderChange(err error) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Details[detailLeaderChange] != ""
}

// UnservedBecause returns an Unavailable fault, which counts as a change of leader if its cause does.
func UnservedBecause(cause error, outcome fault.Outcome, format string, args ...any) *fault.Fault {
	if IsLeaderChange(cause) {
		return LeaderChange(outcome, format, args...)
	}
	return fault.Unserved(outcome, format, args...)
}

type noHoldKey struct{}

// WithoutHold returns a context whose calls fail at once while the leader changes.
func WithoutHold(ctx context.Context) context.Context {
	return context.WithValue(ctx, noHoldKey{}, true)
}

// MayHold reports whether the node may hold the call of ctx while the leader changes.
func MayHold(ctx context.Context) bool {
	isForwarded := len(metadata.ValueFromIncomingContext(ctx, HeaderCaller)) > 0
	if isForwarded || ctx.Value(noHoldKey{}) != nil || IsBackground(ctx) {
		return false
	}
	if stated := metadata.ValueFromIncomingContext(ctx, headerHold); len(stated) > 0 {
		return stated[0] == "true"
	}
	return len(metadata.ValueFromIncomingContext(ctx, HeaderFormat)) == 0
}

// WithHoldHeader applies the header acquired-hold to HTTP requests that are not API calls, such as downloads.
func WithHoldHeader(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(headerHold) == "false" {
			r = r.WithContext(WithoutHold(r.Context()))
		}
		next.ServeHTTP(w, r)
	})
}

// CheckHoldHeader refuses a header acquired-hold that is neither true nor false.
func CheckHoldHeader(ctx context.Context) error {
	for _, stated := range metadata.ValueFromIncomingContext(ctx, headerHold) {
		if stated != "true" && stated != "false" {
			return fault.Invalid.New("header %s is %q: it must be true or false", headerHold, Truncate(stated))
		}
	}
	return nil
}
