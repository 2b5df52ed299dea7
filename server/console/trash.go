package console

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file has the page of a drive's trash, and moves files there and back.

// trashPage returns the URL of the trash of a drive.
func trashPage(drive string) string { return address("/files/trash", "path", drive) }

// trashListing is the trash of a drive, newest entry first.
type trashListing struct {
	Drive  *pb.DriveInfo
	Crumbs []crumb
	// Text filters the entries by their former path.
	Text    string
	Entries list[*pb.TrashEntry]
	// TooLarge reports that the newest entries are missing, because the API lists the oldest first.
	TooLarge              bool
	Writable, Administers bool
}

func showTrash(v *visit) error {
	drive, err := v.drive.Describe(v.Context(), &pb.DrivePathRequest{Path: v.URL.Query().Get("path")})
	if err != nil {
		return err
	}
	top := drive.Path + "/"
	page := trashListing{Drive: drive, Text: v.searched(), Crumbs: append(fileCrumbs(top), crumb{fileName(top), filePage(top)})}
	if page.Writable, err = v.can("Write", drive.Path); err != nil {
		return err
	}
	if page.Administers, err = v.can("Admin", drive.Path); err != nil {
		return err
	}
	entries, isComplete, err := fetchUpTo(maxFetches, func(cursor string, limit uint32) ([]*pb.TrashEntry, string, error) {
		res, err := v.drive.Trash(v.Context(), &pb.DrivePageRequest{Path: drive.Path, Cursor: cursor, Limit: limit})
		isOther := func(e *pb.TrashEntry) bool { return !matches(page.Text, strings.TrimPrefix(e.Path, top)) }
		return slices.DeleteFunc(res.GetEntries(), isOther), res.GetCursor(), err
	})
	if err != nil {
		return err
	}
	page.TooLarge = !isComplete
	slices.Reverse(entries)
	if page.Entries, err = pageOfSorted(v, entries); err != nil {
		return err
	}
	return v.show("trash", "Trash of "+fileName(top), "", page)
}

// undoCookie carries an undo to the next page, as noticeCookie does the confirmation beside which it is shown.
const undoCookie = "acquired-undo"

// undo offers to restore what was just moved to the trash, or to take back another change of a file.
type undo struct {
	// Form is the address of the form that takes back another change. The other fields are then empty.
	Form  string
	Drive string
	// Entries are the ids in the drive's trash, separated by commas.
	Entries string
}

// offerUndo adds an Undo button to the confirmation of a removal from a folder. The recipient of a share gets none,
// because only those who can write the whole drive can use its trash.
func (v *visit) offerUndo(folder string, removed *pb.DriveOpResponse) {
	if shareID(folder) != "" {
		return
	}
	drive, _ := v.driveOf(folder) // without the button, the trash's page still restores it
	if drive != nil {
		offer := url.Values{"drive": {drive.Path}, "entries": {strings.Join(removed.Ids, ",")}}
		v.site.setCookie(v.w, undoCookie, offer.Encode(), 60)
	}
}

// maxUndoBytes keeps undoCookie within the size that browsers accept.
const maxUndoBytes = 3500

// offerUndoForm adds an Undo link to a confirmation. It leads to a form with pairs of input names and values.
func (v *visit) offerUndoForm(name string, pairs ...string) {
	offer := url.Values{"form": {strings.TrimPrefix(formAddress(name, pairs...), "/do/")}}.Encode()
	if len(offer) <= maxUndoBytes {
		v.site.setCookie(v.w, undoCookie, offer, 60)
	}
}

// takeUndo returns what offerUndo or offerUndoForm stored for this page, or nil, and deletes its cookie.
func (v *visit) takeUndo() *undo {
	offer, _ := url.ParseQuery(v.site.cookie(v.Request, undoCookie))
	if len(offer) == 0 {
		return nil
	}
	v.site.setCookie(v.w, undoCookie, "", -1)
	if offer.Has("form") {
		return &undo{Form: "/do/" + offer.Get("form")}
	}
	return &undo{Drive: offer.Get("drive"), Entries: offer.Get("entries")}
}

func confirmRemoval(v *visit, vs values, res proto.Message) (done string, warnings []string) {
	v.offerUndo(parentFolder(vs["path"]), res.(*pb.DriveOpResponse))
	return "", nil
}

// undoRemoval restores entries as they were, and so with their shares and links.
func undoRemoval(v *visit) error {
	drive := v.PostFormValue("drive")
	req := &pb.DriveOpRequest{KeepShares: true}
	for id := range strings.SplitSeq(v.PostFormValue("entries"), ",") {
		req.Steps = append(req.Steps, &pb.FileStep{Step: &pb.FileStep_Restore{Restore: &pb.RestoreFile{Path: drive, Id: id}}})
	}
	_, err := v.drive.Op(v.once(), req)
	if refusal := formRefusal(err); refusal != nil && refusal.Kind != fault.Unavailable {
		return v.confirmWith("", []string{"nothing was restored: " + fault.Message(fault.WithoutStep(refusal))}, trashPage(drive))
	}
	if err != nil {
		return err
	}
	return v.confirm("Restored "+countItems(len(req.Steps))+", with any shares and public links.", referringPage(v.Request))
}

// countItems counts files and folders together.
func countItems(n int) string {
	if n == 1 {
		return "1 item"
	}
	return strconv.Itoa(n) + " items"
}
