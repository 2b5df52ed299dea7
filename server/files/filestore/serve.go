package filestore

import (
	"bytes"
	"cmp"
	"io"
	"mime"
	"net/http"
	"strings"
	"sync"
	"time"

	"acquired/fsm/core/command"
	"acquired/proto/fault"
	"acquired/server/rest"
	"acquired/server/transport/call"
	"acquired/server/transport/limit"
)

const (
	routePrefix = "/o/"
	// Route is the pattern of the Registry on the HTTPS port.
	Route = routePrefix + "{token}"

	maxTransfers = 256
	// reauthorizeInterval is how often a running transfer is authorized again.
	reauthorizeInterval = 30 * time.Second
	// stallTimeout ends a transfer whose client makes no progress.
	stallTimeout = time.Minute
)

// ServeHTTP serves the URLs that SignPut and SignGet point at a node.
func (r *Registry) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if err := r.serve(w, req); err != nil {
		rest.Refuse(w, req, err)
	}
}

func (r *Registry) serve(w http.ResponseWriter, req *http.Request) error {
	content, tier, err := r.resolve(req.PathValue("token"))
	if err != nil {
		return err
	}
	authorize := func(grant []byte) func() error {
		return func() error { return r.Authorize(req.Context(), grant) }
	}
	switch u, d := content.Upload, content.Download; {
	case u != nil && req.Method == http.MethodPut:
		return tier.receive(w, req, *u, authorize(u.Grant))
	case d != nil && (req.Method == http.MethodGet || req.Method == http.MethodHead):
		if req.URL.Query().Has("download") { // it needs no signature, because saving a file is safer than showing it
			d.Disposition = asAttachment(d.Disposition)
		}
		return tier.Send(w, req, *d, authorize(d.Grant))
	}
	return fault.Denied.New("this URL was not signed for %.10s", req.Method)
}

// asAttachment returns a Content-Disposition with the same file name, which makes a browser save the file.
func asAttachment(disposition string) string {
	_, parameters, _ := mime.ParseMediaType(disposition) // an empty one has no name
	return mime.FormatMediaType("attachment", parameters)
}

// ResolveDownload decodes the token at the end of a URL that SignGet has pointed at a node, and returns the tier
// and the download that it names.
func (r *Registry) ResolveDownload(text string) (*Tier, Download, error) {
	content, tier, err := r.resolve(text)
	if err != nil {
		return nil, Download{}, err
	}
	if content.Download == nil {
		return nil, Download{}, fault.Denied.New("this URL was not signed for a download")
	}
	return tier, *content.Download, nil
}

func (r *Registry) resolve(text string) (token, *Tier, error) {
	v := r.backend.View(command.Caller{})
	defer v.Close()
	tokens, err := r.tokens(v)
	if err != nil {
		return token{}, nil, err
	}
	content, ok := tokens.open(text)
	if !ok || content.Expires <= r.backend.Clock().Now().UnixNano() {
		return token{}, nil, fault.Denied.New("this URL is invalid or has expired")
	}
	tier, err := r.Tier(v, content.Tier)
	return content, tier, err
}

// A Transfer is a request that moves a file through this node. It replaces the port's deadlines with a limit
// on stalls, and checks the caller's permission periodically.
type Transfer struct {
	registry   *Registry
	control    *http.ResponseController
	authorize  func() error
	authorized time.Time

	// An HTTP client may read a request's body after it has returned the response, so the request to
	// the store can outlive the handler. The controller must not be used then.
	mu    sync.Mutex
	ended bool
}

// BeginTransfer authorizes a transfer and reserves a slot for it. Call End if it succeeds.
func (r *Registry) BeginTransfer(w http.ResponseWriter, authorize func() error) (*Transfer, error) {
	if err := authorize(); err != nil {
		return nil, err
	}
	select {
	case r.transfers <- struct{}{}:
		return &Transfer{registry: r, control: http.NewResponseController(w), authorize: authorize, authorized: time.Now()}, nil
	default:
		return nil, call.Busy("%d file transfers are in progress on this node", maxTransfers)
	}
}

