package service

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"

	"acquired/proto/fault"
)

// Refuse answers an HTTP request with an error of Authenticate, Reserve or Finish:
//
//	400  the project is missing, or it or the idempotency key is malformed
//	401  the user's credential is missing, wrong, expired or revoked
//	402  the project's funds, its budget or the member's cap are too low, or an account is frozen
//	403  the user may not use the service, or not in this project, the project is archived, or the token is read-only
//	409  the idempotency key has been used
//	503  anything else
//
// A 503 is the service's problem, such as an outage or its own missing permission. Its cause goes
// to the default logger of log/slog, and the user does not see it.
func Refuse(w http.ResponseWriter, err error) {
	refusal, _ := errors.AsType[*fault.Fault](err)
	status := statusOf(refusal)
	if status == http.StatusServiceUnavailable {
		switch {
		case errors.Is(err, fault.Unauthenticated):
			slog.Error("the cluster refuses this service's own credential", "error", err)
		case !errors.Is(err, context.Canceled):
			slog.Error("cannot serve a request", "error", err)
		}
		http.Error(w, "the service is unavailable: try again later", status)
		return
	}
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	http.Error(w, refusal.Message, status)
}

// statusOf returns the HTTP status for a fault. It checks the details as well as the kind, because a kind such as
// Denied can be about either the user or the service itself.
func statusOf(f *fault.Fault) int {
	if f == nil {
		return http.StatusServiceUnavailable
	}
	reason, field := f.Details["reason"], f.Details["field"]
	switch {
	case f.Kind == fault.Invalid && (field == "id" || field == "project"):
		return http.StatusBadRequest
	case f.Kind == fault.Denied && reason == "credential":
		return http.StatusUnauthorized
	case f.Kind == fault.Insufficient:
		return http.StatusPaymentRequired
	case f.Kind == fault.Denied && slices.Contains([]string{"read_only", "resource", "membership", "action", "levels"}, reason), reason == "archived":
		return http.StatusForbidden
	case f.Kind == fault.Conflict && f.Details["id"] != "":
		return http.StatusConflict
	}
	return http.StatusServiceUnavailable
}
