package configapi

import (
	"cmp"
	"maps"
	"slices"

	"acquired/fsm/claim"
	"acquired/fsm/core/path"
	"acquired/fsm/core/unit"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/configfile"
)

func (n *nodePlan) planProjectFields() error {
	if n.ProjectFields == nil {
		return nil
	}
	stored, err := n.projectFields()
	for _, name := range sortedKeys(n.ProjectFields) {
		want, have := n.ProjectFields[name], stored[name]
		e := n.edit("project_fields"+entryKey(name), want.Line)
		req := &pb.PutFieldRequest{Name: name, Label: want.Label, Choices: want.Choices, Replace: true}
		if have == nil {
			e.record("", "", configfile.Describe(want))
		} else {
			e.value("label", have.Label, want.Label)
			if !e.list("choices", have.Choices, want.Choices) {
				req.Choices = have.Choices
			}
		}
		e.submit(phaseNames, req)
	}
	return err
}

// planProject plans the project itself and its members.
func (n *nodePlan) planProject() (err error) {
	if n.Project == nil && n.Members == nil {
		return nil
	}
	want := cmp.Or(n.Project, &configfile.Project{Line: n.Line})
	e := n.edit("project", want.Line)
	var have *storedProject
	if n.stored == nil {
		n.createProject(e, want)
		have = &storedProject{Project: configfile.Project{Manager: want.Manager, Archived: new(false)}}
	} else {
		if have, err = n.project(n.Path); err != nil {
			return err
		}
		n.changeProject(e, have, want)
	}
	archived := e.flag("archived", have.Archived, want.Archived)
	e.submit(phaseOfStop(archived), &pb.ChangeProjectRequest{Path: string(n.Path), Archived: archived})
	return n.planMembers(have, cmp.Or(want.Manager, have.Manager))
}

func (n *nodePlan) createProject(e *edit, want *configfile.Project) {
	e.required("manager", want.Manager != "")
	n.checkExists(want.Line, want.Manager)
	req := &pb.CreateProjectRequest{Path: string(n.Path), Manager: want.Manager}
	if want.Title != nil {
		req.Title = *want.Title
	}
	if want.Description != nil {
		req.Description = *want.Description
	}
	for _, name := range sortedKeys(want.Fields) {
		req.Fields = append(req.Fields, &pb.ProjectField{Name: name, Value: want.Fields[name]})
	}
	created := *want
	created.Archived = nil
	e.record("", "", configfile.Describe(&created))
	e.submit(phaseObjects, req)
	// Create takes an empty text to mean the project's name.
	title, description := new(cmp.Or(req.Title, n.Path.Base())), new(cmp.Or(req.Description, n.Path.Base()))
	e.submit(phaseSettings, &pb.ChangeProjectRequest{
		Path: req.Path, Title: e.text("title", title, want.Title), Description: e.text("description", description, want.Description),
	})
}

func (n *nodePlan) changeProject(e *edit, have *storedProject, want *configfile.Project) {
	req := &pb.ChangeProjectRequest{
		Path: string(n.Path), Title: e.text("title", have.Title, want.Title), Description: e.text("description", have.Description, want.Description),
	}
	if manager := e.reference("manager", have.Manager, want.Manager); manager != nil {
		req.Manager = *manager
	}
	if have.inheritsDepartment && want.Fields[department] == "" {
		delete(have.Fields, department) // it cannot be pruned here
	}
	for _, name := range n.changedEntries(have.Fields, want.Fields) {
		e.record("fields."+name, have.Fields[name], want.Fields[name])
		req.Fields = append(req.Fields, &pb.ProjectField{Name: name, Value: want.Fields[name]})
	}
	e.submit(phaseSettings, req)
}

