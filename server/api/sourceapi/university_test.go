package sourceapi

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/idp"
)

var universities = flag.Int("universities", 12, "how many random histories TestUniversity plays")

// eventsPerHistory are about five years.
const eventsPerHistory = 360

// The kinds of providers, by what identifies their users.
const (
	opaqueSubject = iota
	nameAsSubject
	principalNameOnly
	subjectIDAndPrincipalName
	providerKinds
)

// What the administrator has named as the link.
const (
	noLink = iota
	linkByName
	linkByNumber
	linkKinds
)

// There are few names, so that they are reassigned often.
var userNames = strings.Fields("ana bo cy di ed flo gus hal ida jo kim lu max nia oz pia")

// A person is what the model knows.
type person struct {
	number int
	// name is spelled as in the directory.
	name                  string
	locked, expired, left bool
	inDirectory           bool
	// early is set for somebody who had an account at the provider first, until a sync has linked both.
	early bool
	// principal is the identity of the principal that the person was first seen to have, or 0.
	principal uint64
}

func (p *person) String() string  { return fmt.Sprintf("person %d (%s)", p.number, p.name) }
func (p *person) entryID() string { return fmt.Sprint("uuid-", p.number) }
func (p *person) active() bool    { return !p.locked && !p.expired && !p.left }

// address is the same in the directory and at the provider. Half of the people have none.
func (p *person) address() string {
	if p.number%2 == 1 {
		return ""
	}
	return fmt.Sprintf("p%d@example.org", p.number)
}

type university struct {
	*fsmtest.Machine
	t              *testing.T
	random         *rand.Rand
	provider, link int
	issuer         string
	people         []*person
	backup         *fsmtest.Backup
	log            []string
	// violation is the first thing that went wrong.
	violation      error
	logins, serial int
}

// TestUniversity plays years of a university against a model that knows who is who: nobody enters another
// person's principal, nobody has two, and whoever has left is disabled by the next sync.
func TestUniversity(t *testing.T) {
	first, _ := strconv.Atoi(os.Getenv("ACQUIRED_SEED"))
	for seed := first; seed < first+*universities; seed++ {
		t.Run(fmt.Sprint("ACQUIRED_SEED=", seed), func(t *testing.T) {
			t.Parallel()
			u := newUniversity(t, seed, system.Format)
			if u.play(); u.violation != nil {
				t.Fatalf("provider %d, link %d: %v, after:\n%s", u.provider, u.link, u.violation, strings.Join(u.log, "\n"))
			}
			if u.logins < 20 {
				t.Errorf("only %d logins succeeded", u.logins)
			}
		})
	}
}

// TestUniversityFailsInFormat3 shows that the model notices when accounts are linked by name.
func TestUniversityFailsInFormat3(t *testing.T) {
	for seed := range providerKinds {
		u := newUniversity(t, seed, 3)
		if u.play(); u.violation == nil {
			t.Errorf("provider %d: the model found nothing wrong", u.provider)
		}
		t.Log(u.violation)
	}
}

