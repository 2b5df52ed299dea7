package signature

import (
	"cmp"
	"maps"
	"net/http"
	"net/mail"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file has the older signature of S3's REST API, in a header or in a presigned URL.

const (
	s3Scheme  = "AWS "
	amzPrefix = "x-amz-"
)

// subresources are the query parameters that are signed.
var subresources = strings.Fields(`accelerate acl analytics cors defaultObjectAcl delete inventory lifecycle location logging metrics
	notification object-lock partNumber policy replication requestPayment response-cache-control response-content-disposition
	response-content-encoding response-content-language response-content-type response-expires restore select select-type
	storageClass tagging torrent uploadId uploads versionId versioning versions website`)

func readS3(r *Request) (*Legacy, error) {
	for _, name := range []string{authorizationHeader, "content-md5", "content-type", "date", dateHeader} {
		if _, err := r.one(name); err != nil {
			return nil, err
		}
	}
	l := &Legacy{Version: S3V2, request: r}
	var err error
	if credential, ok := strings.CutPrefix(r.trimmed(authorizationHeader), s3Scheme); ok {
		err = l.readS3Header(credential)
	} else {
		err = l.readS3URL()
	}
	if err != nil {
		return nil, err
	}
	if l.amzHeaders, err = r.amzLines(l.Shareable); err != nil {
		return nil, err
	}
	return l, nil
}

func (l *Legacy) readS3Header(credential string) error {
	colon := strings.LastIndexByte(credential, ':') // the signer may be KEY:PROJECT
	if colon < 1 {
		return refused("the Authorization header must have the form AWS KEY:SIGNATURE")
	}
	l.Access, l.Value = credential[:colon], credential[colon+1:]

	date, amzDate := l.request.trimmed("date"), l.request.trimmed(dateHeader)
	effective := cmp.Or(amzDate, date)
	signed, err := mail.ParseDate(effective)
	if err != nil {
		return refused("the Date or X-Amz-Date header is %.40q, but must have the form %s", effective, http.TimeFormat)
	}
	l.signed, l.dates = signed, []string{date}
	if amzDate == "" {
		return nil
	}
	// If X-Amz-Date is present, the standard signs an empty date line, but botocore signs the Date header too.
	// Accept that only if Date is a real date. A presigned URL signs its expiry, a number, in the same line, so
	// accepting a number would let the URL's signature pass as a header signature.
	l.dates = []string{""}
	if _, err := mail.ParseDate(date); err == nil {
		l.dates = append(l.dates, date)
	}
	return nil
}

func (l *Legacy) readS3URL() error {
	given := make(map[string]string)
	for _, p := range parameters(l.request.Query) {
		if p.name != accessParameter && p.name != valueParameter && p.name != expiresParameter {
			continue
		}
		if _, twice := given[p.name]; twice {
			return refused("the parameter %s is given twice", p.name)
		}
		given[p.name] = p.value
	}
	if given[accessParameter] == "" {
		return refused("the request has no parameter %s", accessParameter)
	}
	expires := given[expiresParameter]
	seconds, err := strconv.ParseUint(expires, 10, 36)
	if err != nil {
		return refused("%s is %.20q, but must be a time in seconds since 1970", expiresParameter, expires)
	}
	l.Access, l.Value, l.Shareable = given[accessParameter], given[valueParameter], true
	l.expires, l.dates = time.Unix(int64(seconds), 0), []string{expires}
	return nil
}

// trimmed returns the values of a header, joined by commas. Unlike version 4, it keeps inner spaces.
func (r *Request) trimmed(name string) string {
	var values []string
	for _, h := range r.Headers {
		if strings.EqualFold(h.Name, name) {
			values = append(values, strings.TrimSpace(h.Value))
		}
	}
	return strings.Join(values, ",")
}

// amzLines returns the canonical x-amz-* headers. A presigned URL may carry them as parameters.
func (r *Request) amzLines(presigned bool) (string, error) {
	values := make(map[string][]string)
	for _, h := range r.Headers {
		if name := strings.ToLower(h.Name); strings.HasPrefix(name, amzPrefix) {
			values[name] = append(values[name], strings.TrimSpace(h.Value))
		}
	}
	for _, p := range parameters(r.Query) {
		name := strings.ToLower(p.name)
		switch there, ok := values[name]; {
		case !strings.HasPrefix(name, amzPrefix):
		case !presigned:
			return "", refused("the signature does not cover the parameter %.80q", p.name)
		case ok && strings.Join(there, ",") != p.value:
			return "", refused("%.80q is given twice, with different values", p.name)
		default:
			values[name] = []string{p.value}
		}
	}
	var lines strings.Builder
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := strings.Join(values[name], ",")
		// With these characters, one header could produce the same signed text as several headers.
		if strings.ContainsAny(name, ":\n") || strings.Contains(value, "\n") {
			return "", refused("invalid header or parameter: %.80q has a line break, or a colon in its name", name)
		}
		lines.WriteString(name + ":" + value + "\n")
	}
	return lines.String(), nil
}

