package console

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Two things set drives apart in the forms for grants and denials. A grant does not waive the access rules that a drive
// starts with, and shares and links give access without any grant.

// shareDetour suggests sharing instead of a grant on a drive. It links to the drive's Share form, or to the list of
// drives if the path is not a drive that the user can see.
func shareDetour(v *visit, vs values) *detour {
	path := vs["path"]
	if !strings.HasPrefix(path, "/drive/") {
		return nil
	}
	const text = "A grant on a drive gives nothing to people outside its project, unless you have changed the drive's access rules."
	if _, err := v.drive.Describe(v.Context(), &pb.DrivePathRequest{Path: path}); err != nil {
		return &detour{text, "Choose files to share instead", "/files/"}
	}
	isNoRecipient := func(subject string) bool { return subject == everyone || subject == v.Me.Principal }
	with := strings.Join(slices.DeleteFunc(splitNames(vs["to"]), isNoRecipient), ", ")
	return &detour{text, "Share the drive instead", formAddress("share-file", "path", path+"/", "with", with)}
}

// prepareGrant checks a grant, and leaves out a confirmation that the cluster does not know yet.
func prepareGrant(v *visit, m proto.Message) error {
	req := m.(*pb.GrantPermissionRequest)
	req.RemoveEnd = req.RemoveEnd && v.isUpgraded()
	return refuseUselessGrant(v, req)
}

// refuseUselessGrant refuses a grant on a drive that the access rules block, and through which nobody gains anything.
func refuseUselessGrant(v *visit, m proto.Message) error {
	req := m.(*pb.GrantPermissionRequest)
	if !strings.HasPrefix(req.Path, "/drive/") {
		return nil
	}
	preview := v.tryPreviewEffects(req)
	isUseless := preview.GetBlocked() && preview.GetGaining() == 0
	if preview == nil && slices.Equal(req.To, []string{v.Me.Principal}) { // a request for access
		isUseless = v.gainsNothing(req)
	}
	if !isUseless || v.isGrantedAlready(req) {
		return nil
	}
	const message = "this grant would give nothing, because the access rules require a role in the project. " +
		"Share the files instead. Publish and Admin are for the project's manager and deputies"
	return fault.Conflict.New(message).With("field", "to")
}

// isGrantedAlready reports whether part of a grant exists. Nobody gains from granting it again, but that is how its
// last day is changed.
func (v *visit) isGrantedAlready(req *pb.GrantPermissionRequest) bool {
	isRepeated := func(e *pb.PermissionEntry) bool {
		return !e.Denied && e.Path == req.Path && slices.Contains(req.Operations, e.Operation)
	}
	return slices.ContainsFunc(req.To, func(to string) bool {
		res, _ := v.permission.List(v.Context(), &pb.ListPermissionsRequest{Path: req.Path, To: to, Inherited: true}) // an error counts as none
		return slices.ContainsFunc(res.GetPermissions(), isRepeated)
	})
}

// gainsNothing is the test of refuseUselessGrant for a user who may not preview the grant, and is its only subject.
func (v *visit) gainsNothing(req *pb.GrantPermissionRequest) (isBlocked bool) {
	blocks := func(c *pb.ExplainedClause) bool { return !c.Met && !c.IsDefault }
	for _, operation := range req.Operations {
		why, err := v.acl.Explain(v.Context(), &pb.ExplainRequest{Operation: operation, Path: req.Path})
		switch {
		case err != nil: // the request itself reports it
			return false
		case slices.ContainsFunc(why.Clauses, blocks):
			isBlocked = true
		case !why.Allowed:
			return false
		}
	}
	return isBlocked
}

// maxRemainingShares limits the shares and links that sharesThatRemain names.
const maxRemainingShares = 5

// sharesThatRemain describes the shares and links that give what a revocation or a denial is meant to end. It
// returns nil for any other request. A preview leaves out the shares that the change's subjects back, because its
// consequences say whether those stop.
func (v *visit) sharesThatRemain(req proto.Message, isPreview bool) (sentences []string) {
	var path, principal string
	var operations, subjects []string
	onlyLinks := false
	switch req := req.(type) {
	case *pb.RevokePermissionRequest:
		path, operations, subjects = req.Path, req.Operations, req.To
		if len(req.To) == 1 && !isGroup(req.To[0]) {
			principal = req.To[0]
		}
	case *pb.DenyPermissionRequest:
		if req.Remove {
			return nil
		}
		path, operations, subjects = req.Path, req.Operations, req.To
		onlyLinks = true // a denial overrides shares
	}
	if !isAtOrBelow(path, "/drive") {
		return nil
	}
	remains := func(s *pb.DriveShare) bool {
		if isPreview && slices.ContainsFunc(s.Backers, func(backer string) bool { return slices.Contains(subjects, backer) }) {
			return false
		}
		isEnded := func(operation string) bool {
			return operation == "View" && s.Inactive == "" || shareAllows(s, operation)
		}
		return (s.Link || !onlyLinks && len(s.With) > 0) && slices.ContainsFunc(operations, isEnded)
	}
	const incomplete = "other shares and links may remain: see Who has access in each drive"
	drives, more, err := v.drivesUnder(path)("", rows)
	isComplete := err == nil && more == ""
	for _, drive := range drives {
		shares, more, err := v.shares(&pb.DriveSharesRequest{Path: drive.Path, Principal: principal})("", maxItems)
		isComplete = isComplete && err == nil && more == ""
		for _, s := range shares {
			switch {
			case !remains(s):
			case len(sentences) == maxRemainingShares:
				return append(sentences, incomplete)
			case s.Link:
				sentences = append(sentences, fmt.Sprintf("%s stays open to anyone with the link", s.Path))
			default:
				sentences = append(sentences, fmt.Sprintf("%s stays shared with %s", s.Path, v.recipientsText(s.With)))
			}
		}
	}
	if !isComplete {
		return append(sentences, incomplete)
	}
	return sentences
}
