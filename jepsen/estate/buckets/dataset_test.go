package buckets_test

import (
	"bytes"
	"encoding/json"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"acquired/jepsen/cluster"
	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
)

// On sky, everyone has Read, paul also has Write, and ada has Admin. On patients, only rosa has Read.
const (
	sky, patients = "/data/physics/telescope", "/data/biology/patients"

	ada, paul   = "/user/ada", "/user/physics/paul"
	rosa, tomas = "/user/biology/rosa", "/user/biology/tomas"
)

type key struct {
	AccessKeyID     string `json:"access_key_id"`
	SecretAccessKey string `json:"secret_access_key"`
	SessionToken    string `json:"session_token"`
	Expires         time.Time
}

func (s *site) lend(as string, args ...string) (k key, c *minio.Client) {
	s.t.Helper()
	testutil.NoError(s.t, json.Unmarshal([]byte(s.Run(append([]string{"--as", as, "-o", "json", "drive", "lend"}, args...)...)), &k))
	return k, s.client(k.AccessKeyID, k.SecretAccessKey, k.SessionToken)
}

func (s *site) wantAllowed(what string, err error, want bool) {
	s.t.Helper()
	if denied := minio.ToErrorResponse(err).StatusCode == http.StatusForbidden; want && err != nil || !want && !denied {
		s.t.Errorf("%s: got %v, want allowed to be %t", what, err, want)
	}
}

func (s *site) get(c *minio.Client, key string) error {
	_, err := c.StatObject(s.t.Context(), "sky", key, minio.StatObjectOptions{})
	return err
}

func TestDatasets(t *testing.T) {
	estate.Need(t, "aws", "rclone", "s3cmd")
	estate.EachStore(t, func(t *testing.T, kind string, store *estate.Server) {
		s := newSite(t, store, cluster.Options{}, "sky")
		for _, name := range []string{"survey/a", "survey2/b", "é+x/c", "é x/d"} {
			testutil.NoError(s.t, s.upload(s.s3, "sky", name, []byte("content of "+name)))
		}
		answers := s.Run(s.putStore("lab", "--role-arn", store.Getenv("ROLE"))...)
		s.wantRefused("store lab has no bucket typo", "drive", "place", sky, "--store", "lab", "--bucket", "typo")
		s.wantRefused("may not Admin", "--as", tomas, "drive", "place", sky, "--store", "lab", "--bucket", "typo")
		s.Run("drive", "place", sky, "--store", "lab", "--bucket", "sky", "--prefix", "survey/")
		s.Run("drive", "place", patients, "--store", "lab", "--bucket", "sky", "--prefix", "é+x/")
		// In SeaweedFS, a key that may write can copy any object.
		lendsWrite := kind != "seaweedfs"
		if lendsWrite {
			s.testSignedUpload()
		} else {
			s.wantRefused("from outside its dataset", "--as", paul, "drive", "lend", sky, "--operation", "Write")
			s.wantRefused("from outside its dataset", "--as", paul, "drive", "sign", sky, "new", "--method", "PUT")
			testutil.NoError(s.t, s.upload(s.s3, "sky", "survey/new é", []byte("uploaded")))
		}
		s.testSignedURLs()
		if kind == "garage" {
			testutil.WantContains(s.t, answers, "no keys, signed URLs only")
			s.wantRefused("drive sign", "--as", tomas, "drive", "lend", sky)
		} else {
			s.testPermissions(lendsWrite)
			s.testClients()
			s.testLostPermission()
		}
		if kind == "minio" {
			s.testVersionsAndTags()
		}
		s.wantNoSecret(answers + s.Run("drive", "store", "list", "-o", "json") + s.Run("audit", "-o", "json"))

		before := s.Run("drive", "lent", sky)
		store.Stop()
		s.wantRefused("store lab is unavailable", "--as", tomas, "drive", "objects", sky)
		if kind != "garage" {
			s.wantRefused("store lab is unavailable", "--as", tomas, "drive", "lend", sky)
		}
		if after := s.Run("drive", "lent", sky); after != before {
			t.Errorf("with the store down, the loans changed from\n%s\nto\n%s", before, after)
		}
	})
}

