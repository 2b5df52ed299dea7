package console

import (
	"errors"
	"strings"

	"golang.org/x/text/unicode/norm"
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/proto/nameclash"
)

// This file defines the forms that rename and move a file or folder. Both are a move step of the API.

var movedFile = input{field: "steps.0.move.from", as: "path", fixed: true, kind: filePathKind}

var moveActions = map[string]action{
	"rename-file": {
		title: "Rename {path}", call: pb.Drive_Op_FullMethodName, button: "Rename",
		intro:   "It keeps its versions, shares and public links.",
		inputs:  []input{movedFile, {field: "steps.0.move.to", as: "name", label: "New name"}},
		initial: func(_ *visit, vs values) (values, error) { return values{"name": fileName(vs["path"])}, nil },
		prepare: prepareRename, send: sendMove("name"),
		done: "Renamed {path} to {name}.", next: toFolder,
	},
	"move-file": {
		title: "Move {path}", call: pb.Drive_Op_FullMethodName, button: "Move",
		intro: "It keeps its versions. The shares and links of its new folder open it, and those of its old folder no longer do. " +
			"In another drive, everybody who can read that drive can read it.",
		inputs: []input{
			movedFile,
			{field: "steps.0.move.to", as: "folder", label: "To folder", help: "Such as paper in this drive, or climate/data/paper in any drive.", kind: destinationKind},
			{field: "keep_shares", label: "In another drive, keep its own shares and public links"},
		},
		prepare: prepareMove, send: sendMove("folder"),
		done: "Moved {path} to {folder}.", answer: confirmMove, next: afterMove,
	},
}

func afterMove(vs values) string {
	if vs["folder"] == "" {
		return toFile(vs)
	}
	return filePage(vs["folder"])
}

// confirmMove offers the way back, and says who can read what has moved to another drive.
func confirmMove(v *visit, vs values, _ proto.Message) (done string, warnings []string) {
	former := parentFolder(vs["path"])
	v.offerUndoForm("move-file", "path", vs["folder"]+strings.TrimPrefix(vs["path"], former), "folder", former)
	from, _ := v.driveOf(former) // the form has said it too
	into, _ := v.driveOf(vs["folder"])
	if into != nil && into.Path != from.GetPath() {
		warnings = append(warnings, "everybody who can read "+into.Path+" can now read it: see Who has access")
	}
	return "", warnings
}

// moveIn returns the only step of a form's request.
func moveIn(req proto.Message) *pb.MoveFile { return req.(*pb.DriveOpRequest).Steps[0].GetMove() }

// prepareRename turns the typed name into a path.
func prepareRename(v *visit, req proto.Message) error {
	move := moveIn(req)
	name := norm.NFC.String(move.To)
	switch {
	case strings.Contains(name, "/"):
		return fault.Invalid.New("a name cannot contain a slash: to change the folder, choose Move").With("field", "name")
	case name == fileName(move.From):
		return fault.Invalid.New("it has this name already").With("field", "name")
	}
	move.To = parentFolder(move.From) + name
	return v.checkNameIsFree(move, "name")
}

// prepareMove adds the name to the typed folder. That must exist, because the API would create a mistyped one.
func prepareMove(v *visit, req proto.Message) error {
	move := moveIn(req)
	folder, err := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: move.To})
	if errors.Is(err, fault.NotFound) || isInvalid(err) {
		return fault.NotFound.New("there is no such folder, or you cannot see it: enter its full path, or create it first").With("field", "folder")
	}
	if err != nil {
		return err
	}
	if folder.Path == parentFolder(move.From) {
		return fault.Invalid.New("it is in this folder already").With("field", "folder")
	}
	move.To = folder.Path + fileName(move.From)
	return v.checkNameIsFree(move, "folder")
}

// checkNameIsFree refuses a move that would give a file and a folder the same name.
func (v *visit) checkNameIsFree(move *pb.MoveFile, input string) error {
	check := nameclash.CheckNewFile
	if strings.HasSuffix(move.From, "/") {
		check = nameclash.CheckNewFolder
	}
	err := check(v.Context(), v.drive.Stat, move.To)
	if errors.Is(err, fault.Conflict) {
		return aboutInput(err, input)
	}
	return err
}

