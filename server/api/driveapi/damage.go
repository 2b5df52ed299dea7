package driveapi

import (
	"context"
	"sync"

	"acquired/fsm/drive"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/filestore"
	"acquired/server/transport/call"
)

// maxSuspects is how many objects a node verifies at a time after clients have reported them as damaged.
const maxSuspects = 4

// suspects are the objects that are being verified, by object number. Each channel is closed when the check ends.
type suspects struct {
	mu      sync.Mutex
	reading map[uint64]chan struct{}
}

// checkSuspect verifies a file that a client has reported as damaged, which marks the file if the report is true. It
// waits for at most filestore.Timeout. The check of a large file continues in the background.
func (a *API) checkSuspect(ctx context.Context, files []*pb.StatFileRequest) error {
	if len(files) != 1 {
		return fault.Invalid.New("%d files given, but only one at a time can be reported as suspect", len(files))
	}
	v, err := a.latest(ctx, call.Of(ctx).Caller)
	if err != nil {
		return err
	}
	var tier *filestore.Tier
	c, err := drive.AccessOf(v).Content(files[0])
	if err == nil {
		tier, err = a.stores.Tier(v, c.Object.Tier)
	}
	v.Close()
	if err != nil {
		return err
	}
	done, err := a.startReading(tier, &c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, filestore.Timeout)
	defer cancel()
	select {
	case <-done:
	case <-ctx.Done():
	}
	return nil
}

func (a *API) startReading(tier *filestore.Tier, c *drive.Content) (done chan struct{}, err error) {
	s, number := &a.suspects, c.Object.Number
	s.mu.Lock()
	defer s.mu.Unlock()
	if done, ok := s.reading[number]; ok {
		return done, nil
	}
	if len(s.reading) >= maxSuspects {
		return nil, call.Busy("this node is checking %d suspect files for damage, and cannot check more at once", maxSuspects)
	}
	if s.reading == nil {
		s.reading = make(map[uint64]chan struct{})
	}
	done = make(chan struct{})
	s.reading[number] = done
	a.server.Go(func() {
		if object, err := tier.Read(a.server.Life(), downloadOf(c)); err == nil {
			_ = object.Verify() // it reports damage itself
			object.Close()
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.reading, number)
		close(done)
	})
	return done, nil
}
