package store

import (
	"context"
	"errors"
	"log/slog"

	"github.com/hashicorp/raft"

	"acquired/server/shared/durable"
	"acquired/server/store/engine"
)

// HandOver gives the leadership to another node, if this one has it.
func (s *Store) HandOver(ctx context.Context) {
	r := s.raft.Load()
	if r == nil || r.State() != raft.Leader || len(r.GetConfiguration().Configuration().Servers) == 1 {
		return
	}
	if err := s.transferLeadership(ctx, ""); err != nil {
		// That is usual when all nodes stop.
		s.log.LogAttrs(ctx, slog.LevelInfo, "no other node takes over the leadership", slog.Any("error", err))
		return
	}
	s.log.LogAttrs(ctx, slog.LevelInfo, "leadership handed over")
}

// StopProposing refuses the commands that wait for the log, and all later ones.
func (s *Store) StopProposing() {
	if s.batcher != nil {
		s.batcher.Stop()
		s.forwarder.Stop()
	}
}

// WaitProposed returns when every proposed command has its answer, which may require StopRaft.
func (s *Store) WaitProposed() {
	if s.batcher != nil {
		s.batcher.Wait()
		s.forwarder.Wait()
	}
}

// StopRaft shuts Raft down. Its connections are closed first, because it waits for them.
func (s *Store) StopRaft() {
	if r := s.raft.Load(); r != nil {
		s.raftConns.hangUp()
		r.Shutdown().Error()
	}
}

// CloseNetwork stops gossip and closes the connections to other nodes.
func (s *Store) CloseNetwork(ctx context.Context) (err error) {
	if s.transport != nil {
		err = s.transport.Close()
		s.transport.CloseStreams()
	}
	if s.gossip != nil {
		// The others also notice a node that leaves without telling them.
		if err := s.gossip.Stop(ctx); err != nil {
			s.log.LogAttrs(ctx, slog.LevelInfo, "cannot announce the shutdown by gossip", slog.Any("error", err))
		}
	}
	s.peers.close()
	return err
}

// CloseStorage closes the log and the state, and unlocks the data directory.
func (s *Store) CloseStorage() error {
	var errs []error
	if s.logs != nil {
		errs = append(errs, s.logs.Close())
	}
	if s.committed != nil {
		errs = append(errs, durable.Close(s.committed.file, nil))
	}
	if s.machine != nil {
		s.machine.Close()
	}
	if s.engine.engine != nil {
		errs = append(errs, s.closeEngine())
	}
	if s.data != nil {
		s.data.Close()
	}
	return errors.Join(errs...)
}

// closeEngine closes the state. A full disk is no error, because the log has all that the state could not flush.
func (s *Store) closeEngine() error {
	err := s.engine.engine.Close()
	if errors.Is(err, engine.ErrDiskFull) {
		s.log.LogAttrs(s.life, slog.LevelWarn, "the disk is full: the next start recovers the newest writes from the log")
		return nil
	}
	return err
}
