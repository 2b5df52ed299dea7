package path

import (
	"iter"
	"strings"

	"acquired/proto/fault"
)

// Limits of a path.
const (
	// MaxLength is in bytes, after normalisation.
	MaxLength = 512
	// MaxDepth is in segments.
	MaxDepth = 32
	// MaxSegment is in bytes.
	MaxSegment = 64
)

// oldScheme is the prefix of paths in the predecessor system, which Parse still accepts.
const oldScheme = "am://"

// Path is a normalised absolute path, such as "/" or "/a/b". Two paths name the same object exactly when they
// are equal. The zero value is not a valid path: it covers nothing, and nothing covers it. Use Parse to create
// a Path from input.
type Path string

// Root is the top of the tree.
const Root Path = "/"

// Parse validates and normalises a path. It accepts "am://a/b" for "/a/b". It removes trailing slashes, but
// rejects "//" instead of treating it as the root. The result shares memory with s. The error is a
// fault.Invalid.
func Parse(s string) (Path, error) {
	normal := s
	if strings.HasPrefix(s, oldScheme) {
		normal = s[len(oldScheme)-1:]
	}
	if normal == "/" {
		return Root, nil
	}
	if !strings.HasPrefix(normal, "/") {
		return "", fault.Invalid.New(`path %s must begin with "/" or "am://"`, fault.Quote(s))
	}
	segments := strings.TrimRight(normal[1:], "/")
	if err := checkSegments(s, segments); err != nil {
		return "", err
	}
	return Path(normal[:1+len(segments)]), nil
}

// ParseBelow is like Parse, but requires the path to be strictly below top. kind names the expected object,
// such as "account", for the error message.
func ParseBelow(top Path, kind, s string) (Path, error) {
	p, err := Parse(s)
	if err != nil {
		return "", err
	}
	if p == top || !top.Covers(p) {
		return "", fault.Invalid.New("%s is not a valid %s: the path must be below %s", p, kind, top)
	}
	return p, nil
}

// checkSegments validates the part of a path after its first slash. input is the original text, for error
// messages.
func checkSegments(input, segments string) error {
	if length := 1 + len(segments); length > MaxLength {
		return fault.Invalid.New("path %s is %d bytes long, at most %d are allowed", fault.Quote(input), length, MaxLength)
	}
	if depth := 1 + strings.Count(segments, "/"); depth > MaxDepth {
		return fault.Invalid.New("path %s has %d segments, at most %d are allowed", fault.Quote(input), depth, MaxDepth)
	}
	for segment := range strings.SplitSeq(segments, "/") {
		if segment == "." || segment == ".." {
			return fault.Invalid.New(`path %s: the segments "." and ".." are not allowed`, fault.Quote(input))
		}
		if !isValidSegment(segment) {
			return fault.Invalid.New("path %s: segment %s must be 1 to %d bytes of A-Z, a-z, 0-9 and -._~@+",
				fault.Quote(input), fault.Quote(segment), MaxSegment)
		}
	}
	return nil
}

func isValidSegment(segment string) bool {
	for i := range len(segment) {
		if !isSegmentByte[segment[i]] {
			return false
		}
	}
	return len(segment) >= 1 && len(segment) <= MaxSegment
}

// isSegmentByte marks the bytes that a segment may contain.
var isSegmentByte = func() (set [256]bool) {
	for _, c := range "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~@+" {
		set[c] = true
	}
	return set
}()

// IsZero reports whether p is the zero value.
func (p Path) IsZero() bool { return p == "" }

// Parent returns the path without its last segment. The root is its own parent.
func (p Path) Parent() Path {
	if p.IsZero() {
		return p
	}
	return p[:max(1, strings.LastIndexByte(string(p), '/'))]
}

// Base returns the last segment, or "" for the root.
func (p Path) Base() string {
	return string(p[strings.LastIndexByte(string(p), '/')+1:])
}

// Depth returns the number of segments, which is 0 for the root.
func (p Path) Depth() int {
	if p == Root {
		return 0
	}
	return strings.Count(string(p), "/")
}

// Covers reports whether p is other or an ancestor of it. "/a" covers "/a/b", but not "/ab".
func (p Path) Covers(other Path) bool {
	if p.IsZero() || !strings.HasPrefix(string(other), string(p)) {
		return false
	}
	return p == Root || len(other) == len(p) || other[len(p)] == '/'
}

// Under reports whether p is other or a descendant of it.
func (p Path) Under(other Path) bool { return other.Covers(p) }

// Ancestors returns the paths that cover p, from the root down to p itself.
func (p Path) Ancestors() iter.Seq[Path] {
	return func(yield func(Path) bool) {
		if p.IsZero() || !yield(Root) || p == Root {
			return
		}
		for i := 1; i < len(p); i++ {
			if p[i] == '/' && !yield(p[:i]) {
				return
			}
		}
		yield(p)
	}
}

// AppendKey appends p as an ordered key: the path and a zero byte, so that no key is a prefix of another. Keys
// sort like paths. The keys of p's descendants begin with p and a slash. They may not directly follow p's key,
// because "/a-b" sorts between "/a" and "/a/b".
func (p Path) AppendKey(key []byte) []byte {
	return append(append(key, p...), 0)
}
