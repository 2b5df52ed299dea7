package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	v1 "github.com/authzed/authzed-go/proto/authzed/api/v1"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"acquired/jepsen/versus/internal/harness"
)

// The schema only gains a file's own readers with the grants, so that the other rows do not pay for them.
const (
	commonSchema = `
definition user {}
definition group {
	relation member: user
}
definition folder {
	relation reader: group#member
}`
	roleSchema = commonSchema + `
definition file {
	relation parent: folder
	permission read = parent->reader
}`
	grantSchema = commonSchema + `
definition file {
	relation parent: folder
	relation reader: user
	permission read = reader + parent->reader
}`
)

// settleTime is how long default reads may miss a write: two of SpiceDB's intervals of 5 seconds.
const settleTime = 10 * time.Second

// spiceDB is one server with its default caches.
type spiceDB struct {
	pool
	key   string
	store *postgres
}

func (*spiceDB) String() string { return "SpiceDB" }

func startSpiceDB(ctx context.Context, s settings, servers *harness.Processes, store *postgres, w *world) (*spiceDB, error) {
	common := []string{"--skip-release-check", "--log-level=warn", "--datastore-engine=postgres", "--datastore-conn-uri=" + store.uri()}
	if err := servers.Run(ctx, s.spicedb, append([]string{"datastore", "migrate", "head"}, common...)...); err != nil {
		return nil, err
	}
	db := &spiceDB{key: rand.Text(), store: store}
	address := fmt.Sprintf("127.0.0.1:%d", s.basePort+29)
	serve := []string{"serve", "--grpc-addr=" + address, "--grpc-preshared-key=" + db.key, "--telemetry-endpoint=", "--metrics-enabled=false"}
	if err := servers.Start(ctx, s.spicedb, append(serve, common...)...); err != nil {
		return nil, err
	}
	if err := db.dial([]string{address}, insecure.NewCredentials()); err != nil {
		return nil, err
	}
	if err := db.load(ctx, roleSchema, relationshipsOf(w)); err != nil {
		return nil, err
	}
	return db, nil
}

// load writes a schema and relationships, and waits until default reads see them.
func (db *spiceDB) load(ctx context.Context, schema string, relationships []*v1.RelationshipUpdate) error {
	if err := harness.Await(ctx, func(ctx context.Context) error { return db.writeSchema(ctx, schema) }); err != nil {
		return err
	}
	for updates := range slices.Chunk(relationships, 1000) {
		if err := db.write(ctx, updates...); err != nil {
			return err
		}
	}
	settled := time.After(settleTime)
	for _, statement := range []string{"vacuum analyze", "checkpoint"} {
		if err := db.store.execute(ctx, statement); err != nil {
			return err
		}
	}
	<-settled
	return nil
}

func (db *spiceDB) loadGrants(ctx context.Context, w *world) error {
	var relationships []*v1.RelationshipUpdate
	for _, grant := range w.grants.all {
		relationships = append(relationships, relationshipOf(grant))
	}
	return db.load(ctx, grantSchema, relationships)
}

func relationshipOf(grant personalGrant) *v1.RelationshipUpdate {
	return relate(object("file", grant.file), "reader", subject("user", grant.user))
}

func relationshipsOf(w *world) (all []*v1.RelationshipUpdate) {
	for group, members := range w.membersOf {
		readers := &v1.SubjectReference{Object: object("group", group), OptionalRelation: "member"}
		all = append(all, relate(object("folder", group), "reader", readers))
		for _, user := range members {
			all = append(all, relate(object("group", group), "member", subject("user", user)))
		}
	}
	for file := range w.files() {
		all = append(all, relate(object("file", file), "parent", subject("folder", file/filesPerFolder)))
	}
	return all
}

func object(kind string, number int) *v1.ObjectReference {
	return &v1.ObjectReference{ObjectType: kind, ObjectId: strconv.Itoa(number)}
}

func subject(kind string, number int) *v1.SubjectReference {
	return &v1.SubjectReference{Object: object(kind, number)}
}

func relate(resource *v1.ObjectReference, relation string, to *v1.SubjectReference) *v1.RelationshipUpdate {
	return &v1.RelationshipUpdate{
		Operation:    v1.RelationshipUpdate_OPERATION_CREATE,
		Relationship: &v1.Relationship{Resource: resource, Relation: relation, Subject: to},
	}
}

func (db *spiceDB) withKey(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+db.key)
}

func (db *spiceDB) permissions() v1.PermissionsServiceClient {
	return v1.NewPermissionsServiceClient(db.next())
}

func (db *spiceDB) writeSchema(ctx context.Context, schema string) error {
	_, err := v1.NewSchemaServiceClient(db.conns[0]).WriteSchema(db.withKey(ctx), &v1.WriteSchemaRequest{Schema: schema})
	return err
}

func (db *spiceDB) write(ctx context.Context, updates ...*v1.RelationshipUpdate) error {
	_, err := db.permissions().WriteRelationships(db.withKey(ctx), &v1.WriteRelationshipsRequest{Updates: updates})
	return err
}

func (db *spiceDB) createFile(ctx context.Context, file int) error {
	folder := &v1.SubjectReference{Object: &v1.ObjectReference{ObjectType: "folder", ObjectId: "inbox"}}
	return db.write(ctx, relate(object("file", file), "parent", folder))
}

func (db *spiceDB) setMember(ctx context.Context, user, group int, isMember bool) error {
	update := relate(object("group", group), "member", subject("user", user))
	if !isMember {
		update.Operation = v1.RelationshipUpdate_OPERATION_DELETE
	}
	return db.write(ctx, update)
}

func (db *spiceDB) setGrant(ctx context.Context, grant personalGrant, isGranted bool) error {
	update := relationshipOf(grant)
	if !isGranted {
		update.Operation = v1.RelationshipUpdate_OPERATION_DELETE
	}
	return db.write(ctx, update)
}

func (db *spiceDB) check(ctx context.Context, user, file int, level readLevel) (bool, error) {
	req := &v1.CheckPermissionRequest{Resource: object("file", file), Permission: "read", Subject: subject("user", user)}
	if level == consistent {
		req.Consistency = &v1.Consistency{Requirement: &v1.Consistency_FullyConsistent{FullyConsistent: true}}
	}
	res, err := db.permissions().CheckPermission(db.withKey(ctx), req)
	return res.GetPermissionship() == v1.CheckPermissionResponse_PERMISSIONSHIP_HAS_PERMISSION, err
}

func (db *spiceDB) filesOf(ctx context.Context, user int) ([]int, error) {
	req := &v1.LookupResourcesRequest{ResourceObjectType: "file", Permission: "read", Subject: subject("user", user)}
	stream, err := db.permissions().LookupResources(db.withKey(ctx), req)
	if err != nil {
		return nil, err
	}
	return receiveNumbers(func() (string, error) {
		res, err := stream.Recv()
		return res.GetResourceObjectId(), err
	})
}

func (db *spiceDB) readersOf(ctx context.Context, file int) ([]int, error) {
	req := &v1.LookupSubjectsRequest{Resource: object("file", file), Permission: "read", SubjectObjectType: "user"}
	stream, err := db.permissions().LookupSubjects(db.withKey(ctx), req)
	if err != nil {
		return nil, err
	}
	return receiveNumbers(func() (string, error) {
		res, err := stream.Recv()
		return res.GetSubject().GetSubjectObjectId(), err
	})
}

func receiveNumbers(receive func() (id string, err error)) ([]int, error) {
	var ids []string
	for {
		id, err := receive()
		if errors.Is(err, io.EOF) {
			return numbersOf(ids)
		}
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
}
