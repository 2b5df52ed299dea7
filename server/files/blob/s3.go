package blob

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"acquired/proto/fault"
)

// S3Config says how to reach an S3 service. The keys are the only credentials that are ever used.
type S3Config struct {
	// Name is the name of the store in errors.
	Name                                  string
	Endpoint, PublicEndpoint, STSEndpoint string
	Region, RoleARN                       string
	AccessKeyID, SecretKey, SessionToken  string
	// Bucket and Prefix are where keys are resolved.
	Bucket, Prefix string
	// Encrypt asks for server-side encryption, with KMSKey if that is set.
	Encrypt bool
	KMSKey  string
	// BlockCopies and MD5Only choose how uploads are presigned, and come from ProbeBucket. BlockCopies signs
	// headers that make a server-side copy fail. MD5Only omits the SHA-256 header.
	BlockCopies, MD5Only bool
	// Transport is usually the result of NewTransport.
	Transport http.RoundTripper
	// Attempts limits how often a request is sent. The default is 3.
	Attempts int
}

func (c *S3Config) attempts() int { return cmp.Or(c.Attempts, requestAttempts) }

// S3 is a Store under a prefix of a bucket.
type S3 struct {
	config S3Config
	core   *minio.Core
	// public only signs URLs.
	public     *minio.Core
	encryption encrypt.ServerSide
	conditions *conditionSupport
	markers    *markerEvidence
}

const (
	labelMetadata = "Label"
	// requestAttempts is the default of S3Config.Attempts.
	requestAttempts = 3
	// streamPartSize is how much of a stream PutStream keeps in memory. With MaxParts, it allows objects of 625 GiB.
	streamPartSize = 64 << 20
)

// NewTransport returns a transport for stores, which may be shared.
func NewTransport() *http.Transport {
	return &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: 5 * time.Second}).DialContext,
		TLSHandshakeTimeout: 10 * time.Second, ResponseHeaderTimeout: 2 * time.Minute,
		MaxIdleConnsPerHost: 64, IdleConnTimeout: 30 * time.Second, DisableCompression: true,
	}
}

// NewS3 returns a client. It does not contact the service.
func NewS3(c S3Config) (s *S3, err error) {
	s = &S3{config: c, conditions: new(conditionSupport), markers: new(markerEvidence)}
	if s.core, err = c.client(c.Endpoint); err != nil {
		return nil, err
	}
	if s.public, err = c.client(c.PublicEndpoint); err != nil {
		return nil, err
	}
	if c.KMSKey != "" {
		s.encryption, err = encrypt.NewSSEKMS(c.KMSKey, nil)
	} else if c.Encrypt {
		s.encryption = encrypt.NewSSE()
	}
	return s, err
}

func (c *S3Config) client(endpoint string) (*minio.Core, error) {
	scheme, host, _ := strings.Cut(endpoint, "://")
	core, err := minio.NewCore(host, &minio.Options{
		Creds: credentials.NewStaticV4(c.AccessKeyID, c.SecretKey, c.SessionToken), Secure: scheme == "https",
		Region: c.Region, Transport: responseAdapter{cmp.Or(c.Transport, http.DefaultTransport)}, MaxRetries: c.attempts(),
	})
	if err != nil {
		return nil, fault.Invalid.New("store %s: endpoint %s: %v", c.Name, endpoint, err)
	}
	return core, nil
}

// At returns a client for another bucket and prefix of the same service, with that bucket's own encryption.
func (s *S3) At(bucket, prefix string) *S3 {
	other := *s
	other.config.Bucket, other.config.Prefix, other.encryption = bucket, prefix, nil
	other.markers = new(markerEvidence)
	return &other
}

func (s *S3) putOptions(options Options) minio.PutObjectOptions {
	// Not all stores accept the chunked encoding that the library would otherwise use.
	put := minio.PutObjectOptions{StorageClass: options.Class, ServerSideEncryption: s.encryption, DisableContentSha256: true}
	if options.Label != "" {
		put.UserMetadata = map[string]string{labelMetadata: base64.RawURLEncoding.EncodeToString([]byte(options.Label))}
	}
	return put
}

