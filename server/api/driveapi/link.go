package driveapi

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base32"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"

	"google.golang.org/grpc"

	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/proto/nameclash"
	"acquired/server/files/dav"
	"acquired/server/files/filestore"
	"acquired/server/files/formfile"
	"acquired/server/rest"
	"acquired/server/transport/call"
	"acquired/server/transport/lane"
)

// This file serves published links: URLs below /s/ whose secret token lets anyone read or upload to a file or folder
// without logging in. A link that was created at cluster format 3 (FromFormat3) keeps its behaviour from that format.

const linkPrefix = "/s/"

// linkMethod stands for links in the list of callers.
const linkMethod = "link"

// linkToken returns the part of a link's URL that grants access: its id and a secret of 160 bits.
func (a *API) linkToken(v *command.ReadView, l drive.Link) (string, error) {
	secret, err := a.keyring.Derive(v, links, fmt.Sprintf("acquired link v1 %s %d", l.ID, l.Secret), 20)
	return l.ID.String() + "-" + strings.ToLower(base32.StdEncoding.EncodeToString(secret)), err
}

// Link returns the URL of a link.
func (a *API) Link(ctx context.Context, req *pb.DriveLinkRequest) (*pb.DriveLinkResponse, error) {
	v, err := a.latest(ctx, call.Of(ctx).Caller)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	call.SetIndex(ctx, v.Index)
	l, err := drive.AccessOf(v).Link(req.Id)
	if err != nil {
		return nil, err
	}
	if a.config.URL() == "" {
		return nil, fault.Conflict.New("link %s has no URL, because this node has no HTTPS port: set https.listen", l.ID)
	}
	token, err := a.linkToken(v, l)
	return &pb.DriveLinkResponse{Url: a.config.URL() + linkPrefix + token + "/" + url.PathEscape(l.File)}, err
}

// errNoLink is the error for every wrong, revoked or inactive link, so that it does not reveal the reason.
var errNoLink = fault.NotFound.New("there is nothing at this address")

// Links returns the handler of /s/. A browser gets an error as a page, and a program as JSON.
func (a *API) Links() http.Handler {
	return handler(func(w http.ResponseWriter, r *http.Request) error {
		err := a.serveLink(w, r)
		navigates := r.Method == http.MethodGet || r.Method == http.MethodPost
		if err != nil && navigates && isBrowser(r) {
			return writeRefusalPage(w, err)
		}
		return err
	})
}

func (a *API) serveLink(w http.ResponseWriter, r *http.Request) error {
	token, below, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, linkPrefix), "/")
	var l drive.Link
	err := a.inLatest(r.Context(), func(v *command.ReadView) (err error) {
		l, err = a.checkToken(v, token)
		return err
	})
	if err != nil {
		a.failedPuts.Add(r)
		return err
	}
	target := l.Root() // the name after a link to a file is decoration, so renaming does not break it
	if l.File == "" {
		target += "/" + below
	}
	// wget gets a JSON listing from a format 3 link, and an HTML page from newer links.
	if l.FromFormat3 && isWget(r) && !isBrowser(r) {
		r = r.Clone(r.Context())
		r.Header.Set("Accept", "application/json")
	}
	mountable := l.File == "" && l.Read
	putsAsWebDAV := l.Write && !l.FromFormat3
	if mountable && (dav.IsMethod(r.Method) || r.Method == http.MethodPut && putsAsWebDAV) {
		dav.Mount{
			Prefix: linkPrefix + token, Root: l.Root(), Files: linkFiles{a, l}, ContentType: contentTypeOf,
			ReadOnly: !l.Write, LenientPut: true, FailedPuts: &a.failedPuts,
			Lanes: a.linkLanes(r.Context()),
		}.ServeHTTP(w, r)
		return nil
	}
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		err = a.getByLink(w, r, l, target)
	case http.MethodPut:
		err = a.putByLink(w, r, l, target)
	case http.MethodPost:
		err = a.postByLink(w, r, l, target)
	default:
		return refuseMethod(w, "GET, HEAD, PUT, POST")
	}
	// Report a missing file, and any invalid or denied read, in the same way as a wrong link.
	if reads := r.Method == http.MethodGet || r.Method == http.MethodHead; errors.Is(err, fault.NotFound) || reads && (errors.Is(err, fault.Invalid) || errors.Is(err, fault.Denied)) {
		return errNoLink
	}
	return err
}

// inLatest calls read with the latest state, and closes the view so that it is not held during a transfer.
func (a *API) inLatest(ctx context.Context, read func(*command.ReadView) error) error {
	ctx, cancel := context.WithTimeout(ctx, call.DefaultTimeout)
	defer cancel()
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return err
	}
	defer v.Close()
	return read(v)
}

