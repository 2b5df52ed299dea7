package blob

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/signer"

	"acquired/proto/fault"
)

// This file obtains temporary S3 credentials from the store's Security Token Service (STS). A session policy
// limits each credential to one bucket and prefix.

// MinKeyLifetime is the shortest lifetime that STS accepts.
const MinKeyLifetime = 15 * time.Minute

// maxClockSkew is how much later than requested a key may expire by the store's clock.
const maxClockSkew = 5 * time.Minute

// Permissions say what a temporary key may do under the prefix.
type Permissions struct {
	Read, Write, Delete bool
	// CurrentOnly leaves out older versions and tags.
	CurrentOnly bool
}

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
	// Check that the store enforces the policy, by making a request that the policy does not allow.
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
		return TemporaryKey{}, fault.Conflict.New("store %s ignores session policies, so its temporary keys cannot be limited to a dataset: use presigned URLs for reading instead (`acquired drive sign`)", s.config.Name)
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

// stsAnswer is the response to AssumeRole.
type stsAnswer struct {
	status int
	Key    struct {
		AccessKeyID                   string `xml:"AccessKeyId"`
		SecretAccessKey, SessionToken string
		Expiration                    time.Time
	} `xml:"AssumeRoleResult>Credentials"`
	Code    string `xml:"Error>Code"`
	Message string `xml:"Error>Message"`
}

// isThrottled also looks at the code, because AWS throttles with the status 400.
func (a *stsAnswer) isThrottled() bool {
	return a.status == http.StatusTooManyRequests || strings.HasPrefix(a.Code, "Throttling") || a.Code == "RequestLimitExceeded" || a.Code == "SlowDown"
}

func (a *stsAnswer) isTemporary() bool {
	return a.isThrottled() || a.status >= http.StatusInternalServerError && a.status != http.StatusNotImplemented
}

func (a *stsAnswer) refusesPolicy() bool {
	return a.Code == "MalformedPolicyDocument" || a.Code == "InvalidParameterValue"
}

// describe returns STS's own explanation, on one line and without the store's secret.
func (a *stsAnswer) describe(secret string) string {
	const maxLength = 400
	text := strings.TrimSuffix(a.Code+": "+a.Message, ": ")
	text = strings.ReplaceAll(text, secret, "(secret)")
	text = strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " ")
	if len(text) > maxLength {
		text = strings.ToValidUTF8(text[:maxLength], "") + "..."
	}
	return strings.TrimSpace(fmt.Sprintf("STS answered %d %s", a.status, text))
}

func (s *S3) assumeRole(ctx context.Context, session string, may Permissions, lifetime time.Duration) (TemporaryKey, error) {
	c := s.config
	withKMS := awsRole.MatchString(c.RoleARN)
	answer, err := s.askSTSWithBackoff(ctx, session, c.sessionPolicy(may, withKMS), lifetime)
	if err == nil && withKMS && answer.refusesPolicy() { // another store whose role only looks like one of AWS
		answer, err = s.askSTSWithBackoff(ctx, session, c.sessionPolicy(may, false), lifetime)
	}
	if err != nil {
		return TemporaryKey{}, err
	}
	key, explanation := answer.Key, answer.describe(c.SecretKey)
	switch {
	case answer.isThrottled():
		return TemporaryKey{}, fault.Unserved(fault.Definite, "store %s is throttling requests for keys: %s", c.Name, explanation).With("throttled", c.Name)
	case answer.isTemporary():
		return TemporaryKey{}, unavailable(c.Name, errors.New(explanation))
	case answer.status != http.StatusOK || key.SessionToken == "":
		if lifetime > time.Hour && strings.Contains(answer.Message, "DurationSeconds") {
			explanation += " (a role allows 1h by default: ask for that lifetime, or have an admin raise the role's maximum session duration)"
		}
		return TemporaryKey{}, fault.Conflict.New("store %s refused to issue a key for %s: %s", c.Name, lifetime, explanation)
	case key.Expiration.After(time.Now().Add(lifetime + maxClockSkew)):
		return TemporaryKey{}, fault.Conflict.New("store %s issued a key that lasts longer than the %s requested: check its clock", c.Name, lifetime)
	}
	return TemporaryKey{key.AccessKeyID, key.SecretAccessKey, key.SessionToken}, nil
}

// askSTSWithBackoff repeats a request that fails temporarily, for up to a second and a half. The pauses are
// partly random, so that requests that were throttled together do not return together.
func (s *S3) askSTSWithBackoff(ctx context.Context, session, policy string, lifetime time.Duration) (*stsAnswer, error) {
	const firstPause, longestPause = 100 * time.Millisecond, 800 * time.Millisecond
	for pause := firstPause; ; pause *= 2 {
		answer, err := s.askSTS(ctx, session, policy, lifetime)
		if err != nil || !answer.isTemporary() || pause > longestPause {
			return answer, err
		}
		select {
		case <-time.After(pause - mathrand.N(pause/2)):
		case <-ctx.Done():
			return answer, nil
		}
	}
}

// askSTS does not use the library's STS client, which requires an XML namespace that Ceph omits.
func (s *S3) askSTS(ctx context.Context, session, policy string, lifetime time.Duration) (*stsAnswer, error) {
	c := s.config
	form := url.Values{
		"Action": {"AssumeRole"}, "Version": {"2011-06-15"}, "RoleSessionName": {session},
		"DurationSeconds": {strconv.Itoa(int(lifetime / time.Second))}, "Policy": {policy},
	}
	if c.RoleARN != "" {
		form.Set("RoleArn", c.RoleARN)
	}
	body := form.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.STSEndpoint+"/", strings.NewReader(body))
	if err != nil {
		return nil, s.translate("", err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256([]byte(body))))
	res, err := httpClient(c.Transport).Do(signer.SignV4STS(*req, c.AccessKeyID, c.SecretKey, c.Region))
	if err != nil {
		return nil, s.translate("", err)
	}
	defer res.Body.Close()
	answer := &stsAnswer{status: res.StatusCode}
	if err := xml.NewDecoder(io.LimitReader(res.Body, maxReadRange)).Decode(answer); err != nil {
		// The status alone explains an answer that is not XML.
		return &stsAnswer{status: res.StatusCode}, s.translate("", ctx.Err())
	}
	return answer, nil
}

// checkCopiesAreDenied checks that this temporary key cannot copy an object from outside its prefix. Some stores,
// such as SeaweedFS 4.18, do not check permissions on the source of a copy. The test names a source that does not
// exist, so it writes nothing. It cannot detect such a store if the store answers 404.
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
		return fault.Conflict.New("store %s lets a key with Write copy objects from outside its dataset, so temporary keys can be issued only for Read and Admin", c.Name)
	}
	return s.translate(name, err)
}

// httpClient returns a client that follows no redirects.
func httpClient(transport http.RoundTripper) *http.Client {
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}