// newUniversity has each combination of provider and link once in 12 seeds.
func newUniversity(t *testing.T, seed int, format uint32) *university {
	u := &university{
		Machine: fsmtest.New(t), t: t, random: rand.New(rand.NewPCG(uint64(seed), 0)),
		provider: seed % providerKinds, link: seed / providerKinds % linkKinds, issuer: "https://login.example.org",
	}
	fsmtest.Must(u.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
	directory := &pb.SourceConfig{Name: "uni", Kind: source.LDAP, Base: "dc=example,dc=org", Into: "/user/uni"}
	if u.link == linkByNumber {
		directory.Link = "employeeNumber"
	}
	fsmtest.Must(u.Operator, source.Record, &statev1.RecordSourceRequest{Source: directory})
	u.putProvider()
	return u
}

func (u *university) putProvider() {
	c := &pb.SourceConfig{Name: "sso", Kind: source.SAML, Url: u.issuer, Into: "/user/uni", Create: true}
	if u.provider == opaqueSubject || u.provider == nameAsSubject {
		c.Kind, c.Client = source.OpenID, "app"
	}
	if u.link != noLink {
		c.Link = "person"
	}
	fsmtest.Must(u.Operator, source.Record, &statev1.RecordSourceRequest{Source: c})
}

func (u *university) note(format string, args ...any) {
	u.log = append(u.log, fmt.Sprintf(format, args...))
}

func (u *university) violated(format string, args ...any) {
	if u.violation == nil {
		u.violation = fmt.Errorf(format, args...)
	}
}

func (u *university) play() {
	var events []func()
	for _, event := range []struct {
		weight int
		do     func()
	}{
		{10, u.join}, {3, u.addToDirectory}, {6, u.rename}, {2, u.swapNames}, {3, u.toggleLock}, {2, u.expire}, {6, u.leave},
		{8, u.sync}, {4, u.tidyUp}, {12, u.somePasswordLogin}, {36, u.someProviderLogin}, {4, u.strangerLogin},
		{1, u.moveIssuer}, {2, u.saveOrRestore},
	} {
		events = append(events, slices.Repeat([]func(){event.do}, event.weight)...)
	}
	for range eventsPerHistory {
		u.Wait(int64(time.Duration(u.random.IntN(240)) * time.Hour))
		if events[u.random.IntN(len(events))](); u.violation != nil {
			return
		}
	}
}

// pick returns a random person who has not left and for whom ok holds, or nil.
func (u *university) pick(ok func(*person) bool) *person {
	candidates := slices.DeleteFunc(slices.Clone(u.people), func(p *person) bool { return p.left || !ok(p) })
	if len(candidates) == 0 {
		return nil
	}
	return candidates[u.random.IntN(len(candidates))]
}

// settled people are in the directory. Nothing can tell what has become of the others.
func settled(p *person) bool { return !p.early }

func (u *university) freeName() (name string, ok bool) {
	name = userNames[u.random.IntN(len(userNames))]
	if u.random.IntN(3) == 0 {
		name = strings.ToUpper(name[:1]) + name[1:]
	}
	return name, u.pick(func(p *person) bool { return strings.EqualFold(p.name, name) }) == nil
}

func (u *university) join() {
	if name, ok := u.freeName(); ok {
		early := u.random.IntN(4) == 0
		p := &person{number: len(u.people) + 1, name: name, early: early, inDirectory: !early}
		u.people = append(u.people, p)
		u.note("%s joins; only at the provider: %t", p, early)
	}
}

func (u *university) addToDirectory() {
	if p := u.pick(func(p *person) bool { return !p.inDirectory }); p != nil {
		u.note("%s gets an entry", p)
		p.inDirectory = true
	}
}

func (u *university) rename() {
	p := u.pick(settled)
	if name, ok := u.freeName(); ok && p != nil {
		u.note("%s becomes %s", p, name)
		p.name = name
	}
}

func (u *university) swapNames() {
	if a, b := u.pick(settled), u.pick(settled); a != nil {
		u.note("%s and %s swap names", a, b)
		a.name, b.name = b.name, a.name
	}
}

func (u *university) toggleLock() {
	if p := u.pick(settled); p != nil {
		p.locked = !p.locked
		u.note("%s is locked: %t", p, p.locked)
	}
}

func (u *university) expire() {
	if p := u.pick(settled); p != nil {
		p.expired = !p.expired
		u.note("%s has expired: %t", p, p.expired)
	}
}

func (u *university) leave() {
	if p := u.pick(settled); p != nil {
		p.left, p.inDirectory = true, false
		u.note("%s leaves", p)
	}
}

func (u *university) entryOf(p *person) idp.User {
	entry := idp.User{ID: p.entryID(), DN: "uid=" + p.name, Name: p.name, Email: p.address(), Locked: !p.active(), Expired: p.expired}
	if u.link == linkByNumber {
		entry.LinkValues = []string{fmt.Sprint("e", p.number)}
	}
	return entry
}

// accountOf returns what the provider says about a person, who is called name there.
func (u *university) accountOf(p *person, name string) idp.User {
	name = strings.ToLower(name)
	scoped := name + "@example.org"
	account := idp.User{Name: []string{name, scoped, strings.ToUpper(name)}[p.number%3], Email: p.address()}
	switch u.provider {
	case opaqueSubject:
		account.ID = fmt.Sprint(u.issuer, " s", p.number)
	case nameAsSubject:
		account.ID = u.issuer + " " + name
	case subjectIDAndPrincipalName:
		account.Identifiers = []idp.Identifier{{ID: fmt.Sprint(u.issuer, " s", p.number, "@example.org")}}
		fallthrough
	case principalNameOnly:
		account.Identifiers = append(account.Identifiers, idp.Identifier{ID: u.issuer + " " + scoped, Reassignable: true})
		account.ID = account.Identifiers[0].ID
	}
	switch u.link {
	case linkByName:
		account.LinkValues = []string{scoped}
	case linkByNumber:
		account.LinkValues = []string{fmt.Sprint("E", p.number)}
	}
	return account
}

func (u *university) load(v *command.ReadView, name string) loaded {
	s, err := source.Find(v, name)
	if err != nil {
		u.t.Fatal(err)
	}
	return loaded{Source: s, config: s.Config(v)}
}

func (u *university) planner(v *command.ReadView, name string) *planner {
	plan, err := newPlanner(v, u.load(v, name))
	if err != nil {
		u.t.Fatal(err)
	}
	return plan
}

// observe checks the principal that an account of a person has, and returns it or "".
func (u *university) observe(p *person, sourceName, id string) (principal path.Path) {
	var nodeID uint64
	u.View(func(v *command.ReadView) {
		if principal = u.load(v, sourceName).Principal(v, id); principal != "" {
			nodeID = tree.Find(v, principal).NodeID
		}
	})
	if nodeID == 0 {
		return ""
	}
	for _, other := range u.people {
		if other != p && other.principal == nodeID {
			u.violated("%s has entered %s, which belongs to %s", p, principal, other)
		}
	}
	if p.principal != 0 && p.principal != nodeID {
		u.violated("%s has a second principal, %s", p, principal)
	}
	p.principal = nodeID
	return principal
}

// pathOf returns the current path of a person's principal, or "".
func (u *university) pathOf(p *person) (found path.Path) {
	u.View(func(v *command.ReadView) {
		for n := range tree.Children(v, "/user/uni", "") {
			if n.NodeID == p.principal {
				found = n.Path
			}
		}
	})
	return found
}

func (u *university) disabled(p path.Path) (disabled bool) {
	u.View(func(v *command.ReadView) { disabled = identity.Disabled(v, p) })
	return disabled
}

func (u *university) sync() {
	u.note("sync")
	var req *statev1.UpdateSourceUsersRequest
	u.View(func(v *command.ReadView) {
		s := u.load(v, "uni")
		var content directoryContent
		for _, p := range u.people {
			if p.inDirectory {
				content.users = append(content.users, u.entryOf(p))
			}
		}
		for id := range s.Linked(v) {
			content.linked = append(content.linked, id)
		}
		plan, err := planSync(u.t.Context(), v, s, content, held{})
		if err != nil {
			u.t.Fatal(err)
		}
		for _, problem := range plan.problems {
			u.note("  skipped %s: %s", problem.Subject, problem.Message)
		}
		req = &statev1.UpdateSourceUsersRequest{Source: s.Name, Version: s.Version, Users: plan.updates}
	})
	fsmtest.Must(u.Cluster, source.UpdateUsers, req)
	for _, p := range u.people {
		if u.observe(p, "uni", p.entryID()) != "" {
			p.early = false
		}
		if principal := u.pathOf(p); principal != "" && !p.active() && !u.disabled(principal) {
			u.violated("%s is locked or has left, and %s is still enabled after a sync", p, principal)
		}
	}
}

// passwordLogin does what admitEntry does, after the directory has accepted the password.
func (u *university) passwordLogin(p *person) (err error) {
	var req *statev1.UpdateSourceUsersRequest
	u.View(func(v *command.ReadView) {
		plan := u.planner(v, "uni")
		want := plan.convert(u.entryOf(p))
		want.LoggedIn = u.format() >= linkFormat
		o := plan.try(p.name, want)
		err = o.LoginError(plan.tx)
		req = &statev1.UpdateSourceUsersRequest{Source: "uni", Version: plan.source.Version, Users: []*statev1.SourceUser{want}}
	})
	u.note("%s logs in with a password: %v", p, err)
	if err == nil {
		fsmtest.Must(u.Cluster, source.UpdateUsers, req)
		u.observe(p, "uni", p.entryID())
		u.logins++
	}
	return err
}

func (u *university) providerLogin(p *person, account idp.User) (err error) {
	u.serial++
	req := &statev1.AcceptSourceLoginRequest{Source: "sso", Id: fmt.Sprint(u.serial), ExpiresUnixNanos: u.Position().Time + int64(300*time.Hour)}
	u.View(func(v *command.ReadView) {
		plan := u.planner(v, "sso")
		req.Version, req.User = plan.source.Version, plan.convert(account)
		search := plan.newEntrySearch(req.User)
		if search == nil {
			return
		}
		var all []idp.User
		for _, one := range u.people {
			if one.inDirectory {
				all = append(all, u.entryOf(one))
			}
		}
		var entry *idp.User
		entry, err = search.choose(all)
		if req.User.DirectoryAsked = true; entry != nil {
			req.User.Entry = u.planner(v, "uni").convert(*entry)
		}
	})
	if err == nil {
		_, err = fsmtest.Do(u.Cluster, source.AcceptLogin, req)
	}
	u.note("%s logs in at the provider as %s: %v", p, account.Name, err)
	if err == nil {
		u.observe(p, "sso", account.ID)
		u.logins++
	}
	return err
}

func (u *university) somePasswordLogin() {
	if p := u.pick(func(p *person) bool { return p.active() && p.inDirectory }); p != nil {
		_ = u.passwordLogin(p) // tidyUp checks that refusals end
	}
}

func (u *university) someProviderLogin() {
	if p := u.pick((*person).active); p != nil {
		_ = u.providerLogin(p, u.accountOf(p, p.name))
	}
}

// strangerLogin is of somebody who has chosen a user's name at a provider that allows that.
func (u *university) strangerLogin() {
	victim := u.pick(func(p *person) bool { return p.active() && settled(p) })
	if victim == nil || u.provider != opaqueSubject || u.link == linkByName {
		return
	}
	// A name that no principal has yet is anybody's.
	if u.pathOf(victim).Base() != victim.name {
		return
	}
	stranger := &person{number: 1_000_000 + u.serial, name: "stranger"}
	if u.providerLogin(stranger, u.accountOf(stranger, victim.name)) == nil {
		u.violated("a stranger has logged in with the name of %s", victim)
	}
}

// tidyUp does what the documentation tells an admin to do about skipped users. After that, everybody in the
// directory can log in. With a link attribute, that takes no further help.
func (u *university) tidyUp() {
	u.note("the admin tidies up")
	for _, p := range u.people {
		principal := u.pathOf(p)
		switch aside := fmt.Sprint("former-", p.number); {
		case principal == "":
		case p.left && principal.Base() != aside:
			move := &pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: string(principal), Name: aside}}}
			fsmtest.Must(u.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{move}})
		case p.early && p.inDirectory && u.link == noLink:
			u.linkByHand("uni", principal, p.entryID())
		case p.early && p.inDirectory && u.link == linkByName:
			_ = u.providerLogin(p, u.accountOf(p, p.name)) // it shows that she still has the name
		}
	}
	u.sync()
	for _, p := range u.people {
		if !p.active() || !p.inDirectory || u.format() < linkFormat {
			continue
		}
		var err error
		if u.random.IntN(4) == 0 {
			err = u.passwordLogin(p)
		}
		if u.link != noLink && u.random.IntN(2) == 0 {
			err = errors.Join(err, u.providerLogin(p, u.accountOf(p, p.name)))
		}
		if err != nil {
			u.violated("%s cannot log in: %v", p, err)
		}
	}
}

