package blob

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"acquired/proto/fault"
)

// MinKeyLifetime is the shortest lifetime that STS accepts.
const MinKeyLifetime = 15 * time.Minute

// maxClockSkew is how much later than requested a key may expire by the store's clock.
const maxClockSkew = 5 * time.Minute

// Permissions say what a temporary key may do under the prefix.
type Permissions struct{ Read, Write, Delete bool }

// TemporaryKey is a credential from STS.
type TemporaryKey struct{ AccessKeyID, SecretKey, SessionToken string }

// Lend returns a key that is limited to the client's bucket and prefix. The store logs its use under the
// session name. Lend returns a conflict if the store has no STS, or does not enforce the limits.
func (s *S3) Lend(ctx context.Context, session string, may Permissions, lifetime time.Duration) (TemporaryKey, error) {
	key, err := s.assumeRole(ctx, session, may, lifetime)
	if err != nil {
		return TemporaryKey{}, err
	}
	borrower, err := s.As(key)
	if err != nil {
		return TemporaryKey{}, err
	}
	// Try something that the policy does not allow.
	if s.config.Prefix == "" {
		_, err = borrower.core.GetBucketVersioning(ctx, s.config.Bucket)
	} else {
		for info := range borrower.core.ListObjectsIter(ctx, s.config.Bucket, minio.ListObjectsOptions{MaxKeys: 1}) {
			err = info.Err
			break
		}
	}
	switch {
	case minio.ToErrorResponse(err).StatusCode == http.StatusForbidden:
		return key, nil
	case err == nil && ctx.Err() == nil:
		return TemporaryKey{}, fault.Conflict.New("store %s ignores session policies, so its keys cannot be limited to a dataset", s.config.Name)
	}
	return TemporaryKey{}, s.translate(s.config.Prefix, errors.Join(err, ctx.Err()))
}

// As returns a client that uses a temporary key.
func (s *S3) As(key TemporaryKey) (*S3, error) {
	c := s.config
	c.AccessKeyID, c.SecretKey, c.SessionToken = key.AccessKeyID, key.SecretKey, key.SessionToken
	client, err := NewS3(c)
	if err == nil {
		client.encryption = s.encryption
	}
	return client, err
}

func (s *S3) assumeRole(ctx context.Context, session string, may Permissions, lifetime time.Duration) (TemporaryKey, error) {
	c := s.config
	sts := credentials.STSAssumeRole{STSEndpoint: c.STSEndpoint, Options: credentials.STSAssumeRoleOptions{
		AccessKey: c.AccessKeyID, SecretKey: c.SecretKey, Location: c.Region, RoleARN: c.RoleARN, RoleSessionName: session,
		Policy: sessionPolicy(c.Bucket, c.Prefix, may), DurationSeconds: int(lifetime / time.Second),
	}}
	recorder := &statusRecorder{next: c.Transport}
	value, err := sts.RetrieveWithCredContext(&credentials.CredContext{Context: ctx, Client: httpClient(recorder)})
	switch status := recorder.status; {
	case status == 0 || ctx.Err() != nil:
		return TemporaryKey{}, s.translate("", errors.Join(err, ctx.Err()))
	case status >= http.StatusInternalServerError && status != http.StatusNotImplemented, status == http.StatusTooManyRequests:
		return TemporaryKey{}, unavailable(c.Name, fmt.Errorf("STS answered %d", status))
	case err != nil || value.SessionToken == "":
		response, _ := errors.AsType[credentials.ErrorResponse](err)
		return TemporaryKey{}, fault.Conflict.New("store %s refused to issue a key for %s: STS answered %d %.60s", c.Name, lifetime, status, response.STSError.Code)
	case value.Expiration.After(time.Now().Add(lifetime + maxClockSkew)):
		return TemporaryKey{}, fault.Conflict.New("store %s issued a key that lasts longer than the %s requested: check its clock", c.Name, lifetime)
	}
	return TemporaryKey{value.AccessKeyID, value.SecretAccessKey, value.SessionToken}, nil
}

// statusRecorder keeps the status of a response, which the library's STS client does not report.
type statusRecorder struct {
	next   http.RoundTripper
	status int
}

func (r *statusRecorder) RoundTrip(req *http.Request) (*http.Response, error) {
	res, err := r.next.RoundTrip(req)
	if err == nil {
		r.status = res.StatusCode
	}
	return res, err
}

// httpClient returns a client that follows no redirects.
func httpClient(transport http.RoundTripper) *http.Client {
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// sessionPolicy returns an IAM policy without white space, which Ceph would refuse.
func sessionPolicy(bucket, prefix string, may Permissions) string {
	type statement struct {
		Effect           string
		Action, Resource []string
		Condition        map[string]map[string][]string `json:",omitempty"`
	}
	bucketARN := "arn:aws:s3:::" + bucket
	objectsARN := bucketARN + "/" + prefix + "*"
	objects := statement{Effect: "Allow", Resource: []string{objectsARN}}
	var statements []statement
	if may.Read {
		objects.Action = append(objects.Action, "s3:GetObject")
		// SeaweedFS requires the second resource. The condition must not match the prefix without its
		// slash, which would list the names beside it.
		list := statement{Effect: "Allow", Action: []string{"s3:ListBucket"}, Resource: []string{bucketARN, objectsARN}}
		if prefix != "" {
			list.Condition = map[string]map[string][]string{"StringLike": {"s3:prefix": {prefix + "*"}}}
		}
		statements = append(statements, list)
	}
	if may.Write {
		objects.Action = append(objects.Action, "s3:PutObject", "s3:AbortMultipartUpload", "s3:ListMultipartUploadParts")
	}
	if may.Delete {
		objects.Action = append(objects.Action, "s3:DeleteObject")
	}
	policy, _ := json.Marshal(struct { // cannot fail
		Version   string
		Statement []statement
	}{"2012-10-17", append(statements, objects)})
	return string(policy)
}
