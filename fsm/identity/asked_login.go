package identity

import (
	"crypto/sha256"
	"crypto/subtle"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file implements device logins, which the code calls "asked logins". A device, such as a command line,
// requests a login and shows a code. A user who is logged in elsewhere approves or denies that code. The device
// then presents its secret to collect a credential for that user.

// RecordAskedLogin stores a device's request for a login, so that a user can answer it.
var RecordAskedLogin = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "identity.record_asked_login", command.Internal, recordAskedLogin))))

// AnswerLogin approves or denies a pending device login.
var AnswerLogin = command.Since(2, command.Audited(
	command.Essential(command.Define(&Commands, "identity.answer_login", command.Public[*pb.AnswerLoginRequest], answerLogin)), noteAnswerLogin))

// ShowAskedLogin describes a pending device login to a caller who knows its code.
var ShowAskedLogin = command.DefineQuery(&Commands, "identity.asked_login", command.Public[*pb.AskedLoginRequest], showAskedLogin)

// AskedLogin is a device's request for a login, together with the user's answer.
type AskedLogin struct {
	Code string
	// Secret is the SHA-256 hash of the secret that the device holds.
	Secret        []byte
	Label, Source string
	// Asked is the log time of the request.
	Asked int64
	// By is the principal that approved the login, or empty if nobody has. NodeID and Epoch are that principal's node
	// id and number of revocations at the time of the approval.
	By            path.Path
	NodeID, Epoch uint64
	Denied        bool
	// Expires and Origin are copied into the device's credential. They derive from the approver's credential, and
	// are set from format 3 on. Origin names the password or key behind the approver's login.
	Expires int64
	Origin  string
	// Client is the OpenID client that made the request, if any. A client receives an OAuth grant with the Scopes
	// instead of a credential.
	Client string
	Scopes []string
	// Revocations is how often the approver had revoked the client's access at the time of the approval.
	Revocations uint64
}

func (a *AskedLogin) fields(f kv.Fields) kv.Fields {
	f = f.Text(&a.Code).Bytes(&a.Secret).Text(&a.Label, &a.Source).Int(&a.Asked).Path(&a.By).Uint(&a.NodeID, &a.Epoch)
	if f = f.Bool(&a.Denied); f.End(a.Expires == 0 && a.Origin == "" && a.Client == "") {
		return f
	}
	if f = f.Int(&a.Expires).Text(&a.Origin); f.End(a.Client == "") {
		return f
	}
	return f.Text(&a.Client).Texts(&a.Scopes, MaxScopes).Uint(&a.Revocations)
}

// Limits of device logins.
const (
	// AskedNanos is how long a login can be answered and its credential collected: 10 minutes.
	AskedNanos = 10 * 60 * second
	// MaxAskedLogins limits the unexpired requests in total, and MaxAskedBySource those from one network address.
	MaxAskedLogins   = 4096
	MaxAskedBySource = 16
	// maxApprovedByUser is how many approved logins of one user at one address are exempt from MaxAskedBySource.
	// Further logins count, because they are kept for AskedNanos, and one user could otherwise fill MaxAskedLogins.
	maxApprovedByUser = 16
	// MaxLoginLabel is in bytes.
	MaxLoginLabel = 80
)

var askedLogins = kv.NewTable(&Schema, "identity/asked_login", (*AskedLogin).fields,
	func(a AskedLogin) kv.StringKey { return kv.StringKey(a.Code) }, kv.Resident)

func (a *AskedLogin) over(now int64) bool { return now >= a.Asked+AskedNanos }

func recordAskedLogin(tx *command.Tx, req *statev1.RecordAskedLoginRequest) (*statev1.RecordAskedLoginResponse, error) {
	waiting, fromSameAddress := 0, 0
	var expired []string
	approvedBy := make(map[uint64]int)
	for a := range askedLogins.All(tx) {
		switch {
		case a.over(tx.Time):
			expired = append(expired, a.Code)
			continue
		case a.Code == req.Code:
			return nil, fault.Unserved(fault.Definite, "the generated login code is already in use: retry")
		case a.Source != req.Source: // a request from another address only counts towards the total
		case tx.Format >= 4 && a.By != "" && approvedBy[a.NodeID] < maxApprovedByUser:
			approvedBy[a.NodeID]++
		default:
			fromSameAddress++
		}
		waiting++
	}
	switch {
	case fromSameAddress >= MaxAskedBySource:
		return nil, fault.Exhausted.New("too many device logins from %[2]s are waiting for approval: the limit is %[1]d", fromSameAddress, req.Source)
	case waiting >= MaxAskedLogins:
		return nil, fault.Unserved(fault.Definite, "too many device logins are waiting for approval: the limit is %d; retry later", waiting)
	}
	for _, code := range expired {
		askedLogins.Delete(tx.Tx, kv.StringKey(code))
	}
	askedLogins.Put(tx.Tx, AskedLogin{
		Code: req.Code, Secret: req.Secret, Label: req.Label, Source: req.Source, Asked: tx.Time, Client: req.Client, Scopes: slices.Clone(req.Scopes),
	})
	return &statev1.RecordAskedLoginResponse{}, nil
}

