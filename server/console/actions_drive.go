package console

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
	"acquired/server/shared/textfile"
)

// This file defines the forms that create, resize, prepay and remove a drive.

var driveActions = map[string]action{
	"create-drive": {
		title: "New drive", call: pb.Drive_Create_FullMethodName, allowed: mayCreateDrive, button: "Create drive",
		inputs: append(prepayInputs(input{field: "path", label: "Project and name", help: "Such as climate/results.", under: "/drive", creates: true}, true),
			input{field: "tier", label: "Storage tier", help: "It decides the price. Without one, the default tier is used.", suggest: storageTiers, optional: true}),
		facts: quoteNewDrive, previewsFacts: true, send: sendDriveSettings,
		done: "Created {path}.", answer: confirmPrepayment, next: toFile,
	},
	"resize-drive": {
		title: "Change the size of {path}", call: pb.Drive_Change_FullMethodName, allowed: requires("Admin", "path"), button: "Change size",
		inputs: []input{ofFile, {
			field: "settings.size_bytes", label: "New fixed size", kind: driveSizeKind,
			help: "Such as 2 TiB. It is billed in full. With 0, the drive takes the space that it needs.",
		}},
		facts: driveFacts, send: sendDriveSettings,
		done: "Changed the size of {path}.", next: toFile,
	},
	"prepay-drive": {
		title: "Prepay {path}", call: pb.Drive_Change_FullMethodName, allowed: mayInDrive("Admin"), button: "Prepay",
		intro:  "The drive's size is then fixed until the term ends. Removing the drive releases what is still reserved.",
		inputs: prepayInputs(ofFile, false), facts: quotePrepayment, previewsFacts: true, send: sendDriveSettings,
		done: "Prepaid {path}.", answer: confirmPrepayment, next: toFile,
	},
	"remove-drive": {
		title: "Remove the drive {path}", call: pb.Drive_Remove_FullMethodName, allowed: requires("Admin", "path"), button: "Remove drive",
		inputs: []input{ofFile}, facts: driveRemovalFacts, send: removeDrive, answer: confirmRemovedDrive,
		warning: "The drive is removed, with its shares, links and grants. It must be empty, and so must its trash.",
		done:    "Removed {path}.", next: to("/files/"),
	},
}

// mayCreateDrive reports whether the user may create the typed drive or, before one is typed, any drive.
func mayCreateDrive(v *visit, vs values) (bool, error) {
	if vs["path"] != "" {
		parent := path.Dir(vs["path"])
		if outer, _ := v.driveOf(parent); outer != nil { // the API decides after an error
			return v.can("Admin", outer.Path)
		}
		return v.mayAddDriveTo("/project" + strings.TrimPrefix(parent, "/drive"))
	}
	projects, isComplete, err := fetchUpTo(1, v.projectsIn(&pb.ProjectsRequest{}))
	if err != nil || !isComplete || len(projects) > rows {
		return true, err // too many to check
	}
	for _, project := range projects {
		if allowed, err := v.mayAddDriveTo(project.Path); allowed || err != nil {
			return allowed, err
		}
	}
	return false, nil
}

// mayAddDriveTo checks a project's directory of drives, or the project itself while it has none.
func (v *visit) mayAddDriveTo(project string) (bool, error) {
	directory := "/drive" + strings.TrimPrefix(project, "/project")
	res, err := v.acl.Check(v.Context(), &pb.CheckRequest{Operation: "Write", Path: directory})
	if err != nil || res.Allowed {
		return res.GetAllowed(), err
	}
	return v.can("Write", project)
}

// storageTiers returns all tiers to a storage administrator, and to others those of the drives that they can read.
func storageTiers(v *visit) ([]string, error) {
	tiers, err := pricing.StoreTiers(v.Context(), pb.NewBucketClient(v.Caller))
	if !isHidden(err) {
		return tiers, err
	}
	drives, _, err := v.drivesUnder("")("", maxItems)
	for _, drive := range drives {
		if drive.Tier != "" {
			tiers = append(tiers, drive.Tier)
		}
	}
	slices.Sort(tiers)
	return slices.Compact(tiers), err
}

