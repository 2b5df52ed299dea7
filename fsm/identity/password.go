package identity

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// RecordPassword gives a principal a password, as a node hashed it.
var RecordPassword = command.Since(2, command.Audited(
	command.Essential(command.Define(&Commands, "identity.record_password", mayRecordPassword, recordPassword)), noteRecordPassword))

// RemovePassword ends a password and its codes, or forgets a device.
var RemovePassword = command.Since(2, command.Audited(
	command.Essential(command.Define(&Commands, "identity.remove_password", mayRemovePassword, removePassword)), noteRemovePassword))

// RecordCodes makes the logins of a principal need one-time codes, of which a node has seen one.
var RecordCodes = command.Since(2, command.Audited(
	command.Define(&Commands, "identity.record_codes", mayRecordCodes, recordCodes), noteRecordCodes))

// TakeCode spends a code, if the principal has codes, and remembers a device. Whoever is second to
// show the code is refused, whichever node was asked.
var TakeCode = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "identity.take_code", command.Internal, takeCode))))

// ShowPassword says whether a principal has a password.
var ShowPassword = command.DefineQuery(&Commands, "identity.password", mayShowPassword, showPassword)

// Password is with what a principal logs in. Nothing in it is a secret by itself: the hash and
// the codes need a key that follows from the seed.
type Password struct {
	Principal path.Path
	// Seed is that of the secrets.
	Seed uint64
	Hash []byte
	// Changed is the log time. Who logged in before has to do so again.
	Changed int64
	// Codes is the id of the one-time codes; empty is none. Step is that of the last code that was
	// taken, and Recovered has a bit for each recovery code that was.
	Codes     string
	Step      uint64
	Recovered uint64
	// Devices need no code, the oldest first: DevicesOf gives those that count.
	Devices []Device
}

func (p *Password) fields(f kv.Fields) kv.Fields {
	f = f.Path(&p.Principal).Uint(&p.Seed).Bytes(&p.Hash).Int(&p.Changed).Text(&p.Codes).Uint(&p.Step, &p.Recovered)
	for i := 0; !f.End(i == len(p.Devices)); i++ {
		if f.Reading() {
			p.Devices = append(p.Devices, Device{})
		}
		f = f.Text(&p.Devices[i].ID, &p.Devices[i].Label).Int(&p.Devices[i].Since)
	}
	return f
}

// RecoveryCodes is how many there are.
const RecoveryCodes = 10

var passwords = kv.NewTable(&Schema, "identity/password", (*Password).fields,
	func(p Password) path.Path { return p.Principal }, kv.Resident)

// PasswordOf gives the password of a principal, if it counts.
func PasswordOf(r kv.Reader, p path.Path) (Password, bool) {
	found, ok := passwords.Get(r, p)
	seed, _ := CurrentSeed(r)
	return found, ok && found.Seed == seed.ID
}

// maxHash is in bytes.
const maxHash = 64

func mayRecordPassword(_ kv.Reader, req *statev1.RecordPasswordRequest) ([]command.Need, error) {
	return ofPrincipal(req.Principal)
}

func mayRecordCodes(_ kv.Reader, req *statev1.RecordCodesRequest) ([]command.Need, error) {
	return ofPrincipal(req.Principal)
}

func mayRemovePassword(_ kv.Reader, req *pb.RemovePasswordRequest) ([]command.Need, error) {
	return ofPrincipal(req.Principal)
}

