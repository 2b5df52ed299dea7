package abacus

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"acquired/client"
	"acquired/fsm/core/command"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/rest"
)

const (
	collected  = "/v1/metering/collected/usage"
	aggregated = "/v1/metering/organizations/{organization}/aggregated/usage"
	// maxDocument is in bytes.
	maxDocument = 64 << 10
)

// request is a request to an Abacus route. It calls the API as its sender, who is authenticated.
type request struct {
	*http.Request
	w   http.ResponseWriter
	api *rest.Caller
	now time.Time
	// prefix is the part of the path before /v1/.
	prefix string
}

// statusByPrefix lets a provider choose its status of success with the URL of its collector. Abacus
// answered 201 until 2018 and 202 since then, and its clients accept only one of them.
var statusByPrefix = map[string]int{"/abacus/201": http.StatusCreated, "/abacus/202": http.StatusAccepted}

// Routes serves the provider routes of Abacus: those below /v1/metering/ and /abacus/, and POST /batch.
// apiAs calls the API as the sender of a request.
func Routes(apiAs func(*http.Request) *rest.Caller, now func() time.Time) http.Handler {
	handler := func(prefix string, serve func(*request) error) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			a := &request{Request: r, w: w, now: now(), prefix: prefix}
			err := a.authenticate(apiAs)
			if err == nil {
				err = serve(a)
			}
			if errors.Is(err, fault.Denied) {
				w.Header().Set("WWW-Authenticate", `Bearer error="insufficient_scope"`)
			}
			if err != nil {
				rest.Refuse(w, r, err)
			}
		}
	}
	single := http.NewServeMux()
	for _, prefix := range append(slices.Collect(maps.Keys(statusByPrefix)), "") {
		single.Handle("POST "+prefix+collected, handler(prefix, submitDocument))
		single.Handle("GET "+prefix+collected+"/k/{resource}/{id}", handler(prefix, showDocument))
		single.Handle("GET "+prefix+aggregated, handler(prefix, showReport))
		single.Handle("GET "+prefix+aggregated+"/{time}", handler(prefix, showReport))
	}
	all := http.NewServeMux()
	all.Handle("/", single)
	all.Handle("POST /batch", handler("", func(a *request) error { return serveBatch(a, single) }))
	return all
}

// authenticate sets a.api to act as the sender of the request. A request in a batch uses the batch's sender.
func (a *request) authenticate(apiAs func(*http.Request) *rest.Caller) error {
	if a.api = a.batchCaller(); a.api != nil {
		return nil
	}
	a.api = apiAs(a.Request)
	_, err := pb.NewIdentityClient(a.api).Whoami(a.Context(), &pb.WhoamiRequest{})
	a.api.Confirmed = err == nil
	return err
}

// batchCaller returns nil for a request that is not in a batch.
func (a *request) batchCaller() *rest.Caller {
	api, _ := a.Context().Value(batchKey{}).(*rest.Caller)
	return api
}

// successStatus returns the HTTP status for a document that was stored. A URL prefix can choose the status. Otherwise,
// a request in a batch gets 202, which the last Abacus client library expects, and a single request gets 201, which
// existing clients of this route expect.
func (a *request) successStatus() int {
	if status, chosen := statusByPrefix[a.prefix]; chosen {
		return status
	}
	if a.batchCaller() != nil {
		return http.StatusAccepted
	}
	return http.StatusCreated
}

// businessError is the body for a valid document that was not counted.
type businessError struct {
	Error  string `json:"error"`
	Reason string `json:"reason"`
	// NoRetry tells Abacus clients not to send the document again.
	NoRetry bool `json:"noretry"`
}

// businessErrors are the Abacus names of the reasons why a record fails. Others keep their name.
var businessErrors = map[string]string{"no-project": "eorgnotfound", "no-plan": "empidnotfound", "no-price": "eppidnotfound"}

