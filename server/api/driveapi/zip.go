package driveapi

import (
	"archive/zip"
	"compress/flate"
	"io"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/transport/call"
	"acquired/server/transport/limit"
)

// These limits bound memory use: a zip ends with an index of its entries, which is kept in memory until the end.
const (
	maxZipEntries    = 100_000
	maxZipNameBytes  = 16 << 20
	maxZips          = 16
	maxZipsPerSource = 4
	// zipPageTimeout is the write deadline for the folder entries of one page of the listing, and for the final
	// index.
	zipPageTimeout = 5 * time.Minute
)

func errZipTooLarge() error {
	return fault.Conflict.New("the folder is too large for a zip (the limit is %d files and folders, and %d MiB of paths): download its subfolders one by one, or use WebDAV",
		maxZipEntries, maxZipNameBytes>>20)
}

// Zip streams a folder with the permissions of the client's caller. With only, the zip has just those files and
// folders below it, none of which may be inside another.
func (a *API) Zip(w http.ResponseWriter, r *http.Request, api pb.DriveClient, path string, only ...string) error {
	folder, err := api.Stat(r.Context(), &pb.StatFileRequest{Path: path})
	if err != nil {
		return err
	}
	if !folder.Folder {
		return fault.Invalid.New("%s is not a folder", fault.Quote(path))
	}
	var selected []*pb.DriveFile
	for _, below := range only {
		file, err := api.Stat(r.Context(), &pb.StatFileRequest{Path: below})
		if err != nil {
			return err
		}
		if !strings.HasPrefix(file.Path, folder.Path) {
			return fault.Invalid.New("%s is not in the folder %s", fault.Quote(below), fault.Quote(path))
		}
		selected = append(selected, file)
	}
	return a.sendZip(w, r, callerSource{a.stores, api}, folder, selected...)
}

func (a *API) sendZip(w http.ResponseWriter, r *http.Request, source zipSource, folder *pb.DriveFile, selected ...*pb.DriveFile) error {
	if len(selected) == 0 && folder.Files > maxZipEntries {
		return errZipTooLarge()
	}
	release, ok := a.zips.TryAcquire(limit.Source(r.RemoteAddr))
	if !ok {
		return call.Busy("too many zips are being downloaded: the limit is %d in total, and %d from one address", maxZips, maxZipsPerSource)
	}
	defer release()
	limit.PageOf(r.Context()).Exempt()
	z := &zipDownload{api: a, w: w, r: r, source: source, folder: folder, selected: selected, names: make(map[string]bool)}
	if err := z.check(); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/zip")
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": folder.Name + ".zip"}))
	if r.Method != http.MethodHead && z.send() != nil {
		panic(http.ErrAbortHandler) // the client sees that the download broke off
	}
	return nil
}

type zipDownload struct {
	api    *API
	w      http.ResponseWriter
	r      *http.Request
	source zipSource
	folder *pb.DriveFile
	// selected is empty for a zip of the whole folder.
	selected []*pb.DriveFile
	// names has the names of all entries, which check collects. Those of folders end in a slash.
	names map[string]bool
}

