package idp

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/durable"
)

// edition identifies a metadata document, so that an unchanged one is neither verified nor parsed again.
type edition struct {
	// Settings is a hash of the source's settings that decide which document and which providers are trusted.
	Settings string
	// Digest is the hash of the document as it was published.
	Digest string
	// ETag and Modified are from the server's response.
	ETag, Modified string
}

func hashOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

func settingsHash(c *pb.SourceConfig) string {
	return hashOf(fmt.Appendf(nil, "%q %q %q %q", c.Url, c.Ca, c.SignedBy, c.Providers))
}

// download returns the metadata and its edition. The data is nil if it has not changed since the known edition.
func download(ctx context.Context, client *http.Client, c *pb.SourceConfig, known edition) ([]byte, edition, error) {
	if known.Settings != settingsHash(c) {
		known = edition{}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.Url, nil)
	if err != nil {
		return nil, known, fault.Invalid.New("%v", err)
	}
	// A date only has whole seconds, so an entity tag is preferred.
	if known.ETag != "" {
		req.Header.Set("If-None-Match", known.ETag)
	} else if known.Modified != "" {
		req.Header.Set("If-Modified-Since", known.Modified)
	}
	res, err := client.Do(req)
	if err != nil {
		return nil, known, explainHTTP(c.Url, err)
	}
	defer res.Body.Close()
	if res.StatusCode == http.StatusNotModified && known.Digest != "" {
		return nil, known, nil
	}
	if res.StatusCode != http.StatusOK {
		return nil, known, explainHTTP(c.Url, fmt.Errorf("HTTP status %d", res.StatusCode))
	}
	data, err := io.ReadAll(res.Body)
	if err != nil {
		return nil, known, explainHTTP(c.Url, err)
	}
	fetched := edition{Settings: settingsHash(c), Digest: hashOf(data), ETag: res.Header.Get("ETag"), Modified: settledDate(res.Header)}
	if fetched.Digest == known.Digest {
		data = nil
	}
	return data, fetched, nil
}

// settledDate returns Last-Modified, or "" if the response was sent within that same second, because the document
// could then change again without getting a new date.
func settledDate(h http.Header) string {
	modified, errModified := http.ParseTime(h.Get("Last-Modified"))
	sent, errSent := http.ParseTime(h.Get("Date"))
	if errModified != nil || errSent != nil || !modified.Before(sent) {
		return ""
	}
	return h.Get("Last-Modified")
}

// copyHeader is the first line of a saved copy. The verified metadata follows it.
type copyHeader struct {
	Edition edition
	// Checksum detects damage to the rest of the file, whose signature is not checked again.
	Checksum string
}

// Save writes newly verified metadata to a file, and then releases its text. Call it before the
// federation is shared. It does nothing for metadata that has not changed.
func (f *Federation) Save(file string) error {
	data := f.unsaved
	if data == nil {
		return nil
	}
	f.unsaved = nil
	folder := filepath.Dir(file)
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	temporary, err := os.Create(file + ".new")
	if err != nil {
		return err
	}
	defer os.Remove(temporary.Name())
	if err = json.NewEncoder(temporary).Encode(copyHeader{f.edition, hashOf(data)}); err == nil {
		_, err = temporary.Write(data)
	}
	if err := durable.Close(temporary, err); err != nil {
		return err
	}
	if err := os.Rename(temporary.Name(), file); err != nil {
		return err
	}
	return durable.SyncFolder(folder)
}

// LoadFederation reads what Save wrote, if that was verified under the same settings and has not expired.
func LoadFederation(file string, c *pb.SourceConfig, now time.Time) (*Federation, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	line, data, _ := bytes.Cut(content, []byte("\n"))
	var header copyHeader
	if json.Unmarshal(line, &header) != nil || header.Checksum != hashOf(data) {
		return nil, fmt.Errorf("%s is damaged", file)
	}
	if header.Edition.Settings != settingsHash(c) {
		return nil, fmt.Errorf("%s was saved with other settings: %w", file, os.ErrNotExist)
	}
	f := &Federation{config: c, edition: header.Edition}
	if err := f.parse(data); err != nil {
		return nil, err
	}
	return f, f.CheckExpiry(now)
}
