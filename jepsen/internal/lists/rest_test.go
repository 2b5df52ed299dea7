package lists

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/client"
	"acquired/jepsen/internal/testutil"
)

var (
	wordBoundary = regexp.MustCompile(`([a-z])([A-Z])`)
	nextLink     = regexp.MustCompile(`<(.*)>; rel="next"`)
)

// restName turns Acl.WhoCan into acl/who-can.
func restName(method protoreflect.MethodDescriptor) string {
	name := string(method.Parent().Name() + "/" + method.Name())
	return strings.ToLower(wordBoundary.ReplaceAllString(name, "$1-$2"))
}

// walkByPost sends each cursor back, as the manual describes.
func (l *list) walkByPost() (pages []client.Paged) {
	fields := l.requestFields()
	for {
		body, err := json.Marshal(fields)
		testutil.NoError(l.t, err)
		page, _ := l.fetch(http.MethodPost, "/v1/"+restName(l.method), body)
		pages = l.appendPage(pages, page)
		if page.GetCursor() == "" || isDone(page) {
			return pages
		}
		fields["cursor"] = page.GetCursor()
	}
}

// walkByLinks follows the Link headers, if the call allows GET.
func (l *list) walkByLinks() (pages []client.Paged, allowed bool) {
	query := url.Values{}
	for name, value := range l.requestFields() {
		values, isList := value.([]any)
		if !isList {
			values = []any{value}
		}
		for _, one := range values {
			query.Add(name, fmt.Sprint(one))
		}
	}
	target := "/v1/" + restName(l.method) + "?" + query.Encode()
	for {
		page, header := l.fetch(http.MethodGet, target, nil)
		if page == nil {
			return nil, false
		}
		pages = l.appendPage(pages, page)
		link := nextLink.FindStringSubmatch(header.Get("Link"))
		if link == nil {
			return pages, true
		}
		target = link[1]
	}
}

func (l *list) requestFields() (fields map[string]any) {
	decoder := json.NewDecoder(bytes.NewReader(l.request))
	decoder.UseNumber()
	testutil.NoError(l.t, decoder.Decode(&fields))
	return fields
}

// fetch returns a page, or nil if the call does not allow the verb.
func (l *list) fetch(verb, target string, body []byte) (client.Paged, http.Header) {
	request, err := http.NewRequestWithContext(l.t.Context(), verb, l.url+target, bytes.NewReader(body))
	testutil.NoError(l.t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := l.https.Do(request)
	testutil.NoError(l.t, err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	testutil.NoError(l.t, err)
	if response.StatusCode == http.StatusMethodNotAllowed {
		return nil, nil
	}
	if response.StatusCode != http.StatusOK {
		l.t.Fatalf("%s %s: %s", verb, target, answer)
	}
	page := newMessage(l.method.Output())
	testutil.NoError(l.t, protojson.Unmarshal(answer, page))
	return page, response.Header
}
