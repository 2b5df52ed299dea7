package drive

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Link holds the data from which a node derives a link's URL. The URL's secret is not stored in the state.
type Link struct {
	ID command.ID
	// Secret changes when the link is renewed.
	Secret int64
	// File is the name of a shared file, and empty for a folder.
	File string
	// Read and Write are the permissions that the link grants, provided that a backer has them.
	Read, Write bool
	// FromFormat3 marks a link from format 3. Its holders cannot change files except by uploading, because its
	// creator granted no more. Their scripts also expect the HTTP responses of that format.
	FromFormat3 bool
}

// markedLinkFormat is the first format in which links of format 3 are marked.
const markedLinkFormat = 5

func markFormat3Links(tx *command.Tx) {
	for _, s := range slices.Collect(shares.All(tx)) {
		if s.isLink() {
			s.fromFormat3 = true
			shares.Put(tx.Tx, s)
		}
	}
}

// linkAuthor, followed by a link's id, is recorded instead of a principal for changes made through that link.
const linkAuthor = "link#"

// Root returns the path of the shared item, in the form share:ID.
func (l Link) Root() string { return sharePrefix + l.ID.String() }

func linkOf(r kv.Reader, s *share) Link {
	l := Link{ID: s.id, Secret: s.secret, Read: s.read, Write: s.write, FromFormat3: s.fromFormat3}
	if chain := loadChain(r, mustItem(r, s.item)); !chain.last().folder {
		l.File = baseName(chain.relativePath())
	}
	return l
}

// FindLink returns a link whether or not it is active.
func FindLink(r kv.Reader, id command.ID) (l Link, ok bool) {
	s, ok := shares.Get(r, id)
	if !ok || !s.isLink() {
		return l, false
	}
	return linkOf(r, &s), true
}

// Link returns a link if the caller has the permissions to create it, or made an approved request for it.
func (a *Access) Link(id string) (Link, error) {
	s, d, err := a.findShare(id)
	if err != nil {
		return Link{}, err
	}
	if !s.isLink() {
		return Link{}, errNotALink(s.id)
	}
	if a.isRequester(&s) {
		return linkOf(a.r, &s), a.require(&resolvedPath{drive: d}, s.permissions()...)
	}
	return linkOf(a.r, &s), cmp.Or(a.checkMayBack(&s, &d), a.checkMayReadVersion(&d, s.version))
}

// linkRequesterFormat is the first format in which a link records who requested it.
const linkRequesterFormat = 6

// requesterEndsFormat is the first format in which every share records who requested it, and a requester may end it.
const requesterEndsFormat = 10

// addRequester records the requester of a share if the command runs as an approved request. If the list is full, it
// drops the oldest entry.
func (s *share) addRequester(tx *command.Tx) {
	isRecorded := tx.Format >= requesterEndsFormat || tx.Format >= linkRequesterFormat && s.isLink()
	if !isRecorded || tx.Caller.Second == "" {
		return
	}
	asker := backer{who: tree.RefTo(tx, tx.Caller.Second), since: tx.Time}
	others := slices.DeleteFunc(slices.Clone(s.askers), func(b backer) bool { return b.who.NodeID == asker.who.NodeID })
	if len(others) == maxBackers {
		others = others[1:]
	}
	s.askers = append(others, asker)
}

// isRequester reports whether the caller requested the share, and their credentials have not been revoked since.
func (a *Access) isRequester(s *share) bool {
	return slices.ContainsFunc(s.askers, func(b backer) bool { return a.isCaller(b.who) && identity.Backs(a.r, b.who, b.since) })
}

func errNotALink(id command.ID) error { return fault.Conflict.New("share %s is not a link", id) }

// AccessByLink returns an Access for someone who has presented a link's secret. It fails if the link has since been
// renewed or deleted.
func AccessByLink(r kv.Reader, now int64, l Link) (*Access, error) {
	if s, ok := shares.Get(r, l.ID); !ok || !s.isLink() || s.secret != l.Secret {
		return nil, errNotFound(l.Root())
	}
	return &Access{r: r, now: now, caller: &command.Caller{}, link: l.ID}, nil
}

// LinkUpload begins, commits or abandons an upload for the holder of a link.
var LinkUpload = command.Since(3, command.Routine(command.Define(&Commands, "drive.link_upload", command.Internal, linkUpload)))

// FindLinkUpload returns the upload that LinkUpload began with a nonce.
func FindLinkUpload(r kv.Reader, nonce []byte) (Upload, bool) {
	return uploadsByKey.Find(r, kv.StringKey(linkUploadKey(nonce)))
}

func linkUploadKey(nonce []byte) string { return uploadKey("link", string(nonce)) }

