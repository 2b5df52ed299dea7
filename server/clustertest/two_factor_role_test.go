//go:build !quick

package clustertest

import (
	"context"
	"encoding/base32"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/auth/password"
	"acquired/server/servertest"
)

func TestConsoleLeadsAHolderToEnrol(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		certificate := webCertificate(t)
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			c.HTTPS = &server.HTTPSConfig{Listen: "node1:7404", URL: console, Certificate: certificate}
		}})
		cluster.Principal(rosa, "/role/admin")
		setPassword(t, cluster.Operator(), rosa, rosasWords)
		b := newBrowser(t, cluster, "node1", certificate)
		b.want("a login before the requirement", b.login("rosa", rosasWords, "", "/me"), 303, "/me")
		if _, err := cluster.Operator().Identity.RequireTwoFactor(t.Context(), &pb.RequireTwoFactorRequest{Role: "/role/admin"}); err != nil {
			t.Fatal(err)
		}
		b.want("that session", b.send("/me", nil), 303, "/login")

		setup := b.login("rosa", rosasWords, "", "/me")
		shown := regexp.MustCompile(`(?s)<code>([A-Z2-7]{32})</code>.*name="codes" value="(\w+)"`).FindStringSubmatch(string(setup.body))
		if shown == nil {
			t.Fatalf("the page has no secret: %v", setup)
		}
		b.want("a page before enrolment", b.send("/me", nil), 303, "/login")
		form := url.Values{"principal": {"rosa"}, "password": {rosasWords}, "codes": {shown[2]}, "code": {nextCode(t, shown[1])}}
		b.want("the enrolment", b.send("/login", form), 200, "Recovery codes")
		b.want("a page after it", b.send("/me", nil), 200, "Two-factor login is on")
		b.want("the password alone", b.login("rosa", rosasWords, "", "/me"), 401, "")
	})
}

// nextCode waits for a code that has not been used.
func nextCode(t *testing.T, secret string) string {
	t.Helper()
	time.Sleep(30 * time.Second) // of virtual time
	key, err := base32.StdEncoding.DecodeString(secret)
	if err != nil {
		t.Fatal(err)
	}
	return password.Code(key, uint64(time.Now().Unix()/30))
}

// TestTwoFactorRolesAgainstAModel compares random histories with a naive model of who gets in.
func TestTwoFactorRolesAgainstAModel(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			w := newFactorWorld(t, seed, seen)
			steps := []func(){w.toggleRole, w.toggleRole, w.toggleRequirement, w.logIn, w.logIn, w.logIn, w.enrolInSession, w.resetPassword}
			for step := 0; step < 80 && !t.Failed(); step++ {
				time.Sleep(time.Second) // of virtual time, for the limit on login calls
				pickOne(w.random, steps)()
				w.checkCredentials(fmt.Sprintf("seed %d, step %d", seed, step))
				w.checkStatus()
			}
		})
	}
	t.Log(seen)
	for _, outcome := range []string{
		"enrolled at login", "enrolled in a session", "remembered without a code", "remembered with a code", "vouching refused", "own login kept",
		"password refused", "device refused", "vouched refused", "password of a holder accepted", "device of a holder accepted", "key of a holder accepted",
	} {
		if seen[outcome] == 0 {
			t.Errorf("no history had the outcome %q", outcome)
		}
	}
}

var (
	factorUsers = []string{"/user/ann", "/user/lab/bo", "/user/lab/cy"}
	factorRoles = []string{"/role/one", "/role/two"}
)

// factorWorld is a cluster, and what the model knows about it.
type factorWorld struct {
	t       *testing.T
	cluster *servertest.Cluster
	api     pb.IdentityClient
	random  *rand.Rand
	seen    map[string]int

	// grants has the annotation's number for each pair of a path and a role.
	grants   map[[2]string]uint64
	required map[string]bool
	// secrets has the TOTP secrets of the enrolled users, and devices the tokens of remembered devices.
	secrets, devices map[string]string
	credentials      []factorCredential
}

