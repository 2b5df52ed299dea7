package console_test

import (
	"encoding/base32"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/password"
	"acquired/server/servertest"
)

const newPassword = "kettle-orbit-walnut-fjord"

// submitTo sends the page's form for an address, with pairs of names and typed values.
func (b *browser) submitTo(from page, action string, typed ...string) page {
	b.t.Helper()
	_, form, found := strings.Cut(from.html, `method="post" action="`+action+`"`)
	if !found {
		b.t.Fatalf("there is no form for %s on %s", action, from.html)
	}
	form, _, _ = strings.Cut(form, "</form>")
	values := url.Values{}
	for _, input := range hiddenInput.FindAllStringSubmatch(form, -1) {
		values.Set(input[1], html.UnescapeString(input[2]))
	}
	for i := 0; i < len(typed); i += 2 {
		values.Set(typed[i], typed[i+1])
	}
	return b.read(b.PostForm(console+action, values))
}

// wantBeside expects an error in the element that describes an invalid input.
func (p page) wantBeside(t testing.TB, status int, input, text string) {
	t.Helper()
	p.want(t, status, `<div id="about-`+input+`"><p class="refusal" role="alert">`+text, `aria-describedby="about-`+input+`" aria-invalid="true"`)
}

// logInWithPassword gives a user zoePassword, and returns the page that follows the login form.
func logInWithPassword(t *testing.T, cluster *servertest.Cluster, principal string) (*browser, page) {
	t.Helper()
	check(t)(cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: principal, Password: zoePassword}))
	b := logIn(t, cluster, principal)
	return b, b.submitTo(b.get("/login"), "/login", "principal", principal, "password", zoePassword)
}

var qrCodeAndSecret = regexp.MustCompile(`(?s)<svg class="qr".*<code>([A-Z2-7]{32})</code>`)

// scan returns the markup of a page's QR code and secret, and the code that an app now shows for them.
func (p page) scan(t testing.TB) (markup, code string) {
	t.Helper()
	found := qrCodeAndSecret.FindStringSubmatch(p.html)
	if found == nil {
		t.Fatalf("there is no secret on %s", p.html)
	}
	key, err := base32.StdEncoding.DecodeString(found[1])
	check(t)(key, err)
	return found[0], password.Code(key, uint64(time.Now().Unix()/30))
}

func requireTwoFactorOf(t *testing.T, cluster *servertest.Cluster, principal string) {
	cluster.Principal(principal, "/role/guarded")
	check(t)(cluster.Operator().Identity.RequireTwoFactor(t.Context(), &pb.RequireTwoFactorRequest{Role: "/role/guarded"}))
}

func TestAMistypedCodeKeepsTheTwoFactorSetup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sam, _ := logInWithPassword(t, startWithUnit(t), "/user/sam")
		setup := sam.get("/me/codes")
		scanned, code := setup.scan(t)
		for range 2 {
			setup = sam.submitTo(setup, "/me/codes", "code", "12345")
			setup.wantBeside(t, http.StatusBadRequest, "code", "Wrong two-factor code")
			setup.want(t, http.StatusBadRequest, scanned)
		}
		sam.submitTo(setup, "/me/codes", "code", code).says(t, "Two-factor login is on")
	})
}

func TestASlowTwoFactorSetupSaysThatItStartsAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sam, _ := logInWithPassword(t, startWithUnit(t), "/user/sam")
		setup := sam.get("/me/codes")
		time.Sleep(11 * time.Minute) // of virtual time
		_, code := setup.scan(t)
		sam.submitTo(setup, "/me/codes", "code", code).says(t, "was not saved", "scan the new QR code", "log in again")
	})
}

func TestAMistakeKeepsTheRequiredTwoFactorSetup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithUnit(t)
		requireTwoFactorOf(t, cluster, "/user/unit/yan")
		yan, setup := logInWithPassword(t, cluster, "/user/unit/yan")
		scanned, code := setup.scan(t)
		for _, typed := range [][]string{{"password", zoePassword, "code", "12345"}, {"password", "mistyped", "code", code}} {
			setup = yan.submitTo(setup, "/login", typed...)
			setup.wantBeside(t, http.StatusUnauthorized, "code", "The password or the code is wrong")
			setup.want(t, http.StatusUnauthorized, scanned)
			setup.omits(t, zoePassword)
		}
		yan.submitTo(setup, "/login", "password", zoePassword, "code", code).says(t, "Two-factor login is on")
	})
}

func TestPagesSayThatTwoFactorLoginIsRequired(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithUnit(t)
		requireTwoFactorOf(t, cluster, "/user/unit/yan")
		mia := logIn(t, cluster, "/user/mia")
		mia.get("/users/unit/yan").says(t, "two-factor login off, but required")
		mia.get("/users/unit/zoe").says(t, "two-factor login off", "!required")
		logIn(t, cluster, "/user/unit/yan").get("/me").says(t, "your organisation requires it")
	})
}

func TestARefusedPasswordComesBackBesideItsField(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sam, _ := logInWithPassword(t, startWithUnit(t), "/user/sam")
		change := func(current, next, again string) page {
			answer := sam.submitTo(sam.get("/me"), "/me/password", "current", current, "password", next, "again", again)
			answer.omits(t, current, next, again)
			return answer
		}
		weak := strings.Repeat("ab", 10)
		change(zoePassword, newPassword, newPassword+"s").wantBeside(t, http.StatusBadRequest, "again", "The two new passwords do not match")
		change(zoePassword, weak, weak).wantBeside(t, http.StatusBadRequest, "password", "The password is too predictable")
		change("mistyped", newPassword, newPassword).wantBeside(t, http.StatusForbidden, "current", "The current password is wrong")

		time.Sleep(time.Second) // of virtual time, because a session knows its password by the time at which that was set
		login := change(zoePassword, newPassword, newPassword)
		login.says(t, "Your password is changed. Log in with the new one.")
		login.want(t, http.StatusOK, `name="principal" value="/user/sam"`)
		sam.submitTo(login, "/login", "principal", "/user/sam", "password", newPassword).says(t, "Change password", "!is changed")
	})
}

