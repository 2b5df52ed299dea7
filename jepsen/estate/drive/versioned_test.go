package drive

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/client"
	"acquired/client/drive"
	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (s *faultySite) destroy(path string) error {
	return errOf(s.mia.Drive.Destroy(s.t.Context(), &pb.DestroyFileRequest{Path: path}))
}

// storedVersions lists the versions and delete markers in the bucket whose keys start with prefix.
func (s *faultySite) storedVersions(prefix string) (found []minio.ObjectInfo) {
	options := minio.ListObjectsOptions{Prefix: prefix, Recursive: true, WithVersions: true}
	for version := range s.direct.ListObjects(s.t.Context(), s.settings.Store.Bucket, options) {
		testutil.NoError(s.t, version.Err)
		found = append(found, version)
	}
	return found
}

func (s *faultySite) awaitStoredVersions(n int) {
	s.t.Helper()
	clonePoll.Until(s.t, "the deletion from the bucket", func() bool { return len(s.storedVersions("o/")) == n })
}

func (s *faultySite) countGarbage() uint64 {
	req := &pb.StoreGarbageRequest{Store: s.settings.Store.Name}
	return testutil.Must(s.Operator().Drive.Garbage(s.t.Context(), req)).Tiers[0].Objects
}

func (s *faultySite) awaitGarbage(n uint64) {
	s.t.Helper()
	clonePoll.Until(s.t, fmt.Sprint(n, " objects are garbage"), func() bool { return s.countGarbage() == n })
}

// emptyTrashAndFree waits until the trash has become n objects of garbage, and ends their grace period.
func (s *faultySite) emptyTrashAndFree(n uint64) {
	s.t.Helper()
	testutil.Must(s.mia.Drive.EmptyTrash(s.t.Context(), &pb.EmptyTrashRequest{Path: run7}))
	s.awaitGarbage(n)
	for _, err := range client.Pages(s.t.Context(), s.Operator().Drive.FreeGarbage, &pb.FreeGarbageRequest{Store: s.settings.Store.Name}) {
		testutil.NoError(s.t, err)
	}
}

func (s *faultySite) enableVersioning() {
	testutil.NoError(s.t, s.direct.EnableVersioning(s.t.Context(), s.settings.Store.Bucket))
}

func (s *faultySite) storeWarnings() string {
	return strings.Join(testutil.Must(s.Operator().Bucket.PutStore(s.t.Context(), s.settings)).Features.Warnings, "\n")
}

// refuseQueries answers the requests that have one of the query parameters with a status.
func refuseQueries(status int, parameters ...string) storeFault {
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		for _, name := range parameters {
			if r.URL.Query().Has(name) {
				w.WriteHeader(status)
				return
			}
		}
		store.ServeHTTP(w, r)
	}
}

// versionQueries are the query parameters of all requests about versions.
var versionQueries = []string{"versioning", "versions", "versionId", "object-lock"}

