package blob

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"acquired/proto/fault"
	"acquired/server/shared/durable"
)

// The layout of a folder:
//
//	KEY                  an object that was put whole
//	KEY.parts/00001 ...  an object that was uploaded in parts, so that completing it is one rename
//	KEY.label            its label
//	.uploads/HH/HASH.ID  a file or an upload in progress, by the hash of its key
const (
	partsSuffix = ".parts"
	labelSuffix = ".label"
	uploadsDir  = ".uploads"
	// pendingLabel holds an upload's label inside the upload's directory, if another upload had already written
	// KEY.label. Completing the upload moves it into place.
	pendingLabel = "label"
)

// Folder is a Store in a directory, which several processes may share.
type Folder struct {
	// Name is the name of the store in errors.
	Name string
	Dir  string
	// Keys encrypt all files. Nil stores them as they are.
	Keys *Keys
}

// segment is one file of an object.
type segment struct {
	file string
	// part is 0 for an object that was put whole.
	part int
	size int64
}

// Put implements Store.
func (f *Folder) Put(_ context.Context, key string, body io.Reader, content Content, options Options) (err error) {
	defer f.translate(key, &err)
	file, err := f.file(key)
	if err != nil {
		return err
	}
	temporary, err := f.receive(key, 0, body, content)
	if err != nil {
		return err
	}
	defer os.Remove(temporary)
	if options.Exclusive {
		return f.publishFile(key, temporary, file, options.Label)
	}
	if err := f.writeLabel(key, options.Label); err != nil {
		return err
	}
	return rename(temporary, file)
}

// Get implements Store.
func (f *Folder) Get(_ context.Context, key string, offset, length int64) (_ io.ReadCloser, err error) {
	defer f.translate(key, &err)
	segments, object, err := f.segments(key)
	if err != nil {
		return nil, err
	}
	if length < 0 {
		length = object.Size - offset
	}
	if offset < 0 || length < 0 || offset+length > object.Size {
		return nil, fault.Invalid.New("store %s: the requested byte range is outside the %d bytes of %s", f.Name, object.Size, key)
	}
	return &segmentReader{folder: f, key: key, segments: segments, offset: offset, left: length}, nil
}

// Stat implements Store.
func (f *Folder) Stat(_ context.Context, key string) (_ Object, err error) {
	defer f.translate(key, &err)
	_, object, err := f.segments(key)
	if errors.Is(err, fs.ErrNotExist) && isSymlink(filepath.Join(f.Dir, key)) {
		return Object{}, notFound(f.Name, key).With(detailDangling, "true")
	}
	if err != nil {
		return Object{}, err
	}
	// Labels are not synced, so one may be missing or damaged after a crash. The object is still good.
	if label, err := f.open(key, segment{file: filepath.Join(f.Dir, key) + labelSuffix, part: labelPart}, 0); err == nil {
		text, _ := io.ReadAll(label)
		object.Label = string(text)
		label.Close()
	}
	return object, nil
}

func isSymlink(file string) bool {
	info, err := os.Lstat(file)
	return err == nil && info.Mode()&fs.ModeSymlink != 0
}

// List implements Store.
func (f *Folder) List(ctx context.Context, prefix, after string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		dir, _ := path.Split(prefix)
		err := f.walk(ctx, dir, prefix, after, yield)
		if err != nil && err != fs.SkipAll {
			yield(Object{}, unavailable(f.Name, withoutPath(err)))
		}
	}
}