// driveSettingsRequest creates or changes a drive.
type driveSettingsRequest interface {
	GetPath() string
	GetSettings() *pb.DriveSettings
}

func sendDriveSettings(v *visit, req proto.Message) (proto.Message, error) {
	res, err := applyDriveSettings(v.once(), v.drive, req.(driveSettingsRequest))
	return res, v.explainDriveRefusal(err, req.(driveSettingsRequest))
}

func applyDriveSettings(ctx context.Context, drives pb.DriveClient, req driveSettingsRequest) (*pb.DriveResponse, error) {
	if create, isNew := req.(*pb.CreateDriveRequest); isNew {
		return drives.Create(ctx, create)
	}
	return drives.Change(ctx, req.(*pb.ChangeDriveRequest))
}

// explainDriveRefusal rewords an unknown tier, a missing price and a lack of space. It returns other errors as they are.
func (v *visit) explainDriveRefusal(err error, req driveSettingsRequest) error {
	refusal := formRefusal(err)
	switch {
	case refusal == nil:
		return err
	case refusal.Kind == fault.NotFound && refusal.Details["tier"] != "":
		advice := "leave it empty for the default tier"
		if tiers, _ := storageTiers(v); len(tiers) > 0 { // the advice holds without them
			advice = "enter one such as " + strings.Join(tiers, ", ") + ", or " + advice
		}
		return fault.NotFound.New("there is no such tier: %s", advice).With("field", "tier")
	case refusal.Kind == fault.NotFound && refusal.Details["plan"] != "":
		return fault.NotFound.New("this storage tier has no price, so there is nothing to prepay").With("field", "paid_until")
	case req.GetSettings().GetSizeBytes() == 0:
		return err
	}
	return v.explainLackOfSpace(v.Context(), err, req.GetPath(), textfile.FormatSize(req.GetSettings().GetSizeBytes()))
}

// typedDriveSettings returns the settings of a form that has been read. It returns nil unless they prepay a term.
func typedDriveSettings(vs values) *pb.DriveSettings {
	until, err := parseDate(vs["paid_until"], 24*time.Hour)
	if err != nil || until == 0 {
		return nil
	}
	settings := &pb.DriveSettings{PaidUntilUnixNanos: until, Payer: vs["payer"]}
	if vs["size_bytes"] == "" {
		return settings
	}
	size, err := strconv.ParseUint(vs["size_bytes"], 10, 64)
	if err != nil {
		return nil
	}
	settings.SizeBytes = &size
	return settings
}

func quoteNewDrive(v *visit, vs values) ([]field, error) {
	return v.quoteTerm(&pb.CreateDriveRequest{Path: vs["path"], Tier: vs["tier"], Settings: typedDriveSettings(vs)}), nil
}

func quotePrepayment(v *visit, vs values) ([]field, error) {
	return v.quoteTerm(&pb.ChangeDriveRequest{Path: vs["path"], Settings: typedDriveSettings(vs)}), nil
}

// quoteTerm returns what a prepaid term would cost, from a dry run. Only the Preview button asks for it.
func (v *visit) quoteTerm(req driveSettingsRequest) []field {
	if req.GetSettings() == nil || !v.PostForm.Has(previewInput) {
		return nil
	}
	tx := client.NewTransaction(v.Caller)
	res, _ := applyDriveSettings(v.Context(), tx.Drive, req) // DryRun reports the error
	if err := fault.WithoutStep(tx.DryRun(v.Context())); err != nil {
		return []field{{"Cost", "unknown: " + sentence(fault.Message(v.explainDriveRefusal(err, req)))}}
	}
	return []field{{"Cost", unit.Amount(res.Drive.PrepaidAmount, res.Drive.Asset)}, {"Reserved from", prepayer(res.Drive)}}
}

func prepayer(d *pb.DriveInfo) string { return cmp.Or(d.Settings.GetPayer(), "the project's funds") }