func TestDestroyInVersionedBuckets(t *testing.T) {
	store := estate.StartStore(t, "minio")
	const file, content = run7 + "/file", "personal data"

	t.Run("versioning is enabled later, and then suspended", func(t *testing.T) {
		s := newFaultySite(t, store, "later")
		s.put(file, []byte("before"))
		s.enableVersioning()
		s.put(file, []byte(content))
		s.put(run7+"/other", []byte("other"))
		s.want("destroy", s.destroy(file), "")
		s.awaitStoredVersions(1)
		s.wantContent(run7+"/other", []byte("other"))
		equal(t, "warnings about versions", strings.Contains(s.storeWarnings(), "destroy"), false)
		equal(t, "test objects", len(s.storedVersions("probe/")), 0)

		testutil.NoError(t, s.direct.SuspendVersioning(t.Context(), "later"))
		s.want("destroy", s.destroy(run7+"/other"), "")
		s.awaitStoredVersions(0)
	})

	t.Run("the key may not list or delete versions", func(t *testing.T) {
		s := newFaultySite(t, store, "denied")
		s.enableVersioning()
		s.put(file, []byte(content))
		for permission, refused := range map[string][]string{"s3:DeleteObjectVersion": {"versionId"}, "s3:ListBucketVersions": versionQueries} {
			s.failWith(refuseQueries(http.StatusForbidden, refused...))
			s.want("destroy", s.destroy(file), fault.Conflict, "nothing was destroyed", permission)
			equal(t, "store put warns", strings.Contains(s.storeWarnings(), permission), true)
		}
		s.want("a member destroys", errOf(s.rosa.Drive.Destroy(t.Context(), &pb.DestroyFileRequest{Path: file})), fault.Denied)
		asked := testutil.Must(anypb.New(&pb.DestroyFileRequest{Path: file}))
		made := testutil.Must(s.rosa.Request.Make(t.Context(), &pb.MakeRequestRequest{Command: asked}))
		s.want("approve", errOf(s.mia.Request.Approve(t.Context(), &pb.ApproveRequestRequest{Id: made.Id})), fault.Conflict, "nothing was destroyed")
		tx := client.NewTransaction(s.mia)
		testutil.Must(tx.Request.Approve(t.Context(), &pb.ApproveRequestRequest{Id: made.Id}))
		s.want("approve in a transaction", tx.Commit(t.Context()), fault.Conflict, "nothing was destroyed")
		s.wantContent(file, []byte(content))

		// Ordinary garbage is hidden, and stays listed until the key may delete its versions.
		s.want("remove", s.op(remove(file)), "")
		s.want("destroy in the trash", s.destroy(file), fault.Conflict)
		s.emptyTrashAndFree(1)
		s.awaitStoredVersions(2)
		equal(t, "garbage", s.countGarbage(), 1)
		s.failWith(noFault)
		s.awaitGarbage(0)
		equal(t, "versions and delete markers", len(s.storedVersions("o/")), 0)
	})

	t.Run("no versioning", func(t *testing.T) {
		s := newFaultySite(t, store, "plain")
		ignoresTheQuery := func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if r.URL.Query().Has("versioning") {
				_, _ = w.Write([]byte("<ListBucketResult></ListBucketResult>"))
				return
			}
			store.ServeHTTP(w, r)
		}
		for _, service := range []storeFault{
			refuseQueries(http.StatusForbidden, versionQueries...), refuseQueries(http.StatusNotImplemented, versionQueries...), ignoresTheQuery,
		} {
			s.failWith(service)
			s.put(file, []byte(content))
			s.want("destroy", s.destroy(file), "")
			s.awaitStoredVersions(0)
			equal(t, "warnings about versions", strings.Contains(s.storeWarnings(), "destroy"), false)
		}
	})

	t.Run("object lock", func(t *testing.T) {
		s, ctx := newFaultySite(t, store, "unlocked"), t.Context()
		s.put(run7+"/elsewhere", []byte(content))
		testutil.NoError(t, s.direct.MakeBucket(ctx, "locked", minio.MakeBucketOptions{ObjectLocking: true}))
		s.settings.Store.Name, s.settings.Store.Bucket, s.settings.Store.Tiers = "vault", "locked", []*pb.StorageTier{{Name: "worm"}}
		equal(t, "store put warns", strings.Contains(s.storeWarnings(), "object lock"), true)
		testutil.Must(s.mia.Drive.Change(ctx, &pb.ChangeDriveRequest{Path: run7, Tier: "worm"}))
		s.put(run7+"/folder/file", []byte(content))
		key := s.storedVersions("o/")[0].Key

		hold := func(status minio.LegalHoldStatus) {
			testutil.NoError(t, s.direct.PutObjectLegalHold(ctx, "locked", key, minio.PutObjectLegalHoldOptions{Status: &status}))
		}
		hold(minio.LegalHoldEnabled)
		s.want("under a legal hold", s.destroy(run7+"/folder"), fault.Conflict, "legal hold")
		s.want("a file in another store", s.destroy(run7+"/elsewhere"), "")
		hold(minio.LegalHoldDisabled)
		s.want("without a lock", s.destroy(run7+"/folder"), "")
		s.awaitStoredVersions(0)

		testutil.NoError(t, s.direct.SetObjectLockConfig(ctx, "locked", new(minio.Governance), new(uint(1)), new(minio.Days)))
		s.put(file, []byte(content))
		s.want("in a retention period", s.destroy(file), fault.Conflict, "has locked object")
	})
}

