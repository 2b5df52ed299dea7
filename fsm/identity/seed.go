package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// PutSeed stores the cluster's seed. It fails if the cluster already has a seed.
var PutSeed = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "identity.put_seed", command.Internal, putSeed))))

// Seed is a random secret from which nodes derive the secrets of access keys, so that those secrets never enter the
// log. A different seed produces different secrets.
type Seed struct {
	ID uint64
	// Sealed is the seed, encrypted with the root key whose id is RootKey.
	Sealed  []byte
	RootKey string
}

func (s *Seed) fields(f kv.Fields) kv.Fields { return f.Uint(&s.ID).Bytes(&s.Sealed).Text(&s.RootKey) }

const theSeed = kv.StringKey("seed")

var seeds = kv.NewTable(&Schema, "identity/seed", (*Seed).fields, func(Seed) kv.StringKey { return theSeed }, kv.Resident)

func putSeed(tx *command.Tx, req *statev1.PutSeedRequest) (*statev1.PutSeedResponse, error) {
	if _, ok := CurrentSeed(tx); ok {
		return nil, fault.Exists.New("the cluster already has a secret seed")
	}
	if root, _ := CurrentRootKey(tx); root.ID != req.RootKey {
		return nil, fault.Conflict.New("the root key was replaced in the meantime: it is now %q, but the request expects %q", root.ID, req.RootKey)
	}
	seeds.Put(tx.Tx, Seed{req.Id, req.Sealed, req.RootKey})
	return &statev1.PutSeedResponse{}, nil
}

// CurrentSeed returns the cluster's seed. ok is false if the cluster has none.
func CurrentSeed(r kv.Reader) (s Seed, ok bool) { return seeds.Get(r, theSeed) }

// sealSeed stores the seed as encrypted with another root key. If sealed is empty, it deletes the seed.
func sealSeed(tx *command.Tx, sealed []byte, root string) {
	s, ok := CurrentSeed(tx)
	if !ok {
		return
	}
	if len(sealed) == 0 {
		seeds.Delete(tx.Tx, theSeed)
		return
	}
	s.Sealed, s.RootKey = sealed, root
	seeds.Put(tx.Tx, s)
}
