package identityapi

import (
	"slices"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/signature"
)

// signedRequest is a request with an AWS-style signature that has not expired and has an accepted version. The
// signature has not been verified yet.
type signedRequest struct {
	// access is KEY or KEY:PROJECT.
	access string
	// shareable is set for a signature in a URL, which yields no credential.
	shareable bool
	verify    func(secret string) bool
}

// readSignature parses a signature, and makes all checks that do not need the secret key.
func readSignature(req *pb.LoginSignedRequest, accepted []string, now time.Time) (*signedRequest, error) {
	request := receivedOf(req.GetRequest())
	if version := signature.LegacyVersion(request); version != "" {
		return readLegacySignature(request, version, req.Service, accepted, now)
	}
	signed, err := signature.Of(request)
	if err != nil {
		return nil, err
	}
	if req.Service != "" && signed.Service != req.Service {
		return nil, fault.Unauthenticated.New("the request is signed for the service %.40q, not %.40q", signed.Service, req.Service)
	}
	verify := func(secret string) bool { return signed.Made(request, secret) }
	return &signedRequest{signed.Access, signed.Lifetime > 0, verify}, signed.Fresh(now)
}

func readLegacySignature(request *signature.Request, version, service string, accepted []string, now time.Time) (*signedRequest, error) {
	if err := signature.CheckVersion(version); err != nil {
		return nil, err
	}
	if (version == signature.V2 || version == signature.S3V2) && !slices.Contains(accepted, version) {
		return nil, fault.Unauthenticated.New(`signature version %s is turned off: sign with version 4, or ask an admin to turn it on with "acquired identity access-key set-versions"`, version)
	}
	signed, err := signature.LegacyOf(request)
	if err != nil {
		return nil, err
	}
	// An s3-v2 signature covers neither the host nor most parameters, so outside S3 it would be valid for any
	// request.
	if version == signature.S3V2 && service != "s3" {
		return nil, fault.Unauthenticated.New(`signature version s3-v2 is accepted only for the service "s3", not %.40q`, service)
	}
	if version == signature.V2 && service == "s3" {
		return nil, fault.Unauthenticated.New(`signature version v2 is not accepted for the service "s3"`)
	}
	verify := func(secret string) bool { return signed.Verify(secret, slices.Contains(accepted, signature.V2Nova)) }
	return &signedRequest{signed.Access, signed.Shareable, verify}, signed.Fresh(now)
}

func receivedOf(r *pb.SignedRequest) *signature.Request {
	received := &signature.Request{
		Method: r.GetMethod(), Host: r.GetHost(), Path: r.GetPath(), Query: r.GetQuery(), BodySHA256: r.GetBodySha256(),
		Form: r.GetForm(), Bucket: r.GetBucket(),
	}
	for _, h := range r.GetHeaders() {
		received.Headers = append(received.Headers, signature.Header{Name: h.Name, Value: h.Value})
	}
	return received
}
