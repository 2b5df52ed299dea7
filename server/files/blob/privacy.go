package blob

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/policy"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/set"

	"acquired/proto/fault"
)

// This file checks that strangers cannot read a bucket, for drives, backups and audit archives alike. It writes a test
// object, and tries to read it without a key. Only a refusal at the object's true address proves that it is private.
// Any other answer, such as 404, may only mean that strangers use another address, so the bucket's policy and ACLs
// decide then.

const (
	// privacyProbeName is followed by a random text, because a write-once bucket accepts each name only once.
	privacyProbeName = "privacy-check-"
	privacyProbeBody = "acquired wrote this object to check that the bucket is private. You can delete it.\n"

	detailPublic = "public"
	// maxDocument bounds the responses that the check reads.
	maxDocument = 256 << 10
	// fetchPause is the time between the attempts of a request.
	fetchPause = 200 * time.Millisecond
)

// IsPublic reports whether CheckPrivate has found that anyone can read the bucket.
func IsPublic(err error) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Details[detailPublic] != ""
}

func (s *S3) errPublic(evidence string) error {
	return fault.Conflict.New("anyone can read bucket %s %s: make it private", s.config.Bucket, evidence).With(detailPublic, "true")
}

// CheckPrivate returns a conflict if anyone can read the objects in a directory, which is empty or ends in a slash.
// It returns a warning if it cannot decide that.
func (s *S3) CheckPrivate(ctx context.Context, directory string) (warning string, err error) {
	prefix := directory + privacyProbeName
	key, body := prefix+rand.Text(), []byte(privacyProbeBody)
	if err := s.putProbe(ctx, key, body); err != nil {
		return "", s.translate(key, err)
	}
	defer func() { _ = deleteProbe(ctx, s, key) }() // a key that may only add objects leaves it behind, which is harmless
	defer deleteOldProbes(ctx, s, prefix, key, func(o Object) bool { return len(o.Key) == len(key) && o.Size == int64(len(body)) })

	status, err := s.readAsStranger(ctx, key)
	if err != nil || meansDenied(status) {
		return "", err
	}
	doubt, err := s.checkAccessRules(ctx, key)
	if err != nil || doubt == "" {
		return "", err
	}
	return fmt.Sprintf("cannot tell whether bucket %s is private, so check that yourself: a request without a key gets status %d, and %s",
		s.config.Bucket, status, doubt), nil
}

// meansDenied includes 400, with which some services answer a request that has no signature.
func meansDenied(status int) bool {
	return status == http.StatusForbidden || status == http.StatusUnauthorized || status == http.StatusBadRequest
}

// readAsStranger requests the test object without a key. It returns a conflict if that works, and otherwise the status.
func (s *S3) readAsStranger(ctx context.Context, key string) (status int, err error) {
	address, err := s.signGet(ctx, s.config.Prefix+key, nil)
	if err != nil {
		return 0, err
	}
	address.RawQuery = ""
	status, body, err := s.fetch(ctx, address.String())
	if err != nil {
		return 0, err
	}
	if string(body) == privacyProbeBody {
		return 0, s.errPublic("without a key")
	}
	// To a stranger, the plain name of a Ceph tenant's bucket means another bucket, which may exist and answer 403.
	tenant, err := s.findTenant(ctx, key)
	if err != nil || tenant == "" {
		return status, err
	}
	name := tenant + ":" + s.config.Bucket
	status, body, err = s.fetch(ctx, s.config.Endpoint+s3utils.EncodePath("/"+name+"/"+s.config.Prefix+key))
	if string(body) == privacyProbeBody {
		return 0, s.errPublic("without a key, under the name " + fault.Quote(name))
	}
	return status, err
}

// findTenant returns the Ceph tenant that a listing names, or "" if there is none or the key may not list.
func (s *S3) findTenant(ctx context.Context, key string) (string, error) {
	if strings.Contains(s.config.Bucket, ":") { // the name already has it
		return "", nil
	}
	var listing struct{ Tenant string }
	_, err := s.readDocument(ctx, "", url.Values{"prefix": {s.config.Prefix + key}, "max-keys": {"1"}}, &listing)
	return listing.Tenant, err
}

// checkAccessRules returns a conflict if the policy or an ACL lets anyone read an object. doubt says why they do not
// prove the opposite either, and is empty if they do.
func (s *S3) checkAccessRules(ctx context.Context, key string) (doubt string, err error) {
	text, err := s.core.Client.GetBucketPolicy(ctx, s.config.Bucket) // unlike Core's, it returns "" if there is none
	switch {
	case minio.ToErrorResponse(err).StatusCode == http.StatusNotImplemented: // the service has no policies
	case isRefusal(err):
		doubt = "the access key may not read the bucket's policy (s3:GetBucketPolicy)"
	case err != nil:
		return "", s.translate("", err)
	case text != "":
		switch judgePolicy(text, s.config.Bucket+"/"+s.config.Prefix+key) {
		case policyPublic:
			return "", s.errPublic("according to its policy")
		case policyUnclear:
			doubt = "the bucket's policy has conditions or exceptions that acquired cannot evaluate"
		}
	}
	// The bucket's own ACL counts too, because that is how Swift publishes the objects of a container in Ceph.
	for _, object := range []string{"", s.config.Prefix + key} {
		var acl struct{ AccessControlList *minio.AccessControlList }
		isRead, err := s.readDocument(ctx, object, url.Values{"acl": {""}}, &acl)
		switch {
		case err != nil:
			return "", err
		case !isRead || acl.AccessControlList == nil:
			if doubt == "" {
				doubt = "the access key cannot read the ACLs (s3:GetBucketAcl and s3:GetObjectAcl)"
			}
		case slices.ContainsFunc(acl.AccessControlList.Grant, letsAnyoneRead):
			return "", s.errPublic("according to its ACL")
		}
	}
	return doubt, nil
}