func (a *API) checkToken(v *command.ReadView, token string) (drive.Link, error) {
	text, _, _ := strings.Cut(token, "-")
	id, _ := command.ParseID(text)
	l, ok := drive.FindLink(v, id)
	if !ok {
		return l, errNoLink
	}
	want, err := a.linkToken(v, l)
	if err == nil && subtle.ConstantTimeCompare([]byte(token), []byte(want)) != 1 {
		err = errNoLink
	}
	return l, err
}

func (a *API) asLink(ctx context.Context, l drive.Link, read func(*command.ReadView, *drive.Access) error) error {
	return a.inLatest(ctx, func(v *command.ReadView) error {
		access, err := drive.AccessByLink(v, v.Time, l)
		if err != nil {
			return err
		}
		return read(v, access)
	})
}

// linkLanes returns the access to the lanes that the holders of all links share.
func (a *API) linkLanes(ctx context.Context) *lane.Call {
	return a.server.LanesFor(ctx, "", false, linkMethod)
}

func (a *API) listByLink(ctx context.Context, l drive.Link, req *pb.ListFilesRequest) (*pb.ListFilesResponse, error) {
	return a.listInLane(ctx, a.linkLanes(ctx), command.Caller{}, func(v *command.ReadView) (*pb.ListFilesResponse, error) {
		access, err := drive.AccessByLink(v, v.Time, l)
		if err != nil {
			return nil, err
		}
		return access.List(req)
	})
}

func (a *API) getByLink(w http.ResponseWriter, r *http.Request, l drive.Link, target string) error {
	var respond func() error
	err := a.asLink(r.Context(), l, func(v *command.ReadView, access *drive.Access) error {
		file, err := access.Stat(&pb.StatFileRequest{Path: target})
		_, writable := access.UploadTier(target)
		if errors.Is(err, fault.Denied) && writable && target == l.Root()+"/" && wantsHTML(r) {
			respond = func() error { return writePage(w, http.StatusOK, page{Title: uploadTitle, Form: true}) }
			return nil
		}
		if err != nil {
			return err
		}
		if file.Folder && r.URL.Query().Has("zip") {
			respond = func() error { return a.sendZip(w, r, linkSource{a, l}, file) }
			return nil
		}
		if file.Folder {
			p := page{Form: writable, Zip: true}
			if file.Path != l.Root()+"/" && !isWget(r) { // wget would follow it
				p.Parent, _ = path.Split(strings.TrimSuffix(r.URL.EscapedPath(), "/"))
			}
			respond = func() error {
				files, err := a.listByLink(r.Context(), l, listRequest(r, target))
				if err != nil {
					return err
				}
				return writeListing(w, r, a.linkLanes(r.Context()), file, files, p)
			}
			return nil
		}
		c, err := access.Content(&pb.StatFileRequest{Path: target})
		if err != nil {
			return err
		}
		tier, err := a.stores.Tier(v, c.Object.Tier)
		respond = func() error { return a.sendByLink(w, r, l, tier, &c) }
		return err
	})
	if err != nil {
		return err
	}
	return respond()
}

func (a *API) sendByLink(w http.ResponseWriter, r *http.Request, l drive.Link, tier *filestore.Tier, c *drive.Content) error {
	if answerByDate(w, r, c.File) {
		return nil
	}
	if r.Method == http.MethodHead {
		writeHead(w, c.File)
		return nil
	}
	if err := checkWarm(r.Context(), tier, c); err != nil {
		return err
	}
	if tier.S3 != nil && !c.Relay && !isMount(r) {
		if err := tier.Check(r.Context(), downloadOf(c)); err != nil {
			return explainMissing(c, err)
		}
		signed, err := tier.SignGet(r.Context(), downloadOf(c))
		if err == nil {
			http.Redirect(w, r, signed.URL, http.StatusFound)
		}
		return err
	}
	describeFile(w, c.File)
	return explainMissing(c, tier.Send(w, r, downloadOf(c), func() error { return a.mayStillRead(r.Context(), l, c.File) }))
}

func (a *API) mayStillRead(ctx context.Context, l drive.Link, file *pb.DriveFile) error {
	version, _ := command.ParseID(file.Version)
	err := a.asLink(ctx, l, func(_ *command.ReadView, access *drive.Access) error { return access.MayStillRead(version, l.ID) })
	if errors.Is(err, fault.NotFound) {
		return fault.Denied.New("the link is no longer valid")
	}
	return err
}

