package blob

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Request is an HTTP request that needs no further authentication.
type Request struct {
	Method, URL string
	// Header must be sent as it is.
	Header  http.Header
	Expires time.Time
}

// Upload is one PUT of an object, or of a part if UploadID is set.
type Upload struct {
	Key, UploadID string
	Part          int
	Content       Content
	// Options apply to a whole object. Those of a part were given to BeginUpload. Exclusive has no effect
	// in a store without conditional writes.
	Options Options
}

// copySource is the header that turns a PUT into a server-side copy, which runs with the signer's permissions.
// MinIO and Ceph accept the header even if it is not signed, so the holder of a presigned upload could use it to
// read any object.
const copySource = "X-Amz-Copy-Source"

// PresignUpload signs a PUT of exactly the given content. Some stores verify only the MD5.
func (s *S3) PresignUpload(ctx context.Context, u Upload, lifetime time.Duration) (Request, error) {
	header, query := make(http.Header), make(url.Values)
	if u.UploadID == "" {
		header = s.putOptions(u.Options).Header()
	} else {
		query.Set("uploadId", u.UploadID)
		query.Set("partNumber", strconv.Itoa(u.Part))
	}
	if u.UploadID == "" && u.Options.Exclusive {
		enforces, err := s.enforcesConditions(ctx)
		if err != nil {
			return Request{}, err
		}
		if enforces {
			header.Set("If-None-Match", "*")
		}
	}
	header.Set("Content-Md5", base64.StdEncoding.EncodeToString(u.Content.MD5))
	if !s.config.MD5Only {
		header.Set("X-Amz-Content-Sha256", hex.EncodeToString(u.Content.SHA256))
	}
	// Sign two copy conditions that no source object can satisfy. A normal upload ignores them.
	if s.config.BlockCopies {
		header.Set(copySource+"-If-Match", `"none"`)
		header.Set(copySource+"-Range", "bytes=9000000000000000-9000000000000000")
	}
	return s.presign(ctx, http.MethodPut, u.Key, query, header, lifetime)
}

// PresignDownload signs a GET. The response has the given Content-Type and Content-Disposition.
func (s *S3) PresignDownload(ctx context.Context, key, contentType, disposition string, lifetime time.Duration) (Request, error) {
	query := url.Values{"response-content-type": {contentType}, "response-content-disposition": {disposition}}
	return s.presign(ctx, http.MethodGet, key, query, make(http.Header), lifetime)
}

// Presign signs a request with any content.
func (s *S3) Presign(ctx context.Context, method, key string, lifetime time.Duration) (Request, error) {
	return s.presign(ctx, method, key, nil, make(http.Header), lifetime)
}

func (s *S3) presign(ctx context.Context, method, key string, query url.Values, header http.Header, lifetime time.Duration) (Request, error) {
	expires := time.Now().Add(lifetime)
	signed, err := s.public.PresignHeader(ctx, method, s.config.Bucket, s.config.Prefix+key, lifetime, query, header)
	if err != nil {
		return Request{}, s.translate(key, err)
	}
	return Request{Method: method, URL: signed.String(), Header: header, Expires: expires}, nil
}