// letsAnyoneRead includes the group of authenticated users, which is everybody with an account at the service.
func letsAnyoneRead(grant minio.Grant) bool {
	isForAnyone := strings.HasSuffix(grant.Grantee.URI, "/AllUsers") || strings.HasSuffix(grant.Grantee.URI, "/AuthenticatedUsers")
	return isForAnyone && (grant.Permission == "READ" || grant.Permission == "FULL_CONTROL")
}

// policyVerdict says whether a bucket policy lets strangers read an object.
type policyVerdict int

const (
	policyPrivate policyVerdict = iota
	policyUnclear
	policyPublic
)

// judgePolicy evaluates a policy for a stranger who reads BUCKET/KEY. A denial with conditions does not make an object
// private: it usually only requires TLS.
func judgePolicy(text, object string) policyVerdict {
	var document policy.BucketAccessPolicy
	if json.Unmarshal([]byte(text), &document) != nil {
		return policyUnclear
	}
	verdict := policyPrivate
	for _, rule := range document.Statements {
		// An element is missing if the statement has its negation, such as NotAction, which the library does not read.
		hasPrincipal := !rule.Principal.AWS.IsEmpty() || !rule.Principal.CanonicalUser.IsEmpty()
		isForOthers := hasPrincipal && !rule.Principal.AWS.Contains("*")
		if isForOthers || excludes(rule.Actions, "s3:getobject", strings.ToLower) || excludes(rule.Resources, object, resourceOfARN) {
			continue
		}
		isCertain := hasPrincipal && !rule.Actions.IsEmpty() && !rule.Resources.IsEmpty() && len(rule.Conditions) == 0
		switch {
		case rule.Effect == "Deny" && isCertain:
			return policyPrivate
		case rule.Effect == "Allow" && isCertain:
			verdict = policyPublic
		case rule.Effect == "Allow":
			verdict = max(verdict, policyUnclear)
		}
	}
	return verdict
}

// excludes reports whether there are patterns, and none of them matches the name after it is normalized.
func excludes(patterns set.StringSet, name string, normalize func(string) string) bool {
	wildcards := strings.NewReplacer(`\*`, ".*", `\?`, ".")
	for pattern := range patterns {
		expression := "(?s)^" + wildcards.Replace(regexp.QuoteMeta(normalize(pattern))) + "$"
		if matches, _ := regexp.MatchString(expression, name); matches {
			return false
		}
	}
	return !patterns.IsEmpty()
}

// resourceOfARN returns the last part of arn:PARTITION:s3:REGION:TENANT:BUCKET/KEY, or of a shorter pattern such as "*".
func resourceOfARN(arn string) string {
	parts := strings.SplitN(arn, ":", 6)
	return parts[len(parts)-1]
}

// signGet signs a GET of a full key, or of the bucket if that is empty. It uses the endpoint of the nodes, which may be
// unable to reach the public one.
func (s *S3) signGet(ctx context.Context, fullKey string, query url.Values) (*url.URL, error) {
	const lifetime = 15 * time.Minute // the clock skew that S3 allows for other requests
	signed, err := s.core.PresignHeader(ctx, http.MethodGet, s.config.Bucket, fullKey, lifetime, query, nil)
	return signed, s.translate(fullKey, err)
}

// readDocument decodes an XML response that the library has no call for, or drops a part of. It returns false if the
// service refuses the request, or answers with something else.
func (s *S3) readDocument(ctx context.Context, fullKey string, query url.Values, document any) (isRead bool, err error) {
	address, err := s.signGet(ctx, fullKey, query)
	if err != nil {
		return false, err
	}
	status, body, err := s.fetch(ctx, address.String())
	return status == http.StatusOK && xml.Unmarshal(body, document) == nil, err
}

// fetch returns the response to a GET. It retries temporary failures, which say nothing about access.
func (s *S3) fetch(ctx context.Context, address string) (status int, body []byte, err error) {
	for attempt := 1; ; attempt++ {
		status, body, err = s.fetchOnce(ctx, address)
		if err == nil {
			return status, body, nil
		}
		if attempt == s.config.attempts() || ctx.Err() != nil {
			return 0, nil, fault.In("cannot check that bucket "+s.config.Bucket+" is private", s.translate("", err))
		}
		select {
		case <-time.After(fetchPause):
		case <-ctx.Done():
		}
	}
}

func (s *S3) fetchOnce(ctx context.Context, address string) (status int, body []byte, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return 0, nil, err
	}
	res, err := httpClient(s.config.Transport).Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer res.Body.Close()
	status = res.StatusCode
	isServerFailure := status >= http.StatusInternalServerError && status != http.StatusNotImplemented
	if isServerFailure || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout {
		return 0, nil, fmt.Errorf("the storage service answered %d", status)
	}
	body, err = io.ReadAll(io.LimitReader(res.Body, maxDocument))
	return status, body, err
}