func (f *Folder) walk(ctx context.Context, dir, prefix, after string, yield func(Object, error) bool) error {
	entries, err := os.ReadDir(filepath.Join(f.Dir, dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var keys []string // directories end in a slash, which gives the order of S3
	for _, entry := range entries {
		name, inParts := strings.CutSuffix(entry.Name(), partsSuffix)
		if entry.IsDir() && !inParts {
			name += "/"
		}
		if !strings.HasPrefix(name, ".") && !strings.HasSuffix(name, labelSuffix) && strings.HasPrefix(dir+name, prefix) {
			keys = append(keys, dir+name)
		}
	}
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		var err error
		switch isDir := strings.HasSuffix(key, "/"); {
		// Enter a directory if it sorts after the cursor, or if the cursor lies inside it.
		case isDir && (key > after || strings.HasPrefix(after, key)):
			err = f.walk(ctx, key, prefix, after, yield)
		case !isDir && key > after:
			_, object, failure := f.segments(key)
			if failure != nil { // one unreadable object must not end the listing
				object = Object{Key: key, Size: -1}
			}
			if !errors.Is(failure, fs.ErrNotExist) && !yield(object, nil) {
				return fs.SkipAll
			}
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return ctx.Err()
}

// Delete implements Store.
func (f *Folder) Delete(_ context.Context, keys ...string) (err error) {
	defer f.translate("", &err)
	dirs := make(map[string]bool)
	for _, key := range keys {
		file, err := f.file(key)
		if err != nil {
			return err
		}
		for _, err := range []error{os.Remove(file), os.RemoveAll(file + partsSuffix), os.Remove(file + labelSuffix)} {
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		dirs[filepath.Dir(file)] = true
	}
	for dir := range dirs {
		if err := durable.SyncFolder(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// BeginUpload implements Store.
func (f *Folder) BeginUpload(_ context.Context, key string, options Options) (id string, err error) {
	defer f.translate(key, &err)
	file, err := f.file(key)
	if err != nil {
		return "", err
	}
	hasLabel, err := f.claimLabel(key, file, options.Label)
	if err != nil {
		return "", err
	}
	id = rand.Text()
	if err := makeDir(f.upload(key, id)); err != nil {
		return "", err
	}
	if hasLabel {
		return id, nil
	}
	return id, f.writeLabelTo(filepath.Join(f.upload(key, id), pendingLabel), os.O_EXCL, key, options.Label)
}

// PutPart implements Store.
func (f *Folder) PutPart(_ context.Context, key, id string, number int, body io.Reader, content Content) (err error) {
	defer f.translate(key, &err)
	if number < 1 || number > MaxParts {
		return fault.Invalid.New("part %d: parts are numbered from 1 to %d", number, MaxParts)
	}
	temporary, err := f.receive(key, number, body, content)
	if err != nil {
		return err
	}
	defer os.Remove(temporary)
	// This fails if the upload has ended, because its directory is gone.
	if err := os.Rename(temporary, filepath.Join(f.upload(key, id), fmt.Sprintf("%05d", number))); err != nil {
		return err
	}
	return durable.SyncFolder(f.upload(key, id))
}

// Parts implements Store.
func (f *Folder) Parts(_ context.Context, key, id string) (parts []Part, err error) {
	defer f.translate(key, &err)
	segments, err := f.readParts(f.upload(key, id))
	for _, s := range segments {
		parts = append(parts, Part{Number: s.part, Size: s.size})
	}
	return parts, err
}

// Complete implements Store.
func (f *Folder) Complete(_ context.Context, key, id string, parts []Part) (err error) {
	defer f.translate(key, &err)
	file, err := f.file(key)
	if err != nil {
		return err
	}
	segments, err := f.readParts(f.upload(key, id))
	if err != nil {
		return err
	}
	if !slices.EqualFunc(segments, parts, func(s segment, p Part) bool { return s.part == p.Number && s.size == p.Size }) {
		return fault.Invalid.New("store %s: the uploaded parts of %s do not match the list of parts", f.Name, key)
	}
	return publishParts(f.upload(key, id), file)
}

// Abort implements Store. It also removes the temporary files of a process that crashed.
func (f *Folder) Abort(_ context.Context, key string) (err error) {
	defer f.translate(key, &err)
	dir, start := filepath.Split(f.upload(key, ""))
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), start) {
			if err := os.RemoveAll(filepath.Join(dir, entry.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}

// AbortUpload implements Store.
func (f *Folder) AbortUpload(_ context.Context, key, id string) (err error) {
	defer f.translate(key, &err)
	return os.RemoveAll(f.upload(key, id))
}

// Restore implements Store. A folder archives nothing.
func (f *Folder) Restore(context.Context, string, int) error { return nil }

func (f *Folder) file(key string) (string, error) {
	if !fs.ValidPath(key) || strings.HasPrefix(key, ".") || strings.HasSuffix(key, labelSuffix) || strings.Contains(key+"/", partsSuffix+"/") {
		return "", fault.Invalid.New("store %s: %s is not a valid key for an object", f.Name, fault.Quote(key))
	}
	return filepath.Join(f.Dir, key), nil
}

func (f *Folder) upload(key, id string) string {
	sum := sha256.Sum256([]byte(key))
	name := hex.EncodeToString(sum[:16])
	return filepath.Join(f.Dir, uploadsDir, name[:2], name+"."+hex.EncodeToString([]byte(id)))
}

// segments returns the files of an object.
func (f *Folder) segments(key string) ([]segment, Object, error) {
	file, err := f.file(key)
	if err != nil {
		return nil, Object{}, err
	}
	info, err := os.Stat(file)
	if err == nil && !info.IsDir() {
		size := f.Keys.plainSize(info.Size())
		return []segment{{file: file, size: size}}, Object{Key: key, Size: size, Modified: info.ModTime()}, nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, Object{}, err
	}
	if info, err = os.Stat(file + partsSuffix); err != nil {
		return nil, Object{}, err
	}
	segments, err := f.readParts(file + partsSuffix)
	object := Object{Key: key, Modified: info.ModTime()}
	for _, s := range segments {
		object.Size += s.size
	}
	return segments, object, err
}

func (f *Folder) readParts(dir string) (segments []segment, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		number, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue // such as the placeholder of a file that NFS is deleting
		}
		info, err := entry.Info()
		if err != nil {
			return nil, err
		}
		segments = append(segments, segment{filepath.Join(dir, entry.Name()), number, f.Keys.plainSize(info.Size())})
	}
	return segments, nil
}

// receive writes a body to a synced temporary file, and returns its name if the body matches content.
func (f *Folder) receive(key string, part int, body io.Reader, content Content) (name string, err error) {
	name = f.upload(key, rand.Text())
	if err := makeDir(filepath.Dir(name)); err != nil {
		return "", err
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", err
	}
	checked := newCheckedReader(body, content)
	if err := durable.Close(file, f.Keys.write(file, checked, key, part)); err != nil {
		os.Remove(name)
		return "", err
	}
	return name, nil
}

func (f *Folder) writeLabel(key, label string) error {
	return f.writeLabelTo(filepath.Join(f.Dir, key)+labelSuffix, os.O_TRUNC, key, label)
}

// writeLabelTo creates the file with a further flag: os.O_TRUNC or os.O_EXCL.
func (f *Folder) writeLabelTo(file string, flag int, key, label string) error {
	if err := makeDir(filepath.Dir(file)); err != nil || label == "" {
		return err
	}
	var encoded bytes.Buffer
	if err := f.Keys.write(&encoded, strings.NewReader(label), key, labelPart); err != nil {
		return err
	}
	created, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|flag, 0o600)
	if err != nil {
		return err
	}
	_, err = encoded.WriteTo(created)
	return errors.Join(err, created.Close())
}

func (f *Folder) open(key string, s segment, offset int64) (io.ReadCloser, error) {
	file, err := os.Open(s.file)
	if err != nil {
		return nil, err
	}
	plain, err := f.Keys.read(file, key, s.part, offset)
	if err != nil {
		file.Close()
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{plain, file}, nil
}

// translate turns an error of the file system into a fault.
func (f *Folder) translate(key string, err *error) {
	switch _, isFault := errors.AsType[*fault.Fault](*err); {
	case *err == nil, isFault:
	case errors.Is(*err, errOccupied):
		*err = exists(f.Name, key)
	case errors.Is(*err, fs.ErrNotExist):
		*err = notFound(f.Name, key)
	case errors.Is(*err, syscall.ENOSPC), errors.Is(*err, syscall.EDQUOT):
		*err = fault.Exhausted.New("the disk of store %s is full", f.Name)
	default:
		*err = unavailable(f.Name, withoutPath(*err))
	}
}

// withoutPath keeps the node's directories out of errors that users see.
func withoutPath(err error) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	return err
}

// makeDir creates a directory and its parents durably.
func makeDir(dir string) error {
	err := os.Mkdir(dir, 0o700)
	if errors.Is(err, fs.ErrNotExist) {
		if err = makeDir(filepath.Dir(dir)); err == nil {
			err = os.Mkdir(dir, 0o700)
		}
	}
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return durable.SyncFolder(filepath.Dir(dir))
}

func rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return durable.SyncFolder(filepath.Dir(to))
}

// segmentReader reads a range of an object, with one file open at a time.
type segmentReader struct {
	folder   *Folder
	key      string
	segments []segment
	// offset is relative to the first of segments.
	offset, left int64
	current      io.ReadCloser
}

func (r *segmentReader) Read(p []byte) (n int, err error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	defer r.folder.translate(r.key, &err)
	for r.offset >= r.segments[0].size {
		r.Close()
		r.offset, r.segments = r.offset-r.segments[0].size, r.segments[1:]
	}
	if r.current == nil {
		if r.current, err = r.folder.open(r.key, r.segments[0], r.offset); err != nil {
			return 0, damagedIfUnauthentic(r.folder.Name, r.key, err)
		}
	}
	n, err = io.ReadFull(r.current, p[:min(int64(len(p)), r.left, r.segments[0].size-r.offset)])
	r.offset, r.left = r.offset+int64(n), r.left-int64(n)
	return n, damagedIfUnauthentic(r.folder.Name, r.key, err)
}

func (r *segmentReader) Close() error {
	if r.current != nil {
		r.current.Close()
		r.current = nil
	}
	return nil
}

// checkedReader returns an error instead of io.EOF if the body does not match its Content.
type checkedReader struct {
	body       io.Reader
	size, read int64
	sum        hash.Hash // nil if there is no checksum
	want       []byte
}

func newCheckedReader(body io.Reader, content Content) *checkedReader {
	r := &checkedReader{body: io.LimitReader(body, content.Size+1), size: content.Size}
	if content.SHA256 != nil { // which makes the MD5 redundant
		r.sum, r.want = sha256.New(), content.SHA256
	} else if content.MD5 != nil {
		r.sum, r.want = md5.New(), content.MD5
	}
	return r
}

func (r *checkedReader) Read(p []byte) (int, error) {
	n, err := r.body.Read(p)
	if r.read += int64(n); r.sum != nil {
		r.sum.Write(p[:n])
	}
	switch {
	case err == io.ErrUnexpectedEOF, err == io.EOF && r.read != r.size:
		return n, fault.Invalid.New("the content's length differs from the declared %d bytes", r.size)
	case err == io.EOF && r.sum != nil && !bytes.Equal(r.sum.Sum(nil), r.want):
		return n, errChecksum
	}
	return n, err
}

var errChecksum = fault.Invalid.New("the content does not match its checksum")
