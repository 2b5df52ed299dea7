package console

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
)

// This file fetches and describes shares and public links, for every page that lists them.

// shares lists the shares that a request selects.
func (v *visit) shares(req *pb.DriveSharesRequest) fetchFunc[*pb.DriveShare] {
	return func(cursor string, limit uint32) ([]*pb.DriveShare, string, error) {
		req.Cursor, req.Limit = cursor, limit
		res, err := v.drive.Shares(v.Context(), req)
		return res.GetShares(), res.GetCursor(), err
	}
}

// sharesOf lists the shares of a drive or, for "", those that the user has received.
func (v *visit) sharesOf(drive string) fetchFunc[*pb.DriveShare] {
	return v.shares(&pb.DriveSharesRequest{Path: drive})
}

// sharesCovering returns the shares of a file or folder, and of the folders above it.
func (v *visit) sharesCovering(path string) ([]*pb.DriveShare, error) {
	return fetchAll("shares", v.shares(&pb.DriveSharesRequest{Path: path, Covering: true}))
}

// findShare returns one of the shares that sharesOf would list, or nil.
func (v *visit) findShare(drive, id string) (*pb.DriveShare, error) {
	found, _, err := v.shares(&pb.DriveSharesRequest{Path: drive, Id: id})("", 1)
	if len(found) == 0 {
		return nil, err
	}
	return found[0], nil
}

// shareOfPath returns the received share that a path leads through, or nil.
func (v *visit) shareOfPath(path string) (*pb.DriveShare, error) {
	if shareID(path) == "" {
		return nil, nil
	}
	return v.findShare("", shareID(path))
}

// shareHasEnded explains a share that the API does not find.
const shareHasEnded = "This share or link has already ended, or is in a drive that you cannot see."

// shareIsGone reports whether a share is in none of the user's drives. Link is the only read that needs no drive.
func (v *visit) shareIsGone(id string) bool {
	_, err := v.drive.Link(v.Context(), &pb.DriveLinkRequest{Id: id})
	return errors.Is(err, fault.NotFound)
}

// pathInShare replaces share:ID at the start of a path by the name of the received share, which may be nil.
func pathInShare(s *pb.DriveShare, path string) string {
	return s.GetName() + strings.TrimPrefix(path, s.GetPath())
}

// accessEnd formats the end of a share or grant. An end at midnight is shown as the last day, which is what forms ask for.
func accessEnd(nanos int64) string {
	if nanos%int64(24*time.Hour) == 0 {
		return lastDay(nanos)
	}
	return timeText(nanos)
}

// shareID returns the id of the share that a path such as share:12.1/a starts with, or "".
func shareID(path string) string {
	rest, ok := strings.CutPrefix(path, "share:")
	if !ok {
		return ""
	}
	id, _, _ := strings.Cut(rest, "/")
	return id
}

// shareAllows reports whether a share gives an operation now.
func shareAllows(s *pb.DriveShare, operation string) bool {
	return s.GetInactive() == "" && slices.Contains(s.GetPermissions(), operation) && !slices.Contains(s.Suspended, operation)
}

// abilityText says what somebody can do with files.
func abilityText(read, write bool) string {
	switch {
	case read && write:
		return "can read and write"
	case read:
		return "can read"
	}
	return "can only add files"
}

// recipientsText names those whom a share is for.
func (v *visit) recipientsText(with []string) string {
	v.lookUp(with)
	var names []string
	for _, recipient := range with {
		names = append(names, v.nameOf(recipient))
	}
	return strings.Join(names, ", ")
}

// mayEnd reports whether the user may end a share without approval.
func (v *visit) mayEnd(s *pb.DriveShare, administersDrive bool) bool {
	return administersDrive || slices.Contains(s.Backers, v.Me.Principal) || slices.Contains(s.Askers, v.Me.Principal)
}

// shareRow is a link, a share, or one recipient of a share in a list.
type shareRow struct {
	*pb.DriveShare
	// Recipients are those of With that the row is about.
	Recipients []string
	// URL is that of a link, if the user may have it.
	URL string
	// Ability is empty if the share is inactive.
	Ability string
	// Except are the principals for whom the share does not open the files, because of a denial.
	Except []string
	// End leads to the form that ends the share.
	End offeredAction
	// Adoption is the address of the form that makes an inactive share work again, or empty.
	Adoption string
	// Extension is the address of the form that changes the last day, or empty.
	Extension string
}

// inactiveWords replace those of the API's reasons that need the glossary.
var inactiveWords = map[string]string{
	person.NoBacker:                  "whoever shared it has lost that permission, or was logged out everywhere",
	"no backer may read its version": "whoever shared it can no longer read this version",
}

// WhyInactive says why the share does not work.
func (r shareRow) WhyInactive() string { return cmp.Or(inactiveWords[r.Inactive], r.Inactive) }

// offeredAction is a link to a form.
type offeredAction struct{ Label, Address string }

// shareRows describes the shares that fetch lists, for the page of a file or folder.
func (v *visit) shareRows(fetch fetchFunc[*pb.DriveShare], page string, administersDrive bool) fetchFunc[shareRow] {
	return func(cursor string, limit uint32) (all []shareRow, next string, err error) {
		shares, next, err := fetch(cursor, limit)
		for _, s := range shares {
			row := shareRow{DriveShare: s, Recipients: s.With, End: offeredAction{"Stop sharing", formAddress("end-share", "id", s.Id, "path", page)}}
			if !v.mayEnd(s, administersDrive) {
				row.End.Label = "Ask to stop sharing"
			}
			if isFolderAbove(s.Path, page) {
				row.End.Label += " all of " + s.Name
			}
			if s.Inactive == "" {
				row.Ability = abilityText(shareAllows(s, "Read"), shareAllows(s, "Write"))
			}
			if s.Link {
				if row.URL, err = v.linkURL(s.Id); err != nil {
					return nil, "", err
				}
			}
			if s.Inactive == person.NoBacker {
				row.Adoption = formAddress("adopt-share", "id", s.Id, "path", page)
			}
			if v.canChangeLastDay(s, administersDrive) {
				row.Extension = formAddress("extend-share", "id", s.Id, "path", page)
			}
			if !v.canStopForOne(s, administersDrive) {
				all = append(all, row)
				continue
			}
			for _, recipient := range s.With {
				row.Recipients = []string{recipient}
				row.End.Address = formAddress("remove-recipient", "id", s.Id, "path", page, "recipient", recipient)
				all = append(all, row)
			}
		}
		return all, next, err
	}
}

// isFolderAbove reports whether folder, which must end in a slash to be one, contains path.
func isFolderAbove(folder, path string) bool {
	return strings.HasSuffix(folder, "/") && strings.HasPrefix(path, folder) && path != folder
}
