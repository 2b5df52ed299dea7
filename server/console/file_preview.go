package console

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/textfile"
)

const (
	maxPreviewImageBytes = 20 << 20
	maxPreviewTextBytes  = 64 << 10
	maxPreviewRows       = 100
	// previewTimeout leaves time for the rest of the page if a store is slow.
	previewTimeout = 5 * time.Second
)

// A file's name decides whether it has a preview, so that no other file is read, and audited as read, in vain.
var (
	imageExtensions = strings.Fields(".png .jpg .jpeg .gif .webp")
	logExtensions   = strings.Fields(".log .out .err")
	textExtensions  = strings.Fields(".txt .csv .tsv .md .rst .tex .bib .json .jsonl .yaml .yml .toml .ini .cfg .conf .xml .dat " +
		".sh .sbatch .slurm .py .r .jl .m .c .h .cpp .f90 .go .sql .fa .fasta")
)

// filePreview is what a file's page shows of its content. At most one of Image, Text and Rows is set.
type filePreview struct {
	// Image is a signed URL, as for a download.
	Image string
	Text  string
	// Rows begin with the header.
	Rows [][]string
	// Note says what is not shown, and why.
	Note string
}

// previewOf returns the preview of a file. An error becomes a note instead of failing the page, because the user needs
// that page to restore a damaged file.
func (v *visit) previewOf(file *pb.DriveFile) (preview filePreview) {
	extension := strings.ToLower(path.Ext(file.Name))
	isText := extension == "" || slices.Contains(textExtensions, extension) || slices.Contains(logExtensions, extension)
	isImage := slices.Contains(imageExtensions, extension)
	asked := &pb.StatFileRequest{Path: file.Path, Version: file.Version}
	ctx, cancel := context.WithTimeout(v.Context(), previewTimeout)
	defer cancel()
	var err error
	switch {
	case file.Size == 0 || file.Symlink:
	case isImage && file.Size > maxPreviewImageBytes:
		preview.Note = "Images are shown up to " + textfile.FormatSize(maxPreviewImageBytes) + ". Download this one to see it."
	case isImage:
		preview.Image, err = v.signImage(ctx, asked)
	case isText && v.site.ReadStart != nil:
		var start []byte
		start, err = v.site.ReadStart(ctx, v.w, v.drive, asked, maxPreviewTextBytes)
		preview = previewText(start, extension, file.Size > maxPreviewTextBytes)
	}
	if err == nil {
		return preview
	}
	if f, ok := errors.AsType[*fault.Fault](err); ok {
		return filePreview{Note: "There is no preview: " + fault.Message(f) + "."}
	}
	v.site.Log.Warn("preview", slog.Any("error", err))
	return filePreview{Note: "There is no preview: the file could not be read in time."}
}

// signImage returns a signed URL for an image. If the URL is on the separate host for files, it extends the page's
// content security policy to that host. The URL serves the image with the content type that its name implies, so a
// browser cannot treat it as SVG or HTML.
func (v *visit) signImage(ctx context.Context, file *pb.StatFileRequest) (string, error) {
	signed, err := v.drive.Sign(ctx, &pb.SignDownloadRequest{Files: []*pb.StatFileRequest{file}, Relay: true})
	if err != nil {
		return "", err
	}
	image, err := url.Parse(signed.Downloads[0].Request.Url)
	if err != nil {
		return "", errors.New("the signed URL is malformed") // err would put it in the log
	}
	if !v.site.isOwnHost(image.Host) {
		v.w.Header().Set("Content-Security-Policy", strings.Replace(policy, "img-src 'self'", "img-src 'self' "+image.Scheme+"://"+image.Host, 1))
	}
	return image.String(), nil
}

// previewText shows the start of a file, as a table if it is one.
func previewText(start []byte, extension string, isCut bool) (preview filePreview) {
	if bytes.IndexByte(start, 0) >= 0 {
		return filePreview{Note: "There is no preview, because this is not UTF-8 text."}
	}
	if isCut {
		preview.Note = "The preview ends within the first " + textfile.FormatSize(maxPreviewTextBytes) + ". Download the file for the rest."
		if end := bytes.LastIndexByte(start, '\n'); end > 0 { // drop the last line, because a cut number would look complete
			start = start[:end+1]
		}
	}
	text := strings.ToValidUTF8(strings.TrimPrefix(string(start), "\uFEFF"), "\uFFFD")
	if extension == ".csv" || extension == ".tsv" {
		preview.Rows = parseTable(text, extension)
	}
	switch {
	case len(preview.Rows) > 1+maxPreviewRows:
		preview.Rows = preview.Rows[:1+maxPreviewRows]
		preview.Note = fmt.Sprintf("These are the first %d rows. Download the file for the rest.", maxPreviewRows)
	case preview.Rows != nil:
	case slices.Contains(logExtensions, extension):
		preview.Text = plainLog(text)
	default:
		preview.Text = text
	}
	return preview
}

// parseTable parses the header and one more row than the preview shows, so that the caller can tell whether there are
// more. It returns nil if those rows are malformed or differ in length.
func parseTable(text, extension string) (rows [][]string) {
	reader := csv.NewReader(strings.NewReader(text))
	header, _, _ := strings.Cut(text, "\n")
	switch {
	case extension == ".tsv":
		reader.Comma = '\t'
	case strings.Count(header, ";") > strings.Count(header, ","): // where the comma is the decimal mark
		reader.Comma = ';'
	}
	for len(rows) <= 1+maxPreviewRows {
		row, err := reader.Read()
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil
		}
		rows = append(rows, row)
	}
	return rows
}
