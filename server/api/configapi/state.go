package configapi

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/configfile"
)

const (
	// workOfNode is charged for each node that is parsed or encoded, so that such work takes turns in the lanes too.
	workOfNode = 500
	// comparisonsPerWorkUnit applies to loops that compare each entry of a list with the others.
	comparisonsPerWorkUnit = 16
	// tagRole is the tag of the annotation that applies a role.
	tagRole = "applied-role"
	// department is the only field that a project inherits.
	department = "department"
)

// state reads settings through the ordinary queries, from one view and with its caller's permissions. Where such a
// query would leave something out, state returns an error.
type state struct {
	v *command.ReadView
	// needsWholeLists is set to export or prune. Otherwise a list may lack the entries that are hidden from the caller.
	needsWholeLists bool
	mayView         func(path.Path) bool
	maySeeRules     func(path.Path) bool
	// queues has all that the caller may View. It is nil until one is needed.
	queues map[path.Path]*pb.QueueDescription
}

func newState(v *command.ReadView, needsWholeLists bool) *state {
	return &state{
		v: v, needsWholeLists: needsWholeLists,
		mayView:     acl.MayOne(v, &v.Caller, v.Time, command.View),
		maySeeRules: acl.MayOne(v, &v.Caller, v.Time, command.Admin, command.Audit),
	}
}

func (s *state) chargeNode() { kv.MeterOf(s.v.View).Charge(workOfNode) }

func (s *state) chargeComparisons(count int) {
	kv.MeterOf(s.v.View).Charge(1 + count/comparisonsPerWorkUnit)
}

// ask runs a query, if its rule allows that.
func ask[Req, Res proto.Message](s *state, q command.Query[Req, Res], req Req) (res Res, err error) {
	needs, err := q.Needs(s.v, req)
	if err != nil {
		return res, err
	}
	if err := acl.Allow(s.v, &s.v.Caller, s.v.Time, needs); err != nil {
		return res, err
	}
	answer, err := q.Ask(s.v, req)
	if err != nil {
		return res, err
	}
	return answer.(Res), nil
}

func errHidden(what string, p path.Path) error {
	return fault.Denied.New("you may not read all of the %s of %s: something there is hidden from you", what, p).With("path", string(p))
}

// checkNames refuses a setting that names a hidden path.
func checkNames(what string, p path.Path, names ...string) error {
	if slices.ContainsFunc(names, acl.IsStandIn) {
		return errHidden(what, p)
	}
	return nil
}

func (s *state) checkSeesRules(what string, p path.Path) error {
	if !s.maySeeRules(p) {
		return fault.Denied.New("you may not read the %s of %s: that requires Admin or Audit on it", what, p).With("path", string(p))
	}
	return nil
}

// storedAccount is an account's settings. A file cannot describe one that is closed.
type storedAccount struct {
	configfile.Account
	isClosed bool
}

// account accepts Admin as well as Read, like the audit log, which shows the same settings. Otherwise an administrator
// could create an account, but never finish applying its file.
func (s *state) account(p path.Path) (*storedAccount, error) {
	if !acl.MayOne(s.v, &s.v.Caller, s.v.Time, command.Read, command.Admin)(p) {
		return nil, fault.Denied.New("you may not read the settings of %s: that requires Read or Admin on it", p).With("path", string(p))
	}
	answer, err := ledger.Account.Ask(s.v, &pb.AccountRequest{Path: string(p)})
	if err != nil {
		return nil, err
	}
	stored := answer.(*pb.AccountResponse)
	account := &storedAccount{isClosed: stored.State == "closed", Account: configfile.Account{
		Asset: stored.Asset, Kind: stored.Kind, Owner: cmp.Or(stored.Owner, configfile.None), Frozen: new(stored.State == "frozen"),
		Overdraft: limitOf(stored.Overdraft), Ceiling: limitOf(stored.Ceiling), DailyLimit: limitOf(stored.DailyLimit),
	}}
	for _, label := range stored.Metadata {
		put(&account.Metadata, label.Key, label.Value)
	}
	return account, checkNames("settings", p, stored.Owner)
}

// limitOf converts an amount of the API for which empty means no limit.
func limitOf(amount string) string { return configfile.Amount(cmp.Or(amount, configfile.Unlimited)) }

