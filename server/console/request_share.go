package console

import (
	"errors"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A request names a file by its path and a share by its id. This file tells the approver what those stand for now.

// requestedFiles describes what an open request would share or delete, or the share that it would change.
type requestedFiles struct {
	// Path is set for a new share, if the user can open it.
	Path string
	// IsPinned reports that the new share is of one version.
	IsPinned bool
	Facts    []field
	Caution  string
}

// maxUploadCheckFetches limits the pages of a folder's files that are checked for later uploads.
const maxUploadCheckFetches = 10

// describeFiles fills in p.Files if the command is about a share, or deletes files.
func (p *requestPage) describeFiles(v *visit, command proto.Message) (err error) {
	switch c := command.(type) {
	case *pb.CreateShareRequest:
		p.Files, err = v.describeNewShare(c, p.AskedUnixNanos)
	case *pb.EndShareRequest:
		p.Files, err = v.describeExistingShare(c.Id)
	case *pb.RenewShareRequest:
		p.Files, err = v.describeExistingShare(c.Id)
	case *pb.AdoptShareRequest:
		p.Files, err = v.describeExistingShare(c.Id)
	default:
		p.Files, err = v.describeDeletion(command)
	}
	if isHidden(err) || isInvalid(err) {
		p.Files.Caution = "You cannot see what this request is about."
		return nil
	}
	return err
}

func (v *visit) describeNewShare(req *pb.CreateShareRequest, askedAt int64) (requestedFiles, error) {
	file, err := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: req.Path, Version: req.Version})
	if errors.Is(err, fault.NotFound) {
		return requestedFiles{Caution: "Nothing is at " + req.Path + " now, or you cannot see it."}, nil
	}
	if err != nil {
		return requestedFiles{}, err
	}
	caution, err := v.laterUploadCaution(file, askedAt)
	return requestedFiles{Path: file.Path, IsPinned: req.Version != "", Facts: sizeFacts(file), Caution: caution}, err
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
func (v *visit) describeExistingShare(id string) (requestedFiles, error) {
	if v.shareIsGone(id) {
		return requestedFiles{Caution: shareHasEnded}, nil
	}
	drives, _, err := v.drivesUnder("")("", maxItems)
	if err != nil {
		return requestedFiles{}, err
	}
	for _, drive := range drives {
		s, err := v.findShare(drive.Path, id)
		if s != nil {
			return requestedFiles{Facts: v.factsOfShare(s)}, nil
		}
		if err != nil && !isHidden(err) {
			return requestedFiles{}, err
		}
	}
	return requestedFiles{Caution: "This page cannot show the share. Look for it on the page of its drive."}, nil
}

// linkHeadline says in full what a request for a plain public link asks for. It returns "" for any other request.
func linkHeadline(r *pb.AskedCommand) string {
	var req pb.CreateShareRequest
	if r.Message.UnmarshalTo(&req) != nil {
		return ""
	}
	plain := &pb.CreateShareRequest{Path: req.Path, Link: true, ExpiresUnixNanos: req.ExpiresUnixNanos}
	if !proto.Equal(&req, plain) {
		return ""
	}
	headline := r.AskerName + " asks for a public link to " + req.Path
	if req.ExpiresUnixNanos != 0 {
		headline += ", until " + accessEnd(req.ExpiresUnixNanos)
	}
	return headline
}