func mayShowPassword(_ kv.Reader, req *pb.PasswordRequest) ([]command.Need, error) {
	return ofPrincipal(req.Principal)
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
		return nil, fault.Conflict.New("the seed of the cluster was replaced meanwhile: set the password again")
	case len(req.Hash) > maxHash:
		return nil, fault.Invalid.New("the hash of a password has %d bytes, over the limit of %d", len(req.Hash), maxHash)
	}
	record, ok := PasswordOf(tx, p)
	if !ok && tx.Format >= 3 {
		record = Password{} // codes of another seed match no app
	}
	moveFailures(tx, p, "")
	record.Principal, record.Seed, record.Hash, record.Changed, record.Devices = p, req.Seed, req.Hash, tx.Time, nil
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
		return nil, fault.Conflict.New("%s has no password: one-time codes are asked for beside it", p)
	case record.Seed != req.Seed:
		return nil, fault.Conflict.New("the seed of the cluster was replaced meanwhile: set up the codes again")
	case len(req.Id) != SessionDigits:
		return nil, fault.Invalid.New("the id of one-time codes has %d digits, not %d", SessionDigits, len(req.Id))
	}
	if err := checkSetCodes(tx, record); err != nil {
		return nil, err
	}
	record.Codes, record.Step, record.Recovered, record.Devices = req.Id, req.Step, 0, nil
	passwords.Put(tx.Tx, record)
	return &pb.SetCodesResponse{Index: tx.Index}, nil
}

func takeCode(tx *command.Tx, req *statev1.TakeCodeRequest) (*statev1.TakeCodeResponse, error) {
	record, ok := PasswordOf(tx, path.Path(req.Principal))
	if req.SetUpWithSeed != 0 {
		record, ok = withFirstCodes(tx, req)
	}
	recovery := uint64(1) << req.Recovery
	if !ok || record.Codes != req.Id || req.Recovery > RecoveryCodes ||
		req.Id != "" && req.Recovery == 0 && req.Step <= record.Step || req.Recovery > 0 && record.Recovered&recovery != 0 {
		return nil, fault.Unauthenticated.New("the code was used")
	}
	if req.Recovery == 0 {
		record.Step = req.Step
	} else {
		record.Recovered |= recovery
	}
	if req.Device != "" {
		record.remember(Device{req.Device, req.Label, tx.Time})
	}
	passwords.Put(tx.Tx, record)
	if req.SetUpWithSeed != 0 {
		tx.Note(noteRecordCodes(&statev1.RecordCodesRequest{Principal: req.Principal}))
	}
	return &statev1.TakeCodeResponse{}, nil
}

func showPassword(v *command.Reading, req *pb.PasswordRequest) (*pb.PasswordResponse, error) {
	p, err := ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	policy := command.FindLoginPolicy(v, v.Hooks, p)
	res := &pb.PasswordResponse{ManagedBy: policy.ManagedBy, Directory: policy.Directory}
	record, ok := PasswordOf(v, p)
	if !ok {
		return res, nil
	}
	if res.Set = record.HasHash(); res.Set {
		res.ChangedUnixNanos = record.Changed
	}
	res.Codes = record.Codes != ""
	failed := failuresOf(v, p, false, v.Time)
	res.FailedLogins, res.LockedUntilUnixNanos = failed.count, failed.lockedUntil()
	for i := 1; i <= RecoveryCodes && res.Codes; i++ {
		if record.Recovered&(1<<i) == 0 {
			res.RecoveryCodes++
		}
	}
	for _, one := range DevicesOf(v, record) {
		res.Devices = append(res.Devices, &pb.RememberedDevice{Id: one.ID, Label: one.Label, SinceUnixNanos: one.Since})
	}
	return res, nil
}

const second = 1_000_000_000

// loggedInSince says whether a credential by password is younger than the password. Its time is
// in seconds.
func loggedInSince(r kv.Reader, caller *command.Caller) bool {
	record, ok := PasswordOf(r, caller.Principal)
	return ok && caller.Issued/second >= record.Changed/second
}

// movePassword takes the password of a principal along to its new path; empty drops it.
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

// inheritPasswords makes the passwords of a state that is taken over those that the cluster has
// for the same principals: the others were ended or changed since.
func inheritPasswords(tx *command.Tx, cluster kv.Reader) {
	seed, _ := CurrentSeed(cluster)
	var there []Password
	for p := range passwords.All(tx) {
		there = append(there, p)
	}
	for _, p := range there {
		now, ok := passwords.Get(cluster, p.Principal)
		switch {
		case ok:
			passwords.Put(tx.Tx, now)
		case p.Seed == seed.ID:
			passwords.Delete(tx.Tx, p.Principal)
		}
	}
}
