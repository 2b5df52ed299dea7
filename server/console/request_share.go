package console

import (
	"errors"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A request names a file by its path and a share by its id. This file tells the approver what those stand for now.

// requestedShare describes what an open request would share, or the share that it would change.
type requestedShare struct {
	// Path is set for a new share, if the user can open it.
	Path    string
	Facts   []field
	Caution string
}

// maxUploadCheckFetches limits the pages of a folder's files that are checked for later uploads.
const maxUploadCheckFetches = 10

// describeShare fills in p.Share if the command is about a share.
func (p *requestPage) describeShare(v *visit, command proto.Message) (err error) {
	switch c := command.(type) {
	case *pb.CreateShareRequest:
		p.Share, err = v.describeNewShare(c, p.AskedUnixNanos)
	case *pb.EndShareRequest:
		p.Share, err = v.describeExistingShare(c.Id)
	case *pb.RenewShareRequest:
		p.Share, err = v.describeExistingShare(c.Id)
	case *pb.AdoptShareRequest:
		p.Share, err = v.describeExistingShare(c.Id)
	}
	if isHidden(err) || isInvalid(err) {
		p.Share.Caution = "You cannot see what this request is about."
		return nil
	}
	return err
}

func (v *visit) describeNewShare(req *pb.CreateShareRequest, askedAt int64) (requestedShare, error) {
	file, err := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: req.Path, Version: req.Version})
	if errors.Is(err, fault.NotFound) {
		return requestedShare{Caution: "Nothing is at " + req.Path + " now, or you cannot see it."}, nil
	}
	if err != nil {
		return requestedShare{}, err
	}
	caution, err := v.laterUploadCaution(file, askedAt)
	return requestedShare{Path: file.Path, Facts: sizeFacts(file), Caution: caution}, err
}

// laterUploadCaution names a file at or below top that is newer than the request, or returns "". The API does not say
// when a folder was created or a file was moved, so only uploads are noticed.
func (v *visit) laterUploadCaution(top *pb.DriveFile, askedAt int64) (string, error) {
	fetch := v.filesIn(top.Path, true)
	if !top.Folder {
		fetch = func(string, uint32) ([]*pb.DriveFile, string, error) { return []*pb.DriveFile{top}, "", nil }
	}
	cursor := ""
	for range maxUploadCheckFetches {
		files, next, err := fetch(cursor, maxItems)
		for _, file := range files {
			if file.CreatedUnixNanos > askedAt {
				return file.Path + " was uploaded after this request was made. Check that the request still means these files.", nil
			}
		}
		if cursor = next; err != nil || cursor == "" {
			return "", err
		}
	}
	return "This folder has too many files to check whether any were uploaded after this request was made.", nil
}

// describeExistingShare searches the user's drives, because the API lists shares only by drive.
func (v *visit) describeExistingShare(id string) (requestedShare, error) {
	if v.shareIsGone(id) {
		return requestedShare{Caution: shareHasEnded}, nil
	}
	drives, _, err := v.drivesUnder("")("", maxItems)
	if err != nil {
		return requestedShare{}, err
	}
	for _, drive := range drives {
		s, err := v.findShare(drive.Path, id)
		if s != nil {
			return requestedShare{Facts: v.factsOfShare(s)}, nil
		}
		if err != nil && !isHidden(err) {
			return requestedShare{}, err
		}
	}
	return requestedShare{Caution: "This page cannot show the share. Look for it on the page of its drive."}, nil
}