// linkFormat is the first format that links accounts by identifiers and attributes.
const linkFormat = 4

func (u *university) format() (format uint32) {
	u.View(func(v *command.ReadView) { format = system.CurrentFormat(v) })
	return format
}

func (u *university) linkByHand(sourceName string, principal path.Path, id string) {
	if u.format() >= linkFormat {
		fsmtest.Must(u.Operator, source.Link, &pb.LinkSourceRequest{Name: sourceName, Accounts: []*pb.SourceAccount{{Principal: string(principal), Account: id}}})
	}
}

func (u *university) moveIssuer() {
	if u.format() < linkFormat {
		return
	}
	old := u.issuer
	u.serial++
	u.issuer = fmt.Sprintf("https://login%d.example.org", u.serial)
	u.note("the provider moves to %s", u.issuer)
	u.putProvider()
	if res := fsmtest.Must(u.Operator, source.MoveLinks, &pb.MoveSourceLinksRequest{Name: "sso", From: old, To: u.issuer}); len(res.Problems) > 0 {
		u.violated("links were not moved: %v", res.Problems)
	}
}

func (u *university) saveOrRestore() {
	if u.format() < linkFormat {
		return
	}
	if u.backup == nil {
		u.note("backup")
		u.backup = new(u.Save())
		return
	}
	u.note("restore")
	u.Restore(*u.backup)
	u.backup = nil
	u.putProvider()
	for _, p := range u.people {
		if u.pathOf(p) == "" {
			p.principal = 0 // it was created after the backup
		}
	}
}
