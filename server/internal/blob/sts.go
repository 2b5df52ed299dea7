package blob

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/signer"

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
		if may.Write {
			if err := borrower.checkCopiesAreDenied(ctx); err != nil {
				return TemporaryKey{}, err
			}
		}
		return key, nil
	case err == nil && ctx.Err() == nil:
		return TemporaryKey{}, fault.Conflict.New("store %s ignores session policies, so its keys cannot be limited to a dataset: "+
			"use presigned URLs for reading instead (`acquired drive sign`)", s.config.Name)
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

// assumeRole does not use the library's STS client, which requires an XML namespace that Ceph omits.
func (s *S3) assumeRole(ctx context.Context, session string, may Permissions, lifetime time.Duration) (TemporaryKey, error) {
	c := s.config
	form := url.Values{
		"Action": {"AssumeRole"}, "Version": {"2011-06-15"}, "RoleSessionName": {session},
		"DurationSeconds": {strconv.Itoa(int(lifetime / time.Second))}, "Policy": {sessionPolicy(c.Bucket, c.Prefix, may)},
	}
	if c.RoleARN != "" {
		form.Set("RoleArn", c.RoleARN)
	}
	body := form.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.STSEndpoint+"/", strings.NewReader(body))
	if err != nil {
		return TemporaryKey{}, s.translate("", err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256([]byte(body))))
	res, err := httpClient(c.Transport).Do(signer.SignV4STS(*req, c.AccessKeyID, c.SecretKey, c.Region))
	if err != nil {
		return TemporaryKey{}, s.translate("", err)
	}
	defer res.Body.Close()
	var answer struct {
		Key struct {
			AccessKeyID                   string `xml:"AccessKeyId"`
			SecretAccessKey, SessionToken string
			Expiration                    time.Time
		} `xml:"AssumeRoleResult>Credentials"`
		Code string `xml:"Error>Code"`
	}
	err = xml.NewDecoder(io.LimitReader(res.Body, maxReadRange)).Decode(&answer)
	switch status, key := res.StatusCode, answer.Key; {
	case err != nil && ctx.Err() != nil:
		return TemporaryKey{}, s.translate("", ctx.Err())
	case status >= http.StatusInternalServerError && status != http.StatusNotImplemented, status == http.StatusTooManyRequests:
		return TemporaryKey{}, unavailable(c.Name, fmt.Errorf("STS answered %d", status))
	case err != nil || status != http.StatusOK || key.SessionToken == "":
		return TemporaryKey{}, fault.Conflict.New("store %s refused to issue a key for %s: STS answered %d %.60s", c.Name, lifetime, status, answer.Code)
	case key.Expiration.After(time.Now().Add(lifetime + maxClockSkew)):
		return TemporaryKey{}, fault.Conflict.New("store %s issued a key that lasts longer than the %s requested: check its clock", c.Name, lifetime)
	default:
		return TemporaryKey{key.AccessKeyID, key.SecretAccessKey, key.SessionToken}, nil
	}
}

// checkCopiesAreDenied refuses a key that may write if the store does not check its permission on the source
// of a copy, as in SeaweedFS 4.18. The source does not exist, so the attempt writes nothing, and it cannot
// detect such a store if that answers 404.
func (s *S3) checkCopiesAreDenied(ctx context.Context) error {
	c, name := s.config, strings.ToLower(rand.Text())
	outside := c.Bucket
	if c.Prefix == "" {
		outside = name
	}
	_, err := s.core.CopyObject(ctx, outside, name, c.Bucket, c.Prefix+name, nil, minio.CopySrcOptions{}, minio.PutObjectOptions{})
	switch response := minio.ToErrorResponse(err); {
	case response.StatusCode == http.StatusForbidden, response.StatusCode == http.StatusNotFound: // Ceph looks for the source first
		return nil
	case err == nil, response.StatusCode == http.StatusBadRequest:
		return fault.Conflict.New("store %s lets a key with Write copy objects from outside its dataset, so only Read and Admin can be lent", c.Name)
	}
	return s.translate(name, err)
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
