package claim

import (
	"iter"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/acl/past"
	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file has the queries about resources, quotas (called limits in the API) and claims, which reserve resources
// for a project. "Room" is the number of further claims that fit. Each query has a may function, which validates
// the request and returns the required permissions, and a body, which answers it.

// The queries of the package.
var (
	Resources = command.DefineQuery(&Commands, "claim.resources", mayList, listResources)
	Limits    = command.DefineQuery(&Commands, "claim.limits", mayReadLimits, listLimits)
	Claims    = command.DefineQuery(&Commands, "claim.claims", mayReadClaims, listClaims)
	Fitting   = command.DefineQuery(&Commands, "claim.fitting", mayFit, listFitting)
	Room      = command.DefineQuery(&Commands, "claim.room", mayAskRoom, showRoom)
)

func mayList(_ kv.Reader, req *pb.ResourcesRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if req.Under == "" || req.Under == string(tree.Resources) {
		return command.Public(nil, req)
	}
	p, err := path.ParseBelow(tree.Resources, "resource", req.Under)
	return []command.Need{{Operation: command.View, Path: p}}, err
}

// listResources returns a page of the resources that the caller may View.
func listResources(v *command.ReadView, req *pb.ResourcesRequest) (*pb.ResourcesResponse, error) {
	pageSize, _ := command.Lines(req.Limit)
	under, after := tree.Resources, path.Path(req.Cursor)
	if req.Under != "" {
		under, _ = path.Parse(req.Under)
	}
	res := &pb.ResourcesResponse{}
	canView := acl.MayOne(v, &v.Caller, v.Time, command.View)
	names := acl.NamesFor(v, &v.Caller, v.Time)
	for n := range tree.Subtree(v, under, after) {
		rsrc := resources.Ref(v, idKey(n.NodeID))
		if rsrc == nil || !canView(n.Path) {
			continue
		}
		if len(res.Resources) == pageSize {
			res.Cursor = res.Resources[pageSize-1].Path
			break
		}
		shown := &pb.ClaimResource{
			Path: string(rsrc.path), Ranges: rsrc.sort.formatAll(rsrc.ranges), RestSeconds: uint64(rsrc.rest / 1e9), SelfService: rsrc.selfService,
			Unit: string(UnitOf(v, rsrc.path)),
		}
		for _, part := range rsrc.parts {
			partPath := resources.Ref(v, idKey(part.resource)).path
			shown.Parts = append(shown.Parts, &pb.ClaimItem{Resource: names.Of(partPath), Amount: part.n})
		}
		res.Resources = append(res.Resources, shown)
	}
	return res, nil
}

// mayReadLimits only validates the request. The body checks for Read on either the project or the resource.
func mayReadLimits(_ kv.Reader, req *pb.LimitsRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if _, err := parseLimitsCursor(req.Cursor); err != nil {
		return nil, err
	}
	if req.Project == "" && req.Resource == "" {
		return nil, fault.Invalid.New("name a project, a resource, or both")
	}
	if _, _, err := parseProjectAndResource(req.Project, req.Resource); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// parseProjectAndResource parses the paths of a project and a resource. Either may be empty.
func parseProjectAndResource(projectName, resourceName string) (projectPath, resourcePath path.Path, err error) {
	if projectName != "" {
		if projectPath, err = parseProject(projectName); err != nil {
			return "", "", err
		}
	}
	if resourceName != "" {
		resourcePath, err = path.ParseBelow(tree.Resources, "resource", resourceName)
	}
	return projectPath, resourcePath, err
}

// parseLimitsCursor parses the cursor of Limits, which is the id of the last project or resource returned.
func parseLimitsCursor(cursor string) (uint64, error) {
	if cursor == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(cursor, 10, 64)
	if err != nil {
		return 0, command.BadCursor(cursor)
	}
	return n, nil
}

// checkReadAny checks that the caller has Read on at least one of the paths. It ignores empty paths.
func checkReadAny(v *command.ReadView, paths ...path.Path) error {
	var needs []command.Need
	for _, p := range paths {
		if p != "" {
			needs = append(needs, command.Need{Operation: command.Read, Path: p})
		}
	}
	return acl.Any(v, &v.Caller, v.Time, needs...)
}

// listLimits returns a page of the quotas of a project, of a resource, or of both.
func listLimits(v *command.ReadView, req *pb.LimitsRequest) (*pb.LimitsResponse, error) {
	projectPath, resourcePath, _ := parseProjectAndResource(req.Project, req.Resource)
	if err := checkReadAny(v, projectPath, resourcePath); err != nil {
		return nil, err
	}
	var key limitKey
	if projectPath != "" {
		n := tree.Find(v, projectPath)
		if n == nil {
			return nil, command.NotFound(projectPath)
		}
		key.project = n.NodeID
	}
	if resourcePath != "" {
		n := tree.Find(v, resourcePath)
		if n == nil {
			return nil, command.NotFound(resourcePath)
		}
		key.resource = n.NodeID
	}
	pageSize, _ := command.Lines(req.Limit)
	after, _ := parseLimitsCursor(req.Cursor)
	res := &pb.LimitsResponse{}
	names := acl.NamesFor(v, &v.Caller, v.Time)
	sizeOf := billing.ReportedSizes(v)
	for set := range limitsAt(v, key, after) {
		if len(res.Limits) == pageSize {
			res.Cursor = strconv.FormatUint(after, 10)
			break
		}
		shown := set.describe(v, names)
		resource := resources.Ref(v, idKey(set.resource)).path
		shown.Reported = sizeOf(set.name, resource, UnitOf(v, resource))
		res.Limits = append(res.Limits, shown)
		after = set.resource
		if projectPath == "" {
			after = set.project
		}
	}
	return res, nil
}

// limitsAt yields the quota records that match key, in which either the project or the resource may be 0 for
// any. It resumes after the record whose unspecified part has the id after.
func limitsAt(r kv.Reader, key limitKey, after uint64) iter.Seq[limitSet] {
	return func(yield func(limitSet) bool) {
		switch {
		case key.project == 0:
			for set := range limitsByResource.Scan(r, idKey(key.resource), limitKey{after, key.resource}, false) {
				if !yield(set) {
					return
				}
			}
		case key.resource == 0:
			for set := range limitTable.From(r, limitKey{key.project, after + 1}) {
				if set.project != key.project || !yield(set) {
					return
				}
			}
		default:
			if set, ok := limitTable.Get(r, key); ok && after == 0 {
				yield(set)
			}
		}
	}
}

func (set *limitSet) describe(r kv.Reader, names *acl.Names) *pb.ClaimLimit {
	res := &pb.ClaimLimit{
		Project: names.Of(set.name), Resource: names.Of(resources.Ref(r, idKey(set.resource)).path),
		Total: set.total.String(), EachProject: set.eachProject.String(), EachPrincipal: set.eachPrincipal.String(), Largest: set.largest.String(),
		Used: usageAt(r, counterKey{set.project, set.resource, 0}),
		Unit: string(UnitOf(r, resources.Ref(r, idKey(set.resource)).path)),
	}
	for _, own := range set.of {
		res.Principals = append(res.Principals, &pb.PrincipalLimit{
			Principal: names.Of(tree.Ref{Path: own.name, NodeID: own.principal}.Current(r)),
			Total:     own.total.String(),
			Used:      usageAt(r, counterKey{set.project, set.resource, own.principal}),
		})
	}
	return res
}

// mayReadClaims requires View on each path in the request. The body omits claims that the caller may not see.
func mayReadClaims(_ kv.Reader, req *pb.ClaimsRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	domain, ownID, _ := strings.Cut(req.Id, "#") // claims that other domains manage have ids of this form
	for _, id := range [...]string{domain, ownID, req.Within} {
		if id != "" {
			if err := ledger.CheckID(id); err != nil {
				return nil, err
			}
		}
	}
	if _, err := parseClaimCursor(req.Cursor); err != nil {
		return nil, err
	}
	needs, _ := command.Public(nil, req)
	projectPath, resourcePath, err := parseProjectAndResource(req.Project, req.Resource)
	if err != nil {
		return nil, err
	}
	if projectPath != "" {
		needs = append(needs, command.Need{Operation: command.View, Path: projectPath})
	}
	if resourcePath != "" {
		needs = append(needs, command.Need{Operation: command.View, Path: resourcePath})
	}
	if req.Principal != "" {
		principal, err := identity.ParsePrincipal(req.Principal)
		if err != nil {
			return nil, err
		}
		needs = append(needs, command.Need{Operation: command.View, Path: principal, OrSelf: true})
	}
	return needs, nil
}

// maxScanned is the maximum number of claims, projects and resources that one page scans.
const maxScanned = 10_000

// listClaims returns a page of the claims that match the request. Callers see their own claims, and those
// for which they have Read on the project or on one of the resources.
func listClaims(v *command.ReadView, req *pb.ClaimsRequest) (*pb.ClaimsResponse, error) {
	pageSize, _ := command.Lines(req.Limit)
	after, _ := parseClaimCursor(req.Cursor)
	filter, err := newClaimFilter(v, req)
	if err != nil {
		return nil, err
	}
	canRead := acl.MayOne(v, &v.Caller, v.Time, command.Read)
	self := tree.Find(v, v.Caller.Principal)
	canView := func(c *claim) bool {
		isOwn := self != nil && c.principal == self.NodeID
		return isOwn || canRead(c.project) || slices.ContainsFunc(c.resources(v), canRead)
	}
	res := &pb.ClaimsResponse{}
	names := acl.NamesFor(v, &v.Caller, v.Time)
	// A claim is unfit if one of its resources is not certified for the claim's security levels.
	isUnfit := func(c *claim) bool {
		return slices.ContainsFunc(c.resources(v), func(p path.Path) bool { return !project.Certified(v, p, v.Time).Reaches(c.levels) })
	}
	scanned := 0
	for at, c := range filter.scan(v, after) {
		if len(res.Claims) == pageSize || scanned == maxScanned {
			res.Cursor = after.String()
			break
		}
		scanned++
		after = at
		isMatch := c != nil && filter.matches(v, c) && !filter.isDuplicate(v, c, at.node)
		if isMatch && canView(c) && (!req.Unfit || isUnfit(c)) {
			shown := describeClaim(v, names, c)
			shown.PrincipalNow = past.IfRemoved(v, names, c.holder())
			res.Claims = append(res.Claims, shown)
		}
	}
	if req.Id != "" && len(res.Claims) == 0 {
		return nil, noClaim(req.Id)
	}
	return res, nil
}

// claimCursor is the position of the last claim that a page scanned. If the scan walks a subtree, node is the
// project or resource under which it found the claim. Nodes are ordered by path, and their claims by id.
type claimCursor struct {
	node path.Path
	id   string
}

// String returns the form that parseClaimCursor accepts.
func (p claimCursor) String() string { return string(p.node) + " " + p.id }

func parseClaimCursor(cursor string) (p claimCursor, err error) {
	if cursor == "" {
		return p, nil
	}
	node, id, ok := strings.Cut(cursor, " ")
	if node != "" {
		p.node, err = path.Parse(node)
	}
	p.id = id
	if id != "" && err == nil {
		err = ledger.CheckID(strings.Replace(id, "#", "", 1)) // ids such as project#12 have one "#"
	}
	if !ok || err != nil {
		return p, command.BadCursor(cursor)
	}
	return p, nil
}

// claimFilter selects claims. A field with the zero value matches all claims.
type claimFilter struct {
	id, within string
	// project and resource also match their descendants.
	project, resource path.Path
	principal         uint64
}

// newClaimFilter builds the filter for a request. An empty request selects the caller's own claims.
func newClaimFilter(v *command.ReadView, req *pb.ClaimsRequest) (f claimFilter, err error) {
	f.id, f.within = req.Id, req.Within
	f.project, f.resource, _ = parseProjectAndResource(req.Project, req.Resource)
	principal, _ := path.Parse(req.Principal)
	for _, p := range [...]path.Path{f.project, f.resource, principal} {
		if p != "" && tree.Find(v, p) == nil {
			return f, command.NotFound(p)
		}
	}
	if f == (claimFilter{}) && principal == "" {
		principal = v.Caller.Principal
		if tree.Find(v, principal) == nil { // an operator has no node, and gets the claims of all projects
			f.project = tree.Projects
		}
	}
	if n := tree.Find(v, principal); n != nil {
		f.principal = n.NodeID
	}
	return f, nil
}

// scan yields the candidate claims after a cursor, with their positions. It uses the index that is likely to be
// most selective. It also yields a nil claim for each project or resource that it visits, so that the caller
// can limit the work.
func (f *claimFilter) scan(r kv.Reader, after claimCursor) iter.Seq2[claimCursor, *claim] {
	return func(yield func(claimCursor, *claim) bool) {
		yieldAll := func(node path.Path, all iter.Seq[claim]) bool {
			for c := range all {
				if !yield(claimCursor{node, c.id}, &c) {
					return false
				}
			}
			return true
		}
		var from kv.Key
		if after.id != "" {
			from = kv.StringKey(after.id)
		}
		index, under := claimsByProject, f.project
		switch {
		case f.id != "":
			if c, ok := claims.Get(r, kv.StringKey(f.id)); ok {
				yield(claimCursor{id: c.id}, &c)
			}
			return
		case f.within != "":
			yieldAll("", claimsWithin.Scan(r, kv.StringKey(f.within), from, false))
			return
		case f.principal != 0:
			yieldAll("", claimsByPrincipal.Scan(r, idKey(f.principal), from, false))
			return
		case f.project == "":
			index, under = claimsByResource, f.resource
		}
		// Finish the node at which the previous page stopped.
		resumed := tree.Find(r, after.node)
		if resumed != nil && !yieldAll(resumed.Path, index.Scan(r, idKey(resumed.NodeID), from, false)) {
			return
		}
		for n := range tree.Subtree(r, under, after.node) {
			if !yield(claimCursor{node: n.Path}, nil) || !yieldAll(n.Path, index.Scan(r, idKey(n.NodeID), nil, false)) {
				return
			}
		}
	}
}

func (f *claimFilter) matches(r kv.Reader, c *claim) bool {
	return (f.within == "" || f.within == c.within) &&
		(f.principal == 0 || f.principal == c.principal) &&
		(f.project == "" || f.project.Covers(c.project)) &&
		(f.resource == "" || slices.ContainsFunc(c.resources(r), f.resource.Covers))
}

// isDuplicate reports whether a scan by resource has already found the claim under an earlier resource.
func (f *claimFilter) isDuplicate(r kv.Reader, c *claim, foundVia path.Path) bool {
	return tree.Resources.Covers(foundVia) &&
		slices.ContainsFunc(c.resources(r), func(p path.Path) bool { return p < foundVia && f.resource.Covers(p) })
}

// mayAskRoom only validates the request. The body checks for Read on the project or on one of the resources.
func mayAskRoom(_ kv.Reader, req *pb.RoomRequest) ([]command.Need, error) {
	spec, err := parseClaimSpec(req.Project, req.Principal, req.Items)
	if err != nil {
		return nil, err
	}
	for _, it := range spec.items {
		if it.units != nil {
			return nil, fault.Invalid.New("%s: available capacity can only be queried by amount, not for specific units", it.path)
		}
	}
	return command.Public(nil, req)
}

// showRoom returns how many more of the requested claims would fit, and the tightest limit.
func showRoom(v *command.ReadView, req *pb.RoomRequest) (*pb.RoomResponse, error) {
	spec, _ := parseClaimSpec(req.Project, req.Principal, req.Items)
	if err := checkReadAny(v, append(spec.resources(), spec.project)...); err != nil {
		return nil, err
	}
	c, err := spec.newClaim(v)
	if err != nil {
		return nil, err
	}
	if spec.principal != "" {
		n := tree.Find(v, spec.principal)
		if n == nil {
			return nil, command.NotFound(spec.principal)
		}
		c.principal = n.NodeID
	}
	projects := projectChain(v, c.project)
	totals := c.countedAmounts(v)
	applied := slices.Collect(limitsOn(v, projects, c.principal, totals))
	for _, it := range c.items {
		if rsrc := resources.Ref(v, idKey(it.resource)); rsrc.sort != noUnits {
			applied = append(applied, poolLimit(v, rsrc, it.n))
		}
	}
	room, tightest := roomFor(slices.Values(applied))
	return &pb.RoomResponse{
		Room:    room,
		Largest: largestMultiple(slices.Values(applied)),
		Bound:   tightest.describe(v, acl.NamesFor(v, &v.Caller, v.Time)),
	}, nil
}

// mayFit requires Read on the project, in addition to the permissions for listing the resources.
func mayFit(_ kv.Reader, req *pb.FittingRequest) ([]command.Need, error) {
	if _, err := project.ParseLevels(req.Levels); err != nil {
		return nil, err
	}
	needs, err := mayList(nil, &pb.ResourcesRequest{Under: req.Under, Limit: req.Limit, Cursor: req.Cursor})
	if err != nil {
		return nil, err
	}
	// The placeholder item only lets parseClaimSpec validate the project and the principal.
	spec, err := parseClaimSpec(req.Project, req.Principal, []*pb.ClaimItem{{Resource: "/resource/any", Amount: 1}})
	return append(needs, command.Need{Operation: command.Read, Path: spec.project}), err
}

// listFitting returns the visible resources that are certified for the required levels and have room for the
// project. It filters one page of listResources, so a page may be short or empty.
func listFitting(v *command.ReadView, req *pb.FittingRequest) (*pb.FittingResponse, error) {
	levels, _ := project.ParseLevels(req.Levels)
	projectPath, err := path.Parse(req.Project)
	if err != nil {
		return nil, err
	}
	if tree.Find(v, projectPath) == nil { // only an operator passes the rule for a missing project
		return nil, command.NotFound(projectPath)
	}
	res := &pb.FittingResponse{}
	page, err := listResources(v, &pb.ResourcesRequest{Under: req.Under, Limit: req.Limit, Cursor: req.Cursor})
	if err != nil {
		return nil, err
	}
	res.Cursor = page.Cursor
	needed := levels.Highest(project.Required(v, projectPath))
	for _, rsrc := range page.Resources {
		certified := project.Certified(v, path.Path(rsrc.Path), v.Time)
		if !certified.Reaches(needed) {
			continue
		}
		oneUnit := []*pb.ClaimItem{{Resource: rsrc.Path, Amount: 1}}
		room, err := showRoom(v, &pb.RoomRequest{Project: req.Project, Principal: req.Principal, Items: oneUnit})
		if err != nil {
			return nil, err
		}
		if room.Room > 0 {
			res.Resources = append(res.Resources, &pb.FittingResource{Path: rsrc.Path, Levels: certified.String(), Room: room.Room})
		}
	}
	return res, nil
}
