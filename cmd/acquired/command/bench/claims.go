package bench

import (
	"context"
	"errors"
	"fmt"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// claimList is the number of claims per call in the workload "claims".
const claimList = 100

// claims returns a workload that creates a project with quotas. Its calls alternate between placing count
// claims and releasing them.
func claims(count int) func(context.Context, *books) (call, error) {
	return func(ctx context.Context, b *books) (call, error) {
		b.claims = true
		user, project, resource := "/user/bench/"+b.run, b.project(), "/resource/bench/"+b.run
		for _, node := range []*pb.CreateNode{{Path: "/role", Directory: true}, {Path: "/project", Directory: true}, {Path: user, Parents: true}} {
			_, err := b.client.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: node}}}})
			if err != nil && !errors.Is(err, fault.Exists) {
				return nil, err
			}
		}
		if _, err := b.client.Project.Create(ctx, &pb.CreateProjectRequest{Path: project, Manager: user}); err != nil {
			return nil, err
		}
		limit := &pb.SetLimitRequest{Project: project, Resource: resource, Total: "1000000000", EachPrincipal: "1000000000"}
		_, err := b.client.Claim.SetLimit(ctx, limit)
		return func(ctx context.Context, caller, n int) (uint64, error) {
			ids := make([]string, count)
			for i := range ids {
				ids[i] = fmt.Sprintf("%s:%d", b.id(caller, n/2), i)
			}
			if n%2 == 1 {
				_, err := pb.NewClaimClient(b.conn).Release(ctx, &pb.ReleaseClaimsRequest{Ids: ids})
				return 0, err
			}
			_, err := pb.NewClaimClient(b.conn).Place(ctx, &pb.PlaceClaimsRequest{
				Project: project, Principal: user, Ids: ids, Items: []*pb.ClaimItem{{Resource: resource, Amount: 1}},
			})
			return 0, err
		}, err
	}
}

func (b *books) project() string { return "/project/bench-" + b.run }

// verifyClaims checks that the quota counters match the claims.
func (b *books) verifyClaims(ctx context.Context) error {
	res, err := b.client.Claim.Verify(ctx, &pb.VerifyClaimsRequest{})
	if err == nil && len(res.Findings) > 0 {
		err = fault.Internal.New("the quota counters do not match the claims: %s", res.Findings[0])
	}
	return err
}