type factorCredential struct {
	kind, token string
	// owner logged in, and subject is whom the credential acts as.
	owner, subject string
	passwordAlone  bool
	expires        int64
}

func pickOne[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

func newFactorWorld(t *testing.T, seed uint64, seen map[string]int) *factorWorld {
	cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
		c.Timing = server.Timing{Heartbeat: 10 * time.Second, Commit: 400 * time.Millisecond} // few messages in many minutes
	}})
	w := &factorWorld{
		t: t, cluster: cluster, api: pb.NewIdentityClient(wireTo(t, cluster, "node1", nil)), random: rand.New(rand.NewPCG(seed, 0)), seen: seen,
		grants: map[[2]string]uint64{}, required: map[string]bool{}, secrets: map[string]string{}, devices: map[string]string{},
	}
	cluster.Make(factorRoles...)
	for _, operation := range []string{"View", "Admin", "VouchFor"} {
		cluster.Clause("/", operation)
	}
	for _, user := range factorUsers {
		cluster.Make(user)
		setPassword(t, cluster.Operator(), user, rosasWords)
		key, err := cluster.Operator().Identity.CreateAccessKey(t.Context(), &pb.CreateAccessKeyRequest{Principal: user})
		w.must(err)
		w.credentials = append(w.credentials, factorCredential{kind: "key", token: key.Id + ":" + key.Secret, owner: user, subject: user})
	}
	return w
}

func (w *factorWorld) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *factorWorld) as(c factorCredential) context.Context {
	return metadata.AppendToOutgoingContext(w.t.Context(), "authorization", "Bearer "+c.token)
}

func (w *factorWorld) holds(user, role string) bool {
	inLab := user != "/user/ann"
	return w.grants[[2]string{user, role}] != 0 || inLab && w.grants[[2]string{"/user/lab", role}] != 0
}

func (w *factorWorld) needsCode(user string) bool {
	return slices.ContainsFunc(factorRoles, func(role string) bool { return w.required[role] && w.holds(user, role) })
}

func (w *factorWorld) works(c factorCredential) bool {
	return !c.passwordAlone || !w.needsCode(c.owner) && !w.needsCode(c.subject)
}

// workingCredential returns one of the credentials of the given kinds that work now.
func (w *factorWorld) workingCredential(kinds ...string) (c factorCredential, ok bool) {
	working := slices.DeleteFunc(slices.Clone(w.credentials), func(c factorCredential) bool { return !w.works(c) || !slices.Contains(kinds, c.kind) })
	if len(working) == 0 {
		return c, false
	}
	return pickOne(w.random, working), true
}

func (w *factorWorld) toggleRole() {
	at, role := pickOne(w.random, append([]string{"/user/lab"}, factorUsers...)), pickOne(w.random, factorRoles)
	grant := [2]string{at, role}
	if unique := w.grants[grant]; unique != 0 {
		w.cluster.Change(&pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: at, Tag: "applied-role", Unique: unique}}})
		delete(w.grants, grant)
		return
	}
	applied := &pb.Annotation{Tag: "applied-role", Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: role}}}
	w.grants[grant] = w.cluster.Change(&pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: at, Annotation: applied}}}).Changed[0].Unique
}

func (w *factorWorld) toggleRequirement() {
	admin, _ := w.workingCredential("key", "password", "device", "vouched")
	role := pickOne(w.random, factorRoles)
	before := w.required[role]
	w.required[role] = !before
	var want fault.Kind
	if !w.works(admin) {
		w.required[role], want = before, fault.Conflict
		w.seen["own login kept"]++
	}
	_, err := w.api.RequireTwoFactor(w.as(admin), &pb.RequireTwoFactorRequest{Role: role, Off: before})
	wantRefusal(w.t, "a change of "+role, fault.FromGRPC(err), want)
}

