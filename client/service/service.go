// Package service lets a program charge its users' projects for its work.
//
// [Service.Reserve] checks who is calling, and reserves the most that the work can cost.
// [Sale.Finish] charges what it did cost, and releases the rest. For streamed work, count it with
// [Sale.Add] and let a deferred [Sale.Close] charge it. The cluster keeps all state, and
// reservations expire by themselves, so a service can have many replicas and can crash at any time.
// To charge for work that a crash interrupted, see [Service.OpenSales] and [Service.Finish].
//
// Set a service up with "acquired service create", and test it with servertest.StartCentre.
// docs/connect/paid-service.md has a complete program.
package service

import (
	"context"
	"strings"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Service sells the use of one resource. It is safe for concurrent use.
type Service struct {
	client   *client.Client
	resource string
}

// New returns the service of a resource, such as /resource/llm. The client requires Meter on it.
func New(c *client.Client, resource string) *Service {
	return &Service{client: c, resource: resource}
}

// Caller is an authenticated user of a service.
type Caller struct {
	// User is the path of a principal, such as /user/bo.
	User string
	// Project is the project of the user's access key, or empty. If it is set, serve only that project.
	Project string
	// ReadOnly means that the service must not change anything for this request. It is also set if Project is archived.
	ReadOnly bool
}

// Authenticate returns who sent an Authorization header. It refuses a user without View on the resource, or who has
// left the project of their key. Use it for requests that are free: Reserve authenticates by itself.
func (s *Service) Authenticate(ctx context.Context, authorization string) (*Caller, error) {
	res, err := s.client.Identity.Authenticate(ctx, &pb.AuthenticateRequest{Authorization: validUTF8(authorization), Resource: s.resource})
	if err != nil {
		return nil, err
	}
	return &Caller{User: res.Principal, Project: res.Project, ReadOnly: res.ReadOnly}, nil
}

// validUTF8 replaces invalid UTF-8, which protobuf cannot encode. A malformed header then reaches the cluster,
// which refuses it like any other bad credential.
func validUTF8(header string) string { return strings.ToValidUTF8(header, "\uFFFD") }

// Receipt returns the signed receipt of a finished sale, which [client.OpenDocument] verifies offline.
// It works for the sales of all users, so check the receipt's field "user" before you pass it on.
func (s *Service) Receipt(ctx context.Context, id string) ([]byte, error) {
	if id == "" {
		return nil, fault.Invalid.New("a receipt requires the id of a sale")
	}
	issued, err := s.client.Usage.Receipt(ctx, &pb.UsageReceiptRequest{Id: id})
	if err != nil {
		return nil, err
	}
	ctx = client.WithRead(ctx, client.Seen)
	document, err := s.client.Ledger.Document(ctx, &pb.DocumentRequest{Id: issued.Documents[0]})
	if err != nil {
		return nil, err
	}
	if document.Redacted {
		return nil, fault.Denied.New("the receipt of %s is unsigned, because it names paths that the service may not View", id)
	}
	return []byte(document.Note), nil
}
