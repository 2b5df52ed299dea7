package bucketapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/blob"
	"acquired/server/files/filestore"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

// This file gives users direct access to datasets. A dataset is a path that is "placed" at a bucket and prefix of an
// S3 store. Access comes as a temporary key or as presigned URLs, and each such "loan" is recorded in the log.

const (
	defaultKeyLifetime = time.Hour
	defaultURLLifetime = 15 * time.Minute
	maxLifetime        = time.Duration(bucket.MaxLoanLifetime)

	useURLs = "use presigned URLs instead (`acquired drive sign`)"
)

// dataset is a placed dataset that the caller may use.
type dataset struct {
	bucket.Placement
	path       string
	operations []command.Operation
	store      bucket.Store
	client     *blob.S3
	// lifetime is the requested lifetime of the credential, or less if the caller's permissions expire sooner.
	lifetime time.Duration
	// expires is the latest log time at which a credential with that lifetime expires.
	expires int64
}

// open authorizes the caller against the latest state, and returns the dataset with a client for its store.
func (a *api) open(ctx context.Context, name string, operations []command.Operation, lifetime time.Duration) (*dataset, error) {
	if slices.Contains(operations, command.Write) || slices.Contains(operations, command.Admin) {
		if err := a.server.RefuseInClone("write access to datasets"); err != nil {
			return nil, err
		}
	}
	v, err := a.server.LatestView(ctx, call.Of(ctx).Caller)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	// A credential's lifetime starts when the store answers, which may be up to filestore.Timeout from now.
	start := max(v.Time, a.server.Clock().Now().UnixNano()) + int64(filestore.Timeout)
	access, err := bucket.Authorize(v, name, operations, start+int64(lifetime))
	if err != nil {
		return nil, err
	}
	record, _ := bucket.StoreNamed(v, access.Store)
	opened, err := a.stores.Open(v, record)
	if err != nil {
		return nil, err
	}
	if err := checkOutsideDrives(ctx, opened, bucket.Stores(v), access.Bucket, access.Prefix); err != nil {
		return nil, err
	}
	return &dataset{
		Placement: access.Placement, path: name, operations: operations, store: record, client: opened.S3.At(access.Bucket, access.Prefix),
		lifetime: time.Duration(access.Until - start).Truncate(time.Second), expires: access.Until,
	}, nil
}

// safeExpiry is the earliest time at which the credential expires, so clients renew it in time.
func (d *dataset) safeExpiry() int64 { return d.expires - int64(filestore.Timeout+time.Second) }

func (a *api) record(ctx context.Context, d *dataset, accessKeyID string, urls int) error {
	req := &statev1.RecordLoanRequest{
		Path: d.path, Store: d.Store, Bucket: d.Bucket, Prefix: d.Prefix, AccessKeyId: accessKeyID, Urls: uint32(urls), ExpiresUnixNanos: d.expires,
	}
	for _, o := range d.operations {
		req.Operations = append(req.Operations, o.String())
	}
	_, err := rpc.Propose(withOwnRequestID(ctx), a.server, bucket.RecordLoan, req)
	return err
}

func parseLifetime(seconds int64, shortest, byDefault time.Duration) (time.Duration, error) {
	if seconds != 0 && (seconds < int64(shortest.Seconds()) || seconds > int64(maxLifetime.Seconds())) {
		return 0, fault.Invalid.New("invalid lifetime of %d seconds: it must be between %s and %s", seconds, shortest, maxLifetime)
	}
	return cmp.Or(time.Duration(seconds)*time.Second, byDefault), nil
}

// Lend returns a temporary S3 key for a dataset. It obtains the key before it records the loan, so a store that is
// down leaves no record.
func (a *api) Lend(ctx context.Context, req *pb.LendRequest) (*pb.LendResponse, error) {
	operations, err := bucket.ParseOperations(req.Operations)
	if err != nil {
		return nil, err
	}
	lifetime, err := parseLifetime(req.LifetimeSeconds, blob.MinKeyLifetime, defaultKeyLifetime)
	if err != nil {
		return nil, err
	}
	d, err := a.open(ctx, req.Path, operations, lifetime)
	switch {
	case err != nil:
		return nil, err
	case !d.store.LendsKeys:
		return nil, fault.Conflict.New("store %s does not issue temporary keys: %s", d.Store, useURLs)
	case d.lifetime < blob.MinKeyLifetime:
		return nil, fault.Conflict.New("cannot issue a temporary key: your login or your access to %s expires in %s, and a key lasts at least 15 minutes: %s",
			req.Path, max(d.lifetime, 0), useURLs)
	}
	key, err := d.borrow(ctx)
	if err != nil {
		return nil, err
	}
	if err := a.record(ctx, d, key.AccessKeyID, 0); err != nil {
		return nil, err
	}
	return &pb.LendResponse{
		Endpoint: d.store.PublicEndpoint, Region: d.store.Region, Bucket: d.Bucket, Prefix: d.Prefix,
		AccessKeyId: key.AccessKeyID, SecretAccessKey: key.SecretKey, SessionToken: key.SessionToken, ExpiresUnixNanos: d.safeExpiry(),
	}, nil
}

