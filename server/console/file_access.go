package console

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"

	treepath "acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file serves the page that says who can open a file or folder. Memberships, grants and denials apply to a whole
// drive. Shares and links apply to one file or folder, and to what is below it in the same drive.

// accessPage returns the URL of the page that says who can open a file or folder.
func accessPage(path string) string { return address("/files/access", "path", path) }

// fileAccess lists the reasons for which a file or folder can be opened.
type fileAccess struct {
	*pb.DriveFile
	Crumbs []crumb
	// Drive contains the file or folder.
	Drive       *pb.DriveInfo
	Administers bool
	// Shares are those of the file or folder itself, and of the folders above it.
	Shares []shareRow
	// Inside are the shares of what is below a folder.
	Inside list[shareRow]
	// People have access to the whole drive. Everyone is set instead if all principals have.
	People   []personRow
	Everyone bool
	// Others counts those who can read the drive, but are not named. TooLarge is set if none could be listed.
	Others   uint32
	TooLarge bool
	// Denied are the principals that no membership, grant or share lets read the drive.
	Denied []string
	// Denials are all that apply to the drive, of any operation.
	Denials []permissionRow
}

// personRow is a principal with access to a whole drive.
type personRow struct {
	holder
	read, write bool
	roles       []string
	grants      []*pb.PermissionEntry
	// Reasons say why the principal has access, and Ends lead to the forms that end those reasons.
	Reasons []string
	Ends    []offeredAction
}

// Ability says what the principal can do.
func (r personRow) Ability() string { return abilityText(r.read, r.write) }

// IsDrive reports whether the page is about the top of a drive.
func (p fileAccess) IsDrive() bool { return p.Path == p.Drive.Path+"/" }

// CanBecomeDrive reports whether the page is about a folder at the top of a drive.
func (p fileAccess) CanBecomeDrive() bool {
	return p.Folder && parentFolder(p.Path) == p.Drive.Path+"/"
}

// HasDriveName reports whether a drive could have the folder's name.
func (p fileAccess) HasDriveName() bool {
	_, err := treepath.Parse(p.Path)
	return err == nil
}

func showFileAccess(v *visit) error {
	file, err := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: v.URL.Query().Get("path")})
	if err != nil {
		return err
	}
	page := fileAccess{DriveFile: file, Crumbs: append(fileCrumbs(file.Path), crumb{file.Name, filePage(file.Path)})}
	if page.Drive, err = v.driveOf(file.Path); err != nil {
		return err
	}
	if page.Drive == nil {
		return fault.Denied.New("only those who can read its drive can see who has access to %s", file.Name)
	}
	if page.Administers, err = v.can("Admin", page.Drive.Path); err != nil {
		return err
	}
	if page.Denied, err = v.deniedPrincipals(page.Drive.Path, "Read"); err != nil {
		return err
	}
	if err := cmp.Or(page.fetchShares(v), page.fetchInside(v), page.fetchPeople(v), page.fetchDenials(v)); err != nil {
		return err
	}
	return v.show("file_access", "Who has access to "+file.Name, "", page)
}

func (p *fileAccess) fetchDenials(v *visit) error {
	entries, err := v.entriesOn(p.Drive.Path)
	p.Denials = permissionRows(slices.DeleteFunc(entries, func(e *pb.PermissionEntry) bool { return !e.Denied }))
	return err
}

func (p *fileAccess) fetchShares(v *visit) (err error) {
	covering := v.shares(&pb.DriveSharesRequest{Path: p.Path, Covering: true})
	p.Shares, err = fetchAll("shares", v.shareRows(covering, p.Path, p.Administers))
	slices.SortStableFunc(p.Shares, func(a, b shareRow) int { return len(b.Path) - len(a.Path) }) // nearest first
	for i, row := range p.Shares {
		for _, denied := range p.Denied {
			mayInclude := func(recipient string) bool { return isGroup(recipient) || isAtOrBelow(denied, recipient) }
			if shareAllows(row.DriveShare, "Read") && slices.ContainsFunc(row.Recipients, mayInclude) {
				p.Shares[i].Except = append(p.Shares[i].Except, denied)
			}
		}
	}
	return err
}

// isGroup reports whether the subject of a grant or share is a role, a project or everyone.
func isGroup(subject string) bool {
	return !isAtOrBelow(subject, "/user") && !isAtOrBelow(subject, "/workload")
}