// put adds an entry to a map that may be nil.
func put[V any](entries *map[string]V, key string, value V) {
	if *entries == nil {
		*entries = make(map[string]V)
	}
	(*entries)[key] = value
}

// storedProject is a project's settings, with what is needed to read and compare its other sections.
type storedProject struct {
	configfile.Project
	path        path.Path
	memberCount int
	// inheritsDepartment is set if the department in Fields is that of the project above.
	inheritsDepartment bool
}

func (s *state) project(p path.Path) (*storedProject, error) {
	stored, err := ask(s, project.Describe, &pb.DescribeProjectRequest{Path: string(p)})
	if err != nil {
		return nil, err
	}
	found := &storedProject{path: p, memberCount: int(stored.Members), Project: configfile.Project{
		Title: &stored.Title, Description: &stored.Description, Manager: stored.Manager,
		Archived: new(stored.ArchivedUnixNanos != 0 && stored.ArchivedWith == ""),
	}}
	for _, field := range stored.Fields {
		put(&found.Fields, field.Name, field.Value)
	}
	if own := found.Fields[department]; own != "" && tree.IsProject(p.Parent()) {
		isSame := func(field *pb.ProjectField) bool { return field.Name == department && field.Value == own }
		found.inheritsDepartment = slices.ContainsFunc(project.FieldsOf(s.v, tree.RefTo(s.v, p.Parent())), isSame)
	}
	return found, checkNames("settings", p, stored.Manager)
}

// members includes the manager.
func (s *state) members(of *storedProject) (all []*pb.ProjectMember, err error) {
	req := &pb.ProjectMembersRequest{Project: string(of.path), Limit: command.MaxLines}
	for {
		page, err := ask(s, project.Members, req)
		if err != nil {
			return nil, err
		}
		all = append(all, page.Members...)
		req.Cursor = page.Cursor
		if req.Cursor == "" {
			break
		}
	}
	if !s.needsWholeLists {
		return all, nil
	}
	if len(all) < of.memberCount {
		return nil, errHidden("members", of.path)
	}
	return all, s.addSources(of.path, all)
}

// addSources says which members an identity source gave. The query tells only administrators, but an auditor's check
// must agree with theirs.
func (s *state) addSources(p path.Path, members []*pb.ProjectMember) error {
	if err := s.checkSeesRules("origin of the members", p); err != nil {
		return err
	}
	for _, hooks := range s.v.Hooks {
		if hooks.GrantedBy == nil {
			continue
		}
		for _, member := range members {
			member.GrantedBy = cmp.Or(member.GrantedBy, hooks.GrantedBy(s.v, path.Path(member.Principal), p))
		}
	}
	return nil
}

func isDeputy(member *pb.ProjectMember) bool { return slices.Contains(member.GetRoles(), "deputy") }

// payers returns a project's own payers that have not ended.
func (s *state) payers(p path.Path) (own []*pb.Payer, err error) {
	stored, err := ask(s, project.Payers, &pb.PayersRequest{Project: string(p)})
	if err != nil {
		return nil, err
	}
	for _, payer := range stored.Payers {
		isEmpty := payer.UntilUnixNanos != 0 && payer.FromUnixNanos == payer.UntilUnixNanos
		if payer.Project != string(p) || isEmpty {
			continue
		}
		if err := checkNames("payers", p, slices.Concat(payer.Accounts, payer.Resources)...); err != nil {
			return nil, err
		}
		own = append(own, payer)
	}
	return own, nil
}

// caps returns nil if the project has none.
func (s *state) caps(of *storedProject) (caps *configfile.Caps, err error) {
	if err := s.checkSeesRules("caps", of.path); err != nil {
		return nil, err
	}
	req := &pb.MemberCapsRequest{Project: string(of.path), Limit: command.MaxLines}
	caps, count := &configfile.Caps{}, 0
	for {
		page, err := ask(s, billing.MemberCaps, req)
		if err != nil || page.DefaultCap == "" {
			return nil, err
		}
		caps.Asset, caps.Default, caps.Start = page.Asset, configfile.Amount(page.DefaultCap), configfile.Time(page.StartUnixNanos)
		for _, member := range page.Members {
			if member.Rule == "exception" {
				put(&caps.Members, member.Member, configfile.Amount(member.Cap))
			}
		}
		count += len(page.Members)
		req.Cursor = page.Cursor
		if req.Cursor == "" {
			break
		}
	}
	if count < of.memberCount {
		return nil, errHidden("caps", of.path)
	}
	return caps, nil
}