func driveFacts(v *visit, vs values) ([]field, error) {
	drive, err := v.drive.Describe(v.Context(), &pb.DrivePathRequest{Path: vs["path"]})
	if err != nil {
		return nil, err
	}
	size := "none"
	if bytes := drive.Settings.GetSizeBytes(); bytes > 0 {
		size = textfile.FormatSize(bytes)
	}
	return []field{{"Fixed size", size}, {"In use", textfile.FormatSize(usedBytes(drive))}}, nil
}

func driveRemovalFacts(v *visit, vs values) ([]field, error) {
	drive, err := v.drive.Describe(v.Context(), &pb.DrivePathRequest{Path: vs["path"]})
	if release := describeRelease(drive); release != "" {
		return []field{{"Prepaid term", release}}, nil
	}
	return nil, err
}

// removeDrive returns the drive as it was, or a nil one if the user could not read it.
func removeDrive(v *visit, req proto.Message) (proto.Message, error) {
	removal := req.(*pb.RemoveDriveRequest)
	drive, _ := v.drive.Describe(v.Context(), &pb.DrivePathRequest{Path: removal.Path}) // the removal reports an error
	_, err := v.drive.Remove(v.once(), removal)
	return drive, err
}

func confirmRemovedDrive(_ *visit, vs values, res proto.Message) (done string, warnings []string) {
	if release := describeRelease(res.(*pb.DriveInfo)); release != "" {
		return "Removed " + vs["path"] + ". " + release, nil
	}
	return "", nil
}

// describeRelease says what happens to a prepaid term when its drive is removed. It returns "" if the drive is not prepaid.
func describeRelease(d *pb.DriveInfo) string {
	if d.GetSettings().GetPaidUntilUnixNanos() == 0 {
		return ""
	}
	return fmt.Sprintf("Of the reserved %s, the time used so far is charged, and the rest is released to %s.",
		unit.Amount(d.ReservedAmount, d.Asset), prepayer(d))
}

// driveSizeKind is a number of bytes, typed with a unit.
var driveSizeKind = &kind{
	read: func(_ *visit, _ values, typed string) (string, error) {
		if err := requireSizeUnit(unit.Bytes, typed); err != nil {
			return "", err
		}
		bytes, err := unit.Bytes.Parse(typed)
		return strconv.FormatUint(bytes, 10), err
	},
}

// prepayInputs returns the inputs of a form that can prepay a drive, after the one for its path.
func prepayInputs(path input, optional bool) []input {
	return []input{
		path,
		{field: "settings.size_bytes", label: "Fixed size", help: "Such as 2 TiB. It is billed in full, and prepaying requires it.", kind: driveSizeKind, optional: true},
		{field: "settings.paid_until_unix_nanos", label: "Last prepaid day", help: "In UTC. Reserves the whole term at today's price, which Preview shows.", inclusive: true, optional: optional},
		{field: "settings.payer", label: "Prepay from account", help: "Without one, the project's funds pay.", under: "/account", optional: true},
	}
}

// confirmPrepayment is the answer of those forms.
func confirmPrepayment(_ *visit, _ values, res proto.Message) (done string, warnings []string) {
	return describePrepayment(res.(*pb.DriveResponse).Drive), nil
}

// describePrepayment returns "" for a drive without a prepaid term.
func describePrepayment(d *pb.DriveInfo) string {
	s := d.GetSettings()
	if s.GetPaidUntilUnixNanos() == 0 {
		return ""
	}
	return fmt.Sprintf("%s is prepaid for %s until %s. The term costs %s, and %s is reserved from %s.",
		d.Path, textfile.FormatSize(s.GetSizeBytes()), timeText(s.PaidUntilUnixNanos),
		unit.Amount(d.PrepaidAmount, d.Asset), unit.Amount(d.ReservedAmount, d.Asset), prepayer(d))
}

// Prepayment describes the drive's prepaid term, if it has one.
func (p folderPage) Prepayment() string { return describePrepayment(p.Drive) }
