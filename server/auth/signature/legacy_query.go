package signature

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
)

// This file has versions 0 to 2, which sign the parameters in a query or a form.

const (
	versionParameter   = "SignatureVersion"
	methodParameter    = "SignatureMethod"
	timestampParameter = "Timestamp"
	hmacSHA1           = "HmacSHA1"
	hmacSHA256         = "HmacSHA256"

	// MaxFormBytes limits Request.Form.
	MaxFormBytes = 1 << 20
)

func isMethod(name string) bool { return name == hmacSHA1 || name == hmacSHA256 }

func readQuery(r *Request, version string) (*Legacy, error) {
	all, err := r.decodedParameters()
	if err != nil {
		return nil, err
	}
	if hosts := r.values("host"); len(hosts) != 1 {
		return nil, refused("the request has %d Host headers, but must have one", len(hosts))
	}
	l := &Legacy{Version: version, Access: all.Get(accessParameter), Value: all.Get(valueParameter), request: r, parameters: all}
	switch {
	case l.Access == "":
		return nil, refused("the request has no parameter %s", accessParameter)
	case all.Has(timestampParameter) == all.Has(expiresParameter):
		return nil, refused("the request must have either %s or %s", timestampParameter, expiresParameter)
	case all.Has(timestampParameter):
		l.signed, err = parseTimestamp(timestampParameter, all.Get(timestampParameter))
	default:
		l.expires, err = parseTimestamp(expiresParameter, all.Get(expiresParameter))
	}
	if err != nil {
		return nil, err
	}
	// Decide whether the signature could have been part of a URL. Finding the parameters in a form does not rule
	// that out, because anybody can move them from a URL to a form without breaking the signature. The method and
	// Expires are signed, however, and shared URLs use GET or Expires.
	inQuery := slices.ContainsFunc(parameters(r.Query), func(p parameter) bool { return p.name == valueParameter })
	l.Shareable = inQuery || r.Method != "POST" || all.Has(expiresParameter)
	return l, nil
}

// decodedParameters returns the parameters of the query and the form. It refuses a request with a duplicate
// parameter or a body other than the form, because a service could then read values that the signature does not
// cover.
func (r *Request) decodedParameters() (url.Values, error) {
	if len(r.Form) > MaxFormBytes {
		return nil, refused("the form has %d bytes, over the limit of %d", len(r.Form), MaxFormBytes)
	}
	if hash := sha256.Sum256(r.Form); !bytes.Equal(hash[:], r.BodySHA256) {
		return nil, refused("the signature does not cover the body: it must be empty, or a form that the service passes on with its hash")
	}
	all, err := url.ParseQuery(r.Query + "&" + string(r.Form))
	if err != nil {
		return nil, refused("the parameters are malformed: %.100s", err.Error())
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if len(all[name]) > 1 {
			return nil, refused("the parameter %.80q is given %d times", name, len(all[name]))
		}
	}
	return all, nil
}

// parseTimestamp reads ISO 8601, with or without a fraction of a second. Without a zone it is UTC.
func parseTimestamp(name, text string) (time.Time, error) {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05"} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, nil
		}
	}
	return time.Time{}, refused("%s is %.40q, but must be a time such as 2006-01-02T15:04:05Z", name, text)
}

func signQuery(r *Request, version, access, secret string, now time.Time) (*Legacy, error) {
	given, err := r.decodedParameters()
	if err != nil {
		return nil, err
	}
	added := url.Values{accessParameter: {access}, versionParameter: {version[1:2]}}
	if version == V2 || version == V2Nova {
		added.Set(methodParameter, hmacSHA256)
	}
	if !given.Has(expiresParameter) {
		added.Set(timestampParameter, now.UTC().Format(time.RFC3339))
	}
	maps.DeleteFunc(added, func(name string, _ []string) bool { return given.Has(name) })
	r.addParameters(added)
	l, err := readQuery(r, version)
	if err != nil {
		return nil, err
	}
	l.Value = l.Sign(l.StringsToSign()[0], secret)
	r.addParameters(url.Values{valueParameter: {l.Value}})
	return l, nil
}

func (r *Request) addParameters(added url.Values) {
	if len(added) == 0 {
		return
	}
	if len(r.Form) == 0 {
		r.Query = strings.TrimPrefix(r.Query+"&"+added.Encode(), "&")
		return
	}
	r.Form = slices.Concat(r.Form, []byte("&"+added.Encode()))
	hash := sha256.Sum256(r.Form)
	r.BodySHA256 = hash[:]
}

// signedNames returns the names of the signed parameters in byte order.
func signedNames(all url.Values) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return name == valueParameter })
}

func (l *Legacy) v1String() string {
	names := signedNames(l.parameters)
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(strings.ToLower(a), strings.ToLower(b)) })
	var text strings.Builder
	for _, name := range names {
		text.WriteString(name + l.parameters.Get(name))
	}
	return text.String()
}

// v2Strings returns one string to sign for each way in which clients write the host: in lower case or as sent, and
// with or without the port.
func (l *Legacy) v2Strings() (texts []string) {
	received := l.request.values("host")[0]
	hosts := []string{strings.ToLower(received), received}
	if l.Version == V2Nova {
		slices.Reverse(hosts)
	}
	if colon := strings.LastIndexByte(received, ':'); colon > strings.LastIndexByte(received, ']') {
		hosts = append(hosts, strings.ToLower(received[:colon]), received[:colon])
	}
	query := l.v2Query()
	for _, host := range slices.Compact(hosts) {
		texts = append(texts, strings.Join([]string{l.request.Method, host, cmp.Or(l.request.Path, "/"), query}, "\n"))
	}
	return texts
}

func (l *Legacy) v2Query() string {
	all := l.parameters
	if l.Version == V2Nova {
		all = maps.Clone(all)
		all.Set(methodParameter, hmacSHA256)
	}
	var pairs []string
	for _, name := range signedNames(all) {
		encoded := escape(name, "")
		if l.Version == V2Nova {
			encoded = strings.ReplaceAll(encoded, "~", "%7E")
		}
		pairs = append(pairs, encoded+"="+escape(all.Get(name), ""))
	}
	return strings.Join(pairs, "&")
}