// waitingLogin returns the login with the given code. It fails if the login has expired or been answered.
func waitingLogin(r kv.Reader, code string, now int64) (AskedLogin, error) {
	if len(code) > MaxLoginLabel {
		code = ""
	}
	a, ok := askedLogins.Get(r, kv.StringKey(code))
	switch {
	case !ok || a.over(now):
		return a, fault.NotFound.New("no pending login has this code: check the code, or start again, since codes expire after 10 minutes")
	case a.By != "" || a.Denied:
		return a, fault.Conflict.New("this login has already been approved or denied")
	}
	return a, nil
}

func answerLogin(tx *command.Tx, req *pb.AnswerLoginRequest) (*pb.AnswerLoginResponse, error) {
	a, err := waitingLogin(tx, req.Code, tx.Time)
	if err != nil {
		return nil, err
	}
	p := tx.Caller.Principal
	if err := MayOutlast(&tx.Caller, p); err != nil {
		return nil, err
	}
	subject, ok := SubjectOf(tx, p)
	if !req.Deny && !ok {
		return nil, fault.Denied.New("cannot approve a login as %s: no such user or workload exists", p)
	}
	if a.Denied = req.Deny; !a.Denied {
		a.By, a.NodeID, a.Epoch = p, subject.NodeID, subject.Epoch
	}
	if !a.Denied && tx.Format >= 3 {
		if err := checkApproveLogin(tx); err != nil {
			return nil, err
		}
		// The device's credential lasts one session, and no longer than the approver's credential. A request for
		// offline access gets the longer limit of an OAuth grant instead.
		a.Origin, a.Expires = Origin(tx, &tx.Caller), tx.Time+MaxSessionNanos
		if tx.Caller.Expires != 0 {
			a.Expires = min(a.Expires, tx.Caller.Expires)
		}
		if slices.Contains(a.Scopes, ScopeOffline) {
			a.Expires = GrantLimit(&tx.Caller, tx.Time)
		}
		if c, ok := RegisteredClient(tx, a.Client); ok {
			a.Revocations = c.Revocations(tx, a.NodeID)
		}
	}
	askedLogins.Put(tx.Tx, a)
	return &pb.AnswerLoginResponse{Index: tx.Index}, nil
}

// denyApprovedLogins keeps the devices that a principal has just approved from collecting their credentials.
func denyApprovedLogins(tx *command.Tx, by path.Path) {
	var approved []AskedLogin
	for a := range askedLogins.All(tx) {
		if a.By == by && !a.Denied {
			approved = append(approved, a)
		}
	}
	for _, a := range approved {
		a.Denied = true
		askedLogins.Put(tx.Tx, a)
	}
}

func showAskedLogin(v *command.ReadView, req *pb.AskedLoginRequest) (*pb.AskedLoginResponse, error) {
	a, err := waitingLogin(v, req.Code, v.Time)
	if err != nil {
		return nil, err
	}
	return &pb.AskedLoginResponse{
		Label: a.Label, Source: a.Source, AskedUnixNanos: a.Asked, ExpiresUnixNanos: a.Asked + AskedNanos, Client: a.Client, Scopes: a.Scopes,
	}, nil
}

// AskedLoginOf returns the unexpired login that a device's secret belongs to. The secret starts with the login's
// code and a dot.
func AskedLoginOf(v *command.ReadView, secret string) (AskedLogin, bool) {
	code, _, _ := strings.Cut(secret, ".")
	if len(code) > MaxLoginLabel {
		return AskedLogin{}, false
	}
	a, ok := askedLogins.Get(v, kv.StringKey(code))
	hash := sha256.Sum256([]byte(secret))
	return a, ok && subtle.ConstantTimeCompare(a.Secret, hash[:]) == 1 && !a.over(v.Time)
}

// IsLoginCode reports whether a device login was requested with the code in the last 10 minutes.
func IsLoginCode(v *command.ReadView, code string) bool {
	_, err := waitingLogin(v, code, v.Time)
	return fault.KindOf(err) != fault.NotFound
}
