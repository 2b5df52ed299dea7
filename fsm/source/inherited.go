package source

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/migration"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
)

// inherited records the format 3 behaviour that an OpenID or SAML source keeps after an upgrade. Format 3 had no
// settings for this behaviour, so a script written for it cannot ask for it. For that reason, the flags survive
// when the source is configured again (a "put").
type inherited struct {
	// passwords means that local passwords are allowed because no admin has decided on them yet.
	passwords bool
	// addressNames means that an address can name a new user without being verified.
	addressNames bool
}

func (i *inherited) fields(f kv.Fields) kv.Fields { return f.Bool(&i.passwords).Bool(&i.addressNames) }

// NamesByUnverifiedAddress reports whether a new user can be named after an address that the provider
// does not call verified.
func (s *Source) NamesByUnverifiedAddress() bool {
	return s.inherited.addressNames
}

func keepFormat3(tx *command.Tx) {
	for _, s := range All(tx) {
		inheritFromFormat3(tx, s)
	}
}

func inheritFromFormat3(tx *command.Tx, s Source) {
	if s.Kind == LDAP { // a directory has always checked all passwords of its users
		return
	}
	s.loginRules.localPasswords = true
	s.inherited = inherited{passwords: true, addressNames: s.Kind == OpenID}
	sources.Put(tx.Tx, s)
}

// inheritOnRestore gives a source from a format 3 backup the same behaviour as an upgrade would. It does nothing if
// the running cluster has turned off the source's local passwords, so that a restore cannot revive them.
func inheritOnRestore(tx *command.Tx, r *command.Restore, saved Source) {
	if !migration.KeepsFormat3(system.CurrentFormat(r.Backup), tx.Format) {
		return
	}
	current, exists := sources.Get(r.Cluster, kv.StringKey(saved.Name))
	if exists && !current.loginRules.localPasswords {
		return
	}
	inheritFromFormat3(tx, saved)
}

// inheritOnPut passes on what the stored source of the same name has inherited.
func (s *Source) inheritOnPut(tx *command.Tx, req *statev1.RecordSourceRequest) {
	if tx.Format < migration.InheritFormat {
		return
	}
	stored, _ := sources.Get(tx, kv.StringKey(s.Name))
	s.inherited = stored.inherited
	// An explicit choice either way ends the inheritance, and so does a login requirement that passwords would
	// bypass.
	if req.EndLocalPasswords || req.Source.LocalPasswords || hasRequirements(req.Source) {
		s.inherited.passwords = false
	}
	if s.inherited.passwords {
		s.loginRules.localPasswords = true
	}
}