func TestLockedGarbageIsRetried(t *testing.T) {
	estate.EachLockingStore(t, func(t *testing.T, _ string, store *estate.Server) {
		s, ctx := newFaultySite(t, store, "unlocked"), t.Context()
		testutil.NoError(t, s.direct.MakeBucket(ctx, "locked", minio.MakeBucketOptions{ObjectLocking: true}))
		s.settings.Store.Name, s.settings.Store.Bucket, s.settings.Store.Tiers = "vault", "locked", []*pb.StorageTier{{Name: "worm"}}
		s.storeWarnings()
		testutil.Must(s.mia.Drive.Change(ctx, &pb.ChangeDriveRequest{Path: run7, Tier: "worm"}))
		s.put(run7+"/folder/held", []byte("held"))
		held := s.storedVersions("o/")[0].Key
		s.put(run7+"/folder/free", []byte("free"))
		hold := func(status minio.LegalHoldStatus) {
			testutil.NoError(t, s.direct.PutObjectLegalHold(ctx, "locked", held, minio.PutObjectLegalHoldOptions{Status: &status}))
		}
		hold(minio.LegalHoldEnabled)

		s.want("remove", s.op(remove(run7+"/folder/held")), "")
		s.want("remove", s.op(remove(run7+"/folder/free")), "")
		s.emptyTrashAndFree(2)
		s.awaitGarbage(1)
		left := s.storedVersions("o/")
		equal(t, "only the held version is left", len(left) == 1 && left[0].Key == held, true)

		hold(minio.LegalHoldDisabled)
		s.awaitGarbage(0)
		equal(t, "versions and delete markers", len(s.storedVersions("o/")), 0)
	})
}

// More objects are kept than fit into one batch of a sweep, and their next pass is over an hour away.
func TestKeptGarbageHoldsUpNothing(t *testing.T) {
	const kept = 1001
	s := newFaultySite(t, estate.StartStore(t, "minio"), "drives")
	var uploads []drive.Upload
	for i := range kept {
		uploads = append(uploads, drive.Upload{Source: s.local(fmt.Append(nil, i)), Path: fmt.Sprint(run7, "/old/", i)})
	}
	testutil.Must(s.files(s.rosa).Put(t.Context(), drive.Each(uploads...)))
	lastKept := s.storedVersions("o/")[kept-1].Key
	var refused atomic.Int32
	s.failWith(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if key := strings.TrimPrefix(r.URL.Path, "/drives/"); r.Method == http.MethodDelete && key <= lastKept {
			refused.Add(1)
			w.WriteHeader(http.StatusForbidden)
			return
		}
		store.ServeHTTP(w, r)
	})
	s.want("destroy", s.destroy(run7+"/old"), "")
	clonePoll.Until(t, "the first attempt and the first pass", func() bool { return refused.Load() >= 2*kept })

	s.put(run7+"/new", []byte("new"))
	s.want("destroy", s.destroy(run7+"/new"), "")
	s.awaitStoredVersions(kept)
	s.awaitGarbage(kept)

	s.failWith(noFault)
	testutil.Must(s.Operator().Drive.FreeGarbage(t.Context(), &pb.FreeGarbageRequest{Store: "main"}))
	s.awaitGarbage(0)
	equal(t, "objects", len(s.storedVersions("o/")), 0)
}