// End releases the slot, and leaves time to send a response.
func (t *Transfer) End() {
	<-t.registry.transfers
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = true
	_ = t.control.SetWriteDeadline(time.Now().Add(stallTimeout))
}

// Reader returns body, extending the deadlines with every read.
func (t *Transfer) Reader(body io.Reader) io.Reader { return &transferReader{t, body} }

type transferReader struct {
	*Transfer
	body io.Reader
}

func (r *transferReader) Read(p []byte) (int, error) {
	now := time.Now()
	if now.Sub(r.authorized) >= reauthorizeInterval {
		if err := r.authorize(); err != nil {
			return 0, err
		}
		r.authorized = now
	}
	if !r.extendDeadlines(now.Add(stallTimeout)) {
		return 0, io.EOF
	}
	return r.body.Read(p)
}

// extendDeadlines returns false if the transfer has ended.
func (t *Transfer) extendDeadlines(until time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.ended {
		// A failure to set a deadline leaves the earlier one in force.
		_ = t.control.SetReadDeadline(until)
		_ = t.control.SetWriteDeadline(until)
	}
	return !t.ended
}

func (t *Tier) receive(w http.ResponseWriter, req *http.Request, u Upload, authorize func() error) error {
	transfer, err := t.registry.BeginTransfer(w, authorize)
	if err != nil {
		return err
	}
	defer transfer.End()
	if err := t.Writable(req.Context()); err != nil {
		return err
	}
	body := transfer.Reader(req.Body)
	if u.UploadID != "" {
		err = t.PutPart(req.Context(), u.Key, u.UploadID, u.Part, body, u.Content)
	} else {
		err = t.putOnce(req.Context(), u, body)
	}
	if t.Folder == nil {
		return err
	}
	// Check the mount again, because the result of Writable may be a second old. A file written below an empty
	// mount point would vanish when the folder is mounted again.
	return cmp.Or(t.CheckPresent(req.Context()), err)
}

// Send answers a GET or HEAD with an object, and supports ranges and an ETag that the caller has set. It calls
// authorize before and during the transfer. If it returns an error, it has written nothing.
func (t *Tier) Send(w http.ResponseWriter, req *http.Request, d Download, authorize func() error) error {
	transfer, err := t.registry.BeginTransfer(w, authorize)
	if err != nil {
		return err
	}
	defer transfer.End()
	limit.PageOf(req.Context()).Exempt()
	object, err := t.Read(req.Context(), d)
	if err != nil {
		return err
	}
	defer object.Close()
	content, err := checkBeforeSending(req, object)
	if err != nil {
		return err
	}
	d = d.withDefaults()
	h := w.Header()
	h.Set("Content-Type", d.ContentType)
	h.Set("Content-Disposition", d.Disposition)
	h.Set("Content-Security-Policy", "sandbox; default-src 'none'; img-src 'self'; media-src 'self'; style-src 'unsafe-inline'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "private, no-cache")
	if strings.Contains(req.Header.Get("Range"), ",") {
		req.Header.Del("Range") // each range would cost a request to the store
	}
	// After a failed read or a wrong checksum the response is shorter than its Content-Length, which clients detect.
	http.ServeContent(w, req, "", time.Time{}, struct {
		io.Reader
		io.Seeker
	}{transfer.Reader(content), content})
	return nil
}

// maxBuffered is the size up to which an object is held in memory, so that damage gets an error status.
const maxBuffered = 1 << 20

// checkBeforeSending verifies what it can before the status is sent, and returns the content to send.
func checkBeforeSending(req *http.Request, object *Reader) (io.ReadSeeker, error) {
	switch {
	case req.Method == http.MethodHead:
	case object.size <= maxBuffered:
		content := make([]byte, object.size)
		_, err := io.ReadFull(object, content)
		return bytes.NewReader(content), err
	case req.Header.Get("Range") != "":
		return object, object.checkIfSmall()
	}
	return object, nil
}