// quotas returns plain numbers, and None for a quota that is not set.
func (s *state) quotas(p path.Path) (all map[string]*configfile.Quota, err error) {
	req := &pb.LimitsRequest{Project: string(p), Limit: command.MaxLines}
	for {
		page, err := ask(s, claim.Limits, req)
		if err != nil {
			return nil, err
		}
		for _, limit := range page.Limits {
			quota, names := quotaOf(limit), []string{limit.Resource}
			for _, own := range limit.Principals {
				put(&quota.Principals, own.Principal, own.Total)
				names = append(names, own.Principal)
			}
			if err := checkNames("quotas", p, names...); err != nil && s.needsWholeLists {
				return nil, err
			}
			put(&all, limit.Resource, quota)
		}
		req.Cursor = page.Cursor
		if req.Cursor == "" {
			return all, nil
		}
	}
}

func quotaOf(limit *pb.ClaimLimit) *configfile.Quota {
	return &configfile.Quota{
		Total: cmp.Or(limit.Total, configfile.None), EachProject: cmp.Or(limit.EachProject, configfile.None),
		EachPrincipal: cmp.Or(limit.EachPrincipal, configfile.None), Largest: cmp.Or(limit.Largest, configfile.None),
	}
}

// resource returns the unit that applies, which may be inherited.
func (s *state) resource(p path.Path) (*configfile.Resource, error) {
	page, err := ask(s, claim.Resources, &pb.ResourcesRequest{Under: string(p), Limit: 1})
	if err != nil {
		return nil, err
	}
	if len(page.Resources) == 0 || page.Resources[0].Path != string(p) {
		return nil, fault.Conflict.New("%s is not a resource", p).With("path", string(p))
	}
	stored := page.Resources[0]
	resource := &configfile.Resource{
		Unit: stored.Unit, SelfService: &stored.SelfService, Ranges: stored.Ranges, RestSeconds: configfile.Count(stored.RestSeconds),
	}
	for _, part := range stored.Parts {
		if err := checkNames("parts", p, part.Resource); err != nil {
			return nil, err
		}
		put(&resource.Parts, part.Resource, configfile.Count(part.Amount))
	}
	return resource, nil
}

// hasOwnUnit reports whether a resource's unit is not that of the resource above.
func (s *state) hasOwnUnit(resource path.Path) bool {
	return claim.UnitOf(s.v, resource) != claim.UnitOf(s.v, resource.Parent())
}

// plans returns the versions of each plan of a resource, in the order of their starts.
func (s *state) plans(p path.Path) (byName map[string]versions, err error) {
	req := &pb.PlansRequest{Resource: string(p), Limit: command.MaxLines}
	for {
		page, err := ask(s, billing.Plans, req)
		if err != nil {
			return nil, err
		}
		for _, version := range page.Plans {
			put(&byName, version.Name, append(byName[version.Name], version))
		}
		req.Cursor = page.Cursor
		if req.Cursor == "" {
			return byName, nil
		}
	}
}

func (s *state) allQueues() (map[path.Path]*pb.QueueDescription, error) {
	if s.queues != nil {
		return s.queues, nil
	}
	all := make(map[path.Path]*pb.QueueDescription)
	req := &pb.QueuesRequest{Limit: command.MaxLines}
	for {
		page, err := ask(s, job.Queues, req)
		if err != nil {
			return nil, err
		}
		for _, queue := range page.Queues {
			all[path.Path(queue.Path)] = queue
		}
		req.Cursor = page.Cursor
		if req.Cursor == "" {
			s.queues = all
			return all, nil
		}
	}
}

