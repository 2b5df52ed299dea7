package bench

import (
	"context"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// ordinaryWorkloads need no permissions beyond those of createSpender.
var ordinaryWorkloads = []string{"transfer", "list", "read"}

// createSpender creates a workload with a role, and access rules that let this role spend from the accounts.
func (b *books) createSpender(ctx context.Context) error {
	program, role := b.program(), b.role()
	annotate := func(path, tag string, a *pb.Annotation) *pb.Change {
		a.Tag = tag
		return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: path, Annotation: a}}}
	}
	clause := func(operation string, sets ...*pb.RoleSet) *pb.Change {
		of := &pb.Clause{Operation: operation, Sets: sets}
		return annotate(b.folder, "clause", &pb.Annotation{Content: &pb.Annotation_Clause{Clause: of}})
	}
	holders := &pb.RoleSet{Roles: []*pb.RoleName{{Path: role}}}
	_, err := b.client.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: role, Parents: true}}},
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: program, Parents: true}}},
		annotate(program, "applied-role", &pb.Annotation{Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: role}}}),
		clause("View"), // for everybody
		clause("Read", holders),
		clause("Spend", holders),
	}})
	return err
}

// callAsSpender makes the measured calls come from the workload of createSpender. The caller closes the client.
func (b *books) callAsSpender(ctx context.Context) (*client.Client, error) {
	if err := b.createSpender(ctx); err != nil {
		return nil, err
	}
	pair, err := b.crew.authority.IssuePrincipal(b.program(), time.Now())
	if err != nil {
		return nil, err
	}
	b.as.Certificate = string(pair.CertificatePEM)
	b.as.Key = string(pair.KeyPEM)
	config := b.crew.config
	config.Certificate = pair.CertificatePEM
	config.Key = pair.KeyPEM
	config.Read = b.consistency
	spender, err := client.Dial(ctx, config)
	if err != nil {
		return nil, err
	}
	b.conn = spender
	return spender, nil
}

// caller asks the cluster who makes the measured calls.
func (b *books) caller(ctx context.Context) (string, error) {
	response, err := pb.NewIdentityClient(b.conn).Whoami(ctx, &pb.WhoamiRequest{})
	return response.GetPrincipal(), err
}
