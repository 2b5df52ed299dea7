package filestore

import (
	"crypto/sha256"
	"encoding/hex"
	"net/url"
	"strconv"
	"strings"
)

// Label is metadata that is stored with an object, so that the file can be recovered without the cluster's state.
// Before format 4, a label holds only the path.
type Label struct {
	Path string
	// SHA256 is nil if it was not known when the upload began.
	SHA256 []byte
	// Version and Origin are set in the copy that a move between tiers makes: the version's id, and the
	// number of the object that it was uploaded as.
	Version string
	Origin  uint64
}

const maxLabelBytes = 1400

// String encodes the label as the path, followed by the other fields on a second line. That is unambiguous because
// a path has no newline. If the result is too long, String keeps only the path or, if even the path is too long,
// only the second line.
func (l Label) String() string {
	fields := url.Values{}
	if l.SHA256 != nil {
		fields.Set("sha256", hex.EncodeToString(l.SHA256))
	}
	if l.Version != "" {
		fields.Set("version", l.Version)
		fields.Set("origin", strconv.FormatUint(l.Origin, 16))
	}
	var rest string
	if len(fields) > 0 {
		rest = "\n" + fields.Encode() + "\n"
	}
	for _, text := range []string{l.Path + rest, l.Path} {
		if len(text) <= maxLabelBytes {
			return text
		}
	}
	return rest
}

// ParseLabel decodes the result of Label.String. It ignores a second line that a crash has cut short.
func ParseLabel(text string) Label {
	path, rest, _ := strings.Cut(text, "\n")
	l := Label{Path: path}
	rest, whole := strings.CutSuffix(rest, "\n")
	fields, err := url.ParseQuery(rest)
	if !whole || err != nil {
		return l
	}
	if sum, err := hex.DecodeString(fields.Get("sha256")); err == nil && len(sum) == sha256.Size {
		l.SHA256 = sum
	}
	l.Version = fields.Get("version")
	l.Origin, _ = strconv.ParseUint(fields.Get("origin"), 16, 64)
	return l
}