func (d *dataset) borrow(ctx context.Context) (blob.TemporaryKey, error) {
	session := sessionName(call.Of(ctx).Caller.Principal)
	ctx, cancel := context.WithTimeout(ctx, filestore.Timeout)
	defer cancel()
	key, err := d.client.Lend(ctx, session, blob.Permissions{
		Read: slices.Contains(d.operations, command.Read), Write: slices.Contains(d.operations, command.Write),
		Delete: slices.Contains(d.operations, command.Admin), CurrentOnly: d.CurrentOnly,
	}, max(d.lifetime, blob.MinKeyLifetime))
	return key, filestore.Down(d.Store, err)
}

// sessionName turns /user/rosa into user.rosa. STS allows 64 characters, so a longer path loses its start.
func sessionName(principal path.Path) string {
	name := strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || strings.ContainsRune("@_-", r) {
			return r
		}
		return '.'
	}, strings.TrimPrefix(string(principal), "/"))
	return name[max(0, len(name)-64):]
}

var methodOperations = map[string]command.Operation{http.MethodGet: command.Read, http.MethodPut: command.Write, http.MethodDelete: command.Admin}

// SignObjects returns presigned URLs for objects of a dataset, and records them as one loan.
func (a *api) SignObjects(ctx context.Context, req *pb.SignObjectsRequest) (*pb.SignObjectsResponse, error) {
	method := strings.ToUpper(cmp.Or(req.Method, http.MethodGet))
	operation, ok := methodOperations[method]
	if !ok {
		return nil, fault.Invalid.New("method %s cannot be signed: use GET, PUT or DELETE", fault.Quote(req.Method))
	}
	if n := len(req.Names); n < 1 || n > command.MaxLines {
		return nil, fault.Invalid.New("cannot sign URLs for %d object names: one call can sign 1 to %d", n, command.MaxLines)
	}
	lifetime, err := parseLifetime(req.LifetimeSeconds, time.Second, defaultURLLifetime)
	if err != nil {
		return nil, err
	}
	d, err := a.open(ctx, req.Path, []command.Operation{operation}, lifetime)
	if err != nil {
		return nil, err
	}
	if d.lifetime < time.Second {
		return nil, fault.Conflict.New("cannot sign URLs: your login or your access to %s is about to expire", req.Path)
	}
	for _, name := range req.Names {
		if _, err := d.Key(name); err != nil {
			return nil, err
		}
	}
	signer, err := d.signer(ctx, method)
	if err != nil {
		return nil, err
	}
	res := &pb.SignObjectsResponse{ExpiresUnixNanos: d.expires - int64(filestore.Timeout)}
	for _, name := range req.Names {
		signed, err := signer.Presign(ctx, method, name, d.lifetime)
		if err != nil {
			return nil, err
		}
		res.Urls = append(res.Urls, signed.URL)
	}
	if err := a.record(ctx, d, "", len(res.Urls)); err != nil {
		return nil, err
	}
	return res, nil
}

// signer returns the client that signs URLs. Some stores let the holder of a presigned PUT add a copy source,
// and copy with the permissions of the signer. A temporary key confines that to the dataset.
func (d *dataset) signer(ctx context.Context, method string) (*blob.S3, error) {
	if method != http.MethodPut {
		return d.client, nil
	}
	if !d.store.LendsKeys {
		ctx, cancel := context.WithTimeout(ctx, filestore.Timeout)
		defer cancel()
		safe, err := d.client.RefusesUnsignedCopies(ctx)
		if err == nil && !safe {
			err = fault.Conflict.New(`cannot sign a PUT: store %s would let the signed URL copy any object in the store; an admin must enable STS, and run "acquired drive store put" again with --role-arn`, d.Store)
		}
		return d.client, filestore.Down(d.Store, err)
	}
	key, err := d.borrow(ctx)
	if err != nil {
		return nil, err
	}
	return d.client.As(key)
}

// Objects lists the objects of a dataset, using the store's own key.
func (a *api) Objects(ctx context.Context, req *pb.DatasetObjectsRequest) (*pb.DatasetObjectsResponse, error) {
	limit, err := command.Lines(req.Limit)
	if err != nil {
		return nil, err
	}
	d, err := a.open(ctx, req.Path, []command.Operation{command.Read}, 0)
	if err != nil {
		return nil, err
	}
	if _, err := d.KeyPrefix(req.Prefix); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, filestore.Timeout)
	defer cancel()
	res := &pb.DatasetObjectsResponse{}
	for object, err := range d.client.List(ctx, req.Prefix, req.Cursor) {
		if err != nil {
			return nil, filestore.Down(d.Store, err)
		}
		if len(res.Objects) == limit {
			res.Cursor = res.Objects[limit-1].Name
			break
		}
		res.Objects = append(res.Objects, &pb.DatasetObject{Name: object.Key, Size: object.Size, ModifiedUnixNanos: object.Modified.UnixNano()})
	}
	return res, nil
}