func (s *site) testPermissions(lendsWrite bool) {
	big := make([]byte, 6<<20)
	for _, borrower := range []struct {
		name, operations string
		write, remove    bool
	}{{tomas, "Read", false, false}, {paul, "Read,Write", true, false}, {ada, "Read,Admin", false, true}} {
		if borrower.write && !lendsWrite {
			continue
		}
		_, c := s.lend(borrower.name, sky, "--operation", borrower.operations)
		s.wantAllowed("get", s.get(c, "survey/a"), true)
		s.wantAllowed("get beside the prefix", s.get(c, "survey2/b"), false)
		if keys, err := s.list(c, "sky", "survey/"); !slices.Contains(keys, "survey/a") {
			s.t.Errorf("list: got %q and %v", keys, err)
		}
		for _, prefix := range []string{"", "survey", "survey2/", "survey/../"} {
			if keys, _ := s.list(c, "sky", prefix); slices.Contains(keys, "survey2/b") {
				s.t.Errorf("list of %q: got %q", prefix, keys)
			}
		}
		s.wantAllowed("put", s.upload(c, "sky", "survey/small", []byte("x")), borrower.write)
		s.wantAllowed("put in parts", s.upload(c, "sky", "survey/big", big), borrower.write)
		s.wantAllowed("put beside the prefix", s.upload(c, "sky", "survey2/new", []byte("x")), false)
		if borrower.write {
			_, err := c.CopyObject(s.t.Context(), minio.CopyDestOptions{Bucket: "sky", Object: "survey/copy"}, minio.CopySrcOptions{Bucket: "sky", Object: "survey2/b"})
			s.wantAllowed("copy from beside the prefix", err, false)
		}
		s.wantAllowed("delete", c.RemoveObject(s.t.Context(), "sky", "survey/big", minio.RemoveObjectOptions{}), borrower.remove)
	}
	s.wantRefused("may not Write", "--as", tomas, "drive", "lend", sky, "--operation", "Write")

	_, c := s.lend(rosa, patients)
	s.wantAllowed("get under é+x/", s.get(c, "é+x/c"), true)
	s.wantAllowed("get under é x/", s.get(c, "é x/d"), false)
	if keys, err := s.list(c, "sky", "é+x/"); !slices.Equal(keys, []string{"é+x/c"}) {
		s.t.Errorf("list of é+x/: got %q and %v", keys, err)
	}
}

// testClients reads with each client. All but s3cmd get their own key through the profile.
func (s *site) testClients() {
	testutil.Run(s.t, s.isolated(s.Command(s.t.Context(), "--as", tomas, "drive", "lend", sky, "--profile", "sky")))
	k, _ := s.lend(tomas, sky)
	loans := s.Run("drive", "lent", sky)
	host := strings.TrimPrefix(s.store.Getenv("S3"), "http://")
	for _, args := range [][]string{
		{"aws", "--profile", "sky", "s3", "cp", "s3://sky/survey/a", "-"},
		{"rclone", "cat", ":s3,provider=Other,env_auth,profile=sky,endpoint='http://" + host + "':sky/survey/a"},
		{"/usr/bin/python3", "-c", `import boto3; print(boto3.Session(profile_name="sky").client("s3", endpoint_url="http://` + host +
			`").get_object(Bucket="sky", Key="survey/a")["Body"].read())`},
		{"s3cmd", "--no-ssl", "--host", host, "--host-bucket", host, "--region", "us-east-1", "--access_key", k.AccessKeyID,
			"--secret_key", k.SecretAccessKey, "--access_token", k.SessionToken, "get", "s3://sky/survey/a", "-"},
	} {
		testutil.WantContains(s.t, testutil.Run(s.t, s.isolated(exec.Command(args[0], args[1:]...))), "content of survey/a")
	}
	if after := s.Run("drive", "lent", sky); after != loans {
		s.t.Errorf("the clients did not reuse the profile's key: the loans changed from\n%s\nto\n%s", loans, after)
	}
}

// testVersionsAndTags also names a role of AWS, so that the policy has actions that MinIO may refuse.
func (s *site) testVersionsAndTags() {
	ctx := s.t.Context()
	s.Run(s.putStore("lab", "--role-arn", "arn:aws:iam::111122223333:role/lend")...)
	testutil.NoError(s.t, s.s3.EnableVersioning(ctx, "sky"))
	_, writer := s.lend(paul, sky, "--operation", "Write")
	_, reader := s.lend(tomas, sky)
	_, admin := s.lend(ada, sky, "--operation", "Admin")
	first, err := writer.PutObject(ctx, "sky", "survey/v", strings.NewReader("1"), 1, minio.PutObjectOptions{UserTags: map[string]string{"night": "3"}})
	s.wantAllowed("put with tags", err, true)
	testutil.NoError(s.t, s.upload(writer, "sky", "survey/v", []byte("2")))
	_, err = reader.StatObject(ctx, "sky", "survey/v", minio.StatObjectOptions{VersionID: first.VersionID})
	s.wantAllowed("get an older version", err, true)
	_, err = reader.GetObjectTagging(ctx, "sky", "survey/v", minio.GetObjectTaggingOptions{VersionID: first.VersionID})
	s.wantAllowed("get its tags", err, true)
	_, err = reader.GetObjectTagging(ctx, "sky", "survey2/b", minio.GetObjectTaggingOptions{})
	s.wantAllowed("get tags beside the prefix", err, false)
	for prefix, allowed := range map[string]bool{"survey/": true, "survey": false, "": false} {
		for object := range reader.ListObjectsIter(ctx, "sky", minio.ListObjectsOptions{Prefix: prefix, WithVersions: true}) {
			s.wantAllowed("list the versions of "+prefix, object.Err, allowed)
		}
	}
	version := minio.RemoveObjectOptions{VersionID: first.VersionID}
	s.wantAllowed("delete a version with Write", writer.RemoveObject(ctx, "sky", "survey/v", version), false)
	s.wantAllowed("delete a version with Admin", admin.RemoveObject(ctx, "sky", "survey/v", version), true)
}