// Put implements Store.
func (s *S3) Put(ctx context.Context, key string, body io.Reader, content Content, options Options) error {
	if options.Exclusive {
		return s.putExclusive(ctx, key, body, content, options)
	}
	checked := newHeldBackReader(body, content)
	err := s.putObject(ctx, key, checked, content, s.putOptions(options))
	return checked.explain(s.translate(key, err))
}

// PutStream stores a body of unknown size, or nothing. If reading the body fails, it returns that error unchanged. The
// error must not be a bare io.ErrUnexpectedEOF, which the library takes for the end.
func (s *S3) PutStream(ctx context.Context, key string, body io.Reader) error {
	options := s.putOptions(Options{})
	options.PartSize, options.SendContentMd5 = streamPartSize, true
	stream := &watchedReader{Reader: body}
	_, err := s.core.Client.PutObject(ctx, s.config.Bucket, s.config.Prefix+key, stream, -1, options)
	return cmp.Or(stream.failure, s.translate(key, err))
}

// watchedReader remembers why reading has failed.
type watchedReader struct {
	io.Reader
	failure error
}

func (r *watchedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && err != io.EOF {
		r.failure = err
	}
	return n, err
}

// putObject returns the library's error.
func (s *S3) putObject(ctx context.Context, key string, body *heldBackReader, content Content, options minio.PutObjectOptions) error {
	_, err := s.core.PutObject(ctx, s.config.Bucket, s.config.Prefix+key, body, content.Size,
		base64.StdEncoding.EncodeToString(content.MD5), hex.EncodeToString(content.SHA256), options)
	return err
}

// Get implements Store.
func (s *S3) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	var options minio.GetObjectOptions
	var err error
	switch {
	case length == 0:
		_, err := s.Stat(ctx, key)
		return http.NoBody, err
	case length > 0:
		err = options.SetRange(offset, offset+length-1)
	case offset > 0:
		err = options.SetRange(offset, 0)
	}
	if err != nil {
		return nil, s.translate(key, err)
	}
	body, _, _, err := s.core.GetObject(ctx, s.config.Bucket, s.config.Prefix+key, options)
	return body, s.translate(key, err)
}

// Stat implements Store.
func (s *S3) Stat(ctx context.Context, key string) (Object, error) {
	info, err := s.core.StatObject(ctx, s.config.Bucket, s.config.Prefix+key, minio.StatObjectOptions{})
	if err != nil {
		return Object{}, s.translate(key, err)
	}
	label, _ := base64.RawURLEncoding.DecodeString(info.UserMetadata[labelMetadata])
	class := info.Metadata.Get("X-Amz-Storage-Class")
	archived := (class == "GLACIER" || class == "DEEP_ARCHIVE") && (info.Restore == nil || info.Restore.OngoingRestore)
	if archived && info.Restore == nil { // some stores accept these classes, and archive nothing
		archived = !s.isReadable(ctx, key, info.Size)
	}
	return Object{Key: key, Size: info.Size, Modified: info.LastModified, Label: string(label), Class: class, Archived: archived}, nil
}

func (s *S3) isReadable(ctx context.Context, key string, size int64) bool {
	var options minio.GetObjectOptions
	if size > 0 {
		_ = options.SetRange(0, 0) // a valid range
	}
	body, _, _, err := s.core.GetObject(ctx, s.config.Bucket, s.config.Prefix+key, options)
	if err == nil {
		body.Close()
	}
	return err == nil
}

