package notify

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// SetContact sets the e-mail address and display name of a principal, and Contact returns them.
var (
	SetContact = command.Since(3, command.Audited(command.Define(&Commands, "notify.set_contact", maySetContact, setContact), noteContact))
	Contact    = command.DefineQuery(&Commands, "notify.contact", mayReadContact, readContact)
)

// The address and the display name are stored as annotations (tagged texts) on the principal's node.
const (
	tagEmail       = "email"
	tagDisplayName = "display-name"
)

// Limits in bytes.
const (
	maxEmail       = 254
	maxDisplayName = 128
)

// ContactOf returns the display name and e-mail address of a principal at a log time. They may be
// empty or malformed, because an admin can put any text in an annotation.
func ContactOf(r kv.Reader, p path.Path, now int64) (displayName, email string) {
	for _, text := range tree.Texts(r, p) {
		switch {
		case !text.InForce(now):
		case text.Tag == tagDisplayName:
			displayName = cmp.Or(displayName, text.Text)
		case text.Tag == tagEmail:
			email = cmp.Or(email, text.Text)
		}
	}
	return displayName, email
}

// CheckEmail refuses anything but one bare address, such as ada@example.org.
func CheckEmail(address string) error {
	local, domain, _ := strings.Cut(address, "@")
	if len(address) > maxEmail || !isDotAtom(local) || !isDotAtom(domain) {
		return fault.Invalid.New("%s is not an e-mail address: use the form ada@example.org, with at most %d bytes", fault.Quote(address), maxEmail)
	}
	return nil
}

// CheckDisplayName refuses a name that is too long, or not one line.
func CheckDisplayName(name string) error {
	if len(name) > maxDisplayName || !isOneLine(name) {
		return fault.Invalid.New("display name %s: it must be one line of at most %d bytes", fault.Quote(name), maxDisplayName)
	}
	return nil
}

// isDotAtom reports whether s is a dot-atom of RFC 5322, with the UTF-8 that RFC 6532 adds.
func isDotAtom(s string) bool {
	return !slices.Contains(strings.Split(s, "."), "") && !strings.ContainsAny(s, ` "(),:;<>@[\]`) && isOneLine(s)
}

// isOneLine reports whether s is UTF-8 without control characters and line separators.
func isOneLine(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool {
		return r < ' ' || 0x7f <= r && r <= 0x9f || r == '\u2028' || r == '\u2029'
	})
}

// maySetContact lets principals change their own display name, but requires Admin to change an e-mail address.
// Addresses are not verified, yet the cluster sends mail to them and OpenID clients identify people by them.
func maySetContact(_ kv.Reader, req *pb.SetContactRequest) ([]command.Need, error) {
	p, err := identity.ParsePrincipal(req.Principal)
	switch name := req.GetDisplayName(); {
	case err != nil:
	case req.Email == nil && req.DisplayName == nil && req.Digest == nil:
		err = fault.Invalid.New("nothing to set: give an e-mail address, a display name, or both")
	case CheckDisplayName(name) != nil:
		err = CheckDisplayName(name)
	case req.GetEmail() != "":
		err = CheckEmail(req.GetEmail())
	}
	return []command.Need{{Operation: command.Admin, Path: p, OrSelf: req.Email == nil}}, err
}

func checkPrincipal(r kv.Reader, p path.Path) error {
	switch n := tree.Find(r, p); {
	case n == nil:
		return command.NotFound(p)
	case !identity.IsPrincipal(n):
		return fault.Conflict.New("%s is a directory, not a principal", p).With("path", string(p))
	}
	return nil
}

