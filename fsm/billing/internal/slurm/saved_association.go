package slurm

import (
	"cmp"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/notify"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// An association is Slurm's record of an account, or of a user in an account. Before the connector changes one of its
// settings, it saves the original value here, so that the value can be restored. See docs/adr/0037-slurm-settings.md.

var (
	// SaveAssociations stores and deletes saved settings.
	SaveAssociations = command.Since(4, command.Essential(command.Routine(
		command.Define(&schema.Commands, "usage.save_associations", maySaveAssociations, saveAssociations))))
	// SavedAssociations lists the saved settings of a resource.
	SavedAssociations = command.DefineQuery(&schema.Commands, "usage.saved_associations", maySeeSaved, listSaved)
	// ConfirmHeld lets the connector make the changes that it has held back.
	ConfirmHeld = command.Since(4, command.Audited(command.Essential(
		command.Define(&schema.Commands, "usage.confirm_held", mayConfirmHeld, confirmHeld)),
		func(req *pb.ConfirmHeldRequest) *command.Note {
			return schema.NoteAbout("confirm the changes that the connector of "+req.Resource+" has held back", req.Resource)
		}))
)

const (
	// maxSettings is how many settings of an association can be saved, and maxSaved how many associations of a resource.
	maxSettings = 8
	maxSaved    = 500_000
	// maxConfirmed is how many associations one call confirms.
	maxConfirmed = 5000
)

type associationKey struct {
	resource                 uint64
	account, user, partition string
}

func (k *associationKey) fields(f kv.Fields) kv.Fields {
	return f.Uint(&k.resource).Text(&k.account, &k.user, &k.partition)
}

// AppendKey implements kv.Key.
func (k associationKey) AppendKey(b []byte) []byte {
	b = kv.StringKey(k.account).AppendKey(kv.AppendUint64Key(b, k.resource))
	return kv.StringKey(k.partition).AppendKey(kv.StringKey(k.user).AppendKey(b))
}

type savedAssociation struct {
	key      associationKey
	settings []savedSetting
	// managed is set if the account is, or was, that of a project.
	managed bool
	// held names the change that awaits an administrator's confirmation: "block" for blocking the user and cancelling
	// their waiting jobs, "jobs" for only the cancellation, or "" for none.
	held string
	// untilResume is set if the jobs are held because of a restore.
	untilResume bool
}

type savedSetting struct{ name, value string }

func (s *savedAssociation) fields(f kv.Fields) kv.Fields {
	f = f.With(s.key.fields).Bool(&s.managed).Text(&s.held)
	f = kv.List(f, &s.settings, maxSettings, func(one *savedSetting, f kv.Fields) kv.Fields {
		return f.Text(&one.name, &one.value)
	})
	if f.End(!s.untilResume) {
		return f
	}
	return f.Bool(&s.untilResume)
}

// savedCount is the number of a resource's saved associations.
type savedCount struct{ resource, count uint64 }

func (c *savedCount) fields(f kv.Fields) kv.Fields { return f.Uint(&c.resource, &c.count) }

var (
	savedAssociations = kv.NewTable(&schema.Tables, "usage/saved_association", (*savedAssociation).fields,
		func(s savedAssociation) associationKey { return s.key }, 0)

	heldAssociations = kv.NewIndex(&schema.Tables, savedAssociations, "usage/held_association", func(s savedAssociation, add func(schema.NodeID)) {
		if s.held != "" {
			add(schema.NodeID(s.key.resource))
		}
	})

	savedCounts = kv.NewTable(&schema.Tables, "usage/saved_count", (*savedCount).fields,
		func(c savedCount) schema.NodeID { return schema.NodeID(c.resource) }, 0)
)

func countSaved(r kv.Reader, resource uint64) uint64 {
	c, _ := savedCounts.Get(r, schema.NodeID(resource))
	return c.count
}

// store saves the association and updates the resource's count. It deletes an association that has no settings, is not
// managed and is not held.
func (s savedAssociation) store(tx *command.Tx) {
	count := countSaved(tx, s.key.resource)
	if savedAssociations.Ref(tx, s.key) != nil {
		count--
	}
	if len(s.settings) == 0 && !s.managed && s.held == "" {
		savedAssociations.Delete(tx.Tx, s.key)
	} else {
		savedAssociations.Put(tx.Tx, s)
		count++
	}
	if count == 0 {
		savedCounts.Delete(tx.Tx, schema.NodeID(s.key.resource))
	} else {
		savedCounts.Put(tx.Tx, savedCount{s.key.resource, count})
	}
}

func mayMeter(resource string) ([]command.Need, error) {
	p, err := schema.ParseResource(resource)
	return []command.Need{{Operation: command.Meter, Path: p}}, err
}

func maySaveAssociations(_ kv.Reader, req *pb.SaveAssociationsRequest) ([]command.Need, error) {
	if len(req.Associations) > schema.MaxRecords {
		return nil, fault.Invalid.New("too many associations in one call: %d given, and the limit is %d", len(req.Associations), schema.MaxRecords)
	}
	for _, a := range req.Associations {
		if err := checkAssociation(a); err != nil {
			return nil, err
		}
	}
	return mayMeter(req.Resource)
}

func checkAssociation(a *pb.SavedAssociation) error {
	if len(a.GetSettings()) > maxSettings {
		return fault.Invalid.New("too many settings in an association: %d given, and the limit is %d", len(a.Settings), maxSettings)
	}
	if held := a.GetHeld(); held != "" && held != "block" && held != "jobs" {
		return fault.Invalid.New(`invalid "held" value %s: it must be block, jobs or empty`, fault.Quote(held))
	}
	err := cmp.Or(schema.CheckLabel("account", a.GetAccount(), 1),
		schema.CheckLabel("user", a.GetUser(), 0), schema.CheckLabel("partition", a.GetPartition(), 0))
	for _, s := range a.GetSettings() {
		err = cmp.Or(err, schema.CheckName("setting", s.GetName()), schema.CheckLabel("value", s.GetValue(), 1))
	}
	return err
}

func saveAssociations(tx *command.Tx, req *pb.SaveAssociationsRequest) (*pb.SaveAssociationsResponse, error) {
	resource, err := schema.FindResource(tx, req.Resource)
	if err != nil {
		return nil, err
	}
	c, _ := funds.Connectors.Get(tx, schema.NodeID(resource.NodeID))
	if c.Name == "" || c.Name != req.Connector {
		return nil, fault.Conflict.New("connector %s does not hold the lease on %s", fault.Quote(req.Connector), resource.Path)
	}
	var named map[string]bool
	newlyHeld := 0
	for _, a := range req.Associations {
		s := savedAssociation{key: associationKey{resource.NodeID, a.Account, a.User, a.Partition}, managed: a.Managed, held: a.Held}
		for _, setting := range a.Settings {
			s.settings = append(s.settings, savedSetting{setting.Name, setting.Value})
		}
		old, _ := savedAssociations.Get(tx, s.key)
		if s.held == heldJobs && (a.GetUntilResume() || old.untilResume) {
			s.holdUntilResume(tx)
		}
		if s.held != "" && old.held == "" && !s.untilResume {
			newlyHeld++
		}
		// Accept a newly managed account only if a project has or had that name. An administrator may have unbound it
		// while the connector was syncing.
		if s.managed && !old.managed {
			if named == nil {
				named = accountNames(tx, resource.NodeID)
			}
			s.managed = named[a.Account]
		}
		s.store(tx)
	}
	switch count := countSaved(tx, resource.NodeID); {
	case count > maxSaved:
		return nil, fault.Exhausted.New("%s has reached the limit of %d saved associations: in Slurm, delete old users that are blocked",
			resource.Path, maxSaved)
	case req.Disconnect && count > 0:
		return nil, errSettingsLeft(resource.Path, count)
	case req.Disconnect:
		releaseCluster(tx, resource)
		c.Name = ""
		c.Seen = 0
		funds.Connectors.Put(tx.Tx, c)
	case newlyHeld > 0:
		notifyHeld(tx, resource.Path)
	}
	return &pb.SaveAssociationsResponse{Index: tx.Index}, nil
}

func errSettingsLeft(resource path.Path, count uint64) error {
	return fault.Conflict.New(`%s still holds the saved settings of %d Slurm associations: restore them with "acquired slurm release"`,
		resource, count).With("path", string(resource))
}

func notifyHeld(tx *command.Tx, resource path.Path) {
	notify.Emit(tx, notify.Event{
		Type: notify.ChangesHeld, About: resource, Once: string(resource),
		Subject: "The Slurm connector of " + string(resource) + " waits for confirmation",
		Details: []notify.Detail{{Key: "resource", Value: string(resource)}},
		Hint: "It would block many users or cancel many jobs. See them with: acquired slurm plan " + string(resource) +
			". If that is right, run: acquired slurm confirm " + string(resource),
	})
}

func maySeeSaved(_ kv.Reader, req *pb.SavedAssociationsRequest) ([]command.Need, error) {
	needs, err := mayMeter(req.Resource)
	switch {
	case req.Cluster != "" && req.Resource != "":
		return nil, fault.Invalid.New("resource and cluster cannot be combined: choose one")
	case req.Cluster != "": // listSavedOfCluster authorizes
		needs, _ = command.Public(nil, req)
		err = schema.CheckLabel("cluster", req.Cluster, 1)
	}
	_, badLimit := command.Lines(req.Limit)
	_, badCursor := schema.DecodeCursor(req.Cursor, (*associationKey).fields)
	return needs, cmp.Or(err, badLimit, badCursor)
}

func listSaved(v *command.ReadView, req *pb.SavedAssociationsRequest) (*pb.SavedAssociationsResponse, error) {
	if req.Cluster != "" {
		return listSavedOfCluster(v, req)
	}
	resource, err := schema.FindResource(v, req.Resource)
	if err != nil {
		return nil, err
	}
	c, _ := funds.Connectors.Get(v, schema.NodeID(resource.NodeID))
	res := &pb.SavedAssociationsResponse{Connector: c.Name, Plan: c.Plan}
	bound, _ := boundClusters.Get(v, schema.NodeID(resource.NodeID))
	if !bound.released {
		res.Cluster = bound.name
	}
	appendSaved(v, resource, req, res)
	return res, nil
}

func listSavedOfCluster(v *command.ReadView, req *pb.SavedAssociationsRequest) (*pb.SavedAssociationsResponse, error) {
	meters := acl.MayOne(v, &v.Caller, v.Time, command.Meter)
	mayAdminister := acl.MayOne(v, &v.Caller, v.Time, command.Admin)
	res := &pb.SavedAssociationsResponse{}
	for _, resource := range resourcesOf(v, strings.ToLower(req.Cluster)) {
		if !meters(resource.Path) && !mayAdminister(resource.Path) {
			return nil, fault.Denied.New("reading the saved settings of the Slurm cluster %s requires Meter or Admin on its resource", fault.Quote(req.Cluster))
		}
		if res.Cursor == "" {
			appendSaved(v, resource, req, res)
		}
	}
	return res, nil
}

// appendSaved adds the associations of a resource to a page, from the request's cursor on.
func appendSaved(v *command.ReadView, resource *tree.Node, req *pb.SavedAssociationsRequest, res *pb.SavedAssociationsResponse) {
	limit, _ := command.Lines(req.Limit)
	from, _ := schema.DecodeCursor(req.Cursor, (*associationKey).fields)
	if from.resource > resource.NodeID {
		return
	}
	if from.resource < resource.NodeID {
		from = associationKey{resource: resource.NodeID}
	}
	for s := range savedAssociations.Between(v, from, associationKey{resource: resource.NodeID + 1}) {
		if len(res.Associations) == limit {
			res.Cursor = schema.EncodeCursor(s.key.fields)
			break
		}
		shown := &pb.SavedAssociation{Account: s.key.account, User: s.key.user, Partition: s.key.partition, Managed: s.managed, Held: s.held}
		if s.untilResume {
			shown.UntilResume = new(true)
		}
		for _, setting := range s.settings {
			shown.Settings = append(shown.Settings, &pb.SavedSetting{Name: setting.name, Value: setting.value})
		}
		res.Associations = append(res.Associations, shown)
	}
}

func mayConfirmHeld(_ kv.Reader, req *pb.ConfirmHeldRequest) ([]command.Need, error) {
	p, err := schema.ParseResource(req.Resource)
	return []command.Need{{Operation: command.Admin, Path: p}}, err
}

func confirmHeld(tx *command.Tx, req *pb.ConfirmHeldRequest) (*pb.ConfirmHeldResponse, error) {
	resource, err := schema.FindResource(tx, req.Resource)
	if err != nil {
		return nil, err
	}
	res := &pb.ConfirmHeldResponse{Index: tx.Index}
	var held []savedAssociation
	for s := range heldAssociations.Scan(tx, schema.NodeID(resource.NodeID), nil, false) {
		if len(held) == maxConfirmed {
			res.More = true
			break
		}
		held = append(held, s)
	}
	for _, s := range held {
		s.held, s.untilResume = "", false
		s.store(tx)
	}
	res.Confirmed = uint32(len(held))
	return res, nil
}