// List implements Store.
func (s *S3) List(ctx context.Context, prefix, after string) iter.Seq2[Object, error] {
	options := minio.ListObjectsOptions{Prefix: s.config.Prefix + prefix, Recursive: true}
	if after != "" {
		options.StartAfter = s.config.Prefix + after
	}
	return func(yield func(Object, error) bool) {
		for info := range s.core.ListObjectsIter(ctx, s.config.Bucket, options) {
			if info.Err != nil {
				yield(Object{}, s.translate(prefix, info.Err))
				return
			}
			key, inside := strings.CutPrefix(info.Key, s.config.Prefix)
			if inside && key != "" && !yield(Object{Key: key, Size: info.Size, Modified: info.LastModified}, nil) {
				return
			}
		}
		if ctx.Err() != nil { // the library ends a cancelled listing as if it were complete
			yield(Object{}, s.translate(prefix, ctx.Err()))
		}
	}
}

// BeginUpload implements Store.
func (s *S3) BeginUpload(ctx context.Context, key string, options Options) (string, error) {
	id, err := s.core.NewMultipartUpload(ctx, s.config.Bucket, s.config.Prefix+key, s.putOptions(options))
	return id, s.translate(key, err)
}

// PutPart implements Store.
func (s *S3) PutPart(ctx context.Context, key, id string, number int, body io.Reader, content Content) error {
	checked := newHeldBackReader(body, content)
	_, err := s.core.PutObjectPart(ctx, s.config.Bucket, s.config.Prefix+key, id, number, checked, content.Size, minio.PutObjectPartOptions{
		Md5Base64: base64.StdEncoding.EncodeToString(content.MD5), Sha256Hex: hex.EncodeToString(content.SHA256), DisableContentSha256: true,
	})
	return checked.explain(s.translate(key, err))
}

// Parts implements Store.
func (s *S3) Parts(ctx context.Context, key, id string) (parts []Part, err error) {
	for marker := 0; ; {
		page, err := s.core.ListObjectParts(ctx, s.config.Bucket, s.config.Prefix+key, id, marker, 1000)
		if err != nil {
			return nil, s.translate(key, err)
		}
		for _, p := range page.ObjectParts {
			parts = append(parts, Part{Number: p.PartNumber, Size: p.Size, ETag: p.ETag})
		}
		if !page.IsTruncated || page.NextPartNumberMarker <= marker {
			return parts, nil
		}
		marker = page.NextPartNumberMarker
	}
}

// Complete implements Store.
func (s *S3) Complete(ctx context.Context, key, id string, parts []Part) error {
	list := make([]minio.CompletePart, len(parts))
	for i, p := range parts {
		list[i] = minio.CompletePart{PartNumber: p.Number, ETag: p.ETag}
	}
	if err := s.checkAbsent(ctx, key); err != nil { // some stores enforce the condition only in a PUT
		return err
	}
	var ifAbsent minio.PutObjectOptions
	ifAbsent.SetMatchETagExcept("*")
	_, err := s.core.CompleteMultipartUpload(ctx, s.config.Bucket, s.config.Prefix+key, id, list, ifAbsent)
	if mayMeanOccupied(err) {
		if err := s.checkAcceptsWrites(ctx); err != nil {
			return err
		}
		if found := s.checkAbsent(ctx, key); found != nil {
			return found
		}
	}
	// The key is free, but the service rejects the condition, so complete the upload without it.
	if mayMeanOccupied(err) || refusesCondition(err) {
		_, err = s.core.CompleteMultipartUpload(ctx, s.config.Bucket, s.config.Prefix+key, id, list, minio.PutObjectOptions{})
	}
	return s.translate(key, err)
}

// Abort implements Store.
func (s *S3) Abort(ctx context.Context, key string) error {
	full := s.config.Prefix + key
	for keyMarker, idMarker := "", ""; ; {
		page, err := s.core.ListMultipartUploads(ctx, s.config.Bucket, full, keyMarker, idMarker, "", 1000)
		if err != nil {
			return ignoreNotFound(s.translate(key, err))
		}
		for _, u := range page.Uploads {
			if u.Key != full {
				continue
			}
			if err := s.AbortUpload(ctx, key, u.UploadID); err != nil {
				return err
			}
		}
		if !page.IsTruncated || page.NextKeyMarker != full {
			return nil
		}
		keyMarker, idMarker = page.NextKeyMarker, page.NextUploadIDMarker
	}
}

