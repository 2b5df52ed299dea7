package configapi

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/unit"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/configfile"
	"acquired/server/shared/frontend/pricing"
)

const maxExportedPaths = 100

const exportComment = "# Clauses and annotations are not in this file: \"acquired acl dump\" writes them.\n"

func mayExport(r kv.Reader, req *pb.ExportConfigRequest) (needs []command.Need, err error) {
	if len(req.Under) > maxExportedPaths {
		return nil, fault.Invalid.New("too many paths: %d given, and the limit is %d", len(req.Under), maxExportedPaths)
	}
	for _, name := range req.Under {
		p, err := path.Parse(name)
		if err != nil {
			return nil, err
		}
		if !isExported(p) {
			return nil, fault.Invalid.New("a settings file describes neither drives nor the roles of projects, such as %s", p)
		}
		needs = append(needs, command.Need{Operation: command.View, Path: p})
	}
	if len(needs) == 0 {
		return command.Public(r, req)
	}
	return needs, nil
}

func isExported(p path.Path) bool { return !tree.ProjectRoles.Covers(p) && !tree.Drives.Covers(p) }

func export(v *command.ReadView, req *pb.ExportConfigRequest) (*pb.ExportConfigResponse, error) {
	s := newState(v, true)
	stored, err := s.nodesUnder(req.Under)
	if err != nil {
		return nil, err
	}
	file := []byte(exportComment + configfile.Header)
	for _, treeNode := range stored {
		s.chargeNode()
		n, err := s.exportNode(treeNode, stored)
		if err != nil {
			return nil, err
		}
		if n == nil {
			continue
		}
		if file, err = configfile.Append(file, n); err != nil {
			return nil, err
		}
		if len(file) > configfile.MaxSize {
			return nil, errExportTooLarge()
		}
	}
	return &pb.ExportConfigResponse{File: string(file)}, nil
}

func errExportTooLarge() error {
	return fault.Exhausted.New("the file would exceed %d MiB or %d nodes: export it in parts, by path", configfile.MaxSize>>20, configfile.MaxNodes)
}

// nodesUnder returns the nodes that the caller may View at and below some paths, sorted.
func (s *state) nodesUnder(names []string) ([]*tree.Node, error) {
	if len(names) == 0 {
		names = []string{string(path.Root)}
	}
	found := make(map[path.Path]*tree.Node)
	for _, name := range names {
		top, _ := path.Parse(name) // the rule has checked it
		if tree.Find(s.v, top) == nil {
			return nil, command.NotFound(top)
		}
		for n := range tree.SubtreeBut(s.v, top, "", func(p path.Path) bool { return !isExported(p) }) {
			if isExported(n.Path) && s.mayView(n.Path) {
				found[n.Path] = n
			}
			if len(found) > configfile.MaxNodes {
				return nil, errExportTooLarge()
			}
		}
	}
	return slices.SortedFunc(maps.Values(found), func(a, b *tree.Node) int { return cmp.Compare(a.Path, b.Path) }), nil
}

// exportNode returns nil for a node that a file cannot describe. all are the nodes of the export.
func (s *state) exportNode(stored *tree.Node, all []*tree.Node) (n *configfile.Node, err error) {
	p := stored.Path
	n = &configfile.Node{Path: p, IsDirectory: stored.Kind == tree.Directory}
	switch {
	case p == tree.Accounts:
		n.Assets, err = s.exportAssets(all)
	case p == tree.Projects:
		err = s.exportAllProjects(n)
	case stored.Kind == tree.Account:
		n.Account, err = s.exportAccount(p)
		if err == nil && n.Account == nil {
			if !hasNodeBelow(all, p) {
				return nil, nil
			}
			n.IsDirectory = true // its grants and denials still apply to the accounts below
		}
	case tree.IsProject(p):
		err = s.exportProject(n)
	case tree.IsResource(p):
		err = s.exportResource(n)
	case tree.Queues.Covers(p):
		n.Queue, err = s.exportQueue(p)
	case tree.Users.Covers(p), tree.Workloads.Covers(p):
		err = s.exportRoles(n)
	}
	if err != nil {
		return nil, err
	}
	return n, s.exportPermissions(n)
}

// hasNodeBelow reports whether one of some sorted nodes is below a path.
func hasNodeBelow(nodes []*tree.Node, p path.Path) bool {
	i, _ := slices.BinarySearchFunc(nodes, p+"/", func(n *tree.Node, prefix path.Path) int { return cmp.Compare(n.Path, prefix) })
	return i < len(nodes) && p.Covers(nodes[i].Path)
}

