package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/proto/nameclash"
	"acquired/server/shared/textfile"
)

var (
	ofFile   = input{field: "path", fixed: true}
	toFile   = func(vs values) string { return filePage(vs["path"]) }
	toFolder = func(vs values) string { return filePage(parentFolder(vs["path"])) }
)

// filePathKind is the path of a file or folder. One that leads through a share is shown with the share's name.
var filePathKind = &kind{say: func(v *visit, _ values, path string) string {
	share, _ := v.shareOfPath(path) // the path as it is will do
	return pathInShare(share, path)
}}

var fileActions = merged(shareActions, moveActions, destroyActions, driveActions, map[string]action{
	"create-folder": {
		title: "New folder in {path}", call: pb.Drive_Op_FullMethodName,
		inputs:  []input{{field: "steps.0.mkdir", as: "path", fixed: true, kind: filePathKind}, {field: "steps.1.mkdir", as: "name", label: "Name"}},
		prepare: prepareNewFolder,
		done:    "Created the folder {name}.", next: toFile,
	},
	"remove-file": {
		title: "Move to the trash", call: pb.Drive_Op_FullMethodName, facts: removalFacts, button: "Move to the trash",
		inputs:  []input{{field: "steps.0.remove", as: "path", fixed: true, kind: filePathKind}},
		warning: "{path} disappears for everybody. It can be restored from the drive's trash until that expires.",
		done:    "Moved {path} to the trash.", answer: confirmRemoval, next: toFolder,
	},
	"restore-file": {
		title: "Restore {path}", call: pb.Drive_Op_FullMethodName, button: "Restore",
		inputs: []input{
			// The entry's path may lead into an inner drive, which has another trash.
			{as: "path", fixed: true}, {field: "steps.0.restore.path", as: "drive", fixed: true}, {field: "steps.0.restore.id", fixed: true},
			{field: "steps.0.restore.to", label: "Restore as", help: "If the old name is taken: a new name in the same folder, or a full path. If the folder has moved to another drive: a full path.", kind: restoredPathKind, optional: true},
			{field: "keep_shares", label: "Switch its public links on again, and keep its shares in another drive"},
		},
		send: restoreFile, detour: trashedLinkDetour,
		answer: func(_ *visit, vs values, _ proto.Message) (string, []string) {
			if vs["to"] == "" {
				return "", nil
			}
			return "Restored " + vs["path"] + " as " + vs["to"] + ".", nil
		},
		done: "Restored {path}.", next: func(vs values) string { return filePage(parentFolder(cmp.Or(vs["to"], vs["path"]))) },
	},
	"restore-version": {
		title: "Restore an older version of {path}", call: pb.Drive_Op_FullMethodName, facts: versionFacts, button: "Restore",
		inputs: []input{{field: "steps.0.revert.path", fixed: true}, {field: "steps.0.revert.version", fixed: true}},
		done:   "Restored the version. The one that it replaced is kept as an older version.", next: toFile,
	},
	"lend-key": {
		title: "S3 credentials for {path}", call: pb.Bucket_Lend_FullMethodName, button: "Get credentials",
		inputs: []input{ofFile, {field: "operations", label: "Permissions", choices: []string{"Read", "Read, Write"}}},
		done:   "These temporary credentials work with any S3 client. Save them now: you cannot look them up later.", next: to("/files/"),
		secrets: func(_ *visit, m proto.Message) ([]field, error) {
			key := m.(*pb.LendResponse)
			return []field{
				{"Location", "s3://" + key.Bucket + "/" + key.Prefix}, {"Expires", timeText(key.ExpiresUnixNanos)},
				{"AWS_ENDPOINT_URL", key.Endpoint}, {"AWS_REGION", key.Region}, {"AWS_ACCESS_KEY_ID", key.AccessKeyId},
				{"AWS_SECRET_ACCESS_KEY", key.SecretAccessKey}, {"AWS_SESSION_TOKEN", key.SessionToken},
			}, nil
		},
	},
})

func prepareNewFolder(v *visit, m proto.Message) error {
	// The two inputs arrive as two steps. Join the parent folder and the new name into a single step.
	req := m.(*pb.DriveOpRequest)
	name := norm.NFC.String(req.Steps[1].GetMkdir())
	parent := strings.TrimSuffix(req.Steps[0].GetMkdir(), "/") + "/"
	if err := v.checkFolderExists(v.Context(), parent); err != nil {
		return err
	}
	folder := parent + name
	req.Steps = []*pb.FileStep{{Step: &pb.FileStep_Mkdir{Mkdir: folder}}}
	// The API accepts a folder that exists.
	_, err := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: strings.TrimSuffix(folder, "/") + "/"})
	if err == nil {
		return fault.Exists.New("the folder %s already exists", fault.Quote(name)).With("field", "name")
	}
	if !isHidden(err) && !isInvalid(err) {
		return err
	}
	return nameclash.CheckNewFolder(v.Context(), v.drive.Stat, folder)
}

