package year

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	"acquired/jepsen/programtest"
)

// A serviceClock moves the time of Slurm and the OpenID provider, with libfaketime.
type serviceClock struct{ file string }

const fakeTimeScript = `#!/bin/sh
export LD_PRELOAD='%s' FAKETIME_TIMESTAMP_FILE='%s' FAKETIME_CACHE_DURATION=1 FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0
exec '%s' "$@"
`

// newServiceClock puts wrappers for their programs first in PATH, so it must precede their start.
func newServiceClock(t *testing.T, at time.Time) serviceClock {
	libraries := testutil.Must(filepath.Glob("/usr/lib/*/faketime/libfaketimeMT.so.1"))
	if len(libraries) == 0 {
		estate.Missing(t, "libfaketime")
	}
	dir := estate.New(t).Dir
	clock := serviceClock{filepath.Join(dir, "offset")}
	clock.set(time.Until(at))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH")+":/usr/sbin")
	for _, program := range []string{"slurmctld", "slurmd", "slurmdbd", "sacct", "sacctmgr", "scontrol", "squeue", "node"} {
		script := fmt.Appendf(nil, fakeTimeScript, libraries[0], clock.file, programtest.Need(t, program))
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, program), script, 0o755))
	}
	return clock
}

func (c serviceClock) set(ahead time.Duration) {
	testutil.Must(0, os.WriteFile(c.file+".new", fmt.Appendf(nil, "%+d\n", int64(ahead/time.Second)), 0o644))
	testutil.Must(0, os.Rename(c.file+".new", c.file))
}

// ignoreClockSkew puts a proxy before the store, which signs each request again with the real time. MinIO
// refuses signatures that are 15 minutes off, and libfaketime has no effect on a Go program.
func ignoreClockSkew(t *testing.T, store *estate.Server) {
	target := testutil.Must(url.Parse(store.Getenv("S3")))
	id, secret := store.Getenv("AWS_ACCESS_KEY_ID"), store.Getenv("AWS_SECRET_ACCESS_KEY")
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		if r.In.Header.Get("Authorization") != "" || r.In.URL.Query().Has("X-Amz-Signature") {
			r.Out = signAgain(r.Out, id, secret)
		}
	}})
	t.Cleanup(proxy.Close)
	store.Env = append([]string{"S3=" + proxy.URL}, store.Env...)
}

func signAgain(r *http.Request, id, secret string) *http.Request {
	query := r.URL.Query()
	for _, name := range []string{"Algorithm", "Credential", "Date", "Expires", "SignedHeaders", "Signature"} {
		query.Del("X-Amz-" + name)
	}
	r.URL.RawQuery = query.Encode()
	if r.Header.Get("X-Amz-Content-Sha256") == "" {
		r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	}
	return signer.SignV4(*r, id, secret, "", "us-east-1")
}
