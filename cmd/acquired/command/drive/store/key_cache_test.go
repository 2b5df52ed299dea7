package store

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestKeysAreReused(t *testing.T) {
	for lifetime, wantKeys := range map[time.Duration]int{15 * time.Minute: 15, time.Hour: 3} {
		synctest.Test(t, func(t *testing.T) {
			cache, keys := keyCache{filepath.Join(t.TempDir(), "keys", "a.json")}, 0
			var refusal error
			get := func() (processCredentials, error) {
				return cache.get(t.Context(), io.Discard, func() (*pb.LendResponse, error) {
					time.Sleep(time.Millisecond) // so that the others come meanwhile
					return &pb.LendResponse{AccessKeyId: fmt.Sprint(time.Now().UnixNano()), ExpiresUnixNanos: time.Now().Add(lifetime).UnixNano()}, refusal
				})
			}
			var seen sync.Map
			for range 120 {
				var clients sync.WaitGroup
				for range 3 {
					clients.Go(func() {
						key, err := get()
						expires, _ := time.Parse(time.RFC3339, key.Expiration)
						if left := time.Until(expires); err != nil || left < min(lifetime/3, clientRefreshWindow) {
							t.Errorf("%s: got a key with %s left, and %v", lifetime, left, err)
						}
						seen.Store(key.AccessKeyID, true)
					})
				}
				clients.Wait()
				time.Sleep(time.Minute)
			}
			for range seen.Range {
				keys++
			}
			if keys != wantKeys {
				t.Errorf("%s: two hours took %d keys, want %d", lifetime, keys, wantKeys)
			}
			if info, err := os.Stat(cache.file); err != nil || info.Mode().Perm() != 0o600 {
				t.Errorf("the cache: got %v and %v, want mode 0600", info, err)
			}

			time.Sleep(time.Until(cache.read().Expires) - 5*time.Minute)
			for _, test := range []struct {
				kind   fault.Kind
				usable bool
			}{{fault.Unavailable, true}, {fault.Conflict, true}, {fault.Denied, false}} {
				refusal = test.kind.New("refused")
				if _, err := get(); (err == nil) != test.usable {
					t.Errorf("%s: with 5 minutes left and a refusal as %s: got %v", lifetime, test.kind, err)
				}
			}
		})
	}
}
