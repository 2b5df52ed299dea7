package fsmtest

import (
	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Backup is a saved state.
type Backup struct{ contents []pair }

// Save returns a backup of the newest state.
func (m *Machine) Save() Backup { return Backup{contents(m.engine)} }

// CopyTo writes the saved state to an empty engine.
func (b Backup) CopyTo(engine kv.Engine) {
	for _, p := range b.contents {
		engine.Commit([]kv.Write{{Key: p.key, Value: p.value}})
	}
}

// Restore replaces the state with a backup, as the operator. The backup's seed can be decrypted.
func (m *Machine) Restore(b Backup) fsm.Restored {
	m.t.Helper()
	m.now += m.EntryNanos
	engine := load(b.contents)
	cluster := m.machine.View(command.Caller{})
	defer cluster.Close()
	restored, err := fsm.Restore(engine, cluster, fsm.RestoreOptions{
		By: m.Operator.caller, Now: m.now, SameName: true, Resealed: command.Resealed{Seed: []byte("resealed")},
	})
	if err != nil {
		m.t.Fatalf("restore: %v", err)
	}
	m.startFrom(contents(engine))
	m.index = m.Position().Index + 1
	return restored
}

// Lose starts again from an empty state, as a new cluster does. Time goes on.
func (m *Machine) Lose() {
	m.startFrom(nil)
	m.index = firstIndex
}

func (m *Machine) startFrom(state []pair) {
	m.restored, m.engine = state, load(state)
	m.machine = fsm.New(m.engine)
	m.entries, m.asked = nil, nil
}

// Restart opens a copy of the stored state, as a node does that restarts or installs a snapshot.
func (m *Machine) Restart() { m.startFrom(contents(m.engine)) }
