package drive

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// listShares lists the shares of a drive or, without a path, the shares that the caller has received.
func listShares(v *command.ReadView, req *pb.DriveSharesRequest) (*pb.DriveSharesResponse, error) {
	limit, after, err := parsePage(req.Limit, req.Cursor)
	if err != nil {
		return nil, err
	}
	only, err := parseOptionalID("share", strings.TrimPrefix(req.Id, sharePrefix))
	if err != nil {
		return nil, err
	}
	a := AccessOf(v)
	if req.Path == "" && (req.Covering || req.Principal != "") {
		return nil, fault.Invalid.New("filtering shares by folder or principal requires a path").With("field", "path")
	}
	if req.Path == "" {
		return a.sharedWithCaller(limit, after, only), nil
	}
	d, candidates, err := a.sharesAt(req, after)
	if err != nil {
		return nil, err
	}
	mayServe, err := a.recipientFilter(req.Principal, &d)
	if err != nil {
		return nil, err
	}
	res := &pb.DriveSharesResponse{}
	seesAll := acl.MayOne(v, &v.Caller, v.Time, command.Admin, command.Share, command.Publish)(d.path)
	for s := range candidates {
		if only != none && s.id != only {
			continue
		}
		isVisible := seesAll || a.isBacker(&s) || a.isAsker(&s)
		if !isVisible || !mayServe(&s) {
			continue
		}
		if len(res.Shares) == limit {
			res.Cursor = res.Shares[limit-1].Id
			break
		}
		if info := a.describeListedShare(&s, true); info.Inactive != "" || !req.OnlyInactive {
			res.Shares = append(res.Shares, info)
		}
	}
	return res, nil
}

// sharesAt returns the drive of a request's path, and the shares that the path selects, in the order of their ids.
func (a *Access) sharesAt(req *pb.DriveSharesRequest, after command.ID) (drive, iter.Seq[share], error) {
	if req.Covering {
		return a.sharesCovering(req.Path, after)
	}
	p, err := parseDrive(req.Path)
	if err != nil {
		return drive{}, nil, err
	}
	if err := a.checkPermission(command.View, p); err != nil {
		return drive{}, nil, err
	}
	d, err := findDrive(a.r, req.Path)
	return d, sharesByDrive.Scan(a.r, d.root, after, false), err
}

// sharesCovering is sharesAt for the shares of an item and of the folders above it in its drive.
func (a *Access) sharesCovering(text string, after command.ID) (drive, iter.Seq[share], error) {
	p, err := a.locate(text, command.Read)
	if err != nil {
		return drive{}, nil, err
	}
	if p.viaShare != nil {
		return drive{}, nil, errNotThroughShare("listing the shares of a file")
	}
	chain, err := p.find(a.r)
	if err != nil {
		return drive{}, nil, err
	}
	var found []share
	for _, it := range chain {
		found = slices.AppendSeq(found, sharesByTarget.Scan(a.r, it.id, after, false))
	}
	return p.drive, slices.Values(sortShares(found)), nil
}

// sortShares sorts shares by id, and removes duplicates.
func sortShares(found []share) []share {
	slices.SortFunc(found, func(a, b share) int {
		return cmp.Or(cmp.Compare(a.id.Index, b.id.Index), cmp.Compare(a.id.Counter, b.id.Counter))
	})
	return slices.CompactFunc(found, func(a, b share) bool { return a.id == b.id })
}