func submitDocument(a *request) error {
	body, err := io.ReadAll(http.MaxBytesReader(a.w, a.Body, maxDocument))
	if err != nil {
		return fault.Invalid.New("cannot read the document (the limit is %d bytes): %v", maxDocument, err)
	}
	record, err := ParseDocument(body)
	if err != nil {
		return fault.Invalid.New("%v", err)
	}
	res, err := pb.NewUsageClient(a.api).Submit(a.Context(), &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{record}})
	if errors.Is(err, fault.NotFound) { // unknown and hidden resources look the same
		return fault.Denied.New("you may not report usage of %s, or it does not exist", record.Resource)
	}
	if err != nil {
		return err
	}
	result, status := res.Results[0], a.successStatus()
	switch {
	case result.State == "refused":
		return fault.Invalid.New("%s", result.Reason)
	case result.State == "duplicate":
		return a.reply(http.StatusConflict, businessError{"conflict", "the document was already counted", true})
	case result.State == "failed" && result.Reason == "late":
		return a.reply(http.StatusConflict, businessError{"slack", "the month of the document is closed", true})
	}
	a.setLocation(record)
	warning := result.Reason
	if result.State == "failed" {
		warning = "the document is kept, but not counted: " + result.Reason
	}
	// Send an error body only with 201. Abacus never sent one with 202, and its client library would treat the response
	// as a failure and retry.
	if result.State == "failed" && status == http.StatusCreated {
		return a.reply(status, businessError{cmp.Or(businessErrors[result.Reason], result.Reason), warning, true})
	}
	return a.reply(status, struct {
		Warning string `json:"warning,omitempty"`
	}{warning})
}

// setLocation uses an absolute URL, which Abacus clients pass to GET as it is.
func (a *request) setLocation(r *pb.UsageRecord) {
	scheme := "https://"
	if a.TLS == nil {
		scheme = "http://"
	}
	resource := strings.TrimPrefix(r.Resource, "/resource/")
	a.w.Header().Set("Location", scheme+a.Host+a.prefix+collected+"/k/"+url.PathEscape(resource)+"/"+url.PathEscape(r.Id))
}

func showDocument(a *request) error {
	res, err := pb.NewUsageClient(a.api).Records(a.Context(), &pb.UsageRecordsRequest{
		Resource: "/resource/" + a.PathValue("resource"), Source: source, Id: a.PathValue("id"),
	})
	if err != nil {
		return err
	}
	return a.reply(http.StatusOK, meteredOf(res.Records[0]))
}

func showReport(a *request) error {
	at := a.now
	if text := a.PathValue("time"); text != "" {
		millis, err := strconv.ParseInt(text, 10, 64)
		if err != nil || millis <= 0 || millis > math.MaxInt64/int64(time.Millisecond) {
			return fault.Invalid.New("the time %.40q is not in milliseconds since 1970", text)
		}
		at = time.UnixMilli(millis)
	}
	usage, project := pb.NewUsageClient(a.api), "/project/"+segment(a.PathValue("organization"))
	report, err := FetchReport(a.Context(), usage, project, "", at)
	if errors.Is(err, fault.Denied) || errors.Is(err, fault.NotFound) {
		// The caller can read none of the project's usage. Asking about a resource that it can read
		// tells an organization without usage from an unknown one.
		var resource string
		if resource, err = a.readableResource(); err == nil {
			report, err = FetchReport(a.Context(), usage, project, resource, at)
		}
	}
	if err != nil {
		return err
	}
	return a.reply(http.StatusOK, report)
}

func (a *request) readableResource() (string, error) {
	req := &pb.WhatCanRequest{Operation: command.Read.String(), Under: string(tree.Resources)}
	for res, err := range client.Pages(a.Context(), pb.NewAclClient(a.api).WhatCan, req) {
		if err != nil {
			return "", err
		}
		for _, p := range res.Paths {
			if p != req.Under {
				return p, nil
			}
		}
	}
	return "", fault.Denied.New("a report requires Read on the organization's project or on a resource")
}

func (a *request) reply(status int, body any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	a.w.Header().Set("Content-Type", "application/json")
	a.w.Header().Set("Cache-Control", "no-store")
	a.w.WriteHeader(status)
	_, _ = a.w.Write(text) // fails only if the client is gone
	return nil
}
