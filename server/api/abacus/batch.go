package abacus

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"acquired/proto/fault"
	"acquired/server/rest"
)

const (
	// maxBatchBytes is above the 500 kB that Abacus accepts. Its clients send 10 requests by default.
	maxBatchBytes    = 512 << 10
	maxBatchRequests = 1000
	// batchTimeout is below the minute after which both the server and Abacus clients give up.
	batchTimeout = 45 * time.Second
)

// batchedRequest is one request of a batch. As in Abacus, its own headers have no effect: the
// batch's credential applies.
type batchedRequest struct {
	Method string          `json:"method"`
	URI    string          `json:"uri"`
	Body   json.RawMessage `json:"body"`
}

// batchedResponse is the response to one request of a batch.
type batchedResponse struct {
	Status int `json:"statusCode"`
	// Abacus clients look for "Location" in Header. They pass Headers, which has lower-case names, to their callers.
	Header  map[string]string `json:"header"`
	Headers map[string]string `json:"headers"`
	Body    json.RawMessage   `json:"body,omitempty"`
}

// batchKey is the context key for the *rest.Caller of a batch. All requests of the batch share that caller, so that
// each request sees the writes of the earlier requests.
type batchKey struct{}

// serveBatch runs a list of requests in order. Each succeeds or fails by itself.
func serveBatch(a *request, routes http.Handler) error {
	requests, err := readBatch(a)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithValue(a.Context(), batchKey{}, a.api), batchTimeout)
	defer cancel()
	a.w.Header().Set("Content-Type", "application/json")
	a.w.Header().Set("Cache-Control", "no-store")
	// Reports can be large, so each response is written at once. A write fails only if the client is gone.
	_, _ = io.WriteString(a.w, "[")
	for i, one := range requests {
		if i > 0 {
			_, _ = io.WriteString(a.w, ",")
		}
		if err := json.NewEncoder(a.w).Encode(one.serve(ctx, a.Request, routes)); err != nil {
			return nil
		}
	}
	_, _ = io.WriteString(a.w, "]")
	return nil
}

func readBatch(a *request) ([]batchedRequest, error) {
	body, err := io.ReadAll(http.MaxBytesReader(a.w, a.Body, maxBatchBytes))
	if err != nil {
		return nil, fault.Invalid.New("cannot read the batch (the limit is %d bytes): %v", maxBatchBytes, err)
	}
	malformed := fault.Invalid.New("a batch must be a JSON list of objects with method, uri and body")
	decoder := json.NewDecoder(bytes.NewReader(body))
	if first, _ := decoder.Token(); first != json.Delim('[') || !json.Valid(body) {
		return nil, malformed
	}
	var requests []batchedRequest
	for decoder.More() {
		if len(requests) == maxBatchRequests {
			return nil, fault.Invalid.New("too many requests in the batch: the limit is %d", maxBatchRequests)
		}
		var one batchedRequest
		if err := decoder.Decode(&one); err != nil {
			return nil, malformed
		}
		requests = append(requests, one)
	}
	return requests, nil
}

func (b batchedRequest) serve(ctx context.Context, batch *http.Request, routes http.Handler) batchedResponse {
	w := &responseBuffer{header: make(http.Header), status: http.StatusOK}
	r, err := http.NewRequestWithContext(ctx, b.Method, b.URI, bytes.NewReader(b.Body))
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		rest.Refuse(w, batch, fault.Unserved(fault.Definite, "the batch took more than %v: retry this request", batchTimeout))
	case err != nil || b.Method == "" || !strings.HasPrefix(b.URI, "/"):
		rest.Refuse(w, batch, fault.Invalid.New("a request in a batch requires a method, and a uri that begins with /"))
	default:
		r.Host, r.TLS = batch.Host, batch.TLS
		routes.ServeHTTP(w, r)
	}
	return w.response()
}

// responseBuffer is an http.ResponseWriter that keeps the response.
type responseBuffer struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *responseBuffer) Header() http.Header    { return w.header }
func (w *responseBuffer) WriteHeader(status int) { w.status = status }

func (w *responseBuffer) response() batchedResponse {
	res := batchedResponse{Status: w.status, Header: make(map[string]string), Headers: make(map[string]string), Body: w.Bytes()}
	for name := range w.header {
		res.Header[name] = w.header.Get(name)
		res.Headers[strings.ToLower(name)] = w.header.Get(name)
	}
	if w.Len() > 0 && !json.Valid(res.Body) { // the text for an unknown route or method
		res.Body, _ = json.Marshal(strings.TrimSpace(w.String()))
	}
	return res
}
