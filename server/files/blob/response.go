package blob

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
)

// responseAdapter is the transport below the library. It handles two things in responses that the library does not.
type responseAdapter struct{ http.RoundTripper }

// markerFlag is the context key of an *atomic.Bool, which is set if a response says that an object was only hidden.
// The library drops that header, and nothing else reveals versioning to an access key with few permissions.
type markerFlag struct{}

func (a responseAdapter) RoundTrip(req *http.Request) (*http.Response, error) {
	res, err := a.RoundTripper.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	flag, isWatched := req.Context().Value(markerFlag{}).(*atomic.Bool)
	if isWatched && res.Header.Get("X-Amz-Delete-Marker") == "true" {
		flag.Store(true)
	}
	if res.StatusCode == http.StatusOK && req.URL.Query().Has("versions") {
		if err := removeTenant(res); err != nil {
			res.Body.Close()
			return nil, err
		}
	}
	return res, nil
}

// removeTenant removes the element with which Ceph starts a list of versions in a tenant's bucket. The library rejects
// the whole list for it.
func removeTenant(res *http.Response) error {
	const maxStart = 1024
	start, err := io.ReadAll(io.LimitReader(res.Body, maxStart))
	if err != nil {
		return err
	}
	before, rest, _ := bytes.Cut(start, []byte("<Tenant>"))
	if _, after, hasTenant := bytes.Cut(rest, []byte("</Tenant>")); hasTenant {
		start, res.ContentLength = slices.Concat(before, after), -1
	}
	res.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(start), res.Body), res.Body}
	return nil
}