func (a *API) putByLink(w http.ResponseWriter, r *http.Request, l drive.Link, target string) error {
	if r.Header.Get("If-Match") != "" || r.Header.Get("If-None-Match") != "" {
		return fault.Invalid.New("a PUT through a link cannot be conditional")
	}
	version, err := unmodifiedVersion(r, func() (file *pb.DriveFile, err error) {
		err = a.asLink(r.Context(), l, func(_ *command.ReadView, access *drive.Access) (err error) {
			file, err = access.Stat(&pb.StatFileRequest{Path: target})
			return err
		})
		return file, err
	})
	if err != nil {
		return err
	}
	put := &pb.PutFile{}
	if !l.FromFormat3 { // the cluster may still have that format, whose links commit without conditions
		put.IfVersion = version
	}
	asked, err := newUpload(r, target)
	if err == nil {
		err = a.uploadByLink(w, r, l, asked, put, always)
	}
	if err == nil {
		w.WriteHeader(http.StatusCreated)
	}
	return err
}

// postByLink receives the upload form of a folder, and answers with that form again.
func (a *API) postByLink(w http.ResponseWriter, r *http.Request, l drive.Link, folder string) error {
	if l.File != "" {
		return fault.Invalid.New("a form can only upload to a folder: replace a file with PUT")
	}
	form := r.Body
	name, size, content, err := formfile.Open(r)
	if err != nil {
		return err
	}
	r.Body, r.ContentLength = io.NopCloser(content), size
	asked, err := newUpload(r, strings.TrimSuffix(folder, "/")+"/"+name)
	if err == nil {
		err = a.uploadByLink(w, r, l, asked, &pb.PutFile{}, always)
	}
	switch kind := fault.KindOf(err); {
	case err == nil:
		return writePage(w, http.StatusCreated, page{Title: uploadTitle, Form: true, Back: l.Read, Notice: "Uploaded " + name + "."})
	case kind == fault.Invalid, kind == fault.Conflict, kind == fault.Insufficient, kind == fault.Exhausted:
		formfile.Discard(w, form)
		return writePage(w, rest.Status(err), page{Title: uploadTitle, Form: true, Back: l.Read, Refusal: "Not uploaded: " + whyNotUploaded(err, l) + "."})
	}
	return err
}

// uploadByLink begins, receives and commits an upload, as API.put does, with the permissions of a link.
func (a *API) uploadByLink(w http.ResponseWriter, r *http.Request, l drive.Link, asked *pb.NewUpload, put *pb.PutFile, beforeCommit func() error) error {
	if err := a.checkNewFileByLink(r.Context(), l, asked.Path); err != nil {
		return err
	}
	nonce := []byte(rand.Text())
	propose := func(ctx context.Context, req *statev1.LinkUploadRequest) error {
		req.Share, req.SecretUnixNanos, req.Nonce = l.ID.String(), l.Secret, nonce
		return hideDrive(a.server.ForwardSystem(ctx, drive.LinkUpload.Name, req))
	}
	if err := propose(r.Context(), &statev1.LinkUploadRequest{Stage: &statev1.LinkUploadRequest_Begin{Begin: asked}}); err != nil {
		return err
	}
	var once sync.Once // a long transfer looks for its upload again, from another goroutine
	err := a.receive(w, r, func(v *command.ReadView) (drive.Upload, bool) {
		u, ok := drive.FindLinkUpload(v, nonce)
		once.Do(func() { put.Upload = u.ID.String() })
		return u, ok
	})
	if err == nil {
		err = beforeCommit()
	}
	if err == nil {
		err = propose(r.Context(), &statev1.LinkUploadRequest{Stage: &statev1.LinkUploadRequest_Commit{Commit: true}, New: put.New, IfVersion: put.IfVersion})
	}
	if err != nil {
		ctx, cancel := cleanupContext(r)
		defer cancel()
		_ = propose(ctx, &statev1.LinkUploadRequest{Stage: &statev1.LinkUploadRequest_Commit{}}) // abandons the upload; on failure it expires
	}
	return err
}

// checkNewFileByLink refuses a file that would share its name with a folder, as far as the link lets its holder look.
func (a *API) checkNewFileByLink(ctx context.Context, l drive.Link, file string) error {
	if !l.Read {
		return nil
	}
	return a.asLink(ctx, l, func(_ *command.ReadView, access *drive.Access) error {
		stat := func(_ context.Context, req *pb.StatFileRequest, _ ...grpc.CallOption) (*pb.DriveFile, error) {
			return access.Stat(req)
		}
		return nameclash.CheckNewFile(ctx, stat, file)
	})
}

// hideDrive replaces errors that would show a link's holder the drive, its project or its quotas.
func hideDrive(err error) error {
	if f, ok := errors.AsType[*fault.Fault](err); ok && (f.Details["limit"] == "link" || f.Details["limit"] == "locks") {
		return err
	}
	switch kind := fault.KindOf(err); kind {
	case fault.Insufficient, fault.Exhausted:
		return kind.New("there is no space for this file")
	case fault.Denied:
		return kind.New("this link does not accept files")
	}
	return err
}
