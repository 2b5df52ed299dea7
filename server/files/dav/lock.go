package dav

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/webdav"

	"acquired/fsm/drive"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file implements WebDAV locks. A drive.Lock is described relative to a resource: Up counts the levels from
// the resource up to the lock, and Below is the path of a lock inside the resource. A lock covers a resource if it
// is on the resource itself, or is a recursive lock above it. Token is set only on the caller's own locks.

// change is the kind of a write, which determines the locks that block it.
type change int

const (
	// changesContent is blocked by the locks that cover the resource.
	changesContent change = iota
	// changesName creates or removes the resource, so locks on its parent folder and on its contents block it too.
	changesName
)

// checkUnlocked requires the token of every lock that protects the resource.
func (q *request) checkUnlocked(res *resource, c change) error {
	for _, l := range res.locks {
		protects := l.Covers() || c == changesName && l.Up <= 1
		if protects && (l.Token == "" || !slices.Contains(q.tokens, l.Token)) {
			return errLocked(res, l)
		}
	}
	return nil
}

func errLocked(res *resource, l drive.Lock) error {
	if l.Holder == "" {
		return refusal(http.StatusLocked, "%s is locked for %d more seconds", res.path, l.Seconds)
	}
	return refusal(http.StatusLocked, "%s is locked for %d more seconds by %s", res.path, l.Seconds, l.Holder)
}

// releaseLocks returns the steps that end the locks of a resource that is being removed.
func releaseLocks(res *resource) (steps []*pb.FileStep) {
	for _, l := range res.locks {
		if l.Up == 0 {
			steps = append(steps, unlockStep(res.path+"/"+l.Below, l.Token))
		}
	}
	return steps
}

func unlockStep(path, token string) *pb.FileStep {
	return &pb.FileStep{Step: &pb.FileStep_Unlock{Unlock: &pb.LockFile{Path: strings.TrimSuffix(path, "/"), Token: token}}}
}

// ownLock returns the caller's lock with a token, if it covers the resource.
func (res *resource) ownLock(token string) (drive.Lock, bool) {
	for _, l := range res.locks {
		if l.Covers() && l.Token != "" && l.Token == token {
			return l, true
		}
	}
	return drive.Lock{}, false
}

// locksOfChild returns the locks that cover a child, given those of its folder.
func locksOfChild(locks []drive.Lock, name string) (covering []drive.Lock) {
	for _, l := range locks {
		switch {
		case l.Below == name:
			l.Below = ""
		case l.Below == "" && l.Recursive:
			l.Up++
		default:
			continue
		}
		covering = append(covering, l)
	}
	return covering
}

// rootOf returns the escaped URL of the resource on which a lock was taken, given a URL that the lock covers. It
// stops at the mount's root, so that it reveals nothing above the mount.
func (q *request) rootOf(l drive.Lock, url string) string {
	for up := l.Up; up > 0 && url != q.Prefix; up-- {
		url = parentOf(url)
	}
	return escape(url)
}

// activeLocks returns the value of the property lockdiscovery.
func (q *request) activeLocks(url string, locks []drive.Lock) []byte {
	var b bytes.Buffer
	for _, l := range locks {
		if !l.Covers() {
			continue
		}
		depth := "0"
		if l.Recursive {
			depth = "infinity"
		}
		b.WriteString(`<D:activelock xmlns:D="DAV:"><D:locktype><D:write/></D:locktype><D:lockscope><D:exclusive/></D:lockscope>`)
		fmt.Fprintf(&b, "<D:depth>%s</D:depth><D:timeout>Second-%d</D:timeout>", depth, l.Seconds)
		if owner := cmp.Or(l.Owner, l.Holder); owner != "" {
			fmt.Fprintf(&b, "<D:owner>%s</D:owner>", escapeXML(owner))
		}
		if token := cmp.Or(l.Token, l.BreakToken); token != "" {
			fmt.Fprintf(&b, "<D:locktoken><D:href>%s</D:href></D:locktoken>", escapeXML(token))
		}
		fmt.Fprintf(&b, "<D:lockroot><D:href>%s</D:href></D:lockroot></D:activelock>", escapeXML(q.rootOf(l, url)))
	}
	return b.Bytes()
}

func escapeXML(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a Builder never fails
	return b.String()
}

// textOf returns the text of an XML fragment. Its elements could not be repeated in another document,
// because their namespaces may be declared outside it.
func textOf(fragment string) string {
	var text []byte
	for decoder := xml.NewDecoder(strings.NewReader(fragment)); ; {
		token, err := decoder.Token()
		if err != nil {
			return strings.TrimSpace(string(text))
		}
		if data, ok := token.(xml.CharData); ok {
			text = append(text, data...)
		}
	}
}