func setContact(tx *command.Tx, req *pb.SetContactRequest) (*pb.SetContactResponse, error) {
	p, _ := identity.ParsePrincipal(req.Principal)
	err := checkPrincipal(tx, p)
	if err == nil && req.Email != nil {
		err = replaceText(tx, p, tree.Text{Tag: tagEmail, Text: *req.Email})
	}
	if err == nil && req.DisplayName != nil {
		name := tree.Text{Tag: tagDisplayName, Text: *req.DisplayName}
		// Mark a name that was not set by an admin: see ChoseOwnName.
		if tx.Format >= 4 && !acl.MayOne(tx, &tx.Caller, tx.Time, command.Admin)(p) {
			name.Unique = ownNameNumber
		}
		err = replaceText(tx, p, name)
	}
	if err == nil && req.Digest != nil {
		err = replaceText(tx, p, tree.Text{Tag: tagDigest, Text: digestText(*req.Digest)})
	}
	return &pb.SetContactResponse{Index: tx.Index}, err
}

// digestText returns the text of the digest annotation. Digests are on by default, which needs no annotation.
func digestText(wanted bool) string {
	if wanted {
		return ""
	}
	return digestOff
}

// replaceText makes next the only annotation with its tag. An empty text leaves none.
func replaceText(tx *command.Tx, p path.Path, next tree.Text) error {
	if tx.Format >= keepTextFormat && isOnlyText(tx, p, next) {
		return nil
	}
	tag := next.Tag
	for _, text := range tree.Texts(tx, p) {
		if text.Tag != tag || text.Ended(tx.Time) {
			continue
		}
		if err := tree.RemoveText(tx, p, tag, text.Unique, tree.AnyVersion); err != nil {
			return err
		}
		tree.NoteAnnotation(tx, tree.Unannotated, p, tag, text.Unique)
	}
	if next.Text == "" {
		return nil
	}
	written, err := tree.PutText(tx, p, next, 0)
	if err == nil {
		tree.NoteAnnotation(tx, tree.Annotated, p, tag, written.Unique)
	}
	return err
}

// keepTextFormat is the first format in which setting the same text again changes nothing. A repeated transaction
// is refused if such a step changes the state.
const keepTextFormat = 7

// isOnlyText reports whether next is already the path's only annotation with its tag, and has no start or end time.
func isOnlyText(tx *command.Tx, p path.Path, next tree.Text) (found bool) {
	for _, text := range tree.Texts(tx, p) {
		if text.Tag != next.Tag {
			continue
		}
		if text.Text != next.Text || text.Unique != cmp.Or(next.Unique, 1) || text.Start != 0 || text.End != 0 {
			return false
		}
		found = true
	}
	return found
}

func noteContact(req *pb.SetContactRequest) *command.Note {
	note := command.NoteOn("set contact", req.Principal)
	var changed []string
	if req.Email != nil {
		changed = append(changed, tagEmail+" "+fault.Quote(*req.Email))
	}
	if req.DisplayName != nil {
		changed = append(changed, tagDisplayName+" "+fault.Quote(*req.DisplayName))
	}
	if req.Digest != nil {
		changed = append(changed, tagDigest+" "+cmp.Or(digestText(*req.Digest), "on"))
	}
	note.Details = strings.Join(changed, ", ")
	return note
}

func mayReadContact(r kv.Reader, req *pb.ContactRequest) ([]command.Need, error) {
	if req.Principal == "" {
		return command.Public(r, req)
	}
	p, err := identity.ParsePrincipal(req.Principal)
	return []command.Need{{Operation: command.View, Path: p, OrSelf: true}}, err
}

func readContact(v *command.ReadView, req *pb.ContactRequest) (*pb.ContactResponse, error) {
	p := v.Caller.Principal
	if req.Principal != "" {
		p, _ = identity.ParsePrincipal(req.Principal)
	}
	if !acl.SeesAddress(v, p) {
		return nil, fault.Denied.New("%s may not Read %s, and shares no project with it", v.Caller.Principal, p).
			With("operation", command.Read.String()).With("path", string(p))
	}
	res := &pb.ContactResponse{Principal: string(p), NoDigest: !wantsDigest(v, p, v.Time)}
	res.DisplayName, res.Email = ContactOf(v, p, v.Time)
	return res, checkPrincipal(v, p)
}
