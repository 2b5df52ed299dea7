package drive

import (
	"cmp"
	"iter"
	"strings"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Limits of locks.
const (
	MaxLockSeconds = 1800
	MaxLockOwner   = 256
	maxLockToken   = 64
	maxLocks       = 1000
	// locksSwept is the number of expired locks, from any drive, that creating a lock deletes.
	locksSwept = 8
)

// lock is a WebDAV lock. It is replicated so that all nodes see it, and it applies to a path rather than a file.
// This package only rejects conflicting locks. The WebDAV server checks its own writes against them.
type lock struct {
	drive command.ID
	// path is relative to the drive, and begins and ends with a slash.
	path         string
	token, owner string
	recursive    bool
	by           tree.Ref
	expires      int64
}

func (l *lock) fields(f kv.Fields) kv.Fields {
	return f.With(l.drive.Fields).Text(&l.path, &l.token, &l.owner).Bool(&l.recursive).With(l.by.Fields).Int(&l.expires)
}

func (l *lock) key() itemKey { return itemKey{l.drive, l.path} }

// covers reports whether the lock protects a path in its drive.
func (l *lock) covers(path string) bool {
	return l.path == path || l.recursive && strings.HasPrefix(path, l.path)
}

// lockExpiry orders the locks of all drives by expiry time.
type lockExpiry struct {
	at    int64
	drive command.ID
	path  string
}

func (x *lockExpiry) fields(f kv.Fields) kv.Fields {
	return f.Int(&x.at).With(x.drive.Fields).Text(&x.path)
}

// AppendKey implements kv.Key.
func (x lockExpiry) AppendKey(b []byte) []byte {
	return itemKey{x.drive, x.path}.AppendKey(kv.AppendUint64Key(b, uint64(x.at)))
}

var (
	locks        = kv.NewTable(&Schema, "drive/lock", (*lock).fields, func(l lock) itemKey { return l.key() }, 0)
	lockExpiries = kv.NewTable(&Schema, "drive/lock_expiry", (*lockExpiry).fields, func(x lockExpiry) lockExpiry { return x }, 0)
)

// putLock stores a lock, replacing any existing lock on the same path.
func putLock(tx *command.Tx, l lock) {
	deleteLock(tx, l.key())
	locks.Put(tx.Tx, l)
	lockExpiries.Put(tx.Tx, lockExpiry{l.expires, l.drive, l.path})
}

func deleteLock(tx *command.Tx, key itemKey) {
	if l, ok := locks.Get(tx, key); ok {
		locks.Delete(tx.Tx, key)
		lockExpiries.Delete(tx.Tx, lockExpiry{l.expires, l.drive, l.path})
	}
}

// lockPath returns the path in the format of lock.path.
func (p *resolvedPath) lockPath() string {
	path := "/" + p.base.relativePath() + strings.Join(p.names, "/")
	return strings.TrimSuffix(path, "/") + "/"
}

// locksFrom returns the locks at and below a path, including expired ones.
func locksFrom(r kv.Reader, drive command.ID, path string) iter.Seq[lock] {
	const afterSlash = "0" // the character that follows '/'
	return locks.Between(r, itemKey{drive, path}, itemKey{drive, strings.TrimSuffix(path, "/") + afterSlash})
}

// isLockActive reports whether a lock still applies: it has not expired and, if it was taken through a link, the
// link still exists.
func (a *Access) isLockActive(l *lock) bool {
	text, byLink := strings.CutPrefix(string(l.by.Path), linkAuthor)
	link, _ := command.ParseID(text)
	return l.expires > a.now && (!byLink || shares.Ref(a.r, link) != nil)
}

// locksAround returns the active locks above, at and below a path.
func (a *Access) locksAround(drive command.ID, path string) (found []lock) {
	for i := range len(path) - 1 {
		if path[i] != '/' {
			continue
		}
		if l, ok := locks.Get(a.r, itemKey{drive, path[:i+1]}); ok && a.isLockActive(&l) {
			found = append(found, l)
		}
	}
	for l := range locksFrom(a.r, drive, path) {
		if a.isLockActive(&l) {
			found = append(found, l)
		}
	}
	return found
}

func checkLock(req *pb.LockFile) error {
	switch {
	case req.GetToken() == "" || len(req.Token) > maxLockToken:
		return fault.Invalid.New("a lock token must be 1 to %d bytes long, but has %d bytes", maxLockToken, len(req.GetToken()))
	case req.Seconds < 1 || req.Seconds > MaxLockSeconds:
		return fault.Invalid.New("a lock must last 1 to %d seconds, but %d were requested", MaxLockSeconds, req.Seconds)
	case len(req.Owner) > MaxLockOwner:
		return fault.Invalid.New("a lock's owner must be at most %d bytes long, but has %d bytes", MaxLockOwner, len(req.Owner))
	}
	return checkAddresses(req.Path)
}

// lock creates a lock, or extends the caller's lock with the same token. It fails if another lock conflicts.
func (e *edit) lock(req *pb.LockFile) error {
	p, err := e.locate(req.Path, command.Read, command.Write)
	if err != nil {
		return err
	}
	wanted := lock{
		drive: p.drive.root, path: p.lockPath(), token: req.Token, owner: req.Owner, recursive: req.Recursive,
		by: e.author(), expires: e.now + int64(req.Seconds)*calendar.Second,
	}
	for _, held := range e.locksAround(wanted.drive, wanted.path) {
		switch {
		case held.covers(wanted.path) && held.token == req.Token && e.isCaller(held.by):
			held.expires = wanted.expires
			putLock(e.tx, held)
			return nil
		case held.covers(wanted.path) || wanted.covers(held.path):
			return fault.Conflict.New("%s is locked", p.text).With("path", p.text).With("locked", "true")
		}
	}
	if err := cmp.Or(p.checkCanCreate(e.tx, pathSize{}), e.makeRoomForLock(wanted.drive)); err != nil {
		return err
	}
	putLock(e.tx, wanted)
	return nil
}

// makeRoomForLock deletes the drive's expired locks and a few from other drives, and then checks the drive's limit.
// Expired locks are thus deleted faster than new ones are created, and need no timer.
func (e *edit) makeRoomForLock(drive command.ID) error {
	for _, x := range firstN(lockExpiries.Between(e.tx, lockExpiry{}, lockExpiry{at: e.now + 1}), locksSwept) {
		deleteLock(e.tx, itemKey{x.drive, x.path})
	}
	held := 0
	for _, l := range firstN(locksFrom(e.tx, drive, "/"), maxLocks) {
		if e.isLockActive(&l) {
			held++
		} else {
			deleteLock(e.tx, l.key())
		}
	}
	if held >= maxLocks {
		return fault.Exhausted.New("cannot add a lock: the drive has reached the limit of %d locks", maxLocks).With("limit", "locks")
	}
	return nil
}

func (e *edit) unlock(req *pb.LockFile) error {
	p, err := e.locate(req.Path, command.Read, command.Write)
	if err != nil {
		return err
	}
	if req.Force {
		return e.breakLock(&p, req.Token)
	}
	path := p.lockPath()
	for _, held := range e.locksAround(p.drive.root, path) {
		if held.covers(path) && held.token == req.Token && e.isCaller(held.by) {
			deleteLock(e.tx, held.key())
		}
	}
	return nil
}

// breakLock removes the lock that covers a path. Locks are exclusive, so there is at most one. Breaking another
// user's lock requires Admin, and is audited.
func (e *edit) breakLock(p *resolvedPath, token string) error {
	path := p.lockPath()
	for _, held := range e.locksAround(p.drive.root, path) {
		if !held.covers(path) || token != "" && token != held.token {
			continue
		}
		if !e.isCaller(held.by) {
			if err := e.require(p, command.Admin); err != nil {
				return err
			}
			e.tx.Note(noteOn("break the lock on", p.fullPath()))
		}
		deleteLock(e.tx, held.key())
		return nil
	}
	return fault.Conflict.New("%s is not locked", p.text).With("path", p.text)
}

// Lock describes a lock relative to the path that was passed to [Access.Locks].
type Lock struct {
	// Up is the number of levels from the path up to the lock.
	Up int
	// Below is the relative path of a lock that is below the path.
	Below     string
	Recursive bool
	// Token and Owner are set only for the caller's own locks.
	Token, Owner string
	// Holder is the principal or link that took the lock. It is empty if the caller uses a link.
	Holder string
	// BreakToken is the token of another user's lock, if the caller may break it.
	BreakToken string
	// Seconds is the remaining lifetime, rounded up.
	Seconds int64
}

// Covers reports whether the lock protects the queried path.
func (l Lock) Covers() bool { return l.Below == "" && (l.Up == 0 || l.Recursive) }

// Locks returns the locks above, at and below a path, which need not exist.
func (a *Access) Locks(text string) (found []Lock, err error) {
	p, err := a.locate(text, command.Read)
	if err != nil {
		return nil, err
	}
	path := p.lockPath()
	around := a.locksAround(p.drive.root, path)
	if len(around) == 0 {
		return nil, nil
	}
	names := a.describer()
	mayBreak := a.require(&p, command.Admin) == nil
	for _, l := range around {
		info := Lock{Recursive: l.recursive, Seconds: (l.expires-a.now-1)/calendar.Second + 1}
		if below, ok := strings.CutPrefix(l.path, path); ok {
			info.Below = strings.TrimSuffix(below, "/")
		} else {
			info.Up = strings.Count(path[len(l.path):], "/")
		}
		info.Holder = names.principalName(l.by)
		if a.isCaller(l.by) {
			info.Token, info.Owner = l.token, l.owner
		} else if mayBreak {
			info.BreakToken = l.token
		}
		found = append(found, info)
	}
	return found, nil
}