// planMembers compares everybody but the manager that the project will have.
func (n *nodePlan) planMembers(project *storedProject, manager string) (err error) {
	if n.Members == nil {
		return nil
	}
	stored := make(map[string]*pb.ProjectMember)
	if n.stored != nil {
		members, err := n.members(project)
		if err != nil {
			return err
		}
		for _, member := range members {
			stored[member.Principal] = member
		}
	}
	wanted := map[string]bool{manager: true}
	var staying, joining []*configfile.Member
	for _, want := range n.Members {
		if want.Principal == manager {
			if isTrue(want.Deputy) || configfile.Nanos(want.End) != 0 {
				n.fail(want.Line, fault.Invalid.New("%s manages %s, and so can neither be a deputy nor have an end", manager, n.Path))
			}
			continue
		}
		wanted[want.Principal] = !n.hasEnded(want.End)
		if !wanted[want.Principal] {
			continue
		}
		staying = append(staying, want)
		if stored[want.Principal] == nil {
			joining = append(joining, want)
		}
	}
	n.addMembers(joining)
	for _, want := range staying {
		n.changeMember(stored[want.Principal], want)
	}
	for _, principal := range sortedKeys(stored) {
		if isWanted, isStated := wanted[principal]; stored[principal].GrantedBy == "" && n.removes(isWanted, isStated) {
			e := n.edit("members", n.Line)
			e.recordAt(n.Line, "remove", entryKey(principal), "", "")
			e.submit(phaseRemovals, &pb.RemoveMemberRequest{Project: string(n.Path), Principal: principal})
		}
	}
	return nil
}

func (n *nodePlan) addMembers(joining []*configfile.Member) {
	for group := range slices.Chunk(joining, maxChangesInOneStep) {
		e := n.edit("members", group[0].Line)
		req := &pb.AddMembersRequest{Project: string(n.Path)}
		for _, want := range group {
			n.checkExists(want.Line, want.Principal)
			e.recordAt(want.Line, "add", entryKey(want.Principal), "", describePeriod("", want.End))
			req.Members = append(req.Members, &pb.NewMember{Principal: want.Principal, EndUnixNanos: configfile.Nanos(want.End)})
		}
		e.submit(phaseSettings, req)
	}
}

// changeMember compares a membership. have is nil for one that addMembers adds, with its end.
func (n *nodePlan) changeMember(have *pb.ProjectMember, want *configfile.Member) {
	wantsDeputy := want.Deputy
	if wantsDeputy == nil && n.prunes { // a complete list of members names all deputies
		wantsDeputy = new(false)
	}
	if wantsDeputy == nil && want.End == "" {
		return
	}
	e := n.edit("members"+entryKey(want.Principal), want.Line)
	req := &pb.ChangeMemberRequest{Project: string(n.Path), Principal: want.Principal, Deputy: e.flag("deputy", new(isDeputy(have)), wantsDeputy)}
	if have != nil && e.value("end", configfile.Time(have.EndUnixNanos), want.End) {
		req.EndUnixNanos = new(configfile.Nanos(want.End))
	}
	e.submit(phaseSettings, req)
}

// planCaps comes after the payers, because a cap must be in an asset of the project's funds.
func (n *nodePlan) planCaps() error {
	want := n.Caps
	if want == nil {
		return nil
	}
	have, err := n.storedCaps()
	if err != nil {
		return err
	}
	members := n.statedMemberCaps(have)
	e := n.edit("caps", want.Line)
	req := &pb.SetMemberCapRequest{Project: string(n.Path), Asset: want.Asset}
	if have == nil {
		have = &configfile.Caps{Asset: want.Asset, Default: configfile.Unlimited}
		if want.Asset == "" && want.Start == "" && cmp.Or(want.Default, have.Default) == have.Default && len(members) == 0 {
			return nil // the file asks for no cap
		}
		e.required("asset", want.Asset != "")
		e.record("asset", "", want.Asset)
	}
	e.fixed("asset", have.Asset, want.Asset)
	n.checkAmounts(want.Line, have.Asset, want.Default)
	e.value("default", have.Default, want.Default)
	req.Amount = cmp.Or(want.Default, have.Default)
	if e.value("start", have.Start, want.Start) {
		req.StartUnixNanos = configfile.Nanos(want.Start)
	}
	e.submit(phaseFunds, req)
	for _, member := range n.changedEntries(have.Members, members) {
		amount := members[member]
		e.record("members"+entryKey(member), have.Members[member], amount)
		if amount == "" {
			e.submit(phaseFunds, &pb.RemoveMemberCapRequest{Project: req.Project, Member: member})
			continue
		}
		n.checkExists(want.Line, member)
		n.checkAmounts(want.Line, have.Asset, amount)
		e.submit(phaseFunds, &pb.SetMemberCapRequest{Project: req.Project, Member: member, Amount: amount})
	}
	return nil
}