func (p *fileAccess) fetchInside(v *visit) (err error) {
	if !p.Folder {
		return nil
	}
	isInside := func(s *pb.DriveShare) bool { return isFolderAbove(p.Path, s.Path) }
	inside := filtered(v.sharesOf(p.Drive.Path), maxItems, isInside)
	p.Inside, err = fetchList(v, "shares_cursor", rows, v.shareRows(inside, p.Path, p.Administers))
	return err
}

func (p *fileAccess) fetchPeople(v *visit) error {
	res, err := v.permission.Holders(v.Context(), &pb.PermissionHoldersRequest{Path: p.Drive.Path, Operations: []string{"Read", "Write"}, Limit: maxItems})
	if p.TooLarge = errors.Is(err, fault.Exhausted); p.TooLarge {
		return nil
	}
	if err != nil {
		return err
	}
	for _, o := range res.Operations {
		if o.Operation == "Read" {
			p.Everyone, p.Others = o.Everyone, o.Others
		}
		for _, h := range o.Holders {
			p.addHolder(o.Operation, h)
		}
	}
	entries, err := v.entriesOn(p.Drive.Path)
	if err != nil {
		return err
	}
	for i := range p.People {
		row := &p.People[i]
		row.read = row.read || p.Everyone
		p.explain(row, entries)
	}
	return nil
}

// addHolder merges what is known about one operation into the principal's row.
func (p *fileAccess) addHolder(operation string, h *pb.PermissionHolder) {
	i := slices.IndexFunc(p.People, func(r personRow) bool { return r.Principal == h.Principal })
	if i < 0 && len(p.People) == maxItems { // it may be one of the readers that were cut off
		return
	}
	if i < 0 {
		i = len(p.People)
		p.People = append(p.People, personRow{holder: holderOf(h)})
	}
	row := &p.People[i]
	row.read = row.read || operation == "Read"
	row.write = row.write || operation == "Write"
	row.grants = append(row.grants, h.Grants...)
	for _, role := range h.Roles {
		if !slices.Contains(row.roles, role) {
			row.roles = append(row.roles, role)
		}
	}
}

// leavesOnlyView reports whether View is all that stays granted to a subject on a path once a grant is revoked.
func leavesOnlyView(revoked permissionRow, entries []*pb.PermissionEntry) bool {
	var left []string
	for _, e := range entries {
		if !e.Denied && e.Path == revoked.Path && e.To == revoked.To && !slices.Contains(revoked.Operations, e.Operation) {
			left = append(left, e.Operation)
		}
	}
	return slices.Equal(left, []string{"View"})
}

// explain fills in a row's reasons and, for an admin of the drive, the forms that end them. Each label names how far
// the form reaches, because none of them is limited to one folder.
func (p *fileAccess) explain(row *personRow, entries []*pb.PermissionEntry) {
	// A reason that is hidden from the user cannot be named in a form, so only a denial overrides it.
	denial := offeredAction{
		"Deny on the whole drive",
		formAddress("deny-permission", "path", p.Drive.Path, "to", row.Principal, "operations", "Read,Write"),
	}
	add := func(reason string, end offeredAction) {
		row.Reasons = append(row.Reasons, reason)
		if end.Address == "" {
			end = denial
		}
		if p.Administers && !slices.Contains(row.Ends, end) {
			row.Ends = append(row.Ends, end)
		}
	}
	projectRoles := "/role/in" + strings.TrimPrefix(p.Drive.Project, "/project")
	for _, role := range row.roles {
		switch group := groupName(role); {
		case group == role:
			add("has the role "+role, offeredAction{"Change roles", pageOf(row.Principal)})
		case role != projectRoles+"/+member":
			project := "/project" + strings.TrimPrefix(path.Dir(role), "/role/in")
			add("one of the "+group, offeredAction{"Change in the project", pageOf(project)})
		case !slices.Contains(row.roles, projectRoles+"/+manager"): // a manager is always a member
			removal := formAddress("remove-member", "project", p.Drive.Project, "principal", row.Principal)
			add("one of the "+group, offeredAction{"Remove from the project", removal})
		}
	}
	for _, grant := range permissionRows(row.grants) {
		reason, label := "has a grant on "+grant.Path, "Revoke on all of "+grant.Path
		if grant.To != row.Principal {
			reason += " to " + groupName(grant.To)
			label += " from " + groupName(grant.To)
		}
		if grant.Until != 0 {
			reason += ", until " + accessEnd(grant.Until)
		}
		if leavesOnlyView(grant, entries) {
			grant.Operations = append([]string{"View"}, grant.Operations...)
		}
		add(reason, offeredAction{label, grant.Removal()})
	}
	if len(row.Reasons) == 0 {
		add("by the drive's grants or access rules", denial)
	}
}