// exportAssets returns the assets of the accounts among some nodes.
func (s *state) exportAssets(nodes []*tree.Node) (assets map[string]*configfile.Asset, err error) {
	for _, n := range nodes {
		if n.Kind != tree.Account {
			continue
		}
		account, err := s.exportAccount(n.Path)
		if err != nil {
			return nil, err
		}
		if account == nil || assets[account.Asset] != nil {
			continue
		}
		asset, err := s.asset(account.Asset)
		if err != nil {
			return nil, err
		}
		put(&assets, account.Asset, asset)
	}
	return assets, nil
}

// omit leaves a value out of the file if it is the usual one. A check of the file then ignores it, so a value that gives
// access is never left out. settings-file.md lists those that are.
func omit(usual string, values ...*string) {
	for _, value := range values {
		if *value == usual {
			*value = ""
		}
	}
}

// orEmpty returns a map that the file states even if it is empty, so that pruning finds what is added to it.
func orEmpty[V any](entries map[string]V) map[string]V {
	if entries == nil {
		return map[string]V{}
	}
	return entries
}

// onlyIfTrue leaves out a flag that is false. Applying an export then never undoes an emergency stop, such as a freeze.
func onlyIfTrue(flag *bool) *bool {
	if isTrue(flag) {
		return flag
	}
	return nil
}

func isTrue(flag *bool) bool { return flag != nil && *flag }

// endText returns the start or the end of a period, or "" if there is none.
func endText(nanos int64) string {
	if nanos == 0 {
		return ""
	}
	return configfile.Time(nanos)
}

// exportAccount returns nil for a closed account, and for an ephemeral one, which exists only while it holds money.
func (s *state) exportAccount(p path.Path) (*configfile.Account, error) {
	stored, err := s.account(p)
	if err != nil || stored.isClosed || stored.Kind == "ephemeral" {
		return nil, err
	}
	account := &stored.Account
	omit("normal", &account.Kind)
	omit(configfile.None, &account.Owner)
	account.Frozen = onlyIfTrue(account.Frozen)
	return account, nil
}

// exportAllProjects fills in the node /project.
func (s *state) exportAllProjects(n *configfile.Node) (err error) {
	if n.ProjectFields, err = s.projectFields(); err != nil {
		return err
	}
	n.Quotas, err = s.exportQuotas(n.Path)
	return err
}

func (s *state) exportProject(n *configfile.Node) error {
	stored, err := s.project(n.Path)
	if err != nil {
		return err
	}
	n.Project = &stored.Project
	n.Project.Archived = onlyIfTrue(stored.Archived)
	if stored.inheritsDepartment {
		delete(stored.Fields, department)
	}
	if len(stored.Fields) == 0 {
		stored.Fields = nil
	}
	members, err := s.members(stored)
	if err != nil {
		return err
	}
	n.Members = []*configfile.Member{}
	for _, member := range members {
		if member.Principal != stored.Manager && member.GrantedBy == "" {
			n.Members = append(n.Members, &configfile.Member{Principal: member.Principal, Deputy: new(isDeputy(member)), End: configfile.Time(member.EndUnixNanos)})
		}
	}
	if n.Payers, err = s.exportPayers(n.Path); err != nil {
		return err
	}
	if n.Caps, err = s.caps(stored); err != nil {
		return err
	}
	if n.Caps != nil {
		n.Caps.Members = orEmpty(n.Caps.Members)
	}
	n.Quotas, err = s.exportQuotas(n.Path)
	return err
}

func (s *state) exportPayers(p path.Path) ([]*configfile.Payer, error) {
	stored, err := s.payers(p)
	payers := []*configfile.Payer{}
	for _, payer := range stored {
		described := describePayer(payer, s.v.Time)
		described.End = configfile.Time(payer.UntilUnixNanos)
		payers = append(payers, described)
	}
	slices.SortFunc(payers, func(a, b *configfile.Payer) int {
		return cmp.Or(slices.Compare(a.Resources, b.Resources), cmp.Compare(configfile.Nanos(a.Start), configfile.Nanos(b.Start)))
	})
	return payers, err
}

func (s *state) exportQuotas(p path.Path) (map[string]*configfile.Quota, error) {
	quotas, err := s.quotas(p)
	for resource, quota := range quotas {
		counted := claim.UnitOf(s.v, path.Path(resource))
		for _, value := range boundsOf(quota) {
			*value = formatQuota(*value, counted)
		}
		for principal, value := range quota.Principals {
			quota.Principals[principal] = formatQuota(value, counted)
		}
		quota.Principals = orEmpty(quota.Principals)
	}
	return orEmpty(quotas), err
}

// formatQuota gives a size its unit, as in "20 TiB".
func formatQuota(value string, counted unit.Unit) string {
	n := configfile.Number(value)
	if n == 0 || counted.Ratio(unit.Bytes) == nil {
		return value
	}
	return strings.ReplaceAll(counted.Format(n), ",", "")
}