func fileFacts(v *visit, vs values) ([]field, error) {
	file, err := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: vs["path"]})
	return sizeFacts(file), err
}

// removalFacts adds the shares and links that stop working in the trash.
func removalFacts(v *visit, vs values) ([]field, error) {
	facts, err := fileFacts(v, vs)
	if err != nil {
		return facts, err
	}
	shares, err := v.sharesAtOrBelow(vs["path"], vs["path"])
	active := slices.DeleteFunc(shares, func(s *pb.DriveShare) bool { return s.Inactive != "" })
	for i, s := range active {
		switch {
		case i == maxRemainingShares:
			return append(facts, field{"Stops working", fmt.Sprintf("%d more: see Who has access", len(active)-i)}), err
		case s.Link:
			facts = append(facts, field{"Stops working", "the public link to " + s.Path})
		default:
			facts = append(facts, field{"Stops working", "the share of " + s.Path + " with " + v.recipientsText(s.With)})
		}
	}
	return facts, err
}

// sharesAtOrBelow returns the shares of a path and of what is below it, also in the trash, as far as the user may list
// them. inDrive is any path in their drive.
func (v *visit) sharesAtOrBelow(inDrive, path string) ([]*pb.DriveShare, error) {
	drive, err := v.driveOf(inDrive)
	if drive == nil {
		return nil, err
	}
	shares, _, err := fetchUpTo(maxFetches, v.sharesOf(drive.Path))
	top := strings.TrimSuffix(path, "/")
	return slices.DeleteFunc(shares, func(s *pb.DriveShare) bool { return !isAtOrBelow(s.Path, top) }), err
}

// trashedLinkDetour leads to the form that ends a link of the entry, which has no page of its own in the trash.
func trashedLinkDetour(v *visit, vs values) *detour {
	shares, _ := v.sharesAtOrBelow(vs["drive"], vs["path"]) // the API refuses to switch on a link unasked
	for _, s := range shares {
		if !s.Link || s.Inactive == "" {
			continue
		}
		// If another file has taken the path, the link may be that file's.
		if _, err := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: s.Path}); isHidden(err) {
			text := "There is a public link to " + s.Path + ". To restore without it, end it first:"
			return &detour{text, "Stop sharing", formAddress("end-share", "id", s.Id, "path", vs["drive"]+"/")}
		}
	}
	return nil
}

func sizeFacts(file *pb.DriveFile) []field {
	size := field{"Size", textfile.FormatSize(file.GetSize())}
	if file.GetFolder() {
		return []field{{"Files", strconv.FormatUint(file.Files, 10)}, size}
	}
	return []field{size}
}

// checkFolderExists refuses to add to a folder that is gone, which the API would create again. Other errors are left to
// the write itself, which does not require Read.
func (v *visit) checkFolderExists(ctx context.Context, folder string) error {
	_, err := v.drive.Stat(ctx, &pb.StatFileRequest{Path: folder})
	if errors.Is(err, fault.NotFound) {
		return outdated("the folder was renamed or moved to the trash, or you can no longer see it")
	}
	if isHidden(err) || isInvalid(err) {
		return nil
	}
	return err
}

// restoredPathKind is where an entry of the trash is restored. A name alone stays in the entry's folder.
var restoredPathKind = &kind{read: func(_ *visit, vs values, typed string) (string, error) {
	if strings.Contains(strings.TrimSuffix(typed, "/"), "/") {
		return typed, nil
	}
	return parentFolder(vs["path"]) + norm.NFC.String(typed), nil
}}

// restoreFile reports a path that is taken or required beside the input that can change it.
func restoreFile(v *visit, req proto.Message) (proto.Message, error) {
	res, err := v.drive.Op(v.once(), req.(*pb.DriveOpRequest))
	refusal, isFault := errors.AsType[*fault.Fault](err)
	if isFault && (refusal.Kind == fault.Exists || refusal.Details["reason"] == "folder_moved") {
		return nil, aboutInput(err, "to")
	}
	return res, askToKeepShares(err, "a share or public link would open these files again", "Shares and links, on the drive's page")
}

// mayInDrive returns a check for a permission on the drive that contains the form's file. Files are not nodes of the
// access tree, so the check walks up the path to the first node that the user can see.
func mayInDrive(operation string) func(*visit, values) (bool, error) {
	return func(v *visit, vs values) (bool, error) {
		for path := vs["path"]; len(path) > len("/drive/"); path = parentFolder(path) {
			res, err := v.acl.Check(v.Context(), &pb.CheckRequest{Operation: operation, Path: strings.TrimSuffix(path, "/")})
			if res.GetVisible() || err != nil && !isInvalid(err) {
				return res.GetAllowed(), err
			}
		}
		return false, nil
	}
}
