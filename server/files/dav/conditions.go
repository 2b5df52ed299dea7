package dav

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/webdav"

	"acquired/fsm/drive"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxIfLists limits the lists of an If header, each of which can cost a read.
const maxIfLists = 64

var errPrecondition = refusal(http.StatusPreconditionFailed, "precondition failed: the file or its lock has changed")

func isConditional(r *http.Request) bool {
	return r.Header.Get("If") != "" || r.Header.Get("If-Match") != "" || r.Header.Get("If-None-Match") != ""
}

// UnmodifiedSince returns the date in If-Unmodified-Since. As RFC 9110 requires, ok is false if the date is
// malformed or the request also has If-Match.
func UnmodifiedSince(r *http.Request) (date time.Time, ok bool) {
	date, err := http.ParseTime(r.Header.Get("If-Unmodified-Since"))
	return date, err == nil && r.Header.Get("If-Match") == ""
}

// ModifiedAfter compares a file's Last-Modified, which has whole seconds, with a date. It is false for a folder and for nil.
func ModifiedAfter(file *pb.DriveFile, date time.Time) bool {
	return file.GetVersion() != "" && time.Unix(0, file.ModifiedUnixNanos).Unix() > date.Unix()
}

// checkConditions evaluates the headers If-Match, If-Unmodified-Since, If-None-Match and If. It also collects the
// lock tokens from the If header in q.tokens.
func (q *request) checkConditions(target *resource) error {
	if tags := q.r.Header.Get("If-Match"); tags != "" {
		if !target.matches(tags) {
			return errPrecondition
		}
		q.checksETag = tags != "*"
	}
	if date, ok := UnmodifiedSince(q.r); ok {
		if ModifiedAfter(target.file, date) {
			return errPrecondition
		}
		q.checksETag = true
	}
	if tags := q.r.Header.Get("If-None-Match"); tags != "" && target.matches(tags) {
		return errPrecondition
	}
	if q.r.Header.Get("If") == "" {
		return nil
	}
	lists, err := q.parseIf()
	if err != nil {
		return err
	}
	for _, list := range lists {
		for _, condition := range list.conditions {
			q.tokens = append(q.tokens, condition.Token)
		}
	}
	for _, list := range lists {
		if holds, err := q.listHolds(list, target); holds || err != nil {
			return err
		}
	}
	return errPrecondition
}

// matches reports whether the resource exists, and has one of a list of entity tags.
func (res *resource) matches(tags string) bool {
	for tag := range strings.SplitSeq(tags, ",") {
		if tag = strings.TrimSpace(tag); res.file != nil && (tag == "*" || tag != "" && tag == etagOf(res.file)) {
			return true
		}
	}
	return false
}

// ifList is one parenthesized list in an If header. The header holds if all conditions of any one list hold.
type ifList struct {
	url        string
	conditions []webdav.Condition
}

func (q *request) listHolds(list ifList, target *resource) (bool, error) {
	about := target
	if strings.TrimSuffix(list.url, "/") != target.url {
		var err error
		if about, err = q.resolve(list.url); errors.Is(err, fault.Unavailable) {
			return false, err
		} else if err != nil {
			about = &resource{}
		}
	}
	for _, c := range list.conditions {
		holds := c.ETag != "" && c.ETag == etagOf(about.file) ||
			c.Token != "" && slices.ContainsFunc(about.locks, func(l drive.Lock) bool { return l.Token == c.Token })
		if holds == c.Not {
			return false, nil
		}
	}
	if about == target && slices.ContainsFunc(list.conditions, func(c webdav.Condition) bool { return c.ETag != "" && !c.Not }) {
		q.checksETag = true
	}
	return true, nil
}

// parseIf parses the If header. The library's parser is not exported, so parseIf sends the library a dummy MKCOL.
// The library offers each list to the lock system until one is accepted, and ifCollector records and rejects them
// all.
func (q *request) parseIf() ([]ifList, error) {
	collector := &ifCollector{}
	res := q.callLibrary(libraryCall{method: "MKCOL", url: q.r.URL.Path, header: http.Header{"If": q.r.Header["If"]}, entry: &entry{}, locks: collector})
	switch {
	case res.status == http.StatusBadRequest:
		return nil, fault.Invalid.New("the If header is malformed")
	case len(collector.lists) > maxIfLists:
		return nil, fault.Invalid.New("the If header has too many condition lists: %d given, and the limit is %d", len(collector.lists), maxIfLists)
	}
	return collector.lists, nil
}

type ifCollector struct {
	// LockSystem is nil: for a request with an If header, the library calls only Confirm.
	webdav.LockSystem
	lists []ifList
}

func (c *ifCollector) Confirm(_ time.Time, url, _ string, conditions ...webdav.Condition) (func(), error) {
	c.lists = append(c.lists, ifList{url, conditions})
	return nil, webdav.ErrConfirmationFailed
}