// AbortUpload implements Store.
func (s *S3) AbortUpload(ctx context.Context, key, id string) error {
	return ignoreNotFound(s.translate(key, s.core.AbortMultipartUpload(ctx, s.config.Bucket, s.config.Prefix+key, id)))
}

// Restore implements Store.
func (s *S3) Restore(ctx context.Context, key string, days int) error {
	if object, err := s.Stat(ctx, key); err != nil || !object.Archived {
		return err
	}
	var request minio.RestoreRequest
	request.SetDays(days)
	err := s.core.RestoreObject(ctx, s.config.Bucket, s.config.Prefix+key, "", request)
	if response := minio.ToErrorResponse(err); response.Code == "RestoreAlreadyInProgress" || response.StatusCode == http.StatusAccepted {
		return nil
	}
	return s.translate(key, err)
}

func ignoreNotFound(err error) error {
	if errors.Is(err, fault.NotFound) {
		return nil
	}
	return err
}

func (s *S3) errNoBucket() error {
	return fault.Conflict.New("store %s has no bucket %s", s.config.Name, s.config.Bucket)
}

// translate turns an error of the library into a fault. It leaves out the store's own message, which may
// quote the request.
func (s *S3) translate(key string, err error) error {
	if err == nil {
		return nil
	}
	response, answered := errors.AsType[minio.ErrorResponse](err)
	switch code := response.Code; {
	case !answered:
		if request, ok := errors.AsType[*url.Error](err); ok {
			err = request.Err
		}
		return unavailable(s.config.Name, err)
	case code == "NoSuchKey", code == "NoSuchUpload":
		return notFound(s.config.Name, key)
	case code == "PreconditionFailed":
		return exists(s.config.Name, key)
	case code == "NoSuchBucket":
		return s.errNoBucket()
	case slices.Contains([]string{"BadDigest", "InvalidDigest", "XAmzContentSHA256Mismatch"}, code):
		return errChecksum
	case slices.Contains([]string{"IncompleteBody", "InvalidPart", "InvalidRange", "EntityTooSmall", "EntityTooLarge"}, code):
		return fault.Invalid.New("store %s refused the request for %s: %s", s.config.Name, fault.Quote(key), code)
	case code == "InvalidObjectState":
		return fault.Conflict.New("object %s of store %s is archived, and must be restored first", key, s.config.Name)
	case response.StatusCode == http.StatusInsufficientStorage, strings.Contains(code, "QuotaExceeded"):
		return fault.Exhausted.New("store %s is full", s.config.Name)
	}
	return unavailable(s.config.Name, fmt.Errorf("the storage service answered %d %.60s", response.StatusCode, response.Code))
}

// heldBackReader withholds the last byte of a body until the body has matched its Content. A store then
// never receives wrong content in full, even if it ignores checksums.
type heldBackReader struct {
	checked *checkedReader
	// failure is written by the transport's goroutine, which may outlive the request.
	failure atomic.Pointer[fault.Fault]
}

func newHeldBackReader(body io.Reader, content Content) *heldBackReader {
	return &heldBackReader{checked: newCheckedReader(body, content)}
}

func (r *heldBackReader) Read(p []byte) (int, error) {
	n, err := r.checked.Read(p)
	if err == nil && r.checked.read >= r.checked.size {
		if _, err = io.Copy(io.Discard, r.checked); err == nil {
			err = io.EOF
		}
	}
	if err == nil || err == io.EOF {
		return n, err
	}
	if f, ok := errors.AsType[*fault.Fault](err); ok {
		r.failure.Store(f)
	}
	return 0, err
}

// explain returns the reason why the reader cut the body short, if it did. Otherwise it returns err, the request's
// own error.
func (r *heldBackReader) explain(err error) error {
	if f := r.failure.Load(); f != nil {
		return f
	}
	return err
}