// sendMove returns an action.send function that shows a refused destination beside the named input.
func sendMove(input string) func(*visit, proto.Message) (proto.Message, error) {
	return func(v *visit, req proto.Message) (proto.Message, error) {
		res, err := v.drive.Op(v.once(), req.(*pb.DriveOpRequest))
		if errors.Is(err, fault.Exists) {
			return nil, fault.Exists.New("the folder already has something named %s", fault.Quote(fileName(moveIn(req).To))).With("field", input)
		}
		err = v.explainLackOfSpace(v.Context(), err, moveIn(req).To, "it")
		return res, askToKeepShares(err, "a share or public link would still open these files in their new drive", "Who has access")
	}
}

// askToKeepShares rewords the refusal of a change that needs the checkbox keep_shares. It returns other errors as they are.
// listedUnder names the place that has the share.
func askToKeepShares(err error, consequence, listedUnder string) error {
	refusal := formRefusal(err)
	if refusal == nil || refusal.Details["reason"] != "shared" {
		return err
	}
	return fault.Conflict.New("%s: tick this box to keep it, or stop it first under %s", consequence, listedUnder).With("field", "keep_shares")
}

// destinationKind is a folder, with a trailing slash. Inside a share, it is written with the share's name.
var destinationKind = &kind{
	read: func(v *visit, vs values, typed string) (string, error) {
		folder := strings.TrimSuffix(norm.NFC.String(typed), "/") + "/"
		share, err := v.shareOfPath(vs["path"])
		if below, isInside := strings.CutPrefix(folder, share.GetName()+"/"); share != nil && isInside {
			return share.Path + "/" + below, nil
		}
		if err != nil || strings.HasPrefix(folder, "/") || shareID(folder) != "" {
			return folder, err
		}
		return v.findShortFolder(folder, vs["path"])
	},
	adjust: func(v *visit, vs values, c *control) (err error) {
		c.Suggestions, err = v.suggestDestinations(vs["path"])
		return err
	},
	say: filePathKind.say,
}

// findShortFolder looks for a relative path beside the moved file, at the top of its drive, and below /drive. It refuses
// one that fits several folders, and returns one that fits none as it is.
func (v *visit) findShortFolder(short, moved string) (string, error) {
	drive, err := v.driveOf(moved)
	if err != nil {
		return "", err
	}
	bases := []string{parentFolder(moved), "/drive/"}
	if drive != nil && drive.Path+"/" != bases[0] {
		bases = append(bases, drive.Path+"/")
	}
	var found []string
	for _, base := range bases {
		folder, err := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: base + short})
		if err == nil {
			found = append(found, folder.Path)
		} else if !isHidden(err) && !isInvalid(err) {
			return "", err
		}
	}
	switch len(found) {
	case 0:
		return short, nil
	case 1:
		return found[0], nil
	}
	return "", fault.Invalid.New("this can mean %s: enter the full path", strings.Join(found, " or "))
}

// suggestDestinations returns the first folders of the drive or share that has a file or folder.
func (v *visit) suggestDestinations(moved string) (folders []string, err error) {
	share, err := v.shareOfPath(moved)
	if err != nil {
		return nil, err
	}
	top := share.GetPath() + "/"
	if share == nil {
		drive, err := v.driveOf(moved)
		if drive == nil {
			return nil, err
		}
		top = drive.Path + "/"
	}
	below, _, err := fetchUpTo(maxFilterFetches, v.filesIn(top, true))
	for _, f := range append([]*pb.DriveFile{{Path: top, Folder: true}}, below...) {
		isElsewhere := f.Path != parentFolder(moved) && f.Path != moved && !isFolderAbove(moved, f.Path)
		if f.Folder && isElsewhere && len(folders) < maxSuggestions {
			folders = append(folders, pathInShare(share, f.Path))
		}
	}
	return folders, err
}