func TestAnAdministratorSetsHerOwnPasswordOnHerProfile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		admin, _ := logInWithPassword(t, startWithUnit(t), "/user/admin")
		admin.followLink(admin.get("/users/admin"), "Set password").says(t, "Current password")

		form := admin.get("/do/set-password?principal=/user/admin")
		admin.followLink(form, "Open your profile").says(t, "Current password")
		admin.submit(form, "password", newPassword).want(t, http.StatusConflict, "on your profile page", "Open your profile")
	})
}

func TestTheProfileConfirmsAndRefusesInPlace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sam, _ := logInWithPassword(t, startWithUnit(t), "/user/sam")
		sam.submitTo(sam.get("/login"), "/login", "principal", "sam", "password", zoePassword, "remember", "on")
		profile := sam.get("/me")
		device := regexp.MustCompile(`name="device" value="(\w+)"`).FindStringSubmatch(profile.html)[1]
		sam.submitTo(profile, "/me/devices", "device", device).says(t, "Forgot the device", "!Remembered devices")
		sam.submitTo(profile, "/me/devices", "device", device).want(t, http.StatusNotFound, "has no remembered device", "Change password")

		mistyped := sam.get("/device?code=bbbb+bbbb")
		mistyped.wantBeside(t, http.StatusNotFound, "code", "")
		mistyped.want(t, http.StatusNotFound, `value="BBBB-BBBB"`)
	})
}

func TestRevokingSaysWhatBecomesOfWaitingJobs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, must := startJobSite(t), check(t)
		s.Principal("/user/admin", "/role/admin")
		s.Clause("/user", "Admin", "/role/admin")
		s.Clause("/queue", "Read", "/role/admin")
		submit := func(principal string) string {
			res, err := s.As(principal).Job.Submit(t.Context(), &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: "/queue/q", Project: "/project/p", Command: []string{"train"}}}})
			must(res, err)
			return res.Jobs[0].Id
		}
		ofMia, ofAnn := submit("/user/mia"), submit("/user/ann")

		admin := logIn(t, s.Cluster, "/user/admin")
		form := admin.get("/do/log-out-user?principal=/user/ann")
		form.says(t, "Waiting jobs can no longer start, and keep their reserved funds", "!cannot store results")
		admin.submit(form).says(t, "Logged out ann everywhere", "until they are cancelled: "+ofAnn+".", "!"+ofMia)
		admin.submit(admin.get("/do/log-out-user?principal=/user/bo")).says(t, "Logged out bo everywhere", "!waiting jobs")

		profile := s.mia.get("/me")
		profile.says(t, "shares and public links", "Waiting jobs can no longer start")
		s.mia.submitTo(profile, "/me/revoke").says(t, "Revoked all your credentials", "until they are cancelled: "+ofMia+".", "!"+ofAnn, "Log in")

		for _, id := range []string{ofMia, ofAnn} {
			why, err := s.Operator().Job.Why(t.Context(), &pb.WhyJobRequest{Id: id})
			if why.GetState() != "ready" || why.GetReason() != "revoked" {
				t.Errorf("job %s: got %v, %v, want it ready and held back", id, why, err)
			}
		}
	})
}

func TestNamingADeputySaysThatHeBecomesAMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const address = "/do/add-deputy?project=/project/p"
		mia := logIn(t, startWithUnit(t), "/user/mia")
		form := mia.get(address)
		form.says(t, "also becomes a member")
		for range 2 {
			mia.submit(form, "principal", "sam").says(t, "sam is now a deputy, and was also added as a member.")
		}
		mia.submit(mia.get(address), "principal", "ann").says(t, "ann is now a deputy.", "!also added")
	})
}

func TestSavingTheTermsUntouchedAsksNobodyAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const text = "Be kind.\nNo mining.\n"
		cluster, must := startWithUnit(t), check(t)
		grantTo(t, cluster, "/", "Admin", "/user/admin")
		must(pb.NewPeopleClient(cluster.Operator()).SetTerms(t.Context(), &pb.SetTermsRequest{Text: text}))
		admin, terms := logInWithPassword(t, cluster, "/user/admin")
		admin.submitTo(terms, "/terms").want(t, http.StatusOK, "Good to see you")
		typed := strings.ReplaceAll(text, "\n", "\r\n")
		admin.submit(admin.get("/do/set-terms"), "text", typed).says(t, "Nothing was changed")
		admin.submit(admin.get("/do/set-terms"), "text", typed, "correction", "on").says(t, "Saved the terms", "No mining")
		admin.get("/me").says(t, "Two-factor login")
	})
}

func TestRevokingARoleSaysThatItIsStillInherited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithUnit(t)
		cluster.Clause("/role", "ApplyRole", "/role/admin")
		cluster.Principal("/user/unit/yan", "/role/lab")
		cluster.Principal("/user/una", "/role/lab")
		role := &pb.Annotation{Tag: "applied-role", Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: "/role/lab"}}}
		cluster.Change(servertest.Annotate("/user/unit", role))
		admin := logIn(t, cluster, "/user/admin")
		admin.submit(admin.followLink(admin.get("/users/unit/yan"), "Revoke")).says(t, "Revoked the role", "still holds /role/lab, because /user/unit has it")
		admin.submit(admin.followLink(admin.get("/users/una"), "Revoke")).says(t, "Revoked the role", "!still holds")
	})
}
