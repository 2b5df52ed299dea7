package erasure

import (
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/personal"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// maxCandidates is how many users the refusal of an ambiguous name lists.
const maxCandidates = 20

// find resolves a name to a user's id (NodeID). The name is either an alias such as person-4711, which contains the
// id, or a name that exactly one present or former user has had.
func (c *census) find(name string) (id uint64, err error) {
	if digits, ok := strings.CutPrefix(name, personal.AliasPrefix); ok {
		if id, err := strconv.ParseUint(digits, 10, 64); err == nil {
			return id, nil
		}
	}
	found := c.usersWith(name, hasPath)
	if len(found) == 0 { // paths take precedence, because a user could choose another's login as a name
		found = c.usersWith(name, c.hasOtherName)
	}
	switch len(found) {
	case 0:
		return 0, fault.NotFound.New("no present or former user has the login, address or name %s", fault.Quote(name))
	case 1:
		return found[0].NodeID, nil
	}
	var candidates []string
	for _, h := range found[:min(len(found), maxCandidates)] {
		candidates = append(candidates, c.describe(h))
	}
	return 0, fault.Conflict.New("%d users have had the name %s: specify one of %s", len(found), name, strings.Join(candidates, ", "))
}

// usersWith returns each matching user once, present ones first.
func (c *census) usersWith(name string, matches func(holder, string) bool) (found []holder) {
	for _, h := range slices.Backward(c.holders) {
		isListed := func(other holder) bool { return other.NodeID == h.NodeID }
		if matches(h, name) && !slices.ContainsFunc(found, isListed) {
			found = append(found, h)
		}
	}
	return found
}

// hasPath accepts /user/uni/ada, uni/ada and ada.
func hasPath(h holder, name string) bool {
	return string(h.Path) == name || strings.HasSuffix(string(h.Path), "/"+name)
}

// hasOtherName accepts a full name, an e-mail address and a Unix name.
func (c *census) hasOtherName(h holder, name string) bool {
	if name == "" {
		return false
	}
	for _, text := range tree.ContactTexts(c.tx, h.Ref) {
		if personal.Fold(text.Text) == personal.Fold(name) {
			return true
		}
	}
	return h.isPresent && identity.UnixName(c.tx, h.Path) == name
}

// describe returns a user's alias, path and full name, so that an admin can tell namesakes apart.
func (c *census) describe(h holder) string {
	details := string(h.Path) + " now"
	if !h.isPresent {
		details = string(h.Path) + " until " + calendar.Format(h.until)
	}
	for _, text := range tree.ContactTexts(c.tx, h.Ref) {
		if text.Tag == personal.TagName {
			details += ", " + fault.Quote(text.Text)
		}
	}
	return plainAlias(h.NodeID) + " (" + details + ")"
}
