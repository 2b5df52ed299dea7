package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"strings"

	driveclient "acquired/client/drive"
	pb "acquired/proto/acquired/v1"
)

// Files have names that do not survive in the path of a URL, so their pages take ?path=.

// filePage returns the URL of a file's page. The path goes in the query, because some file names would not survive in
// the path of a URL.
func filePage(path string) string { return address("/files/", "path", path) }

// parentFolder returns the folder that has a file or folder, with a trailing slash.
func parentFolder(path string) string {
	return path[:strings.LastIndexByte(strings.TrimSuffix(path, "/"), '/')+1]
}

// fileCrumbs links to the folders above a file, up to its drive or share.
func fileCrumbs(path string) []crumb {
	var above []crumb
	// Stop before "/drive/", which has two slashes. A path through a share does not start with a slash.
	for path = parentFolder(path); path != "" && (path[0] != '/' || strings.Count(path, "/") > 2); path = parentFolder(path) {
		above = append([]crumb{{fileName(path), filePage(path)}}, above...)
	}
	return append([]crumb{{"files", "/files/"}}, above...)
}

func fileName(path string) string {
	return strings.TrimSuffix(path[len(parentFolder(path)):], "/")
}

// drivesPage lists the storage that the user can reach.
type drivesPage struct {
	// Under is empty for all drives.
	Under    string
	Drives   list[*pb.DriveInfo]
	Shares   list[*pb.DriveShare]
	Datasets list[*pb.DatasetPlacement]
}

func (v *visit) drivesUnder(path string) fetchFunc[*pb.DriveInfo] {
	return func(cursor string, limit uint32) ([]*pb.DriveInfo, string, error) {
		res, err := v.drive.Drives(v.Context(), &pb.DrivesRequest{Path: path, Cursor: cursor, Limit: limit})
		return res.GetDrives(), res.GetCursor(), err
	}
}

func (v *visit) datasets(cursor string, limit uint32) ([]*pb.DatasetPlacement, string, error) {
	res, err := pb.NewBucketClient(v.Caller).Placements(v.Context(), &pb.PlacementsRequest{Cursor: cursor, Limit: limit})
	return res.GetPlacements(), res.GetCursor(), err
}

func drives(v *visit, under string) (err error) {
	page := drivesPage{Under: under}
	if page.Drives, err = fetchOptionalList(v, "cursor", rows, v.drivesUnder(under)); err != nil {
		return err
	}
	if page.Shares, err = fetchList(v, "shares_cursor", rows, v.sharesOf("")); err != nil {
		return err
	}
	page.Datasets, err = fetchList(v, "datasets_cursor", rows, v.datasets)
	if err != nil {
		return err
	}
	return v.show("drives", "Files", "acquired drive list", page)
}

// folderPage is a folder or a file.
type folderPage struct {
	*pb.DriveFile
	// Text filters the names of all files below a folder.
	Text string
	// Files are the contents of a folder, or the versions of a file.
	Files list[*pb.DriveFile]
	// Exposed has, by path, the files and folders of the drive that have a share or a link of their own.
	Exposed map[string]exposure
	// TooLargeToSort reports that Files are sorted by name, although the user has asked for another order.
	TooLargeToSort bool
	// Inner are the drives below a folder, on its first page.
	Inner  []*pb.DriveInfo
	Crumbs []crumb
	// DrivePath is the drive that has the file or folder. It is empty if the user came through a share.
	DrivePath string
	// Drive and Shares are set at the top of a drive.
	Drive  *pb.DriveInfo
	Shares list[shareRow]
	// Writable reports that the user may add files, and Removable that the user may rename, move or trash this one.
	Writable, Removable bool
	// Administers is set only at the top of a drive.
	Administers bool
	exposure
	// Preview is set for a file.
	Preview filePreview
	// JobPage is set for the result of a job that the user may see.
	JobPage string
	// share is the one through which the user came, or nil.
	share *pb.DriveShare
	order fileOrder
}

// Once returns a new id for a copy of the page's form, so that submitting it twice has one effect.
func (folderPage) Once() string { return rand.Text() }

// ShownPath returns the path of a file below the folder, as the user knows it.
func (p folderPage) ShownPath(path string) string { return pathInShare(p.share, path) }

func (v *visit) filesIn(folder string, recursive bool) fetchFunc[*pb.DriveFile] {
	return v.filesOf(&pb.ListFilesRequest{Path: folder, Recursive: recursive})
}

func (v *visit) filesOf(req *pb.ListFilesRequest) fetchFunc[*pb.DriveFile] {
	return func(cursor string, limit uint32) ([]*pb.DriveFile, string, error) {
		req.Cursor, req.Limit = cursor, limit
		res, err := v.drive.List(v.Context(), req)
		return res.GetFiles(), res.GetCursor(), err
	}
}

