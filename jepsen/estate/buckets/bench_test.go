package buckets_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
)

// BenchmarkBesideRclone times the command line and rclone on the same MinIO. Both verify checksums and run 16
// requests at a time. A speed of 1 is that of rclone.
func BenchmarkBesideRclone(b *testing.B) {
	estate.Need(b, "rclone")
	s := newSite(b, estate.StartStore(b, "minio"), oneNode, "drives", "rclone")
	s.Run(s.putStore("main", "--bucket", "drives")...)
	s.createDrive()
	rclone := func(from, to string) *exec.Cmd {
		return s.isolated(exec.Command("rclone", "copy", "--transfers", "16", "--s3-no-check-bucket", from, to),
			"RCLONE_CONFIG_S3_TYPE=s3", "RCLONE_CONFIG_S3_PROVIDER=Minio", "RCLONE_CONFIG_S3_ENDPOINT="+s.store.Getenv("S3"),
			"RCLONE_CONFIG_S3_ACCESS_KEY_ID="+s.store.Getenv("AWS_ACCESS_KEY_ID"), "RCLONE_CONFIG_S3_SECRET_ACCESS_KEY="+s.store.Getenv("AWS_SECRET_ACCESS_KEY"))
	}
	for _, set := range []struct {
		name        string
		files, size int64
	}{{"1x1GiB", 1, 1 << 30}, {"10000x10KB", 10_000, 10_000}} {
		b.Run(set.name, func(b *testing.B) {
			source, target := b.TempDir(), b.TempDir()
			random := rand.NewChaCha8([32]byte{})
			for i := range set.files {
				file, err := os.Create(filepath.Join(source, fmt.Sprint(i)))
				testutil.NoError(s.t, err)
				_, err = io.CopyN(file, random, set.size)
				testutil.NoError(s.t, err)
				testutil.NoError(s.t, file.Close())
			}
			for round := 0; b.Loop(); round++ {
				name := fmt.Sprint(set.name, "-", round)
				s.compare(b, "up", rclone(source, "s3:rclone/"+name), s.Command(b.Context(), "drive", "put", source, run7+"/"+name))
				s.compare(b, "unchanged", rclone(source, "s3:rclone/"+name), s.Command(b.Context(), "drive", "put", source, run7+"/"+name))
				s.compare(b, "down", rclone("s3:rclone/"+name, filepath.Join(target, "rclone"+name)),
					s.Command(b.Context(), "drive", "get", run7+"/"+name, filepath.Join(target, name)))
			}
		})
	}
}

func (s *site) compare(b *testing.B, direction string, rclone, ours *exec.Cmd) {
	measure := func(who string, cmd *exec.Cmd) float64 {
		syscall.Sync() // so that neither pays for the writes of the other
		begin := time.Now()
		testutil.Run(s.t, cmd)
		seconds := time.Since(begin).Seconds()
		b.ReportMetric(seconds, direction+"-"+who+"-s")
		b.ReportMetric(float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)/1024, direction+"-"+who+"-MiB")
		return seconds
	}
	b.ReportMetric(measure("rclone", rclone)/measure("acquired", ours), direction+"-speed")
}
