package ledger

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// related decides which records a caller has access to. A caller has access to an account if it may Read
// it or Spend from it, and to the holds, documents and journal entries that name the caller or such an
// account. The results are cached, so they are valid for only one command or query.
type related struct {
	r              kv.Reader
	caller         *command.Caller
	mayReadOrSpend func(path.Path) bool
	accountAccess  map[command.ID]bool
}

func relatedTo(r kv.Reader, caller *command.Caller, now int64) *related {
	return &related{
		r: r, caller: caller, accountAccess: make(map[command.ID]bool),
		mayReadOrSpend: acl.MayOne(r, caller, now, command.Read, command.Spend),
	}
}

// toAccount reports whether the caller has access to an account. For a removed account, it checks the
// nearest existing node.
func (s *related) toAccount(id command.ID) bool {
	allowed, ok := s.accountAccess[id]
	if !ok {
		allowed = s.mayReadOrSpend(tree.Nearest(s.r, accountOf(s.r, id).path).Path)
		s.accountAccess[id] = allowed
	}
	return allowed
}

// toHold reports whether the caller is the hold's delegate, or has access to its payer or payee. Operators
// always have access, even if the accounts were removed.
func (s *related) toHold(h *hold) bool {
	return s.caller.Operator || h.delegate.isCaller(s.r, s.caller) || s.toAccount(h.debit) || s.toAccount(h.credit)
}

// toDocument reports whether the caller is a party to the document, or has access to one of its accounts.
func (s *related) toDocument(d *document) bool {
	if s.caller.Operator {
		return true
	}
	for _, p := range d.parties {
		if p.isCaller(s.r, s.caller) {
			return true
		}
	}
	for _, id := range d.accounts {
		if s.toAccount(id) {
			return true
		}
	}
	return false
}

// toEntry reports whether the caller has access to the entry's payer or payee.
func (s *related) toEntry(e *entry) bool {
	return s.caller.Operator || s.toAccount(e.debit) || s.toAccount(e.credit)
}