// linkUpload is the body of the LinkUpload command. A request that neither begins nor commits abandons the upload.
func linkUpload(tx *command.Tx, req *statev1.LinkUploadRequest) (*statev1.DriveDone, error) {
	e := newEdit(tx)
	upload, begun := FindLinkUpload(tx, req.Nonce)
	if begun && req.GetBegin() == nil && !req.GetCommit() { // abandoning works even if the link has been revoked
		e.discardUpload(&upload)
		return &statev1.DriveDone{}, e.finish()
	}
	if err := e.actAsLink(req.Share, req.SecretUnixNanos); err != nil {
		return nil, err
	}
	var err error
	switch {
	case req.GetBegin() != nil:
		if err := checkNewUpload(req.GetBegin()); err != nil {
			return nil, err
		}
		_, err = e.begin(req.GetBegin(), linkUploadKey(req.Nonce))
		if err == nil && !begun {
			err = e.chargeLink(req.GetBegin().Size)
		}
	case !begun:
		err = fault.NotFound.New("the upload has finished or expired")
	default:
		put := &pb.PutFile{Upload: upload.ID.String(), New: req.New, IfVersion: req.IfVersion}
		_, err = e.applyStep(&pb.FileStep{Step: &pb.FileStep_Put{Put: put}})
	}
	if err != nil {
		return nil, err
	}
	return &statev1.DriveDone{}, e.finish()
}

// actAsLink checks a link's secret, and makes the rest of the edit run with the link's permissions.
func (e *edit) actAsLink(share string, secret int64) error {
	id, _ := command.ParseID(share)
	access, err := AccessByLink(e.tx, e.now, Link{ID: id, Secret: secret})
	if err == nil {
		e.Access = *access
		e.mounted = e.tx.Format >= MountFormat // only WebDAV renames and removes through a link
	}
	return err
}

// LinkOp is like Op, for the holder of a link that grants Read and Write.
var LinkOp = command.Since(4, command.EssentialIf(command.Routine(command.Define(&Commands, "drive.link_op", command.Internal, linkOp)),
	func(req *statev1.LinkOpRequest) bool { return req.Op != nil && onlyRemoves(req.Op) }))

func linkOp(tx *command.Tx, req *statev1.LinkOpRequest) (*statev1.DriveDone, error) {
	e := newEdit(tx)
	steps := req.Op.GetSteps()
	if err := cmp.Or(CheckBatch("steps", len(steps)), e.actAsLink(req.Share, req.SecretUnixNanos)); err != nil {
		return nil, err
	}
	if _, err := e.locate(sharePrefix+req.Share, command.Read, command.Write); err != nil {
		return nil, err
	}
	if tx.Format >= markedLinkFormat && shares.Ref(tx, e.link).fromFormat3 {
		return nil, fault.Denied.New("this link allows only downloads and uploads: ask for a new link to rename, delete or lock files")
	}
	for _, step := range steps {
		if err := checkLinkStep(step); err != nil {
			return nil, err
		}
		id, err := e.applyStep(step)
		if err == nil && step.GetCopy() != nil {
			err = e.chargeLink(mustVersion(tx, id).size)
		}
		if err != nil {
			return nil, err
		}
	}
	return &statev1.DriveDone{}, e.finish()
}

func checkLinkStep(step *pb.FileStep) error {
	switch step.GetStep().(type) {
	case *pb.FileStep_Mkdir, *pb.FileStep_Move, *pb.FileStep_Copy, *pb.FileStep_Remove, *pb.FileStep_Lock, *pb.FileStep_Unlock:
		return checkStep(step)
	}
	return errNotThroughShare("this step")
}

// chargeLink counts bytes against the upload limit of the link in use, if any. Deleting a file does not refund
// them, because the file stays in the trash.
func (e *edit) chargeLink(size uint64) error {
	if e.link == none || e.tx.Format < 4 {
		return nil
	}
	s, _ := shares.Get(e.tx, e.link)
	if s.maxUpload == 0 {
		return nil
	}
	if left := s.maxUpload - s.uploaded; size > left {
		return fault.Insufficient.New("the link's upload limit is exceeded: the file has %d bytes, but only %d of the %d allowed are left", size, left, s.maxUpload).With("limit", "link")
	}
	s.uploaded += size
	shares.Put(e.tx.Tx, s)
	return nil
}

// refundLink reverses chargeLink for an upload that did not become a file.
func refundLink(tx *command.Tx, upload *Upload) {
	text, byLink := strings.CutPrefix(string(upload.by.Path), linkAuthor)
	if !byLink || upload.moves != none || tx.Format < 4 {
		return
	}
	id, _ := command.ParseID(text)
	if s, ok := shares.Get(tx, id); ok && s.maxUpload > 0 {
		s.uploaded -= upload.Size
		shares.Put(tx.Tx, s)
	}
}

// CountLinks returns the number of links that have not expired.
func CountLinks(v *command.ReadView) (n uint64) {
	for s := range shares.All(v) {
		if s.isLink() && (s.expires == 0 || v.Time < s.expires) {
			n++
		}
	}
	return n
}
