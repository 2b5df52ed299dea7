package claim

import (
	"cmp"
	"math/big"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	units "acquired/fsm/core/unit"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// ExportProjects lists projects with their members' Unix names and their quotas. Its callers revoke anything that
// is missing from the list, so the list must be complete: it is not paged, and the query fails if the caller may
// not see a part of it.
var ExportProjects = command.DefineQuery(&Commands, "claim.export_projects", mayExport, exportProjects)

// maxExportBytes keeps an export within one message.
const maxExportBytes = 12 << 20

func mayExport(_ kv.Reader, req *pb.ExportProjectsRequest) ([]command.Need, error) {
	under, resource, err := parseProjectAndResource(req.Under, req.Resource)
	if err != nil {
		return nil, err
	}
	needs := []command.Need{{Operation: command.View, Path: cmp.Or(under, tree.Projects)}}
	if resource != "" {
		needs = append(needs, command.Need{Operation: command.View, Path: resource})
	}
	return needs, nil
}

// exporter holds the state of one export, including a cache of the members seen so far.
type exporter struct {
	reading *command.ReadView
	// resource limits the export to the quotas of this resource and its descendants.
	resource path.Path
	canView  func(path.Path) bool
	sizeOf   billing.SizeFunc
	members  map[path.Path]exportedMember
}

type exportedMember struct {
	unixName          string
	visible, disabled bool
}

func exportProjects(v *command.ReadView, req *pb.ExportProjectsRequest) (*pb.ExportProjectsResponse, error) {
	under, resource, _ := parseProjectAndResource(req.Under, req.Resource)
	for _, p := range [...]path.Path{under, resource} {
		if p != "" && tree.Find(v, p) == nil {
			return nil, command.NotFound(p)
		}
	}
	under = cmp.Or(under, tree.Projects)
	e := exporter{
		reading:  v,
		resource: cmp.Or(resource, tree.Resources),
		canView:  acl.MayOne(v, &v.Caller, v.Time, command.View),
		sizeOf:   billing.ReportedSizes(v),
		members:  make(map[path.Path]exportedMember),
	}
	canRead := acl.MayOne(v, &v.Caller, v.Time, command.Read)
	res := &pb.ExportProjectsResponse{}
	size := 0
	for n := range tree.Subtree(v, under, "") {
		if n.Kind != tree.Kept || n.Path == tree.Projects {
			continue
		}
		if !canRead(n.Path) {
			return nil, fault.Denied.New("the export would be incomplete: it requires Read on every project in %s (the role /role/itsec has this permission)", under).
				With("path", string(under))
		}
		exported := &pb.ExportedProject{
			Path: string(n.Path), Id: strconv.FormatUint(n.NodeID, 10), Archived: project.IsArchived(v, n.Path),
		}
		if err := e.addMembers(exported, n.Path); err != nil {
			return nil, err
		}
		if err := e.addQuotas(exported, n.Path); err != nil {
			return nil, err
		}
		size += proto.Size(exported)
		if size > maxExportBytes {
			return nil, fault.Conflict.New("the export of %s exceeds the limit of %d MiB: name a project below it, or one resource", under, maxExportBytes>>20)
		}
		res.Projects = append(res.Projects, exported)
	}
	return res, nil
}

// addMembers lists the enabled members of project p in out. It fails if the caller may not View a member.
func (e *exporter) addMembers(out *pb.ExportedProject, p path.Path) error {
	for principal := range project.MembersOf(e.reading, p) {
		member, known := e.members[principal]
		if !known {
			member = exportedMember{
				unixName: identity.UnixName(e.reading, principal),
				visible:  e.canView(principal),
				disabled: identity.Disabled(e.reading, principal),
			}
			e.members[principal] = member
		}
		switch {
		case !member.visible:
			return fault.Denied.New("the export would be incomplete: it requires View on every member of %s", p).With("path", string(p))
		case member.disabled:
		case member.unixName == "":
			out.WithoutUnixName = append(out.WithoutUnixName, string(principal))
		default:
			out.UnixNames = append(out.UnixNames, member.unixName)
		}
	}
	slices.Sort(out.UnixNames)
	return nil
}

// addQuotas adds the total quota of project p for each resource to out. If the project has no quota of its own, it
// uses the nearest ancestor's default for subprojects.
func (e *exporter) addQuotas(out *pb.ExportedProject, p path.Path) error {
	projects := projectChain(e.reading, p)
	found := make(map[uint64]bool)
	for _, ancestor := range projects { // nearest first, so that the nearest quota wins
		for set := range limitsAt(e.reading, limitKey{project: ancestor.nodeID}, 0) {
			// An ancestor contributes its default for subprojects, and the project itself contributes its own total.
			total := set.eachProject
			if ancestor.path == p {
				total = set.total
			}
			rsrc := resources.Ref(e.reading, idKey(set.resource))
			if total == noBound || found[rsrc.nodeID] || !e.resource.Covers(rsrc.path) {
				continue
			}
			if !e.canView(rsrc.path) {
				return fault.Denied.New("the export would be incomplete: %s has a quota for a resource that you may not View; name the resource that you need", p).
					With("path", string(p))
			}
			found[rsrc.nodeID] = true
			out.Quotas = append(out.Quotas, e.describeQuota(projects, rsrc, total))
		}
	}
	slices.SortFunc(out.Quotas, func(a, b *pb.ExportedQuota) int { return cmp.Compare(a.Resource, b.Resource) })
	return nil
}

// describeQuota describes a quota of projects[0]. The other projects are its ancestors.
func (e *exporter) describeQuota(projects []projectRef, rsrc *resource, total bound) *pb.ExportedQuota {
	// A subproject's quota can exceed those of its ancestors, and a file system knows nothing of that hierarchy.
	// The export therefore also includes the effective quota, which is the lowest one that applies.
	effective := total
	// Find the quotas that would apply to a claim for one unit. Principal 0 stands for the project as a whole.
	const wholeProject = 0
	oneUnit := rollUp(e.reading, []amount{{rsrc.nodeID, 1}})
	for l := range limitsOn(e.reading, projects, wholeProject, oneUnit) {
		// limitLargest caps a single claim, and so does not limit the total.
		if l.name != limitLargest && l.max < effective.maxAmount() {
			effective = numericBase + bound(l.max) // a bound stores a number as an offset from numericBase
		}
	}
	unitName := UnitOf(e.reading, rsrc.path)
	return &pb.ExportedQuota{
		Resource:       string(rsrc.path),
		Unit:           string(unitName),
		Total:          total.String(),
		Effective:      effective.String(),
		EffectiveBytes: effective.inBytes(unitName),
		Used:           usageAt(e.reading, counterKey{projects[0].nodeID, rsrc.nodeID, wholeProject}),
		Reported:       e.sizeOf(projects[0].path, rsrc.path, unitName),
	}
}

// inBytes is like String, but converts the bound to bytes. It returns "" if the unit is not a size.
func (b bound) inBytes(unitName units.Unit) string {
	bytes := units.Bytes.Ratio(unitName)
	switch {
	case bytes == nil:
		return ""
	case b < numericBase: // the bound is unset or unlimited, and has no number to convert
		return b.String()
	}
	return bytes.Mul(bytes, new(big.Rat).SetUint64(b.maxAmount())).RatString()
}
