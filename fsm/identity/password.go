package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// RecordPassword sets a principal's password. A node hashes it first, so that it never enters the log.
var RecordPassword = command.Since(2, command.Audited(
	command.Essential(command.Define(&Commands, "identity.record_password", mayRecordPassword, recordPassword)), noteRecordPassword))

// RemovePassword removes a password with its two-factor codes, or just one remembered device.
var RemovePassword = command.Since(2, command.Audited(
	command.Essential(command.Define(&Commands, "identity.remove_password", mayRemovePassword, removePassword)), noteRemovePassword))

// RecordCodes enables two-factor login (TOTP) for a principal, after a node has verified a first code.
var RecordCodes = command.Since(2, command.Audited(
	command.Define(&Commands, "identity.record_codes", mayRecordCodes, recordCodes), noteRecordCodes))

// TakeCode marks a two-factor or recovery code as used, if the principal has two-factor login, and
// optionally remembers the device. Because it goes through the log, a code works only once in the whole
// cluster.
var TakeCode = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "identity.take_code", command.Internal, takeCode))))

// ShowPassword reports the status of a principal's password, two-factor login and remembered devices.
var ShowPassword = command.DefineQuery(&Commands, "identity.password", mayShowPassword, showPassword)

// Password holds a principal's password hash and two-factor state. The record alone reveals no secret:
// checking the hash and computing the codes both require a key that is derived from the cluster's [Seed].
type Password struct {
	Principal path.Path
	// Seed is the id of that seed. The record becomes invalid when the seed is replaced.
	Seed uint64
	Hash []byte
	// Changed is the log time at which the password was set. Earlier password logins are no longer valid.
	Changed int64
	// Codes is the id from which the two-factor codes are derived. It is empty if two-factor login is off.
	Codes string
	// Step is the TOTP time step of the last code that was used.
	Step uint64
	// Recovered has bit n set if recovery code n, counted from 1, has been used.
	Recovered uint64
	// Devices lists the remembered devices, which need no code, oldest first. DevicesOf returns the valid ones.
	Devices []Device
}

func (p *Password) fields(f kv.Fields) kv.Fields {
	f = f.Path(&p.Principal).Uint(&p.Seed).Bytes(&p.Hash).Int(&p.Changed).Text(&p.Codes).Uint(&p.Step, &p.Recovered)
	// The devices fill the rest of the record, without a count.
	for i := 0; !f.End(i == len(p.Devices)); i++ {
		if f.Reading() {
			p.Devices = append(p.Devices, Device{})
		}
		f = f.Text(&p.Devices[i].ID, &p.Devices[i].Label).Int(&p.Devices[i].Since)
	}
	return f
}

// RecoveryCodes is the number of single-use recovery codes that come with two-factor login.
const RecoveryCodes = 10

var passwords = kv.NewTable(&Schema, "identity/password", (*Password).fields,
	func(p Password) path.Path { return p.Principal }, kv.Resident)

// PasswordOf returns a principal's password record, and whether it exists and has the current seed.
func PasswordOf(r kv.Reader, p path.Path) (Password, bool) {
	found, ok := passwords.Get(r, p)
	seed, _ := CurrentSeed(r)
	return found, ok && found.Seed == seed.ID
}

// maxHash is the maximum length of a password hash, in bytes.
const maxHash = 64

func mayRecordPassword(_ kv.Reader, req *statev1.RecordPasswordRequest) ([]command.Need, error) {
	return needSelfOrAdmin(req.Principal)
}

func mayRecordCodes(_ kv.Reader, req *statev1.RecordCodesRequest) ([]command.Need, error) {
	return needSelfOrAdmin(req.Principal)
}

func mayRemovePassword(_ kv.Reader, req *pb.RemovePasswordRequest) ([]command.Need, error) {
	return needSelfOrAdmin(req.Principal)
}

func mayShowPassword(_ kv.Reader, req *pb.PasswordRequest) ([]command.Need, error) {
	return needSelfOrAdmin(req.Principal)
}

func recordPassword(tx *command.Tx, req *statev1.RecordPasswordRequest) (*pb.SetPasswordResponse, error) {
	p, err := ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	if err := MayOutlast(&tx.Caller, p); err != nil {
		return nil, err
	}
	if err := checkSetPassword(tx, p); err != nil {
		return nil, err
	}
	seed, _ := CurrentSeed(tx)
	switch {
	case !IsPrincipal(tree.Find(tx, p)):
		return nil, command.NotFound(p)
	case req.Seed != seed.ID:
		return nil, fault.Conflict.New("the cluster's secret seed was replaced during this request: set the password again")
	case len(req.Hash) > maxHash:
		return nil, fault.Invalid.New("the hash of a password has %d bytes, over the limit of %d", len(req.Hash), maxHash)
	}
	record, ok := PasswordOf(tx, p)
	if !ok && tx.Format >= 3 {
		record = Password{} // two-factor codes from a previous seed no longer match the user's authenticator
	}
	moveFailures(tx, p, "") // clears any lockout
	record.Principal = p
	record.Seed = req.Seed
	record.Hash = req.Hash
	record.Changed = tx.Time
	record.Devices = nil
	passwords.Put(tx.Tx, record)
	return &pb.SetPasswordResponse{Index: tx.Index}, nil
}

func removePassword(tx *command.Tx, req *pb.RemovePasswordRequest) (*pb.RemovePasswordResponse, error) {
	p, err := ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	record, ok := passwords.Get(tx, p)
	if !ok {
		return nil, fault.NotFound.New("%s has no password", p).With("path", string(p))
	}
	if req.Device == "" {
		if err := checkRemoveFactor(tx, p); err != nil {
			return nil, err
		}
		passwords.Delete(tx.Tx, p)
		describeRemoval(tx, req, record)
		return &pb.RemovePasswordResponse{Index: tx.Index}, nil
	}
	if !record.forget(req.Device) {
		return nil, fault.NotFound.New("%s has no remembered device %.40q", p, req.Device).With("path", string(p))
	}
	passwords.Put(tx.Tx, record)
	return &pb.RemovePasswordResponse{Index: tx.Index}, nil
}

