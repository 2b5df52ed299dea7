package driveapi

import (
	"cmp"
	"context"
	"errors"
	"mime"
	"path"
	"strings"
	"time"

	"acquired/fsm/drive"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/filestore"
	"acquired/server/transport/call"
)

// inlineTypes are the only file types that a browser may display, because they cannot contain a script. All other
// types, including HTML, SVG and PDF, are sent as attachments.
var inlineTypes = map[string]string{
	".png": "image/png", ".jpg": "image/jpeg", ".jpeg": "image/jpeg", ".gif": "image/gif", ".webp": "image/webp", ".avif": "image/avif",
	".mp4": "video/mp4", ".webm": "video/webm", ".mp3": "audio/mpeg", ".ogg": "audio/ogg", ".wav": "audio/wav",
	".txt": plainText, ".log": plainText, ".md": plainText, ".out": plainText, ".err": plainText,
}

const plainText = "text/plain; charset=utf-8"

// presentation returns the Content-Type and Content-Disposition of a file, by its name alone.
func presentation(name string) (contentType, disposition string) {
	contentType, inline := inlineTypes[strings.ToLower(path.Ext(name))]
	disposition = "attachment"
	if inline {
		disposition = "inline"
	}
	return cmp.Or(contentType, "application/octet-stream"), mime.FormatMediaType(disposition, map[string]string{"filename": name})
}

// downloadOf describes a version for Tier.Send, Tier.Read and Tier.Check, which verify its size and hash.
func downloadOf(c *drive.Content) filestore.Download {
	d := filestore.Download{Key: drive.ObjectKey(c.Object.Number), Size: int64(c.Object.Size), SHA256: c.Object.SHA256[:], Relay: c.Relay}
	d.ContentType, d.Disposition = presentation(c.File.Name)
	return d
}

// Sign returns a signed download URL for each file.
func (a *API) Sign(ctx context.Context, req *pb.SignDownloadRequest) (*pb.SignDownloadResponse, error) {
	if err := drive.CheckBatch("files", len(req.Files)); err != nil {
		return nil, err
	}
	if req.Suspect {
		if err := a.checkSuspect(ctx, req.Files); err != nil {
			return nil, err
		}
	}
	v, err := a.latest(ctx, call.Of(ctx).Caller)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	call.SetIndex(ctx, v.Index)
	access, open, res := drive.AccessOf(v), a.tiers(v), &pb.SignDownloadResponse{}
	var coldChecks, audits []func() error
	for _, asked := range req.Files {
		c, err := access.Content(asked)
		if err != nil {
			return nil, err
		}
		tier, err := open.get(c.Object.Tier)
		if err == nil {
			err = tier.Ready(ctx)
		}
		if err != nil {
			return nil, err
		}
		get := downloadOf(&c)
		get.Relay = get.Relay || req.Relay
		get.Grant = encodeGrant(v, &statev1.DriveGrant{Version: c.File.Version, Share: c.Share.String()})
		signed, err := tier.SignGet(ctx, get)
		if err != nil {
			return nil, err
		}
		res.Downloads = append(res.Downloads, &pb.DriveDownload{File: c.File, Request: transferOf(signed)})
		// A tier (a class of storage in a store) with a wait time is an archive, whose files may not be readable yet.
		if tier.Wait > 0 {
			coldChecks = append(coldChecks, func() error { return checkWarm(ctx, tier, &c) })
		}
		if c.Audit {
			audits = append(audits, func() error { return a.recordRead(ctx, asked.Path, c.File.Version) })
		}
	}
	if err := inParallel(coldChecks); err != nil {
		return nil, err
	}
	if err := inParallel(audits); err != nil {
		return nil, err
	}
	return res, nil
}

func (a *API) recordRead(ctx context.Context, file, version string) error {
	own := *call.Of(ctx) // SubmitAnywhere sets its request id
	return a.server.SubmitAnywhere(call.With(ctx, &own), drive.RecordRead.Definition,
		&statev1.FileReadRequest{File: &pb.StatFileRequest{Path: file, Version: version}})
}

// checkWarm returns an error if the file must first be retrieved from an archive.
func checkWarm(ctx context.Context, tier *filestore.Tier, c *drive.Content) error {
	if tier.Wait == 0 {
		return nil
	}
	object, err := tier.Stat(ctx, drive.ObjectKey(c.Object.Number))
	if err != nil || !object.Archived {
		return explainMissing(c, err)
	}
	wait := time.Duration(tier.Wait).String()
	return fault.Conflict.New(`%s is archived in tier %s: run "acquired drive warm", and it will be readable in about %s`, c.File.Path, tier.Name, wait).
		With("cold", wait).With("path", c.File.Path)
}

// explainMissing turns an error about a missing or corrupt stored object into a "damaged" error that names the file.
// A lost object would otherwise look like a file that does not exist.
func explainMissing(c *drive.Content, err error) error {
	if errors.Is(err, fault.NotFound) {
		return drive.Damaged(c.File, filestore.Missing)
	}
	if damage := filestore.DamageOf(err); damage != "" {
		return drive.Damaged(c.File, damage)
	}
	return err
}

// Warm asks the store to retrieve an archived file. It does nothing for a file that is not archived.
func (a *API) Warm(ctx context.Context, req *pb.WarmFileRequest) (*pb.WarmFileResponse, error) {
	const maxDays, defaultDays = 365, 7
	if req.Days > maxDays {
		return nil, fault.Invalid.New("cannot keep a file warm (restored from the archive tier) for %d days: the limit is %d", req.Days, maxDays)
	}
	v, err := a.latest(ctx, call.Of(ctx).Caller)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	call.SetIndex(ctx, v.Index)
	c, err := drive.AccessOf(v).Content(&pb.StatFileRequest{Path: req.Path, Version: req.Version})
	if err != nil {
		return nil, err
	}
	tier, err := a.stores.Tier(v, c.Object.Tier)
	if err != nil {
		return nil, err
	}
	res, key := &pb.WarmFileResponse{ReadyUnixNanos: a.server.Clock().Now().UnixNano()}, drive.ObjectKey(c.Object.Number)
	if tier.Wait == 0 && tier.Class == "" {
		return res, nil
	}
	object, err := tier.Stat(ctx, key)
	if err == nil && object.Archived {
		res.ReadyUnixNanos += tier.Wait
		err = tier.Restore(ctx, key, int(cmp.Or(req.Days, defaultDays)))
	}
	return res, explainMissing(&c, err)
}
