package connector

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// This file keeps the originals: the settings that Slurm's associations (accounts, and users in accounts) had before
// the connector changed them. acquired stores them, so that any later connector or release can restore them.

// defaultAccount is saved with the association that was a user's default. Its value has the two accounts
// between which the connector last moved the default.
const defaultAccount = "DefaultAccount"

// The values of original.held. With heldBlock, a user's block and the cancellation of the user's jobs both wait for
// confirmation. With heldJobs, only the cancellation waits.
const (
	heldBlock = "block"
	heldJobs  = "jobs"
)

// original is what an association was like before the connector changed it.
type original struct {
	// settings has a value for each limit that the connector has taken over.
	settings map[string]string
	managed  bool
	held     string
	// untilResume means that the jobs are held because of a restore.
	untilResume bool
}

func (o *original) has(setting string) bool { return o != nil && o.settings[setting] != "" }

func (o *original) hasBlock() bool { return o.has(blockLimits[0]) }

// savedSettings is a round's copy of the originals that the cluster keeps.
type savedSettings struct {
	originals map[associationKey]*original
	// unsaved has the keys of the originals that have changed since the cluster last stored them.
	unsaved map[associationKey]bool
	// cluster, connector and plan are those of the resource.
	cluster, connector, plan string
}

func newSavedSettings() *savedSettings {
	return &savedSettings{originals: make(map[associationKey]*original), unsaved: make(map[associationKey]bool)}
}

func readSaved(ctx context.Context, c *client.Client, req *pb.SavedAssociationsRequest) (*savedSettings, error) {
	s := newSavedSettings()
	req.Limit = 1000
	for page, err := range client.Pages(client.WithRead(ctx, client.Latest), c.Usage.SavedAssociations, req) {
		if err != nil {
			return nil, err
		}
		s.cluster, s.connector, s.plan = page.Cluster, page.Connector, page.Plan
		for _, a := range page.Associations {
			o := &original{settings: make(map[string]string), managed: a.Managed, held: a.Held, untilResume: a.GetUntilResume()}
			for _, setting := range a.Settings {
				o.settings[setting.Name] = setting.Value
			}
			s.originals[associationKey{a.Account, a.User, a.Partition}] = o
		}
	}
	return s, nil
}

func (s *savedSettings) keys() []associationKey {
	return slices.SortedFunc(maps.Keys(s.originals), compareKeys)
}

// edit returns an original that the caller is about to change.
func (s *savedSettings) edit(key associationKey) *original {
	if s.originals[key] == nil {
		s.originals[key] = &original{settings: make(map[string]string)}
	}
	s.unsaved[key] = true
	return s.originals[key]
}

func (s *savedSettings) keep(key associationKey, setting string, value int64) {
	if text := strconv.FormatInt(value, 10); s.originals[key] == nil || s.originals[key].settings[setting] != text {
		s.edit(key).settings[setting] = text
	}
}

func (s *savedSettings) forget(key associationKey, settings ...string) {
	for _, name := range settings {
		if s.originals[key].has(name) {
			delete(s.edit(key).settings, name)
		}
	}
}

func (s *savedSettings) forgetAll(key associationKey) {
	*s.edit(key) = original{settings: make(map[string]string)}
}

func (s *savedSettings) isManaged(account string) bool {
	o := s.originals[associationKey{account: account}]
	return o != nil && o.managed
}

func (s *savedSettings) setManaged(account string, managed bool) {
	if s.isManaged(account) != managed {
		s.edit(associationKey{account: account}).managed = managed
	}
}

func (s *savedSettings) setHeld(key associationKey, held string) {
	if o := s.originals[key]; o != nil && o.held != held {
		s.edit(key).held = held
		o.untilResume = false
	}
}

// takeUnsaved returns the changed originals, for the caller to store in the cluster, and marks them as saved.
func (s *savedSettings) takeUnsaved() (list []*pb.SavedAssociation) {
	for _, key := range slices.SortedFunc(maps.Keys(s.unsaved), compareKeys) {
		o := s.originals[key]
		a := &pb.SavedAssociation{Account: key.account, User: key.user, Partition: key.partition, Managed: o.managed, Held: o.held}
		if o.untilResume {
			a.UntilResume = new(true)
		}
		for _, name := range slices.Sorted(maps.Keys(o.settings)) {
			a.Settings = append(a.Settings, &pb.SavedSetting{Name: name, Value: o.settings[name]})
		}
		if len(o.settings) == 0 && !o.managed && o.held == "" {
			delete(s.originals, key)
		}
		list = append(list, a)
	}
	clear(s.unsaved)
	return list
}

// save stores the originals in the cluster.
func (r *round) save(ctx context.Context) error {
	for batch := range slices.Chunk(r.saved.takeUnsaved(), 1000) {
		req := &pb.SaveAssociationsRequest{Resource: r.Resource, Connector: r.name, Associations: batch}
		req.HoldsJobs = r.firstPage.GetHoldJobsBeforeUnixNanos() != 0
		if _, err := r.client.Usage.SaveAssociations(ctx, req); err != nil {
			return err
		}
	}
	return nil
}