// queue returns nil if there is none that the caller may View.
func (s *state) queue(p path.Path) (*configfile.Queue, error) {
	all, err := s.allQueues()
	stored := all[p]
	if stored == nil {
		return nil, err
	}
	orNone := func(resource string) string { return cmp.Or(resource, configfile.None) }
	queue := &configfile.Queue{
		Resource: orNone(stored.Resource), Plan: stored.Plan,
		MaxTimeSeconds: configfile.Count(stored.MaxTimeSeconds), KeepSeconds: configfile.Count(stored.KeepSeconds),
		FreeFailures: &stored.FreeFailures, Audit: &stored.Audit, Brokered: stored.Brokered, Paused: &stored.Paused,
		CountCores: orNone(stored.CountCores), CountMemory: orNone(stored.CountMemory),
		CountGPUs: orNone(stored.CountGpus), CountJobs: orNone(stored.CountJobs),
	}
	return queue, checkNames("settings", p, queue.Resource, queue.CountCores, queue.CountMemory, queue.CountGPUs, queue.CountJobs)
}

// storedRole is a role that is applied to a node.
type storedRole struct {
	*pb.Annotation
	isFromSource bool
}

// roles returns the roles of a node outside projects, by path, and the identity source of the node.
func (s *state) roles(p path.Path) (roles map[string]storedRole, source string, err error) {
	page, err := ask(s, acl.Export, &pb.ExportRequest{Path: string(p), Limit: 1})
	if err != nil {
		return nil, "", err
	}
	if len(page.Nodes) == 0 || page.Nodes[0].Node.Path != string(p) {
		return nil, "", errHidden("roles", p)
	}
	node := page.Nodes[0]
	for _, annotation := range node.Annotations {
		role := annotation.GetRole()
		if role.GetRedacted() && s.needsWholeLists {
			return nil, "", errHidden("roles", p)
		}
		if role == nil || role.Redacted || tree.ProjectRoles.Covers(path.Path(role.Path)) {
			continue
		}
		isSame := func(sourced *pb.SourcedAnnotation) bool {
			return sourced.Tag == tagRole && sourced.Unique == annotation.Unique
		}
		put(&roles, role.Path, storedRole{annotation, slices.ContainsFunc(node.GetLink().GetAnnotations(), isSame)})
	}
	return roles, node.GetLink().GetSource(), nil
}

// permission identifies a grant or a denial on a node.
type permission struct {
	isDenial      bool
	to, operation string
}

func comparePermissions(a, b permission) int {
	return cmp.Or(cmp.Compare(a.to, b.to), cmp.Compare(a.operation, b.operation))
}

// permissions returns the end of each grant and denial on a node.
func (s *state) permissions(p path.Path) (map[permission]int64, error) {
	if err := s.checkSeesRules("grants", p); err != nil || !grants.IsMarked(s.v, p) {
		return nil, err
	}
	ends := make(map[permission]int64)
	// The list goes on with the nodes below, so the pages are small.
	req := &pb.ListPermissionsRequest{Path: string(p), Limit: command.DefaultLines}
	for {
		page, err := ask(s, acl.Permissions, req)
		if err != nil {
			return nil, err
		}
		for _, entry := range page.Permissions {
			if entry.Path != string(p) {
				return ends, nil
			}
			if acl.IsStandIn(entry.To) && s.needsWholeLists {
				return nil, errHidden("grants", p)
			}
			ends[permission{entry.Denied, configfile.Subject(entry.To), entry.Operation}] = entry.EndUnixNanos
		}
		req.Cursor = page.Cursor
		if req.Cursor == "" {
			return ends, nil
		}
	}
}

func (s *state) projectFields() (map[string]*configfile.FieldDefinition, error) {
	stored, err := ask(s, project.Fields, &pb.FieldsRequest{})
	all := make(map[string]*configfile.FieldDefinition)
	for _, field := range stored.GetFields() {
		all[field.Name] = &configfile.FieldDefinition{Label: field.Label, Choices: slices.Clone(field.Choices)}
	}
	return all, err
}

// asset returns nil if there is no such asset.
func (s *state) asset(code string) (*configfile.Asset, error) {
	stored, err := ask(s, ledger.Asset, &pb.AssetRequest{Code: code})
	if fault.KindOf(err) == fault.NotFound {
		return nil, nil
	}
	return &configfile.Asset{Scale: configfile.Count(uint64(stored.GetScale()))}, err
}