func recordCodes(tx *command.Tx, req *statev1.RecordCodesRequest) (*pb.SetCodesResponse, error) {
	p, err := ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	if err := MayOutlast(&tx.Caller, p); err != nil {
		return nil, err
	}
	record, ok := passwordOrDirectory(tx, p)
	switch {
	case !ok:
		return nil, fault.Conflict.New("%s has no password: two-factor login requires one", p)
	case record.Seed != req.Seed:
		return nil, fault.Conflict.New("the cluster's secret seed was replaced during this request: set up two-factor login again")
	case len(req.Id) != SessionDigits:
		return nil, fault.Invalid.New("the id of a two-factor setup must have %d digits, not %d", SessionDigits, len(req.Id))
	}
	if err := checkSetCodes(tx, record); err != nil {
		return nil, err
	}
	record.Codes = req.Id
	record.Step = req.Step
	record.Recovered = 0
	record.Devices = nil
	passwords.Put(tx.Tx, record)
	return &pb.SetCodesResponse{Index: tx.Index}, nil
}

// canUseCode reports whether the request's code belongs to the current two-factor setup, and is still unused.
// The node has already verified the code's value.
func (p *Password) canUseCode(req *statev1.TakeCodeRequest) bool {
	switch {
	case p.Codes != req.Id || req.Recovery > RecoveryCodes:
		return false
	case req.Recovery > 0:
		return p.Recovered&(1<<req.Recovery) == 0
	case req.Id == "": // two-factor login is off, so there is no code
		return true
	}
	return req.Step > p.Step
}

func takeCode(tx *command.Tx, req *statev1.TakeCodeRequest) (*statev1.TakeCodeResponse, error) {
	record, ok := PasswordOf(tx, path.Path(req.Principal))
	if req.SetUpWithSeed != 0 {
		record, ok = withFirstCodes(tx, req)
	}
	if !ok || !record.canUseCode(req) {
		return nil, fault.Unauthenticated.New("this two-factor code has already been used")
	}
	if req.Recovery == 0 {
		record.Step = req.Step
	} else {
		record.Recovered |= 1 << req.Recovery
	}
	if req.Device != "" {
		record.remember(Device{ID: req.Device, Label: req.Label, Since: tx.Time})
	}
	passwords.Put(tx.Tx, record)
	if req.SetUpWithSeed != 0 {
		tx.Note(noteRecordCodes(&statev1.RecordCodesRequest{Principal: req.Principal}))
	}
	return &statev1.TakeCodeResponse{}, nil
}

func showPassword(v *command.ReadView, req *pb.PasswordRequest) (*pb.PasswordResponse, error) {
	p, err := ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	policy := command.FindLoginPolicy(v, v.Hooks, p)
	res := &pb.PasswordResponse{ManagedBy: policy.ManagedBy, Directory: policy.Directory}
	res.CodesRequired = policy.RequireCodes || HoldsTwoFactorRole(v, p, v.Time)
	failed := worstFailures(v, p) // a directory's user has these without a record
	res.FailedLogins = failed.count
	res.LockedUntilUnixNanos = failed.lockedUntil()
	record, ok := PasswordOf(v, p)
	if !ok {
		return res, nil
	}
	res.Set = record.HasHash()
	if res.Set {
		res.ChangedUnixNanos = record.Changed
	}
	res.Codes = record.Codes != ""
	for i := 1; i <= RecoveryCodes && res.Codes; i++ {
		if record.Recovered&(1<<i) == 0 {
			res.RecoveryCodes++
		}
	}
	for _, device := range DevicesOf(v, record) {
		res.Devices = append(res.Devices, &pb.RememberedDevice{Id: device.ID, Label: device.Label, SinceUnixNanos: device.Since})
	}
	return res, nil
}

// second is one second of log time, which is in nanoseconds.
const second = 1_000_000_000

// isIssuedSincePasswordChange reports whether the caller's credential is at least as new as its current
// password. It compares whole seconds, because that is the precision of a credential's time of issue.
func isIssuedSincePasswordChange(r kv.Reader, caller *command.Caller) bool {
	record, ok := PasswordOf(r, caller.Principal)
	return ok && caller.Issued/second >= record.Changed/second
}

// movePassword moves a principal's password and failed logins to its new path, or deletes them if to is empty.
func movePassword(tx *command.Tx, from, to path.Path) {
	moveFailures(tx, from, to)
	record, ok := passwords.Get(tx, from)
	if !ok {
		return
	}
	passwords.Delete(tx.Tx, from)
	if to != "" {
		record.Principal = to
		passwords.Put(tx.Tx, record)
	}
}

// inheritPasswords keeps a restore from reviving old passwords. It replaces each password in the backup (tx)
// with the running cluster's. If the cluster has none but uses the same seed, the password was removed after
// the backup, and is deleted.
func inheritPasswords(tx *command.Tx, cluster kv.Reader) {
	seed, _ := CurrentSeed(cluster)
	var inBackup []Password
	for saved := range passwords.All(tx) {
		inBackup = append(inBackup, saved)
	}
	for _, saved := range inBackup {
		current, ok := passwords.Get(cluster, saved.Principal)
		switch {
		case ok:
			passwords.Put(tx.Tx, current)
		case saved.Seed == seed.ID:
			passwords.Delete(tx.Tx, saved.Principal)
		}
	}
}