// statedMemberCaps returns the file's caps of members, without those that went with a membership whose end has passed.
// have may be nil.
func (n *nodePlan) statedMemberCaps(have *configfile.Caps) map[string]string {
	caps := maps.Clone(n.Caps.Members)
	for _, member := range n.Members {
		stillHasCap := have != nil && have.Members[member.Principal] != ""
		if !stillHasCap && n.hasEnded(member.End) {
			delete(caps, member.Principal)
		}
	}
	return caps
}

func (n *nodePlan) storedCaps() (*configfile.Caps, error) {
	if n.stored == nil {
		return nil, nil
	}
	project, err := n.project(n.Path)
	if err != nil {
		return nil, err
	}
	return n.caps(project)
}

func (n *nodePlan) planQuotas() (err error) {
	if n.Quotas == nil {
		return nil
	}
	var stored map[string]*configfile.Quota
	if n.stored != nil {
		if stored, err = n.quotas(n.Path); err != nil {
			return err
		}
	}
	for _, resource := range sortedKeys(n.Quotas) {
		want := n.Quotas[resource]
		n.checkExists(want.Line, resource) // SetLimit would create one that is misspelt
		n.fail(want.Line, convertQuota(want, n.unitOf(path.Path(resource))))
		n.planQuota(resource, cmp.Or(stored[resource], quotaOf(&pb.ClaimLimit{})), want)
	}
	for _, resource := range surplus(n.planner, stored, n.Quotas) {
		none := quotaOf(&pb.ClaimLimit{})
		none.Line, none.Principals = n.Line, map[string]string{}
		n.planQuota(resource, stored[resource], none)
	}
	return nil
}

func boundsOf(quota *configfile.Quota) []*string {
	return []*string{&quota.Total, &quota.EachProject, &quota.EachPrincipal, &quota.Largest}
}

// unitOf returns the unit that a resource will have.
func (p *planner) unitOf(resource path.Path) unit.Unit {
	for at := resource; tree.IsResource(at); at = at.Parent() {
		if stated := p.stated[at]; stated != nil && stated.Resource != nil && stated.Resource.Unit != "" {
			return unit.Unit(stated.Resource.Unit)
		}
		if p.hasOwnUnit(at) {
			return claim.UnitOf(p.v, at)
		}
	}
	return ""
}

// convertQuota replaces quantities such as "2 TiB" by plain numbers.
func convertQuota(quota *configfile.Quota, counted unit.Unit) (err error) {
	for _, value := range boundsOf(quota) {
		if *value, err = counted.ParseLimit(*value); err != nil {
			return err
		}
	}
	for _, principal := range sortedKeys(quota.Principals) {
		if quota.Principals[principal], err = counted.ParseLimit(quota.Principals[principal]); err != nil {
			return err
		}
	}
	return nil
}

func (n *nodePlan) planQuota(resource string, have, want *configfile.Quota) {
	e := n.edit("quotas"+entryKey(resource), want.Line)
	changed := func(key, have, want string) string {
		if e.value(key, have, want) {
			return want
		}
		return ""
	}
	e.submit(phaseFunds, &pb.SetLimitRequest{
		Project: string(n.Path), Resource: resource,
		Total:         changed("total", have.Total, want.Total),
		EachProject:   changed("each_project", have.EachProject, want.EachProject),
		EachPrincipal: changed("each_principal", have.EachPrincipal, want.EachPrincipal),
		Largest:       changed("largest", have.Largest, want.Largest),
	})
	for _, principal := range n.changedEntries(have.Principals, want.Principals) {
		total := cmp.Or(want.Principals[principal], configfile.None)
		n.checkExists(want.Line, principal)
		e.value("principals"+entryKey(principal), cmp.Or(have.Principals[principal], configfile.None), total)
		e.submit(phaseFunds, &pb.SetLimitRequest{Project: string(n.Path), Resource: resource, Principal: principal, Total: total})
	}
}