func (s *state) exportResource(n *configfile.Node) (err error) {
	if n.Resource, err = s.resource(n.Path); err != nil {
		return err
	}
	if !s.hasOwnUnit(n.Path) {
		n.Resource.Unit = ""
	}
	omit("0", &n.Resource.RestSeconds)
	plans, err := s.plans(n.Path)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(plans)) {
		exported, err := s.exportVersions(n.Path, plans[name], calendar.NextDay(s.v.Time))
		if err != nil {
			return err
		}
		n.Prices = append(n.Prices, exported...)
	}
	return nil
}

// exportVersions returns the version of a plan that applies tomorrow, and the later ones.
func (s *state) exportVersions(resource path.Path, all versions, tomorrow int64) (plans []*configfile.Plan, err error) {
	var previous *pb.UsagePlan
	for _, version := range all {
		s.chargeNode()
		if version != all.at(max(version.FromUnixNanos, tomorrow)) {
			continue
		}
		if err := checkNames("prices", resource, version.Revenue...); err != nil {
			return nil, err
		}
		plan := describePlan(version)
		omit("0", &plan.Digits)
		if version.FromUnixNanos > tomorrow {
			plan.Start = configfile.Time(version.FromUnixNanos)
		}
		for _, metric := range version.Metrics {
			described := describeMetric(metric)
			if before := pricing.FindMetric(previous, metric.Name); before != nil {
				stateWhatIsGone(described, describeMetric(before))
			}
			plan.Metrics = append(plan.Metrics, described)
		}
		plans, previous = append(plans, plan), version
	}
	return plans, nil
}

// stateWhatIsGone writes the empty values of a metric that it would otherwise inherit from the version before it.
func stateWhatIsGone(m, before *configfile.Metric) {
	if m.Unit == nil && before.Unit != nil {
		m.Unit = new("")
	}
	if m.PerMultiplier == "" && before.PerMultiplier != "" {
		m.PerMultiplier = "1"
	}
	if m.Terms == nil && before.Terms != nil {
		m.Terms = []*configfile.Term{}
	}
	if m.Tiers == nil && before.Tiers != nil {
		m.Tiers = []*configfile.Tier{}
	}
	if m.Subprojects == nil && before.Subprojects != nil {
		m.Subprojects = new(false)
	}
	if m.RoundUp == nil && before.RoundUp != nil {
		m.RoundUp = map[string]string{}
	}
	if m.Prices == nil && before.Prices != nil {
		m.Prices = map[string]string{}
	}
	if m.ClassPrices == nil && before.ClassPrices != nil {
		m.ClassPrices = map[string]map[string]string{}
	}
}

func (s *state) exportQueue(p path.Path) (*configfile.Queue, error) {
	queue, err := s.queue(p)
	if err != nil || queue == nil {
		return nil, err
	}
	omit(configfile.None, &queue.CountCores, &queue.CountMemory, &queue.CountGPUs, &queue.CountJobs)
	queue.Audit, queue.Paused = onlyIfTrue(queue.Audit), onlyIfTrue(queue.Paused)
	return queue, nil
}

func (s *state) exportRoles(n *configfile.Node) error {
	roles, source, err := s.roles(n.Path)
	n.Source, n.Roles = source, []*configfile.Role{}
	for _, name := range slices.Sorted(maps.Keys(roles)) {
		if role := roles[name]; !role.isFromSource {
			n.Roles = append(n.Roles, &configfile.Role{Role: name, Start: endText(role.StartUnixNanos), End: configfile.Time(role.EndUnixNanos)})
		}
	}
	return err
}

// exportPermissions writes one entry for all operations that have the same subject and end.
func (s *state) exportPermissions(n *configfile.Node) error {
	ends, err := s.permissions(n.Path)
	byEnd := func(a, b permission) int {
		return cmp.Or(cmp.Compare(a.to, b.to), cmp.Compare(ends[a], ends[b]), cmp.Compare(a.operation, b.operation))
	}
	n.Grants, n.Denials = []*configfile.Grant{}, []*configfile.Denial{}
	grant, denial := &configfile.Grant{}, &configfile.Denial{}
	for _, one := range slices.SortedFunc(maps.Keys(ends), byEnd) {
		to, end := []string{one.to}, configfile.Time(ends[one])
		if one.isDenial {
			if !slices.Equal(denial.To, to) {
				denial = &configfile.Denial{To: to}
				n.Denials = append(n.Denials, denial)
			}
			denial.Deny = append(denial.Deny, one.operation)
			continue
		}
		if !slices.Equal(grant.To, to) || grant.End != end {
			grant = &configfile.Grant{To: to, End: end}
			n.Grants = append(n.Grants, grant)
		}
		grant.Allow = append(grant.Allow, one.operation)
	}
	return err
}
