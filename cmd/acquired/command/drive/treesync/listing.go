package treesync

import (
	"context"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// listing reads everything below a folder, a page at a time. The zero value is an empty folder.
type listing struct {
	api pb.DriveClient
	// folder is the path as the cluster spells it, with a trailing slash.
	folder string
	page   []*pb.DriveFile
	cursor string
	more   bool
	// skipped is the relative path of the folder whose contents are passed over.
	skipped string
}

func newListing(api pb.DriveClient, folder string) *listing {
	return &listing{api: api, folder: folder, more: true}
}

func (l *listing) relative(f *pb.DriveFile) string { return strings.TrimPrefix(f.Path, l.folder) }

func (l *listing) isSkipped(relative string) bool {
	return l.skipped != "" && strings.HasPrefix(relative, l.skipped)
}

// peek returns the next file or folder, or nil at the end.
func (l *listing) peek(ctx context.Context) (*pb.DriveFile, error) {
	for {
		for len(l.page) > 0 && l.isSkipped(l.relative(l.page[0])) {
			l.page = l.page[1:]
		}
		if len(l.page) > 0 {
			return l.page[0], nil
		}
		if !l.more {
			return nil, nil
		}
		if err := l.nextPage(ctx); err != nil {
			return nil, err
		}
	}
}

func (l *listing) nextPage(ctx context.Context) error {
	// A skipped folder may hold millions of files, so if the cursor is inside it, move the cursor to its end.
	const lastCharacter, maxCursor = "\U0010FFFF", 1024
	if end := l.skipped + lastCharacter; l.isSkipped(l.cursor) && len(end) <= maxCursor {
		l.cursor = max(l.cursor, end)
	}
	res, err := l.api.List(ctx, &pb.ListFilesRequest{Path: l.folder, Recursive: true, Cursor: l.cursor, Limit: 1000})
	if err != nil {
		return err
	}
	l.page, l.cursor, l.more = res.Files, res.Cursor, res.Cursor != ""
	return nil
}

// takeBefore returns the next file or folder if its relative path sorts before the limit, and otherwise nil.
func (l *listing) takeBefore(ctx context.Context, limit string) (*pb.DriveFile, error) {
	next, err := l.peek(ctx)
	if next == nil || l.relative(next) >= limit {
		return nil, err
	}
	l.page = l.page[1:]
	return next, nil
}

// take returns the next file or folder if it has the relative path. All before it must have been taken.
func (l *listing) take(ctx context.Context, relative string) (*pb.DriveFile, error) {
	return l.takeBefore(ctx, relative+"\x00")
}

// skipContents passes over what is below the file or folder that was taken last.
func (l *listing) skipContents(f *pb.DriveFile) {
	if f.GetFolder() {
		l.skipped = l.relative(f)
	}
}

// endOf sorts after every path that starts with the prefix, because UTF-8 has no such byte.
func endOf(prefix string) string { return prefix + "\xff" }
