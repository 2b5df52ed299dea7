package sample

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"acquired/client"
	"acquired/client/drive"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

type file struct{ path, content string }

// AddFiles creates drives, in which the member stores some files and a job its results. dial connects as
// a principal, and cluster is any context of the node.
func AddFiles(ctx context.Context, operator *client.Client, dial func(principal string) (*client.Client, error), cluster cli.ContextFile) error {
	for _, path := range []string{"/drive/climate/data", "/drive/glaciers/data", "/drive/physics/data"} {
		if _, err := operator.Drive.Create(ctx, &pb.CreateDriveRequest{Path: path}); err != nil {
			return err
		}
	}
	asMember, err := dial(member.path())
	if err != nil {
		return err
	}
	defer asMember.Close()
	if err := upload(ctx, asMember, cluster, memberFiles()); err != nil {
		return err
	}
	asWorker, err := dial(Worker)
	if err != nil {
		return err
	}
	defer asWorker.Close()
	return runNow(ctx, summaryJob(), asMember, asWorker, cluster)
}

func memberFiles() []file {
	return []file{
		{"/drive/climate/data/README.txt", "Ensemble runs for the Alpine region. Submit run.sh with sbatch; results/ has the annual means.\n"},
		{"/drive/climate/data/run.sh", "#!/bin/sh\n#SBATCH --account climate --ntasks 128 --time 24:00:00\nsrun ./model --scenario \"$1\"\n"},
		{"/drive/climate/data/results/low-emissions.csv", series("warming_kelvin", 0.008)},
		{"/drive/climate/data/results/high-emissions.csv", series("warming_kelvin", 0.041)},
		{"/drive/glaciers/data/mass-balance.csv", series("metres_of_water", -0.012)},
	}
}

func upload(ctx context.Context, c *client.Client, cluster cli.ContextFile, files []file) error {
	local, err := os.MkdirTemp("", "acquired-sample-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(local)
	var uploads []drive.Upload
	for i, f := range files {
		source := filepath.Join(local, strconv.Itoa(i))
		if err := os.WriteFile(source, []byte(f.content), 0o600); err != nil {
			return err
		}
		uploads = append(uploads, drive.Upload{Source: source, Path: f.path})
	}
	uploader := drive.New(c.Drive, drive.Options{Cluster: cluster.Cluster, CA: []byte(cluster.CA)})
	defer uploader.Close()
	_, err = uploader.Put(ctx, drive.Each(uploads...))
	return err
}

// series returns a century of yearly values as CSV.
func series(column string, trend float64) string {
	var text strings.Builder
	fmt.Fprintf(&text, "year,%s\n", column)
	for year := range 100 {
		fmt.Fprintf(&text, "%d,%.3f\n", 2000+year, trend*float64(year)+0.1*math.Sin(float64(year)))
	}
	return text.String()
}
