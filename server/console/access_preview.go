package console

import (
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// This file shows who would gain or lose access through a form that grants, revokes or denies a permission.

// These limit the principals that a preview and a confirmation name. A confirmation must fit into a cookie.
const previewedPrincipals, confirmedPrincipals = 50, 5

// asAccessChange wraps a request to grant, revoke or deny a permission in a pb.Change, which the preview API accepts.
// It returns nil for any other request.
func asAccessChange(req proto.Message) *pb.Change {
	switch req := req.(type) {
	case *pb.GrantPermissionRequest:
		return &pb.Change{Change: &pb.Change_Grant{Grant: req}}
	case *pb.RevokePermissionRequest:
		return &pb.Change{Change: &pb.Change_Revoke{Revoke: req}}
	case *pb.DenyPermissionRequest:
		return &pb.Change{Change: &pb.Change_Deny{Deny: req}}
	}
	return nil
}

func (a *action) changesAccess() bool { return asAccessChange(a.newRequest().Interface()) != nil }

// previewEffects returns what a change does to the access that rules and grants give.
func (v *visit) previewEffects(req proto.Message, quick bool) (*pb.PreviewPermissionsResponse, error) {
	change := &pb.ChangeRequest{Changes: []*pb.Change{asAccessChange(req)}}
	return v.permission.Preview(v.Context(), &pb.PreviewPermissionsRequest{
		Proposal: &pb.PreviewPermissionsRequest_Change{Change: change}, Limit: previewedPrincipals, Quick: quick,
	})
}

// previewAccess is previewEffects for a form, which also warns of the shares that remain.
func (v *visit) previewAccess(req proto.Message, quick bool) (*pb.PreviewPermissionsResponse, error) {
	preview, err := v.previewEffects(req, quick)
	if err != nil {
		return nil, err
	}
	preview.Warnings = append(preview.Warnings, v.sharesThatRemain(req, true)...)
	return preview, nil
}

// tryPreviewEffects returns a quick preview, or nil if the preview fails. The failure is only logged, because an
// expensive preview must not delay a revocation, and the real call reports any refusal itself.
func (v *visit) tryPreviewEffects(req proto.Message) *pb.PreviewPermissionsResponse {
	preview, err := v.previewEffects(req, true)
	if err != nil {
		v.site.Log.Debug("preview a change of access", slog.Any("error", err))
	}
	return preview
}

// previewIfComplete adds the preview to a form if the URL has already supplied every required input.
func (f *form) previewIfComplete(v *visit) {
	if !f.changesAccess() || f.Request {
		return
	}
	if req, err := f.read(v); err == nil {
		f.AccessPreview, _ = v.previewAccess(req, true) // the form works without one
	}
}

// changeAccess submits the form's request, and names the principals that gained or lost access in the confirmation.
func (f *form) changeAccess(v *visit, req proto.Message) error {
	preview := v.tryPreviewEffects(req)
	previewedAt, _ := strconv.ParseUint(v.Index, 10, 64) // 0 if no call has returned one
	answer, err := f.invoke(v, req)
	if err != nil {
		return err
	}
	res := answer.(*pb.ChangePermissionResponse)
	remaining := v.sharesThatRemain(req, false)
	warnings := slices.Concat(res.Warnings, remaining)
	grant, isGrant := req.(*pb.GrantPermissionRequest)
	isOnRole := isGrant && roleDetour(v, grant.Path) != nil
	if isOnRole {
		warnings = append(warnings, "this does not give anybody the role: to do that, choose Grant this role")
	}
	if res.Changed == 0 {
		return v.confirmWith("Nothing was changed: that was so already.", warnings, f.next(f.values))
	}
	// A write that is no newer than the preview means that the form was submitted twice, and this is the stored
	// response. The preview was then taken after the change, so it is not shown.
	if res.Index <= previewedAt {
		preview = nil
	}
	var gaining, losing []string
	for _, effect := range preview.GetEffects() {
		if len(effect.Gained) > 0 {
			gaining = append(gaining, effect.Principal)
		}
		if len(effect.Lost) > 0 {
			losing = append(losing, effect.Principal)
		}
	}
	done := f.say(v, f.done)
	if !isOnRole { // there it would read as gaining the role
		done += v.sayAffected("Gained", gaining, preview.GetGaining())
	}
	if len(remaining) == 0 { // the preview does not know of shares
		done += v.sayAffected("Lost", losing, preview.GetLosing())
	}
	return v.confirmWith(done, append(warnings, preview.GetConsequences()...), f.next(f.values))
}

// sayAffected returns a sentence such as " Gained access: Ann, Ben and 3 others.", or "" if the count is 0.
func (v *visit) sayAffected(verb string, principals []string, count uint32) string {
	if count == 0 {
		return ""
	}
	principals = principals[:min(len(principals), confirmedPrincipals)]
	v.lookUp(principals)
	var names []string
	for _, p := range principals {
		names = append(names, v.nameOf(p))
	}
	who := strings.Join(names, ", ")
	if others := count - uint32(len(names)); others > 0 {
		who = strings.TrimSpace(who + " " + othersText(others, len(names) > 0))
	}
	return fmt.Sprintf(" %s access: %s.", verb, who)
}

// othersText describes the principals that are not listed by name: "and 3 others" after some names, or "3 principals"
// without any.
func othersText(count uint32, afterNames bool) string {
	plural := "s"
	if count == 1 {
		plural = ""
	}
	if afterNames {
		return fmt.Sprintf("and %d other%s", count, plural)
	}
	return fmt.Sprintf("%d principal%s", count, plural)
}
