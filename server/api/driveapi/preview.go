package driveapi

import (
	"context"
	"io"
	"net/http"

	pb "acquired/proto/acquired/v1"
)

// ReadStart returns the first bytes of a file, with the permissions of the client's caller. It is authorized,
// audited and checked for damage like the download of a range. It uses w only for deadlines.
func (a *API) ReadStart(ctx context.Context, w http.ResponseWriter, api pb.DriveClient, asked *pb.StatFileRequest, limit int64) ([]byte, error) {
	file, err := callerSource{a.stores, api}.findVersion(ctx, asked)
	if err != nil {
		return nil, err
	}
	transfer, err := a.stores.BeginTransfer(w, file.authorize)
	if err != nil {
		return nil, err
	}
	defer transfer.End()
	if file.download.Size > limit { // otherwise, reading it verifies the checksum
		if err := file.tier.Check(ctx, file.download); err != nil {
			return nil, err
		}
	}
	content, err := file.tier.Read(ctx, file.download)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	return io.ReadAll(io.LimitReader(content, limit))
}