// each visits every file and folder of the zip. No view of the state is open while visit runs.
func (z *zipDownload) each(visit func(*pb.DriveFile) error) error {
	entries, nameBytes := 0, 0
	checkAndVisit := func(file *pb.DriveFile) error {
		name := z.nameOf(file)
		entries, nameBytes = entries+1, nameBytes+len(name)
		if entries > maxZipEntries || nameBytes > maxZipNameBytes {
			return errZipTooLarge()
		}
		if onWindows := strings.ReplaceAll(name, `\`, "/"); !fs.ValidPath(strings.TrimSuffix(onWindows, "/")) {
			return fault.Conflict.New("cannot add %s to a zip: Windows would read its backslashes as path separators", fault.Quote(name))
		}
		return visit(file)
	}
	if len(z.selected) == 0 {
		return z.eachBelow(z.folder, checkAndVisit)
	}
	for _, file := range z.selected {
		z.extendDeadline()
		err := checkAndVisit(file)
		if err == nil && file.Folder {
			err = z.eachBelow(file, checkAndVisit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (z *zipDownload) eachBelow(folder *pb.DriveFile, visit func(*pb.DriveFile) error) error {
	req := &pb.ListFilesRequest{Path: folder.Path, Recursive: true, Limit: command.MaxLines}
	for {
		page, err := z.source.list(z.r.Context(), req)
		if err != nil {
			return err
		}
		z.extendDeadline()
		for _, file := range page.Files {
			if err := visit(file); err != nil {
				return err
			}
		}
		if req.Cursor = page.Cursor; req.Cursor == "" {
			return nil
		}
	}
}

func (z *zipDownload) extendDeadline() {
	_ = http.NewResponseController(z.w).SetWriteDeadline(time.Now().Add(zipPageTimeout)) // on failure the earlier deadline applies
}

// check looks for damaged or archived files and exceeded limits before the download starts, while the response can
// still carry an error. In a tier that is not an archive, it checks only the first file and files marked damaged.
func (z *zipDownload) check() error {
	isInstantTier := make(map[string]bool) // by tier
	return z.each(func(file *pb.DriveFile) error {
		z.names[z.nameOf(file)] = true
		if file.Folder || isInstantTier[file.Tier] && !file.Damaged {
			return nil
		}
		found, err := z.source.find(z.r.Context(), file.Path)
		if err != nil {
			return err
		}
		isInstantTier[file.Tier] = found.tier.Wait == 0
		return nil
	})
}

func (z *zipDownload) send() error {
	archive := zip.NewWriter(z.w)
	// Some programs cannot read an uncompressed ("stored") entry whose size follows its data. Entries therefore use
	// the deflate format, without compression so that it costs no CPU.
	deflater, _ := flate.NewWriter(nil, flate.NoCompression) // the level is valid
	archive.RegisterCompressor(zip.Deflate, func(w io.Writer) (io.WriteCloser, error) {
		deflater.Reset(w)
		return deflater, nil
	})
	err := z.each(func(file *pb.DriveFile) error {
		if file.Folder {
			_, err := archive.CreateHeader(z.header(file))
			return err
		}
		return z.addFile(archive, file)
	})
	if err != nil {
		return err
	}
	z.extendDeadline()
	return archive.Close()
}

func (z *zipDownload) nameOf(file *pb.DriveFile) string {
	return z.folder.Name + "/" + strings.TrimPrefix(file.Path, z.folder.Path)
}

// reserveName returns the name of an entry. A file that has the name of a folder could not be extracted, so it gets a
// free name such as NAME.file1.
func (z *zipDownload) reserveName(file *pb.DriveFile) string {
	name := z.nameOf(file)
	if file.Folder || !z.names[name+"/"] {
		return name
	}
	const maxStem = 240 // file systems allow 255 bytes, including the suffix
	folder, stem := path.Split(name)
	stem = strings.ToValidUTF8(stem[:min(len(stem), maxStem)], "")
	for n := 1; ; n++ {
		name = folder + stem + ".file" + strconv.Itoa(n)
		if !z.names[name] && !z.names[name+"/"] {
			z.names[name] = true
			return name
		}
	}
}

func (z *zipDownload) header(file *pb.DriveFile) *zip.FileHeader {
	h := &zip.FileHeader{Name: z.reserveName(file), Method: zip.Deflate, Modified: time.Unix(0, file.ModifiedUnixNanos).UTC()}
	switch {
	case file.Folder:
		h.Modified = time.Now()
		h.SetMode(fs.ModeDir | 0o755)
	case file.Symlink:
		h.SetMode(fs.ModeSymlink | 0o777)
	case file.Executable:
		h.SetMode(0o755)
	default:
		h.SetMode(0o644)
	}
	return h
}

func (z *zipDownload) addFile(archive *zip.Writer, listed *pb.DriveFile) error {
	ctx := z.r.Context()
	file, err := z.source.find(ctx, listed.Path)
	if err != nil {
		return err
	}
	transfer, err := z.api.stores.BeginTransfer(z.w, file.authorize)
	if err != nil {
		return err
	}
	defer transfer.End()
	content, err := file.tier.Read(ctx, file.download)
	if err != nil {
		return err
	}
	defer content.Close()
	entry, err := archive.CreateHeader(z.header(file.DriveFile))
	if err != nil {
		return err
	}
	_, err = io.Copy(entry, transfer.Reader(content))
	return err
}