// recipientFilter returns a function that reports whether a share of a drive may work for the named principal. It
// rules a share out only for a reason that the caller may know. Without a name, it accepts every share.
func (a *Access) recipientFilter(name string, d *drive) (func(*share) bool, error) {
	if name == "" {
		return func(*share) bool { return true }, nil
	}
	principal, err := path.Parse(name)
	if err != nil {
		return nil, err
	}
	isCaller := principal == a.caller.Principal
	isVisible := isCaller || a.checkPermission(command.View, principal) == nil
	if !isVisible || !identity.IsPrincipal(tree.Find(a.r, principal)) {
		return nil, command.NotFound(principal)
	}
	mayRead := acl.MayOne(a.r, a.caller, a.now, command.Read)
	knowsPrincipal := isCaller || mayRead(principal)
	knowsDenials := knowsPrincipal || a.checkPermission(command.Admin, d.path) == nil
	recipient := &Access{r: a.r, now: a.now, caller: &command.Caller{Principal: principal}}
	ids := recipient.recipientIDs()
	mayInclude := func(ref tree.Ref) bool {
		n := ref.Find(a.r)
		if n == nil {
			return false
		}
		knowsHolders := knowsPrincipal || tree.ProjectRoles.Covers(n.Path) && mayRead(tree.ProjectOf(n.Path))
		return slices.Contains(ids, ref.NodeID) || tree.Roles.Covers(n.Path) && !knowsHolders
	}
	return func(s *share) bool {
		if s.isLink() {
			return true
		}
		if knowsDenials && recipient.isDeniedAll(s.permissions(), d.path) {
			return false
		}
		return slices.ContainsFunc(s.withoutFormerMembers(a.r, a.now), mayInclude)
	}, nil
}

// sharedWithCaller returns a page of the shares that name the caller, or a role or directory that includes the
// caller, or just the one with the id only. Inactive shares are dropped after paging, so a page may be short.
func (a *Access) sharedWithCaller(limit int, after, only command.ID) *pb.DriveSharesResponse {
	var found []share
	if only == none {
		for _, nodeID := range a.recipientIDs() {
			found = append(found, firstN(sharesByRecipient.Scan(a.r, kv.Uint64Key(nodeID), after, false), limit+1)...)
		}
	} else if s, ok := shares.Get(a.r, only); ok && a.isRecipient(&s) {
		found = []share{s}
	}
	found = sortShares(found)
	res := &pb.DriveSharesResponse{}
	if len(found) > limit {
		found = found[:limit]
		res.Cursor = found[limit-1].id.String()
	}
	for _, s := range found {
		if len(s.members) > 0 && !a.isRecipient(&s) {
			continue
		}
		if info := a.describeListedShare(&s, false); info.Inactive == "" {
			res.Shares = append(res.Shares, info)
		}
	}
	return res
}

// describeListedShare is describeShare with the fields that the stored response of a command lacks.
func (a *Access) describeListedShare(s *share, manager bool) *pb.DriveShare {
	info := a.describeShare(s, manager)
	if manager {
		for _, asker := range s.askers {
			info.Askers = append(info.Askers, a.describer().principalName(asker.who))
		}
	}
	// An active share has at least one working permission.
	if info.Inactive != "" || len(s.permissions()) == 1 {
		return info
	}
	d, _ := drives.Get(a.r, s.drive)
	for _, o := range s.permissions() {
		isDenied := !manager && acl.IsDenied(a.r, a.caller, a.now, o, d.path)
		if isDenied || !s.allows(a.r, a.now, &d, o) {
			info.Suspended = append(info.Suspended, o.String())
		}
	}
	return info
}

// describeShare converts a share to its API message, for a manager or a recipient. A recipient sees the file's
// name. A manager sees the name and path only with Read on the drive.
func (a *Access) describeShare(s *share, manager bool) *pb.DriveShare {
	chain, d, inactive := s.resolve(a.r, a.now)
	if !manager && inactive == "" && a.isDeniedAll(s.permissions(), d.path) {
		inactive = "you are denied access to its drive"
	}
	describe := a.describer()
	info := &pb.DriveShare{
		Id: s.id.String(), Path: sharePrefix + s.id.String(), Version: idText(s.version), Link: s.isLink(), ExpiresUnixNanos: s.expires, Inactive: inactive,
		MaxUploadBytes: s.maxUpload, UploadedBytes: s.uploaded,
	}
	if manager && d.path != "" && a.checkMayRead(&d, chain) == nil {
		info.Path, info.Name = d.pathOf(chain), baseName(d.pathOf(chain))
	} else if !manager {
		info.Name = baseName(d.pathOf(chain))
	}
	for _, o := range s.permissions() {
		info.Permissions = append(info.Permissions, o.String())
	}
	for _, ref := range s.withoutFormerMembers(a.r, a.now) {
		if ref.Find(a.r) != nil {
			info.With = append(info.With, a.nameRecipient(describe, s, &d, ref))
		}
	}
	for _, b := range s.backers {
		info.Backers = append(info.Backers, describe.principalName(b.who))
	}
	return info
}