// lockSeconds returns the lifetime that a request for a lock is granted.
func lockSeconds(timeout string) int {
	first, _, _ := strings.Cut(timeout, ",")
	seconds, err := strconv.Atoi(strings.TrimPrefix(strings.TrimSpace(first), "Second-"))
	if err != nil || seconds < 1 {
		return drive.MaxLockSeconds
	}
	return min(seconds, drive.MaxLockSeconds)
}

func (q *request) lock(target *resource) error {
	if err := cmp.Or(target.mustBeInDrive(), target.mustHaveParent()); err != nil {
		return err
	}
	body, err := q.readXML()
	if err != nil {
		return err
	}
	if target.file == nil {
		if err := q.checkUnlocked(target, changesName); err != nil {
			return err
		}
	}
	header := q.r.Header.Clone()
	header.Set("Timeout", "Second-"+strconv.Itoa(lockSeconds(header.Get("Timeout"))))
	locks := &lockSystem{request: q, target: target}
	res := q.callLibrary(libraryCall{
		method: "LOCK", url: escape(q.r.URL.Path), header: header, body: body, locks: locks,
		entry: &entry{file: target.file, create: locks.createEmptyFile},
	})
	if locks.err != nil {
		return target.nameHolder(locks.err)
	}
	res.send(q.w)
	return nil
}

// nameHolder replaces a "locked" error with one that names the holder of the conflicting lock, if that is known.
func (res *resource) nameHolder(err error) error {
	i := slices.IndexFunc(res.locks, func(l drive.Lock) bool { return l.Covers() || l.Below != "" })
	if i < 0 || statusOf(err) != http.StatusLocked {
		return err
	}
	return errLocked(res, res.locks[i])
}

// lockSystem is the webdav.LockSystem for one LOCK request. It stores the lock in the cluster, and keeps the
// cluster's first error in err.
type lockSystem struct {
	request *request
	target  *resource
	err     error
}

func (s *lockSystem) apply(step *pb.FileStep) error {
	err := s.request.Files.Apply(s.request.r.Context(), step)
	s.err = cmp.Or(s.err, err)
	return err
}

func (s *lockSystem) take(token, owner string, duration time.Duration, recursive bool) error {
	return s.apply(&pb.FileStep{Step: &pb.FileStep_Lock{Lock: &pb.LockFile{
		Path: s.target.path, Token: token, Owner: owner, Seconds: uint32(duration / time.Second), Recursive: recursive,
	}}})
}

func (s *lockSystem) Create(_ time.Time, details webdav.LockDetails) (string, error) {
	var id [16]byte
	rand.Read(id[:])
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80 // a UUID of version 4
	token := fmt.Sprintf("opaquelocktoken:%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
	return token, s.take(token, textOf(details.OwnerXML), details.Duration, !details.ZeroDepth)
}

func (s *lockSystem) Refresh(_ time.Time, token string, duration time.Duration) (webdav.LockDetails, error) {
	l, ok := s.target.ownLock(token)
	if !ok {
		return webdav.LockDetails{}, webdav.ErrNoSuchLock
	}
	details := webdav.LockDetails{Root: s.request.rootOf(l, s.target.url), Duration: duration, OwnerXML: escapeXML(l.Owner), ZeroDepth: !l.Recursive}
	return details, s.take(token, l.Owner, duration, l.Recursive)
}

func (s *lockSystem) Unlock(_ time.Time, token string) error {
	return s.apply(unlockStep(s.target.path, token))
}

func (*lockSystem) Confirm(time.Time, string, string, ...webdav.Condition) (func(), error) {
	return nil, errors.ErrUnsupported
}

// createEmptyFile creates an empty file when a client locks a name that does not exist, as RFC 4918 requires.
func (s *lockSystem) createEmptyFile() error {
	q := s.request
	empty := q.r.Clone(q.r.Context())
	empty.Header, empty.Body, empty.ContentLength = http.Header{}, http.NoBody, 0
	err := q.Files.Put(q.w, empty, &pb.NewUpload{Path: s.target.path}, &pb.PutFile{New: true}, func() error { return nil })
	if errors.Is(err, fault.Exists) {
		return nil
	}
	s.err = cmp.Or(s.err, err)
	return err
}

func (q *request) unlock(target *resource) error {
	token := strings.Trim(q.r.Header.Get("Lock-Token"), "<> ")
	if token == "" {
		return fault.Invalid.New("UNLOCK requires a Lock-Token header")
	}
	// The request breaks another user's lock if it presents the BreakToken, which only permitted callers can see.
	breaks := slices.ContainsFunc(target.locks, func(l drive.Lock) bool { return l.Covers() && l.BreakToken == token })
	if _, own := target.ownLock(token); !own && !breaks {
		return fault.Conflict.New("you have no lock with this token on %s", target.path)
	}
	step := unlockStep(target.path, token)
	step.GetUnlock().Force = breaks
	return q.applyAndAnswer(http.StatusNoContent, step)
}