func signS3(r *Request, access, secret string, now time.Time) (*Legacy, error) {
	if r.trimmed("date") == "" && r.trimmed(dateHeader) == "" {
		r.Headers = append(r.Headers, Header{"Date", now.UTC().Format(http.TimeFormat)})
	}
	r.Headers = append(r.Headers, Header{"Authorization", s3Scheme + access + ":"})
	l, err := readS3(r)
	if err != nil {
		return nil, err
	}
	l.Value = l.Sign(l.StringsToSign()[0], secret)
	r.Headers[len(r.Headers)-1].Value += l.Value
	return l, nil
}

func (l *Legacy) s3Strings() (texts []string) {
	r := l.request
	start := r.Method + "\n" + r.trimmed("content-md5") + "\n" + r.trimmed("content-type") + "\n"
	query := r.subresourceQuery()
	for _, date := range l.dates {
		for _, path := range r.s3Paths() {
			texts = append(texts, start+date+"\n"+l.amzHeaders+path+query)
		}
		if path := r.botocorePath(); path != "" {
			texts = append(texts, start+date+"\n"+l.amzHeaders+path+query)
		}
	}
	return texts
}

// s3Paths returns the path with its bucket. botocore signs the path of a bucket with a final slash
// that it does not send.
func (r *Request) s3Paths() []string {
	path := cmp.Or(r.Path, "/")
	switch {
	case r.Bucket != "":
		return []string{"/" + r.Bucket + path}
	case path != "/" && strings.Count(path, "/") == 1:
		return []string{path, path + "/"}
	}
	return []string{path}
}

// operationQuery matches the start of a query that names an S3 operation.
var operationQuery = regexp.MustCompile(`^(list-type=2|select&select-type=2|[A-Za-z-]+)(&|$)`)

// botocorePath returns the path as botocore 1.29 signs it if the query starts with the name of an operation, and
// otherwise "". botocore includes that name in the path, so ListObjectsV2 signs "/b?list-type=2", and GetBucketAcl
// signs "/b?acl?acl". No request produces such a text under the standard rules.
func (r *Request) botocorePath() string {
	operation := operationQuery.FindStringSubmatch(r.Query)
	if operation == nil {
		return ""
	}
	path := r.s3Paths()[0]
	if r.Bucket != "" && path == "/"+r.Bucket+"/" {
		path = "/" + r.Bucket
	}
	return path + "?" + operation[1]
}

// subresourceQuery returns the signed part of the query, decoded, with its "?".
func (r *Request) subresourceQuery() string {
	var signed []parameter
	for part := range strings.SplitSeq(r.Query, "&") {
		encoded, _, _ := strings.Cut(part, "=")
		if name := unescape(encoded); slices.Contains(subresources, name) {
			signed = append(signed, parameter{name, unescape(part[len(encoded):])}) // the value keeps its "=", if any
		}
	}
	slices.SortStableFunc(signed, func(a, b parameter) int { return cmp.Compare(a.name, b.name) })
	var query strings.Builder
	separator := "?"
	for _, p := range signed {
		query.WriteString(separator + p.name + p.value)
		separator = "&"
	}
	return query.String()
}