func (w *factorWorld) logIn() {
	user := pickOne(w.random, factorUsers)
	req := &pb.LoginPasswordRequest{Principal: user, Password: rosasWords, Device: w.devices[user]}
	if w.random.IntN(3) == 0 {
		req.Remember = "laptop"
	}
	switch secret := w.secrets[user]; {
	case secret == "" && w.needsCode(user):
		w.prepareEnrolment(req)
	case secret != "" && req.Device != "":
		w.seen["remembered with a code"]++
	case secret != "":
		// The password alone neither logs in, nor replaces the second factor.
		_, err := w.api.LoginPassword(w.t.Context(), &pb.LoginPasswordRequest{Principal: user, Password: rosasWords, SetUpCodes: true})
		wantRefusal(w.t, "a login without the code", fault.FromGRPC(err), fault.Unauthenticated)
		req.Code = nextCode(w.t, secret)
	}
	login, err := w.api.LoginPassword(w.t.Context(), req)
	w.must(err)
	if enrols := req.CodesId != ""; enrols != (len(login.RecoveryCodes) > 0) {
		w.t.Errorf("got %d recovery codes from a login that enrols: %t", len(login.RecoveryCodes), enrols)
	}
	if login.Device != "" {
		w.devices[user] = login.Device
	}
	session := factorCredential{"password", login.Token, user, user, w.secrets[user] == "", login.ExpiresUnix}
	w.credentials = append(w.credentials, session)
	w.deriveFrom(session)
}

// prepareEnrolment checks that the user gets no token without enrolling, and adds the first code to the request.
func (w *factorWorld) prepareEnrolment(req *pb.LoginPasswordRequest) {
	_, err := w.api.LoginPassword(w.t.Context(), req)
	if f, ok := fault.FromGRPC(err).(*fault.Fault); !ok || f.Kind != fault.Denied || f.Details["needs_codes"] == "" {
		w.t.Fatalf("a login before enrolment: got %v, want a denial with needs_codes", err)
	}
	_, err = w.api.LoginPassword(w.t.Context(), &pb.LoginPasswordRequest{Principal: req.Principal, Password: "a wrong guess", SetUpCodes: true})
	wantRefusal(w.t, "enrolment with a wrong password", fault.FromGRPC(err), fault.Unauthenticated)
	req.SetUpCodes = true
	first, err := w.api.LoginPassword(w.t.Context(), req)
	if err != nil || first.Token != "" || first.NewCodes == nil {
		w.t.Fatalf("the start of enrolment: got %v, %v, want a secret and no token", first, err)
	}
	req.CodesId, req.Code = first.NewCodes.Id, "wrong"
	_, err = w.api.LoginPassword(w.t.Context(), req)
	wantRefusal(w.t, "enrolment with a wrong code", fault.FromGRPC(err), fault.Unauthenticated)
	req.Code = nextCode(w.t, first.NewCodes.Secret)
	w.seen["enrolled at login"]++
	if req.Device != "" {
		w.seen["remembered without a code"]++
	}
	w.secrets[req.Principal] = first.NewCodes.Secret
	delete(w.devices, req.Principal)
}

// deriveFrom approves a device login with a new session, and lets that vouch for a random user.
func (w *factorWorld) deriveFrom(session factorCredential) {
	asked, err := w.api.AskLogin(w.t.Context(), &pb.AskLoginRequest{Label: "laptop"})
	w.must(err)
	_, err = w.api.AnswerLogin(w.as(session), &pb.AnswerLoginRequest{Code: asked.Code})
	w.must(err)
	taken, err := w.api.TakeLogin(w.t.Context(), &pb.TakeLoginRequest{Secret: asked.Secret})
	w.must(err)
	device := session
	device.kind, device.token = "device", taken.Token
	w.credentials = append(w.credentials, device)

	vouched := session
	vouched.kind, vouched.subject = "vouched", pickOne(w.random, factorUsers)
	issued, err := w.api.Vouch(w.as(device), &pb.VouchRequest{Subject: vouched.subject})
	if !w.works(vouched) {
		w.seen["vouching refused"]++
		wantRefusal(w.t, "vouching for "+vouched.subject, fault.FromGRPC(err), fault.Denied)
		return
	}
	w.must(err)
	vouched.token, vouched.expires = issued.Token, issued.ExpiresUnix
	w.credentials = append(w.credentials, vouched)
}