func (s *site) testLostPermission() {
	s.Run("acl", "grant", "/role/patient-data", tomas, "--end", "+40m")
	k, c := s.lend(tomas, patients, "--lifetime", "1h")
	if left := time.Until(k.Expires); left > 40*time.Minute || left < 35*time.Minute {
		s.t.Errorf("with a role for 40 minutes, the key lasts %s", left)
	}
	s.Run("acl", "revoke", "/role/patient-data", tomas)
	for node := range s.Nodes() {
		s.wantRefused("may not Read", "--context", s.ContextVia(node), "--as", tomas, "drive", "lend", patients)
	}
	s.wantAllowed("get with the old key", s.get(c, "é+x/c"), true)
	testutil.WantContains(s.t, s.Run("--as", ada, "drive", "lent", patients), k.AccessKeyID)

	s.Run("acl", "grant", "/role/patient-data", tomas, "--end", "+10m")
	s.wantRefused("drive sign", "--as", tomas, "drive", "lend", patients)
	output, err := s.Command(s.t.Context(), "--as", tomas, "drive", "sign", patients, "c", "--lifetime", "1h").CombinedOutput()
	testutil.NoError(s.t, err)
	testutil.WantContains(s.t, string(output), "X-Amz-Expires=5")
	testutil.WantContains(s.t, string(output), "instead of 1h")
}

func (s *site) request(method, url, body string, header ...string) (status int, answer string) {
	req, err := http.NewRequest(method, strings.TrimSpace(url), strings.NewReader(body))
	testutil.NoError(s.t, err)
	if len(header) > 0 {
		req.Header.Set(header[0], header[1])
	}
	res, err := http.DefaultClient.Do(req)
	testutil.NoError(s.t, err)
	defer res.Body.Close()
	content, err := io.ReadAll(res.Body)
	testutil.NoError(s.t, err)
	return res.StatusCode, string(content)
}

func (s *site) testSignedUpload() {
	upload := s.Run("--as", paul, "drive", "sign", sky, "new é", "--method", "PUT")
	if status, answer := s.request("PUT", upload, "uploaded"); status != http.StatusOK {
		s.t.Errorf("PUT: got %d %s", status, answer)
	}
	s.request("PUT", upload, "", "X-Amz-Copy-Source", "/sky/survey2/b") // must change nothing
}

func (s *site) testSignedURLs() {
	if _, got := s.request("GET", s.Run("--as", tomas, "drive", "sign", sky, "new é"), ""); got != "uploaded" {
		s.t.Errorf("GET: got %q, want uploaded", got)
	}
	if got := s.Run("--as", tomas, "drive", "objects", sky, "-o", "csv"); strings.Count(got, "\n") != 3 || !strings.Contains(got, "new é") {
		s.t.Errorf("objects: got %s", got)
	}
	s.wantRefused(`".."`, "--as", tomas, "drive", "sign", sky, "../survey2/b")
	s.wantRefused("may not Admin", "--as", paul, "drive", "sign", sky, "a", "--method", "DELETE")
}

// wantNoSecret searches the answers, and the logs and data of all nodes.
func (s *site) wantNoSecret(answers string) {
	secret := []byte(s.store.Getenv("AWS_SECRET_ACCESS_KEY"))
	texts := [][]byte{[]byte(answers)}
	for _, node := range s.Nodes() {
		texts = append(texts, node.Log())
		testutil.NoError(s.t, filepath.WalkDir(node.DataDir(), func(name string, _ fs.DirEntry, _ error) error {
			content, _ := os.ReadFile(name)
			texts = append(texts, content)
			return nil
		}))
	}
	if slices.ContainsFunc(texts, func(text []byte) bool { return bytes.Contains(text, secret) }) {
		s.t.Error("the store's secret is in an answer, a log or the data of a node")
	}
}