func browseFiles(v *visit) error {
	path := v.URL.Query().Get("path")
	if path == "" {
		return drives(v, "")
	}
	file, err := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: path})
	if err != nil {
		if above, _, _ := v.drivesUnder(strings.TrimSuffix(path, "/"))("", 1); len(above) > 0 && above[0].Path != strings.TrimSuffix(path, "/") {
			// The path is not a file, but has drives below it, as a project's directory does. List those drives.
			return drives(v, strings.TrimSuffix(path, "/"))
		}
		return err
	}
	page := folderPage{DriveFile: file, Text: v.searched(), Crumbs: fileCrumbs(file.Path)}
	if id := shareID(file.Path); id != "" {
		err = page.describeShare(v, id)
	} else {
		err = page.describeDrive(v)
	}
	if err != nil {
		return err
	}
	title := cmp.Or(file.Name, fileName(file.Path))
	if !file.Folder {
		page.Files, err = fetchOptionalList(v, "cursor", rows, func(cursor string, limit uint32) ([]*pb.DriveFile, string, error) {
			if page.DrivePath == "" {
				return nil, "", nil
			}
			res, err := v.drive.Versions(v.Context(), &pb.DrivePageRequest{Path: path, Cursor: cursor, Limit: limit})
			return res.GetFiles(), res.GetCursor(), err
		})
		if err != nil {
			return err
		}
		page.Preview = v.previewOf(file)
		page.JobPage = v.jobPageIfVisible(file.GetJob())
		return v.show("file", title, "", page)
	}
	if err := page.listFiles(v); err != nil {
		return err
	}
	if err := page.markExposed(v); err != nil {
		return err
	}
	if page.Text == "" && !v.URL.Query().Has("cursor") && !v.URL.Query().Has("skip") {
		page.Inner, err = driveclient.InnerDrives(v.Context(), v.drive, file.Path)
		if err != nil && !isHidden(err) {
			return err
		}
	}
	return v.show("folder", title, "", page)
}

// describeShare fills in what depends on the share through which the user came.
func (p *folderPage) describeShare(v *visit, id string) error {
	share, err := v.findShare("", id)
	if share == nil {
		return err
	}
	p.share = share
	// The first crumb leads to the list of drives, and the second to the top of the share.
	isTop := len(p.Crumbs) == 1
	if !isTop {
		p.Crumbs[1].Name = share.Name
	}
	p.Writable = shareAllows(share, "Write")
	p.Removable = p.Writable && !isTop
	return nil
}

// describeDrive fills in what depends on the drive.
func (p *folderPage) describeDrive(v *visit) error {
	drive, err := v.driveOf(p.Path)
	if drive == nil {
		return err
	}
	p.DrivePath = drive.Path
	covering, err := v.sharesCovering(p.Path)
	if err != nil {
		return err
	}
	for _, s := range covering {
		p.add(s)
	}
	if p.Writable, err = v.can("Write", drive.Path); err != nil {
		return err
	}
	if p.Path != drive.Path+"/" {
		p.Removable = p.Writable
		return nil
	}
	p.Drive = drive
	if p.Administers, err = v.can("Admin", drive.Path); err != nil {
		return err
	}
	p.Shares, err = fetchList(v, "shares_cursor", rows, v.shareRows(v.sharesOf(drive.Path), p.Path, p.Administers))
	return err
}

// driveOf returns the drive that has a file or folder, or nil if the user may not see it. Projects and
// drives can be nested, so it is the deepest drive on the path.
func (v *visit) driveOf(folder string) (*pb.DriveInfo, error) { return v.driveAt(v.Context(), folder) }

// driveAt is driveOf for work that may outlast pageTimeout.
func (v *visit) driveAt(ctx context.Context, folder string) (*pb.DriveInfo, error) {
	names := strings.Split(strings.TrimSuffix(folder, "/"), "/")
	for end := len(names); end >= 3; end-- { // up to /drive/NAME
		drive, err := v.drive.Describe(ctx, &pb.DrivePathRequest{Path: strings.Join(names[:end], "/")})
		if !isHidden(err) && !isInvalid(err) {
			return drive, err
		}
	}
	return nil, nil
}

// download redirects to a signed URL of this node, which serves the file as an attachment.
func download(v *visit) error {
	query := v.URL.Query()
	file := &pb.StatFileRequest{Path: query.Get("path"), Version: query.Get("version")}
	signed, err := v.drive.Sign(v.Context(), &pb.SignDownloadRequest{Files: []*pb.StatFileRequest{file}, Relay: true})
	if err != nil {
		return err
	}
	http.Redirect(v.w, v.Request, signed.Downloads[0].Request.Url+"?download", http.StatusSeeOther)
	return nil
}

// downloadZip sends a whole folder, which may outlast pageTimeout.
func downloadZip(v *visit) error {
	if v.site.Zip == nil {
		return missing(v)
	}
	return v.site.Zip(v.w, v.WithContext(v.connection), v.drive, v.URL.Query().Get("path"))
}