// enrolInSession enrols a user who need not. The session itself still counts as made without a code.
func (w *factorWorld) enrolInSession() {
	user := pickOne(w.random, factorUsers)
	if w.secrets[user] != "" || w.needsCode(user) {
		return
	}
	login, err := w.api.LoginPassword(w.t.Context(), &pb.LoginPasswordRequest{Principal: user, Password: rosasWords})
	w.must(err)
	session := factorCredential{"password", login.Token, user, user, true, login.ExpiresUnix}
	w.credentials = append(w.credentials, session)
	codes, err := w.api.NewCodes(w.as(session), &pb.NewCodesRequest{})
	w.must(err)
	_, err = w.api.SetCodes(w.as(session), &pb.SetCodesRequest{Id: codes.Id, Code: nextCode(w.t, codes.Secret)})
	w.must(err)
	w.seen["enrolled in a session"]++
	w.secrets[user] = codes.Secret
	delete(w.devices, user)
	w.deriveFrom(session)
}

func (w *factorWorld) resetPassword() {
	user := pickOne(w.random, factorUsers)
	_, err := w.cluster.Operator().Identity.RemovePassword(w.t.Context(), &pb.RemovePasswordRequest{Principal: user})
	w.must(err)
	setPassword(w.t, w.cluster.Operator(), user, rosasWords)
	delete(w.secrets, user)
	delete(w.devices, user)
	w.credentials = slices.DeleteFunc(w.credentials, func(c factorCredential) bool {
		isRevoked := c.owner == user && c.kind != "key"
		if isRevoked {
			_, err := w.api.Whoami(w.as(c), &pb.WhoamiRequest{})
			wantRefusal(w.t, c.kind+" credential after a reset", fault.FromGRPC(err), fault.Unauthenticated)
		}
		return isRevoked
	})
}

func (w *factorWorld) checkCredentials(when string) {
	soon := time.Now().Add(time.Minute).Unix()
	w.credentials = slices.DeleteFunc(w.credentials, func(c factorCredential) bool { return c.expires != 0 && c.expires < soon })
	for _, c := range w.credentials {
		what := fmt.Sprintf("%s: %s credential of %s as %s, by the password alone: %t", when, c.kind, c.owner, c.subject, c.passwordAlone)
		me, err := w.api.Whoami(w.as(c), &pb.WhoamiRequest{})
		if !w.works(c) {
			w.seen[c.kind+" refused"]++
			wantRefusal(w.t, what, fault.FromGRPC(err), fault.Unauthenticated)
			continue
		}
		wantRefusal(w.t, what, fault.FromGRPC(err), "")
		if w.needsCode(c.subject) {
			w.seen[c.kind+" of a holder accepted"]++
		}
		for _, role := range factorRoles {
			got := slices.ContainsFunc(me.GetRoles(), func(held *pb.RoleName) bool { return held.Path == role })
			if want := w.holds(c.subject, role); got != want {
				w.t.Errorf("%s: holds %s: got %t, want %t", what, role, got, want)
			}
		}
	}
}

func (w *factorWorld) checkStatus() {
	want := &pb.TwoFactorStatusResponse{}
	for _, role := range slices.Sorted(maps.Keys(w.required)) {
		if w.required[role] {
			want.RequiredRoles = append(want.RequiredRoles, role)
		}
	}
	for _, user := range factorUsers {
		switch {
		case !w.needsCode(user):
		case w.secrets[user] == "":
			want.NotEnrolled = append(want.NotEnrolled, user)
		default:
			want.Enrolled++
		}
	}
	got, err := w.cluster.Operator().Identity.TwoFactorStatus(client.WithRead(w.t.Context(), client.Latest), &pb.TwoFactorStatusRequest{})
	w.must(err)
	if diff := cmp.Diff(want, got, protocmp.Transform()); diff != "" {
		w.t.Errorf("the status (-want +got):\n%s", diff)
	}
}
