package main

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

func useKeys(ctx context.Context, name, contextFile string) error {
	c, err := client.Open(ctx, contextFile)
	if err != nil {
		return err
	}
	defer c.Close()

	if err := inspectNamedKey(ctx, c, name); err != nil {
		return err
	}
	return confirmBackup(ctx, c)
}

// inspectNamedKey creates a key with a name, which Inspect must return.
func inspectNamedKey(ctx context.Context, c *client.Client, name string) error {
	key, err := c.Identity.CreateAccessKey(ctx, &pb.CreateAccessKeyRequest{Principal: "/user/tomas", Name: name})
	if err != nil {
		return fmt.Errorf("create a key: %w", err)
	}
	res, err := c.Identity.Inspect(ctx, &pb.InspectRequest{Token: key.Id + ":" + key.Secret})
	if err != nil {
		return fmt.Errorf("inspect the key: %w", err)
	}
	if !res.Valid || res.GetAccessKey().GetName() != name {
		return fmt.Errorf("got %v, want a valid key named %s", res, name)
	}
	_, err = c.Identity.RemoveAccessKey(ctx, &pb.RemoveAccessKeyRequest{Principal: "/user/tomas", Id: key.Id})
	return err
}

// confirmBackup reads a whole snapshot, and tells the cluster that it is stored.
func confirmBackup(ctx context.Context, c *client.Client) error {
	stream, err := c.Cluster.SaveSnapshot(ctx, &pb.SaveSnapshotRequest{WillConfirm: true})
	if err != nil {
		return fmt.Errorf("save a snapshot: %w", err)
	}
	var snapshot bytes.Buffer
	for {
		chunk, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("read the snapshot: %w", err)
		}
		snapshot.Write(chunk.Data)
	}
	index, err := indexOf(&snapshot)
	if err != nil {
		return fmt.Errorf("inspect the snapshot: %w", err)
	}
	_, err = c.Cluster.ConfirmBackup(ctx, &pb.ConfirmBackupRequest{SnapshotIndex: index})
	return err
}

// indexOf reads the manifest of a snapshot, which is the first file of a tar archive.
func indexOf(snapshot io.Reader) (uint64, error) {
	files := tar.NewReader(snapshot)
	if _, err := files.Next(); err != nil {
		return 0, err
	}
	var manifest struct {
		Index uint64 `json:"index"`
	}
	err := json.NewDecoder(files).Decode(&manifest)
	return manifest.Index, err
}
