package features

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/jepsen/internal/testutil"
	"acquired/proto/api"
)

// fetch returns the body of a successful response.
func fetch(c *http.Client, request *http.Request) ([]byte, error) {
	response, err := c.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %.500s", request.Method, request.URL, response.Status, body)
	}
	return body, err
}

// textBody is only copied when its answer is checked.
type textBody []byte

func (b textBody) String() string { return string(b) }

// restConn sends each gRPC call to the REST API instead.
type restConn struct {
	grpc.ClientConnInterface // for streams, which no row uses
	url, credential          string
}

func connectREST(t *testing.T, s *site, credential string) driver {
	return newGoDriver(t, restConn{url: s.url, credential: credential})
}

var commandToPath = strings.NewReplacer(".", "/", "_", "-")

// Invoke implements grpc.ClientConnInterface.
func (c restConn) Invoke(ctx context.Context, method string, request, response any, _ ...grpc.CallOption) error {
	body, err := protojson.Marshal(request.(proto.Message))
	if err != nil {
		return err
	}
	described, _ := api.Find(method)
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+"/v1/"+commandToPath.Replace(described.Command), bytes.NewReader(body))
	if err != nil {
		return err
	}
	post.Header.Set("Authorization", "Bearer "+c.credential)
	post.Header.Set("Content-Type", "application/json")
	headers, _ := metadata.FromOutgoingContext(ctx)
	for _, value := range headers.Get(preconditionHeader) {
		post.Header.Add(preconditionHeader, value)
	}
	body, err = fetch(http.DefaultClient, post)
	if err != nil {
		return err
	}
	return protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(body, response.(proto.Message))
}

type webDAV struct{ inProcess }

func connectWebDAV(*testing.T, *site, client.Config) driver { return webDAV{} }

func (webDAV) do(s *site, r *row) (answer, error) {
	method, path, _ := strings.Cut(s.expand(r.webDAV), " /drive")
	var upload io.Reader
	if method == http.MethodPut {
		upload = strings.NewReader(content)
	}
	request, err := http.NewRequestWithContext(s.ctx, method, s.url+"/dav"+path, upload)
	if err != nil {
		return nil, err
	}
	id, secret, _ := strings.Cut(s.key, ":")
	request.SetBasicAuth(id, secret)
	if method == "PROPFIND" {
		request.Header.Set("Depth", "1")
	}
	body, err := fetch(http.DefaultClient, request)
	return textBody(body), err
}

type console struct {
	inProcess
	browser *http.Client
}

func connectConsole(t *testing.T, s *site, _ client.Config) driver {
	jar, err := cookiejar.New(nil)
	testutil.NoError(t, err)
	// A redirect, such as one to the login page, is an error.
	browser := &http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	response, err := browser.PostForm(s.url+"/login", url.Values{"principal": {member}, "password": {password}})
	testutil.NoError(t, err)
	response.Body.Close()
	return console{browser: browser}
}

func (c console) do(s *site, r *row) (answer, error) {
	request, err := http.NewRequestWithContext(s.ctx, http.MethodGet, s.url+s.expand(r.page), nil)
	if err != nil {
		return nil, err
	}
	body, err := fetch(c.browser, request)
	return textBody(body), err
}
