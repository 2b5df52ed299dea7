package estate

import (
	"cmp"
	"iter"
	"os"
	"strings"
	"testing"
)

// storePrograms names the program that each kind of S3 store requires.
var storePrograms = map[string]string{"minio": "minio", "seaweedfs": "weed", "garage": "garage", "ceph": "radosgw"}

// StartStore starts an S3 store: minio, seaweedfs, garage or ceph. Its Env has S3, ROLE and the AWS variables.
func StartStore(t testing.TB, kind string) *Server {
	t.Helper()
	Need(t, storePrograms[kind], "curl")
	return New(t).Start("store.sh", kind)
}

// EachStore runs a subtest on each kind of store in ACQUIRED_STORES, which defaults to minio.
func EachStore(t *testing.T, test func(t *testing.T, kind string, store *Server)) {
	for kind := range storeKinds() {
		t.Run(kind, func(t *testing.T) { test(t, kind, StartStore(t, kind)) })
	}
}

// EachLockingStore is EachStore for the kinds that have versions, object lock and bucket policies.
func EachLockingStore(t *testing.T, test func(t *testing.T, kind string, store *Server)) {
	for kind := range storeKinds() {
		if kind == "minio" || kind == "ceph" {
			t.Run(kind, func(t *testing.T) { test(t, kind, StartStore(t, kind)) })
		}
	}
}

func storeKinds() iter.Seq[string] {
	return strings.FieldsSeq(cmp.Or(os.Getenv("ACQUIRED_STORES"), "minio"))
}
