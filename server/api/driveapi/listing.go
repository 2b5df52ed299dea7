package driveapi

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

func listRequest(r *http.Request, folder string) *pb.ListFilesRequest {
	return &pb.ListFilesRequest{Path: strings.TrimSuffix(folder, "/") + "/", Cursor: r.URL.Query().Get("cursor"), Limit: command.MaxLines}
}

// listing is one page of a folder's content. It has names and not paths, so a link reveals nothing above the folder.
type listing struct {
	Files  []listed `json:"files"`
	Cursor string   `json:"cursor,omitempty"`
}

type listed struct {
	Name   string `json:"name"`
	Size   uint64 `json:"size"`
	SHA256 string `json:"sha256,omitempty"`
	URL    string `json:"url"`
}

// writeListing sends a page to browsers, with the forms of p, and JSON to all others.
func writeListing(w http.ResponseWriter, r *http.Request, folder *pb.DriveFile, files *pb.ListFilesResponse, p page) error {
	l, base := listing{Files: []listed{}, Cursor: files.Cursor}, strings.TrimSuffix(r.URL.EscapedPath(), "/")+"/"
	for _, f := range files.Files {
		name := strings.TrimPrefix(f.Path, folder.Path)
		l.Files = append(l.Files, listed{name, f.Size, f.Sha256, base + strings.ReplaceAll(url.PathEscape(name), "%2F", "/")})
	}
	if wantsHTML(r) {
		p.Title, p.Listing = folder.Name, &l
		p.Zip = p.Zip && len(l.Files) > 0 && !isWget(r) // wget would fetch everything twice
		return writePage(w, http.StatusOK, p)
	}
	w.Header().Set("Vary", "Accept, User-Agent")
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(l) // fails only if the client has gone
	return nil
}
